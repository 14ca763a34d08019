/**
 * Stores the breakers that releases up to 0.7.0 derived from failed reboots whenever they planned, without storing them.
 * An upgrade lifts no stop, so this file has its own copy of the rules and defaults of those releases.
 */
import { z } from 'zod';
import { formatCount, formatDuration, formatList } from '../../../common/format.ts';
import { byName } from '../../../common/names.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { BREAKERS, type Breakers } from '../../../core/breakers/breakers.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import {
  causedBy,
  failureCause,
  isSinceLastReset,
  open,
  updateFailureCause,
} from '../harm/breakers/causes.ts';
import type { Reboot, Stop } from '../harm/breakers/decide-stops.ts';
import { nameInOwnStop, updateBreaker } from '../harm/breakers/reboot-breakers.ts';
import { findTrial, type KnownHosts } from '../harm/trial/find-trial.ts';
import { judgeBoot } from '../harm/trial/watched-boots.ts';
import { ALL_REBOOTS } from '../names/breakers.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import { ONLY_SERVERS } from '../names/reason.ts';
import { bringsNothing } from '../names/update.ts';
import { Verdict } from '../names/verdict.ts';
import { startLimitSettings } from '../options/start-limit-options.ts';
import { isRejected } from '../tables/bad-kernels.ts';
import { LAST_SEEN } from '../tables/last-seen.ts';
import { REBOOTS } from '../tables/reboots.ts';
import { WATCHED_MACHINES, type WatchedMachines } from '../tables/watched-machines.ts';

/** `maxFailed` is missing, because it counts only the failures that are marked as unattended, and those have their stops. */
const EarlierRulesSchema = z.object({
  rings: startLimitSettings.rings.unwrap().default([]),
  ringDays: z.number().default(1),
  breaker: z
    .object({ failures: z.int().optional(), days: z.number().default(7), percent: z.number().optional() })
    .prefault({}),
});
type EarlierRules = z.output<typeof EarlierRulesSchema>;

export interface EarlierFacts {
  readonly reboots: readonly Reboot[];
  readonly hosts: KnownHosts;
  readonly breakers: Breakers;
  readonly machines: WatchedMachines;
  readonly now: EpochMs;
}

const NAMES_SHOWN = 5;

export default async function storeEarlierStops({ config, engine }: BackgroundContext): Promise<void> {
  const { control, clock } = engine();
  const reboots = Array.from(await control.rows(REBOOTS), ([name, record]) => ({ ...record, name }));
  if (!reboots.some(isUnjudged)) return;
  const stops = decideEarlierStops(config.jobs[CAMPAIGN_JOB]?.options ?? {}, {
    reboots,
    hosts: await control.rows(LAST_SEEN),
    breakers: Object.fromEntries(await control.rows(BREAKERS)),
    machines: Object.fromEntries(await control.rows(WATCHED_MACHINES)),
    now: clock.now().getTime(),
  });
  for (const { breaker: key, ...opening } of stops) {
    const value = open(await control.row(BREAKERS, key), opening);
    await control.setRow(
      { table: BREAKERS, key, value },
      { by: 'nightshift', why: opening.why, isUpgrade: true },
    );
  }
}

/** `options` are those of the campaign, as the site wrote them. */
export function decideEarlierStops(options: unknown, facts: EarlierFacts): Stop[] {
  const rules = EarlierRulesSchema.parse(options);
  return facts.reboots
    .filter(isUnjudged)
    .flatMap((failure) => [stopAfterBadWeek(rules, facts), stopUpdate(failure, rules, facts)])
    .filter((stop) => stop !== undefined);
}

function isUnjudged({ verdict, isUnattended }: Reboot): boolean {
  return verdict === Verdict.failed && isUnattended === undefined;
}

function listFailures(breaker: string, { reboots, breakers }: EarlierFacts): Reboot[] {
  return reboots.filter(
    ({ verdict, at, kernel, requestedAt }) =>
      verdict === Verdict.failed &&
      !(requestedAt && isRejected(breakers, kernel)) &&
      isSinceLastReset(breakers[breaker], at),
  );
}

function stopAfterBadWeek({ breaker }: EarlierRules, facts: EarlierFacts): Stop | undefined {
  const byDefault = breaker.percent === undefined ? 3 : 4 * Math.max(2, Math.floor(facts.hosts.size / 100));
  const { failures = byDefault, days } = breaker;
  const recent = listFailures(ALL_REBOOTS, facts).filter(({ at }) => at > facts.now - days * DAY_MS);
  if (recent.length < failures) return undefined;
  const names = recent.map(({ name }) => name).toSorted(byName);
  const summary = `${formatCount(names.length, 'hypervisor')} left disabled within ${formatDuration(days * DAY_MS)}`;
  return {
    breaker: ALL_REBOOTS,
    since: Math.max(...recent.map(({ at }) => at)),
    why: `${summary}: ${formatList(names, NAMES_SHOWN)}`,
    causes: causedBy(names.map(failureCause), failures - 1),
  };
}

/** At a site with rings, any failure stopped an update that was not proven. Those releases knew no kinds. */
function stopUpdate(failure: Reboot, rules: EarlierRules, facts: EarlierFacts): Stop | undefined {
  const { name, at } = failure;
  const breaker = updateBreaker(failure);
  if (rules.rings.length === 0) return undefined;
  if (!listFailures(breaker, facts).includes(failure) || !accusesUpdate(failure)) return undefined;
  const update = { ...failure, trial: findTrial(name, rules, facts.hosts) };
  if (judgeBoot(update, facts.machines, at).stage === 'proven') return undefined;
  const why = `${name} failed during its update to ${nameInOwnStop(failure)}`;
  return { breaker, since: at, why, causes: causedBy([updateFailureCause(name, failure)]) };
}

function accusesUpdate(failure: Reboot): boolean {
  if (bringsNothing(failure) || failure.hasBootedOtherKernel) return false;
  const { hasFailedBeforeUpdate, reason } = failure;
  return !(hasFailedBeforeUpdate || reason?.code === 'cloud-unavailable' || reason?.code === ONLY_SERVERS);
}
