/** Sort order of the hypervisors that are ready to be rebooted. */

import { byName } from '../../../common/names.ts';
import { toIso } from '../../../common/time/instant.ts';
import type { Reason } from '../names/reason.ts';
import type { FailedDrain } from '../tables/reboots.ts';
import { type PlannedReboot, timeOfLastFailure } from './reboot-plan.ts';
import { byDueDate, byUrgency, type Urgency } from './urgency.ts';

interface ReadyHypervisor
  extends Urgency,
    Pick<PlannedReboot, 'givenBackAt' | 'movesPausedGuest' | 'bootsFirst' | 'consents' | 'reinstallSeconds'> {
  readonly name: string;
  readonly drainSeconds: number;
  readonly cpuFeatures?: number;
  readonly isAnnounced?: boolean;
  readonly keepsFailing?: boolean;
}

/** The names of the hypervisors that rules 1 and 7 are about. */
export type SortFacts = Readonly<Record<'reserved' | 'hostsOfNightshift', ReadonlySet<string>>>;

/**
 * Sorts by these rules, of which the first that makes a difference decides:
 *
 * 1. Hypervisors that were emptied and reserved for the campaign go first, because the others need their room.
 *    Among those and among the others, a reinstallation comes after every patch.
 * 2. Those with restarts announced for tonight follow, behind the one that boots their update first. Then come those
 *    that have waited for their servers, because they are out of service.
 * 3. Those that have a due date but keep failing go last.
 * 4. The earliest due date goes first.
 * 5. Those whose drain has failed go behind the others, with the latest failure last.
 * 6. The one that has waited longest goes first.
 * 7. The hypervisors that Nightshift itself runs on go behind the others.
 * 8. Empty hypervisors go first.
 * 9. The newest CPUs go first, because once they are rebooted they can take the guests of all others.
 * 10. Those with a paused guest go behind the others, so that its only move can be to a patched hypervisor.
 * 11. The shortest drain goes first.
 */
export function sortForReboot<T extends ReadyHypervisor>(
  ready: readonly T[],
  { reserved, hostsOfNightshift }: SortFacts,
): T[] {
  return ready.toSorted(
    (a, b) =>
      Number(reserved.has(b.name)) - Number(reserved.has(a.name)) ||
      patchesFirst(a, b) ||
      Number(b.bootsFirst ?? false) - Number(a.bootsFirst ?? false) ||
      Number(b.isAnnounced ?? false) - Number(a.isAnnounced ?? false) ||
      Number(b.consents !== undefined) - Number(a.consents !== undefined) ||
      Number(failsDespiteDueDate(a)) - Number(failsDespiteDueDate(b)) ||
      byDueDate(a, b) ||
      timeOfLastFailure(a) - timeOfLastFailure(b) ||
      byUrgency(a, b) ||
      Number(hostsOfNightshift.has(a.name)) - Number(hostsOfNightshift.has(b.name)) ||
      Math.sign(a.drainSeconds) - Math.sign(b.drainSeconds) ||
      (b.cpuFeatures ?? 0) - (a.cpuFeatures ?? 0) ||
      Number(a.movesPausedGuest ?? false) - Number(b.movesPausedGuest ?? false) ||
      a.drainSeconds - b.drainSeconds ||
      byName(a.name, b.name),
  );
}

export function patchesFirst(a: ReadyHypervisor, b: ReadyHypervisor): number {
  return Number(a.reinstallSeconds !== undefined) - Number(b.reinstallSeconds !== undefined);
}

function failsDespiteDueDate({ keepsFailing = false, dueAt }: ReadyHypervisor): boolean {
  return keepsFailing && dueAt !== undefined;
}

/** Why a hypervisor goes last. */
export function drainFailedReason({ at, why }: FailedDrain): Reason {
  return { code: 'drain-failed', facts: { at: toIso(at), why } };
}
