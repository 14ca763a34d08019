/** Which of two hypervisors is more urgent. */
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

export function byDueDate(a: Urgency, b: Urgency): number {
  return (a.dueAt ?? NEVER) - (b.dueAt ?? NEVER);
}

/** The earliest due date comes first, and then the hypervisor that has waited longest. */
export function byUrgency(a: Urgency = {}, b: Urgency = {}): number {
  return byDueDate(a, b) || (a.pendingSince ?? NEVER) - (b.pendingSince ?? NEVER);
}
