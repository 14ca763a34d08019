/** The two ways in which the update and the reboot of a machine can go wrong. */

import { codeOf } from '../../../../common/errors.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { FROZEN, NOT_IN_RETRY } from '../../../../core/engine/errors.ts';
import type { TriedStep } from '../../../../core/steps/try-step.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { asReason, type Reason } from '../../names/reason.ts';
import { UPDATE_STOPPED } from '../../updates/install/steps/guard-update.ts';
import type { ReadyToBoot, UpdateResult } from '../../updates/install/steps/update-host.ts';

/** The machine was not rebooted, and can return to service. If that fails, the run is resumed at the step of `error`. */
interface NotRebooted {
  readonly kind: 'not-rebooted';
  readonly obstacle: Reason<ObstacleCode>;
  readonly error?: Error;
  /** The error of the step that was refused, for a machine that cannot return as it is. */
  readonly refusal?: Error;
  /** The only obstacle is that the daemon has resumed the run. */
  readonly isSecondLook?: boolean;
  /** Nothing has been installed, so no update can be to blame for what happens to the machine. */
  readonly isBeforeUpdate?: boolean;
}

/** The machine is in an unknown state. */
export interface FailedReboot {
  readonly kind: 'failed';
  /** Whether the update has failed, or the reboot with its checks. */
  readonly during: 'update' | 'reboot';
  readonly error: Error;
  readonly wasReset?: boolean;
}

export type Setback = NotRebooted | FailedReboot;

export function notRebooted(obstacle: Reason<ObstacleCode>, error?: Error): NotRebooted {
  return { kind: 'not-rebooted', obstacle, error };
}

export function failedReboot(error: Error): FailedReboot {
  return { kind: 'failed', during: 'reboot', error };
}

/** A step that was refused by a breaker, or during a freeze or a second look, has not touched the machine. */
export function wasStepRefused(code: string | undefined): boolean {
  return code === FROZEN || code === UPDATE_STOPPED || code === NOT_IN_RETRY;
}

export function toSetback(during: FailedReboot['during'], error: Error): Setback {
  const code = codeOf(error);
  if (wasStepRefused(code))
    return {
      ...notRebooted(asReason('not-ready', error.message)),
      refusal: error,
      isSecondLook: code === NOT_IN_RETRY,
    };
  return { kind: 'failed', during, error };
}

export type Updated = { readonly kind: 'updated'; readonly update: ReadyToBoot };

export function judgeUpdate(tried: TriedStep<UpdateResult>): Updated | Setback {
  if (!tried.ok) return toSetback('update', tried.error);
  if (!('unfit' in tried.value)) return { kind: 'updated', update: tried.value };
  const { unfit: whyMustNotBoot, code = 'not-ready' } = tried.value;
  return notRebooted(asReason(code, joinClauses('it was updated but not rebooted', whyMustNotBoot)));
}
