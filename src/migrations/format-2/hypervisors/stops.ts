/**
 * Stores the breakers that releases up to 0.7.0 derived from failed reboots whenever they planned, without storing them.
 * An upgrade lifts no stop, so this file has its own copy of the rules and defaults of those releases.
 */

import { z } from 'zod';
import { formatCount, formatDuration, formatList } from '../../../common/format.ts';
import { byName } from '../../../common/names.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import { sum } from '../../../common/totals.ts';
import { readStoredRows, type StoredData } from '../../stored-data.ts';

const CAMPAIGN = 'reboot-hypervisors';
const NAMES_SHOWN = 5;
/** A kernel was proven once so many hypervisors had run it with guests for a day. */
const PROVEN_BY = 20;

/** `maxFailed` is missing, because it counts only the failures that are marked as unattended, and those have their stops. */
const RulesSchema = z.object({
  rings: z.array(z.unknown()).default([]),
  breaker: z
    .object({ failures: z.int().optional(), days: z.number().default(7), percent: z.number().optional() })
    .prefault({}),
});
type Rules = z.output<typeof RulesSchema>;

export interface OldReboot {
  readonly verdict: string;
  readonly at: string;
  readonly kernel: string;
  readonly reason?: { readonly code: string };
  readonly isKernelUntried?: true;
  /** Releases from 0.8.0 on stored these two, and they stored the stops of a failure together with it. */
  readonly isUnattended?: boolean;
  readonly requestedAt?: string;
}

interface OldBoot {
  readonly kernel: string;
  readonly guestsSince?: string;
  readonly earlierGuests?: readonly { readonly from: string; readonly until: string }[];
  readonly lacksLivingGuests?: true;
  readonly crashes: readonly { readonly at: string }[];
  readonly endedAt?: string;
}

interface Cause {
  readonly faults: readonly string[];
  readonly tolerated: number;
  readonly part?: string;
}

interface Reset {
  readonly since: string;
  readonly why: string;
  readonly by?: string | undefined;
}

export interface OldBreaker extends Reset {
  readonly state: 'open' | 'closed';
  readonly rejected?: object;
  readonly causes?: readonly Cause[];
  readonly lastReset?: Reset;
}

export interface StopFacts {
  readonly reboots: ReadonlyMap<string, OldReboot>;
  readonly breakers: ReadonlyMap<string, OldBreaker>;
  readonly machines: ReadonlyMap<string, { readonly boot?: OldBoot }>;
  readonly fleetSize: number;
  readonly now: EpochMs;
}

interface Stop {
  readonly breaker: string;
  readonly since: string;
  readonly why: string;
  readonly cause: Cause;
}

export async function storeOldStops(data: StoredData): Promise<void> {
  const { redis, prefix, config } = data;
  const breakers = await readStoredRows<OldBreaker>(data, 'breakers');
  const stops = decideOldStops(config.jobs[CAMPAIGN]?.options ?? {}, {
    reboots: await readStoredRows(data, 'reboots'),
    breakers,
    machines: await readStoredRows(data, 'untried-hosts'),
    fleetSize: await redis.hlen(`${prefix}:table:hypervisors`),
    now: data.now.getTime(),
  });
  for (const stop of stops) {
    const { breaker: name, why } = stop;
    const opened = withStop(breakers.get(name), stop);
    if (opened === breakers.get(name)) continue;
    breakers.set(name, opened);
    const entry = { run: '', act: `upgrade breakers ${name}`, by: 'nightshift', why, via: '' };
    // The entry comes first, so that an interruption leaves no stop unexplained.
    await redis.xadd(`${prefix}:audit`, '*', ...Object.entries(entry).flat());
    await redis.hset(`${prefix}:table:breakers`, name, JSON.stringify(opened));
  }
}

/** `options` are those of the campaign, as the site wrote them. */
export function decideOldStops(options: unknown, facts: StopFacts): Stop[] {
  const unjudged = [...facts.reboots].filter(
    ([, { verdict, isUnattended }]) => verdict === 'failed' && isUnattended === undefined,
  );
  if (unjudged.length === 0) return [];
  const rules = RulesSchema.parse(options);
  const ofKernels = rules.rings.length === 0 ? [] : unjudged.map((failure) => stopKernel(failure, facts));
  return [stopAfterBadWeek(rules, facts), ...ofKernels].filter((stop) => stop !== undefined);
}

