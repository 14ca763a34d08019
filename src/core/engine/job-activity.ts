/** Whether a job is making changes, and what keeps it from doing so. */

import type { EpochMs } from '../../common/time/instant.ts';

export interface JobActivity {
  /** A run that makes changes has not ended. */
  readonly isRunning: boolean;
  readonly stoppedBy: readonly JobStop[];
}

export type JobStop = { readonly since: EpochMs } & (
  | { readonly kind: 'freeze'; readonly why: string }
  | { readonly kind: 'pause'; readonly by: string; readonly why: string; readonly until?: EpochMs }
  /** The latest run, or a child that it awaits, is waiting for a person. Scheduled runs are skipped until it has ended. */
  | { readonly kind: 'question'; readonly run: string }
  /** The latest two runs have failed. `since` is the start of the earlier one. */
  | { readonly kind: 'failures'; readonly run: string; readonly error: string }
);

export function isHeldByFreeze({ stoppedBy }: JobActivity): boolean {
  return stoppedBy.some(({ kind }) => kind === 'freeze');
}
