/** The result of the last check of a hypervisor, and the form in which journals store it. */

import type { ObstacleCode } from '../../../names/obstacle.ts';
import { loadReason, type Reason, type StoredReason, storeReason } from '../../../names/reason.ts';
import { Verdict } from '../../../names/verdict.ts';
import type { Agreements } from '../../../obstacles/servers/drain-policy.ts';
import type { PlannedReboot } from '../../../planner/reboot-plan.ts';
import type { RebootBaseline } from '../../boot-checks/steps/reboot-baseline.ts';

export type ReadyToDrain = {
  readonly kind: 'ready';
  readonly before: RebootBaseline;
  /** The servers that may be stopped, because their owners have agreed or were notified. */
  readonly agreed?: Agreements | undefined;
  /** The paused servers that have to run for a moment before they can move. */
  readonly unpauses?: PlannedReboot['unpauses'];
  /** The run that has disabled it for a wait, which this reboot ends. */
  readonly waitingRun?: string | undefined;
};

/** Servers that cannot be moved must end first, or their owners must agree to a stop. */
export type MustWait = {
  readonly kind: 'must-wait';
  readonly why: string;
  /** Why the hypervisor needs a reboot. */
  readonly need: string;
  /** Without it, no result is recorded if the run gives up. */
  readonly before?: Pick<RebootBaseline, 'bootId' | 'next' | 'goesBack' | 'goesForward'>;
};

export type HypervisorCheck =
  | ReadyToDrain
  | MustWait
  | { readonly kind: 'no-reboot-needed'; readonly why: string }
  | {
      readonly kind: 'obstructed';
      readonly obstacle: Reason<ObstacleCode>;
      /** The ids of the servers whose owners have to be notified first. */
      readonly unnotified?: readonly string[];
    };

/** Journals have `go` in place of `kind`. */
type Stored =
  | ({ readonly go: true } & Omit<ReadyToDrain, 'kind'>)
  | ({ readonly go: 'waits' } & Omit<MustWait, 'kind'>)
  | ({
      readonly go: false;
      readonly verdict: Verdict;
      readonly unnotified?: readonly string[];
    } & StoredReason);

export function storeCheck(check: HypervisorCheck): Stored {
  switch (check.kind) {
    case 'ready':
      return {
        go: true,
        before: check.before,
        agreed: check.agreed,
        unpauses: check.unpauses,
        waitingRun: check.waitingRun,
      };
    case 'must-wait': {
      const { why, need, before } = check;
      return { go: 'waits', why, need, before };
    }
    case 'no-reboot-needed':
      return { go: false, verdict: Verdict.notNeeded, why: check.why };
    case 'obstructed':
      return {
        go: false,
        verdict: Verdict.notStarted,
        ...storeReason(check.obstacle),
        unnotified: check.unnotified,
      };
  }
}

export function loadCheck(stored: Stored): HypervisorCheck {
  if (stored.go === true) return { ...stored, kind: 'ready' };
  if (stored.go === 'waits') return { ...stored, kind: 'must-wait' };
  if (stored.verdict === Verdict.notNeeded) return { kind: 'no-reboot-needed', why: stored.why };
  return { kind: 'obstructed', obstacle: loadReason(stored), unnotified: stored.unnotified };
}
