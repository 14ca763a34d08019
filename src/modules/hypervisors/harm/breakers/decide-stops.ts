/** Decides what the failure of a hypervisor stops. The step that records the failure stores the answer. */

import { formatCount, formatDuration, formatList } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import { topRunOf } from '../../../../common/run-names.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Breakers } from '../../../../core/breakers/breakers.ts';
import { ALL_REBOOTS } from '../../names/breakers.ts';
import { ONLY_SERVERS } from '../../names/reason.ts';
import { bringsNothing, isSameUpdate, type Update } from '../../names/update.ts';
import { Verdict } from '../../names/verdict.ts';
import { isRingOfKinds } from '../../options/start-limit-options.ts';
import type { StopRules } from '../../options/stop-rules.ts';
import { isRejected } from '../../tables/bad-kernels.ts';
import { nightOf } from '../../tables/nights.ts';
import { nameInOwnStop, runsAccused, updateBreaker } from '../../tables/reboot-breakers.ts';
import type { RebootRecord } from '../../tables/reboots.ts';
import { findTrial, type KnownHosts } from '../trial/find-trial.ts';
import { judgeTrial, type Pass } from '../trial/stage.ts';
import { causedBy, failureCause, isSinceLastReset, type Opening, updateFailureCause } from './causes.ts';

export interface StopFacts {
  readonly rules: StopRules;
  /** The latest reboot of each hypervisor, including the failure in question. */
  readonly reboots: readonly Reboot[];
  readonly hosts: KnownHosts;
  readonly breakers: Breakers;
  readonly now: EpochMs;
  readonly zone?: string | undefined;
}

export type Reboot = Omit<RebootRecord, 'why' | 'took'> & { readonly name: string };

export type Stop = Opening & { readonly breaker: string };

const NAMES_SHOWN = 5;
/** Without `perKind`, so many hosts of a kind must have booted an update before they speak for the others. */
const ENOUGH_PASSES = 2;

/** The hypervisor itself stays out of service in any case. */
export function decideStops(hypervisor: string, facts: StopFacts): Stop[] {
  const failure = facts.reboots.find(({ name }) => name === hypervisor);
  if (failure?.verdict !== Verdict.failed) return [];
  return [stopAfterBadWeek, stopAfterBadNight, stopUpdate].flatMap((rule) => rule(failure, facts) ?? []);
}

/** Those that nobody has repaired, or accepted by resetting this breaker or by rejecting their kernel. */
function listFailures(breaker: string, { reboots, breakers }: StopFacts): Reboot[] {
  return reboots.filter(
    ({ verdict, at, kernel, requestedAt }) =>
      verdict === Verdict.failed &&
      !(requestedAt && isRejected(breakers, kernel)) &&
      isSinceLastReset(breakers[breaker], at),
  );
}

function namesOf(reboots: readonly Reboot[]): string[] {
  return reboots.map(({ name }) => name).toSorted(byName);
}

function stopAfterBadWeek(_: Reboot, facts: StopFacts): Stop | undefined {
  const { failures, days } = facts.rules.breaker;
  const recent = listFailures(ALL_REBOOTS, facts).filter(({ at }) => at > facts.now - days * DAY_MS);
  if (recent.length < failures) return undefined;
  const names = namesOf(recent);
  const summary = `${formatCount(names.length, 'hypervisor')} left disabled within ${formatDuration(days * DAY_MS)}`;
  return {
    breaker: ALL_REBOOTS,
    since: Math.max(...recent.map(({ at }) => at)),
    why: `${summary}: ${formatList(names, NAMES_SHOWN)}`,
    causes: causedBy(names.map(failureCause), failures - 1),
  };
}

function stopAfterBadNight(failure: Reboot, facts: StopFacts): Stop | undefined {
  const { rules, zone } = facts;
  // A night ends at noon, but a campaign without a window may not.
  const isSameNight = ({ at, run }: Reboot): boolean =>
    nightOf(at, zone) === nightOf(failure.at, zone) ||
    (topRunOf(run) === topRunOf(failure.run) && failure.at - at < DAY_MS / 2);
  const tonight = listFailures(ALL_REBOOTS, facts).filter(
    (other) => other.isUnattended && isSameNight(other),
  );
  if (!tonight.includes(failure) || tonight.length <= rules.maxFailed) return undefined;
  const names = namesOf(tonight);
  return {
    breaker: ALL_REBOOTS,
    since: failure.at,
    why: describeTooMany(names, rules.maxFailed),
    causes: causedBy(names.map(failureCause), rules.maxFailed),
  };
}

function describeTooMany(failed: readonly string[], maxFailed: number): string {
  const excess = failed.length - maxFailed;
  const some = `${excess} of them ${excess === 1 ? 'is' : 'are'}`;
  const [were, they] =
    failed.length === 1 ? ['was', `${failed[0]} is`] : ['were', maxFailed === 0 ? 'they are' : some];
  return joinClauses(
    `${formatList(failed)} ${were} left disabled, and the option maxFailed allows ${maxFailed}`,
    `the stop ends by itself once ${they} back in service`,
  );
}

