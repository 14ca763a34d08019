/** The deadlines for reboots that runs are watching. */
import { DAY_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { StepScope } from '../../../core/context.ts';
import { defineTable } from '../../../core/engine/table-name.ts';

/** Deadlines, by id of the run that reports on it. */
export const DEADLINES = defineTable<WatchedDeadline>('deadlines');

export type WatchedDeadline = {
  /** The option `by`, as the operator has written it. */
  readonly by: string;
  /** The deadline. */
  readonly at: EpochMs;
  /** The hypervisors that still had to meet it at the latest report. */
  readonly due: readonly string[];
};

/** How long reports continue after a missed deadline. */
export const OVERDUE_MS = 14 * DAY_MS;

/** Returns the deadlines whose runs are still open, and deletes those that are long past. */
export async function readOpenDeadlines({ table, hasEnded, now }: StepScope): Promise<WatchedDeadline[]> {
  const open: WatchedDeadline[] = [];
  for (const [run, deadline] of await table(DEADLINES).all()) {
    if (deadline.at + OVERDUE_MS + DAY_MS < now().getTime()) table(DEADLINES).delete(run);
    else if (!(await hasEnded(run))) open.push(deadline);
  }
  return open;
}

/** What the latest morning mail said about a deadline, by the name of the fix, `patchWithin`, or `by` with its time. */
export const DEADLINE_REPORTS = defineTable<DeadlineReport>('deadline-reports');

export type DeadlineReport = {
  /** Changes when there is something new to say. */
  readonly situation: string;
  /** The night of that mail, as in `2026-11-24`. */
  readonly night: string;
};
