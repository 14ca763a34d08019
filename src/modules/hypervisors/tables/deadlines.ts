/** The deadlines that were given with the option `by`, and what operators have been told about all deadlines. */
import { DAY_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { defineTable } from '../../../core/engine/table-name.ts';

/** By their time, in ISO format. A row stays until it expires, so that the configuration does not set it again. */
export const DEADLINES = defineTable<WatchedDeadline>('deadlines');

export type WatchedDeadline = {
  /** The option `by`, as the operator has written it. */
  readonly by: string;
  /** The deadline. */
  readonly at: EpochMs;
  /** When it was set. */
  readonly since: EpochMs;
  /** The hypervisors that it covers, and that are not done. Empty once it is over or withdrawn. */
  readonly hosts: readonly string[];
  /** Those of them that needed a reboot at the latest check, or did not answer. */
  readonly due: readonly string[];
  /** Every hypervisor that was due is done. */
  readonly isDone?: true;
};

/** How long a missed deadline still counts. */
const OVERDUE_MS = 14 * DAY_MS;

export function isLongOverdue({ at }: WatchedDeadline, now: EpochMs): boolean {
  return now > at + OVERDUE_MS;
}

export function isOpenDeadline(deadline: WatchedDeadline, now: EpochMs): boolean {
  return deadline.hosts.length > 0 && !isLongOverdue(deadline, now);
}

/** What the latest morning mail said about a deadline, by the name of the fix, `patchWithin`, or `by` with its time. */
export const DEADLINE_REPORTS = defineTable<DeadlineReport>('deadline-reports');

export type DeadlineReport = {
  /** Changes when there is something new to say. */
  readonly situation: string;
  /** The night of that mail, as in `2026-11-24`. */
  readonly night: string;
};