function stopUpdate(failure: Reboot, facts: StopFacts): Stop | undefined {
  const { name, at } = failure;
  const breaker = updateBreaker(failure);
  if (!listFailures(breaker, facts).includes(failure) || !accusesUpdate(failure)) return undefined;
  const update = { ...failure, trial: findTrial(name, facts.rules, facts.hosts) };
  if (judgeTrial(update, listPassedReboots(facts), at).stage !== 'first ring')
    return stopKind(failure, facts);
  // How the hypervisor has failed is told once, in its own item.
  const why = `${name} failed during its update to ${nameInOwnStop(failure)}`;
  return { breaker, since: at, why, causes: causedBy([updateFailureCause(name, failure)]) };
}

function listPassedReboots({ reboots, hosts }: StopFacts): (Reboot & Pass)[] {
  return reboots
    .filter(({ verdict }) => verdict === Verdict.rebooted)
    .map((reboot) => ({ ...reboot, kind: hosts.get(reboot.name)?.kind }));
}

interface KindRecord {
  readonly kind: string | undefined;
  readonly passes: Reboot[];
  readonly failures: Reboot[];
  /** Too few have passed to speak for the others. */
  readonly isInRing: boolean;
}

/** How the update has fared on the hosts that are like this one. */
function compareWithKind(reboot: Update & Pick<Reboot, 'name'>, facts: StopFacts): KindRecord {
  const kind = facts.hosts.get(reboot.name)?.kind;
  const isAlike = ({ name }: Reboot): boolean => facts.hosts.get(name)?.kind === kind;
  const hosts = facts.rules.rings.find(isRingOfKinds)?.perKind ?? ENOUGH_PASSES;
  const passes = listPassedReboots(facts).filter(isAlike);
  const { stage } = judgeTrial({ ...reboot, trial: { kind, hosts, guestsMs: 0 } }, passes, facts.now);
  return {
    kind,
    passes: passes.filter((pass) => runsAccused(pass, updateBreaker(reboot))),
    failures: listFailures(updateBreaker(reboot), facts).filter(
      (other) => accusesUpdate(other) && isAlike(other) && isSameUpdate(other, reboot),
    ),
    isInRing: stage === 'later ring',
  };
}

function stopKind(failure: Reboot, facts: StopFacts): Stop | undefined {
  const { at, hasStoppedServers } = failure;
  const { kind, passes, failures, isInRing } = compareWithKind(failure, facts);
  const limits: [counted: Reboot[], tolerated: number][] = isInRing
    ? [
        [failures, 1],
        [hasStoppedServers ? [failure] : [], 0],
      ]
    : [
        [failures, Math.ceil((passes.length * facts.rules.breaker.percent) / 100)],
        [failures.filter((other) => areInARow(failure, other, passes)), 1],
      ];
  const causes = limits.flatMap(([counted, tolerated]) =>
    causedBy(counted.map((one) => updateFailureCause(one.name, one)).toSorted(byName), tolerated, kind),
  );
  if (causes.length === 0) return undefined;
  const names = formatList(namesOf(failures), NAMES_SHOWN);
  const why = `${names} failed during the update to ${nameInOwnStop(failure)}${kind ? ', which stops it on that kind of host' : ''}`;
  return { breaker: updateBreaker(failure), since: at, why, causes };
}

/** A failure takes longer to show than a pass, so the last ones of a parallel night would always end in a row. */
function areInARow(one: Reboot, other: Reboot, passes: readonly Reboot[]): boolean {
  const turnOf = ({ requestedAt, at }: Reboot): EpochMs => requestedAt ?? at;
  const turns = [one, other].map(turnOf);
  return !passes.map(turnOf).some((turn) => Math.min(...turns) < turn && turn < Math.max(...turns));
}

/**
 * The kind whose hosts must boot the update one at a time, if this hypervisor is of it. That holds until two have passed,
 * after a failure and for empty hosts, which no ring may be holding back.
 */
export function findDoubtedKind(
  reboot: Update & Pick<Reboot, 'name'> & { readonly isEmpty: boolean },
  facts: StopFacts,
): string | undefined {
  const { kind, isInRing, failures } = compareWithKind(reboot, facts);
  return isInRing && (failures.length > 0 || reboot.isEmpty) ? kind : undefined;
}

function accusesUpdate(reboot: Reboot): boolean {
  if (bringsNothing(reboot) || reboot.hasBootedOtherKernel) return false;
  const { hasFailedBeforeUpdate, reason } = reboot;
  return !(hasFailedBeforeUpdate || reason?.code === 'cloud-unavailable' || reason?.code === ONLY_SERVERS);
}
