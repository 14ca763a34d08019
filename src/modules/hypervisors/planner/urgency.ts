/** Which of two hypervisors is more urgent. */
import { HOUR_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';

export type Urgency = {
  /** The earliest deadline that the hypervisor has yet to meet. */
  readonly dueAt?: EpochMs;
  /** Only the standing rule sets that deadline. Required fixes and the option `by` are done as early as possible. */
  readonly mayWait?: true;
  /** When a fleet check first found that it needs a reboot. */
  readonly pendingSince?: EpochMs;
};

/** By the name of the hypervisor. */
export type Urgencies = Readonly<Record<string, Urgency>>;

const NEVER = Number.MAX_SAFE_INTEGER;
/** The due dates from one fleet check differ by up to this much, because each counts from the answer of its host. */
export const SAME_DATE_MS = HOUR_MS;

/** Replaces dates that are close together by the earliest of them, so that the speed of an answer does not decide the order. */
export function alignDates(dates: Readonly<Record<string, EpochMs>>): Record<string, EpochMs> {
  const aligned: Record<string, EpochMs> = {};
  let shared = -Infinity;
  for (const [name, at] of Object.entries(dates).toSorted(([, a], [, b]) => a - b)) {
    if (at >= shared + SAME_DATE_MS) shared = at;
    aligned[name] = shared;
  }
  return aligned;
}

export function byDueDate(a: Urgency, b: Urgency): number {
  return (a.dueAt ?? NEVER) - (b.dueAt ?? NEVER);
}

/** The earliest due date comes first, and then the hypervisor that has waited longest. */
export function byUrgency(a: Urgency = {}, b: Urgency = {}): number {
  return byDueDate(a, b) || (a.pendingSince ?? NEVER) - (b.pendingSince ?? NEVER);
}