/** Returns `breaker` itself if it already holds this stop, or if it stays open until a person resets it. */
export function withStop(breaker: OldBreaker | undefined, { since, why, cause }: Stop): OldBreaker {
  if (breaker?.state !== 'open') {
    const lastReset = breaker && { since: breaker.since, why: breaker.why, by: breaker.by };
    return { state: 'open', since, why, causes: [cause], lastReset };
  }
  const { causes } = breaker;
  if (causes === undefined) return breaker;
  const alike = causes.find(({ tolerated, part }) => tolerated === cause.tolerated && part === undefined);
  if (alike === undefined) return { ...breaker, causes: [...causes, cause] };
  const faults = [...new Set([...alike.faults, ...cause.faults])];
  if (faults.length === alike.faults.length) return breaker;
  return { ...breaker, causes: causes.map((other) => (other === alike ? { ...alike, faults } : other)) };
}

/** Whether it is a failure that nobody has accepted by resetting this breaker or by rejecting its kernel. */
function countsAgainst(name: string, reboot: OldReboot, { breakers }: StopFacts): boolean {
  const { verdict, at, kernel, requestedAt } = reboot;
  if (verdict !== 'failed' || (requestedAt && breakers.get(`kernel ${kernel}`)?.rejected)) return false;
  const breaker = breakers.get(name);
  const reset = breaker?.state === 'closed' ? breaker : breaker?.lastReset;
  return reset === undefined || Date.parse(at) > Date.parse(reset.since);
}

function stopAfterBadWeek({ breaker }: Rules, facts: StopFacts): Stop | undefined {
  const byDefault = breaker.percent === undefined ? 3 : 4 * Math.max(2, Math.floor(facts.fleetSize / 100));
  const { failures = byDefault, days } = breaker;
  const recent = [...facts.reboots].filter(
    ([, reboot]) =>
      countsAgainst(CAMPAIGN, reboot, facts) && Date.parse(reboot.at) > facts.now - days * DAY_MS,
  );
  if (recent.length < failures) return undefined;
  const names = recent.map(([name]) => name).toSorted(byName);
  const summary = `${formatCount(names.length, 'hypervisor')} left disabled within ${formatDuration(days * DAY_MS)}`;
  return {
    breaker: CAMPAIGN,
    since: toIso(Math.max(...recent.map(([, { at }]) => Date.parse(at)))),
    why: `${summary}: ${formatList(names, NAMES_SHOWN)}`,
    cause: { faults: names.map((name) => `failure ${name}`), tolerated: failures - 1 },
  };
}

/** At a site with rings, any failure stopped a kernel that was not proven. */
function stopKernel([name, failure]: readonly [string, OldReboot], facts: StopFacts): Stop | undefined {
  const { at, kernel, reason, isKernelUntried } = failure;
  const breaker = `kernel ${kernel}`;
  if (isKernelUntried || reason?.code === 'cloud-unavailable' || reason?.code === 'only-servers')
    return undefined;
  if (!countsAgainst(breaker, failure, facts)) return undefined;
  const witnesses = [...facts.machines.values()].filter(
    ({ boot }) => boot?.kernel === kernel && measureGuestMs(boot, at) >= DAY_MS,
  );
  if (witnesses.length >= PROVEN_BY) return undefined;
  const why = `${name} failed during its update to this kernel`;
  return { breaker, since: at, why, cause: { faults: [`failure ${name} ${kernel}`], tolerated: 0 } };
}

/** How long the machine had run guests by the time `at`, and before any crash. */
function measureGuestMs(boot: OldBoot, at: string): number {
  const { guestsSince, earlierGuests = [], crashes, endedAt } = boot;
  if (boot.lacksLivingGuests) return 0;
  const end = Math.min(...[at, crashes[0]?.at ?? at, endedAt ?? at].map((time) => Date.parse(time)));
  const periods = [...earlierGuests, { from: guestsSince ?? at, until: at }];
  return sum(
    periods.map(({ from, until }) => Math.max(0, Math.min(Date.parse(until), end) - Date.parse(from))),
  );
}
