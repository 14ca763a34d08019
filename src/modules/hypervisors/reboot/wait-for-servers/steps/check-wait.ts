/** Notices what operators do to a hypervisor while a run waits for its servers. */
import { codeOf, messageOf } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { CREDENTIAL_REFUSED } from '../../../../openstack/fleet/no-cloud.ts';
import { whyNotDisabledByUs } from '../../../machine/compute-service/steps/disable-and-enable.ts';
import type { AskedBy } from '../../../names/hypervisor-work.ts';
import type { ObstacleCode } from '../../../names/obstacle.ts';
import { asReason, type Reason } from '../../../names/reason.ts';
import type { NeedSettings } from '../../../options/need-options.ts';
import { type OwnerSettings, ownerRulesOf } from '../../../options/owner-options.ts';
import { readUrgencies } from '../../../outlook/deadlines/steps/read-urgencies.ts';
import { findNeedAgain } from '../../../updates/reboot-need/steps/find-need.ts';

export type CheckWaitSettings = NeedSettings & OwnerSettings & AskedBy & { readonly waitPollSeconds: number };

/**
 * Why the wait has lost its purpose: somebody has enabled the hypervisor, taken it over or rebooted it. Undefined if
 * the wait goes on. Nova is asked at every check, and the host at the first check of each hour. For use inside a step.
 */
export async function whyWaitIsPointless(
  ctx: Context<CheckWaitSettings>,
  name: string,
  scope: StepScope,
): Promise<Reason<ObstacleCode> | undefined> {
  const lostControl = await whyNotDisabledByUs(ctx, name);
  if (lostControl !== undefined) return lostControl;
  const msIntoHour = scope.now().getTime() % HOUR_MS;
  const isFirstCheckOfHour = msIntoHour < ctx.options.waitPollSeconds * 1000;
  if (!isFirstCheckOfHour) return undefined;
  if (await givesWayToLastResort(ctx, name, scope))
    return asReason(
      'restart-due',
      'it has a deadline now, so the next campaign announces the restart of its servers',
    );
  const { need, why } = await findNeedAgain(ctx, name, scope);
  return need === 'no' ? noLongerNeeded(why) : undefined;
}

/**
 * With `otherwise: restart`, campaigns announce restarts once a hypervisor has a deadline, instead of waiting for consent.
 * A wait that an operator has started goes on regardless.
 */
async function givesWayToLastResort(
  ctx: Context<CheckWaitSettings>,
  name: string,
  scope: StepScope,
): Promise<boolean> {
  if (ownerRulesOf(ctx.options)?.otherwise !== 'restart' || ctx.options.askedBy !== 'campaign') return false;
  return (await readUrgencies(ctx, scope))[name]?.dueAt !== undefined;
}

/** A refused credential says nothing about the wait, so the wait goes on until somebody has renewed it. */
export async function unlessLockedOut<T>({ log }: StepScope, check: Promise<T>): Promise<T | undefined> {
  try {
    return await check;
  } catch (error) {
    if (codeOf(error) !== CREDENTIAL_REFUSED) throw error;
    log.warn('the check failed and will be retried', { why: messageOf(error) });
    return undefined;
  }
}

export function noLongerNeeded(why: string): Reason<ObstacleCode> {
  return asReason('no-reboot-needed', joinClauses('a reboot would change nothing now', why));
}
