/** How the work on one hypervisor has ended. */

import type { ObstacleCode } from '../names/obstacle.ts';
import type { PackageChange } from '../names/package-changes.ts';
import type { OutcomeCode, Reason } from '../names/reason.ts';
import type { Verdict } from '../names/verdict.ts';
import type { LeftOut, OldLists } from '../tables/reboot-need.ts';
import type { WayBack } from './repair/ways-back.ts';

/** What the job `reboot-hypervisor` returns. */
interface JobResult {
  readonly name: string;
  readonly verdict: Verdict;
  readonly why: string;
  /** The facts behind `why`, if it was rebooted or has failed. */
  readonly reason?: Reason<OutcomeCode>;
  /** It has failed because something did not answer, and the daemon will look again. */
  readonly awaitsSecondLook?: true | undefined;
  /** It has failed after the start of its reinstallation, so nobody is advised to enable it unchecked. */
  readonly isErased?: true | undefined;
  /** It has failed again, after a person had resumed its run or enabled it. */
  readonly failedAgainAfter?: 'resume' | 'enabling' | undefined;
  /** Nothing is wrong with it, but it stays disabled for an outage, a claim or its checks. */
  readonly isHandedOver?: true | undefined;
  /** The kind of obstacle that ended the work on it. */
  readonly code?: ObstacleCode;
  /** Duration of its drain, if there was one. */
  readonly drainMs?: number;
  /** From the end of the drain until it was verified, including the update. */
  readonly bootMs?: number;
  /** The kernel that it runs now. The update may have installed another one than expected. */
  readonly kernel?: string;
  /** The names of the servers of other hypervisors that were moved to make room for its drain. */
  readonly movedForRoom?: readonly string[];
  /** The packages whose versions the update has changed. */
  readonly updated?: readonly PackageChange[];
  /** The packages whose updates were left out, because they could not be downloaded. */
  readonly unfetched?: readonly string[];
}

/** The result inside the hypervisor's run. */
export interface HypervisorResult extends JobResult {
  /** One line for each check after the reboot, and for each updated package. */
  readonly evidence?: string;
  /** Set if it was found sound after an earlier failure. */
  readonly way?: WayBack;
  readonly oldLists?: OldLists;
  readonly leftOut?: LeftOut;
  /** Ends the run: a failed step, from which it can be resumed, or the cancellation. */
  readonly error?: Error;
  /** The step that has failed only because something did not answer. A second look begins there. */
  readonly unansweredStep?: string | undefined;
}

/** The result as a campaign or a report sees it. */
export interface RebootOutcome extends JobResult {
  readonly run: string;
  /** That run was cancelled, so it cannot be resumed. */
  readonly cancelled?: boolean;
  /** After its drain had failed, the campaign began to wait for the server that could not be moved. */
  readonly isWaiting?: true;
}
