/**
 * A breaker that harm has opened stays open until a person resets it. One that only a suspicion or a failed reboot has
 * opened lists these as its causes, and closes by itself once too few remain to open it.
 */

import { joinClauses } from '../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { type Breaker, type Breakers, onlyPartOf } from '../../../../core/breakers/breakers.ts';
import { listSuspectedVersions, suspectsKernel, type Update } from '../../names/update.ts';
import type { RebootRecord } from '../../tables/reboots.ts';

/** Causes are stored, so never change their form. */
export function silenceCause(machine: string): string {
  return `silence ${machine}`;
}

/** The cause of the breaker for all reboots. It ends when the hypervisor is in service again. */
export function failureCause(hypervisor: string): string {
  return `failure ${hypervisor}`;
}

/** The cause of a kernel's breaker. It ends only when the hypervisor has passed its checks with that kernel. */
export function kernelFailureCause(hypervisor: string, kernel: string): string {
  return `failure ${hypervisor} ${kernel}`;
}

/** The same for any update, also one without a new kernel. */
export function updateFailureCause(hypervisor: string, update: Update): string {
  return kernelFailureCause(
    hypervisor,
    suspectsKernel(update) ? update.kernel : listSuspectedVersions(update).join(),
  );
}

/** It ends when the server has left the state ERROR. */
export function errorCause(serverId: string): string {
  return `error ${serverId}`;
}

/** It ends when the kernel is on offer again, or no machine has it any more. */
export function withdrawalCause(kernel: string): string {
  return `withdrawal ${kernel}`;
}

/** It ends when a server has been live-migrated. */
export const BROKEN_MIGRATION = 'broken migration';

/** The causes of a breaker that stays open while more than `tolerated` of these faults remain. */
export function causedBy(
  faults: readonly string[],
  tolerated = 0,
  part?: string,
): NonNullable<Breaker['causes']> {
  return faults.length > tolerated ? [{ faults, tolerated, ...(part && { part }) }] : [];
}

/** Without `causes`, it stays open until a person resets it. */
export type Opening = Pick<Breaker, 'since' | 'why' | 'causes' | 'run'>;

export function open(breaker: Breaker | undefined, opening: Opening): Breaker {
  const { since, why, causes } = opening;
  if (breaker?.state !== 'open') {
    const lastReset = causes && breaker && { since: breaker.since, why: breaker.why, by: breaker.by };
    return { state: 'open', ...opening, ...(lastReset && { lastReset }) };
  }
  if (breaker.causes === undefined) return breaker;
  if (causes === undefined) return { state: 'open', since, why };
  const byLimit = Map.groupBy(
    [...breaker.causes, ...causes],
    ({ tolerated, part }) => `${tolerated} ${part}`,
  );
  const merged = [...byLimit.values()].map((alike) => ({
    ...alike[0]!,
    faults: [...new Set(alike.flatMap(({ faults }) => faults))],
  }));
  const hasWidened = onlyPartOf(breaker) !== onlyPartOf({ ...breaker, causes: merged });
  return { ...breaker, why: hasWidened ? joinClauses(breaker.why, why) : breaker.why, causes: merged };
}

export function withoutCause(breaker: Breaker, cause: string, now: EpochMs): Breaker {
  if (!breaker.causes?.some(({ faults }) => faults.includes(cause))) return breaker;
  const causes = breaker.causes.flatMap(({ faults, tolerated, part }) =>
    causedBy(
      faults.filter((other) => other !== cause),
      tolerated,
      part,
    ),
  );
  const since = breaker.lastReset?.since ?? 0;
  return causes.length > 0
    ? { ...breaker, causes }
    : { state: 'closed', since, closedAt: now, why: 'its causes have ended' };
}

/** What happened before an operator last reset the breaker does not count against it, even if it has opened again. */
export function isSinceLastReset(breaker: Breaker | undefined, at: EpochMs): boolean {
  const reset = breaker?.state === 'closed' ? breaker : breaker?.lastReset;
  return reset === undefined || at > reset.since;
}

/** The breakers that would still be open if these failed hypervisors were back in service. */
export function withoutPassingFailures(
  breakers: Breakers,
  failures: ReadonlyMap<string, RebootRecord>,
  now: EpochMs,
): Breakers {
  const causes = [...failures].flatMap(([name, failure]) => [
    failureCause(name),
    updateFailureCause(name, failure),
  ]);
  const staysOpen = (breaker: Breaker) =>
    causes.reduce((rest, cause) => withoutCause(rest, cause, now), breaker).state === 'open';
  // A rejection that was taken back explains the pins that are left.
  return Object.fromEntries(
    Object.entries(breakers).filter(([, breaker]) => staysOpen(breaker) || breaker.wasRejected),
  );
}
