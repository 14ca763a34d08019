/** How the work on one hypervisor has ended. */

import type { ObstacleCode } from '../names/obstacle.ts';
import type { PackageChange } from '../names/package-changes.ts';
import type { OutcomeCode, Reason } from '../names/reason.ts';
import { type Verdict } from '../names/verdict.ts';

/** The outcome for one hypervisor of the plan. */
export interface RebootOutcome {
  readonly name: string;
  readonly verdict: Verdict;
  readonly why: string;
  /** The facts behind `why`, if it was rebooted or has failed. Absent in runs of earlier releases. */
  readonly reason?: Reason<OutcomeCode>;
  /** The kind of obstacle that ended the work on it. */
  readonly code?: ObstacleCode;
  /** After its drain had failed, the campaign started a wait for the server that could not be moved. */
  readonly isWaiting?: true;
  /** Duration of its drain, if there was one. */
  readonly drainMs?: number;
  /** The names of the servers of other hypervisors that were moved to make room for its drain. */
  readonly movedForRoom?: readonly string[];
  /** The packages whose versions the update has changed. */
  readonly updated?: readonly PackageChange[];
  /** The run that rebooted it. */
  readonly run: string;
  /** That run was cancelled, so it cannot be resumed. */
  readonly cancelled?: boolean;
}
