/**
 * The whole procedure for one hypervisor: check, disable, migrate, update, shut down, reboot, verify, start and
 * enable.
 */

import { joinClauses } from '../../../../common/text/sentence.ts';
import { isCancelled } from '../../../../core/steps/try-step.ts';
import { asReason } from '../../names/reason.ts';
import { Verdict } from '../../names/verdict.ts';
import type { RebootBaseline } from '../boot-checks/steps/reboot-baseline.ts';
import type { HypervisorResult } from '../reboot-outcome.ts';
import { reinstallAndVerify } from '../reinstall/steps/reinstall-and-verify.ts';
import { type Attempt, returnFailedHost } from '../repair/steps/return-failed-host.ts';
import { awaitTurnAfterWait, checkAfterWait, isReadyAfterOwnWait } from '../waits/steps/await-turn.ts';
import { beginWait, giveUpWait } from '../waits/steps/begin-and-end.ts';
import { beginDowntime, type Downtime, hasStoppedServers } from './downtime.ts';
import { emptyHypervisor } from './empty-hypervisor.ts';
import { returnAfterReboot, returnWithoutReboot } from './end-downtime.ts';
import { hypervisorAsMachine } from './hypervisor-machine.ts';
import { prepareForReboot } from './prepare-for-reboot.ts';
import { assertConfigured } from './readiness/assert-configured.ts';
import { checkHypervisor } from './readiness/check-hypervisor.ts';
import type { HypervisorCheck, MustWait, ReadyToDrain } from './readiness/check-result.ts';
import { type RebootWork, type RequestedReboot, toRebootWork } from './reboot-work.ts';
import { type RecordedOutcome, recordOutcome } from './record-outcome.ts';
import { keepDisabled } from './recovery/keep-disabled.ts';
import { recheckFixes } from './recovery/recheck-fixes.ts';
import { requestDecision } from './request-decision.ts';
import { leaveIfTakenOver, skipHypervisor } from './return-to-service.ts';
import { notRebooted } from './setback.ts';
import { takeOutOfService } from './take-out-of-service.ts';
import { notifyOfShutdowns } from './tell-owners/notify-of-plan.ts';
import { sendOutcomesOn } from './tell-owners-outcomes.ts';
import { updateRebootAndVerify } from './update-reboot-and-verify.ts';

/**
 * Always ends in a safe state. If the drain fails and all servers are intact, the hypervisor is enabled again at once.
 * From the update on, a failure leaves it disabled for an operator. If the run is cancelled, the hypervisor is enabled
 * as long as its servers are intact, and the result holds the error.
 */
export async function rebootHypervisor(requested: RequestedReboot): Promise<HypervisorResult> {
  const work = toRebootWork(requested);
  const { ctx, name } = work;
  try {
    if (!ctx.options.isCheckedByCampaign) await assertConfigured(ctx, `settings for ${name}`);
    const purpose = ctx.options.grant === undefined ? 'reboot' : 'reinstallation';
    await ctx.lease(`hypervisor ${name}`, `the hypervisor is reserved for its ${purpose}`);
    const { oldLists, leftOut, ...check } = await checkHypervisor(work, {
      isAlone: ctx.options.askedBy !== 'campaign',
    });
    const result = await rebootIfNeeded(work, check);
    return { ...result, ...(oldLists && { oldLists }), ...(leftOut && { leftOut }) };
  } catch (error) {
    if (!isCancelled(error)) throw error;
    return { ...skipHypervisor(work, asReason('cancelled', error.message)), error };
  }
}

async function rebootIfNeeded(work: RebootWork, check: HypervisorCheck): Promise<HypervisorResult> {
  if (check.kind === 'no-reboot-needed')
    return { name: work.name, verdict: Verdict.notNeeded, why: check.why };
  if (check.kind === 'obstructed') {
    await notifyOfShutdowns(work.ctx, check.unnotified ?? []);
    return skipHypervisor(work, check.obstacle);
  }

  if (!work.ctx.acting) return { name: work.name, verdict: Verdict.notStarted, why: describeDryRun(check) };

  const notStarted = await takeOutOfService(work, check);
  if (notStarted !== undefined) return notStarted;
  return check.kind === 'must-wait' ? waitForServers(work, check) : rebootDisabled(work, check);
}

async function rebootDisabled(work: RebootWork, check: ReadyToDrain): Promise<HypervisorResult> {
  const downtime = beginDowntime(work, check);
  const result = await drainAndReboot(downtime);
  const { isBackWithoutReboot, ...recorded } = await recordResult(
    work,
    { ...result, hasStoppedServers: hasStoppedServers(downtime) },
    check.before,
  );
  await sendOutcomesOn(work.ctx, work.name);
  if (result.verdict === Verdict.failed) await recheckFixes(work, 'failure');
  if (isBackWithoutReboot) await recheckFixes(work, 'return');
  const { movedForRoom } = downtime;
  return { ...result, ...recorded, ...(movedForRoom.length > 0 && { movedForRoom }) };
}

/** The run usually ends here. The daemon follows the wait, and starts another run for the reboot. */
async function waitForServers(work: RebootWork, { why }: MustWait): Promise<HypervisorResult> {
  const { ctx, name } = work;
  const stillWaiting = skipHypervisor(
    work,
    asReason('waiting', joinClauses('it is now disabled, and is waiting for its servers', why)),
  );
  const { askedBy, waitsInRun } = ctx.options;
  const isReady = await beginWait(work);
  if (!waitsInRun && (!isReady || askedBy === 'campaign')) return stillWaiting;
  const check = await (waitsInRun ? awaitTurnAfterWait(work) : checkAfterWait(work));
  if (check === undefined) return stillWaiting;
  if (isReadyAfterOwnWait(work, check))
    return waitsInRun ? rebootDisabled(work, check) : rebootIfNeeded(work, check);
  const isUnneeded = check.kind === 'no-reboot-needed';
  if (!isUnneeded && !waitsInRun) return stillWaiting;
  const end = isUnneeded
    ? ({ why: check.why, code: 'no-reboot-needed' } as const)
    : {
        why: joinClauses(
          'its wait has ended',
          check.kind === 'obstructed' ? check.obstacle.facts.finding : why,
        ),
      };
  const verdict = isUnneeded ? Verdict.notNeeded : Verdict.returnedToService;
  return (await giveUpWait(ctx, name, { run: ctx.runId, end })) ?? { name, verdict, ...end };
}

function describeDryRun(check: ReadyToDrain | MustWait): string {
  return check.kind === 'ready'
    ? joinClauses('a real run would drain and reboot it', check.before.why)
    : joinClauses('a real run would disable it and wait', check.why);
}

async function drainAndReboot(downtime: Downtime): Promise<HypervisorResult> {
  try {
    const reboot = await attemptReboot(downtime);
    const afterFailure = await returnFailedHost(downtime, reboot);
    if (afterFailure !== undefined) return afterFailure;
    if (reboot.kind === 'not-rebooted') {
      const result = await returnWithoutReboot(downtime, reboot.obstacle, reboot.error);
      return reboot.isBeforeUpdate ? leaveIfTakenOver(result, reboot.obstacle) : result;
    }
    if (reboot.kind === 'failed') return await keepDisabled(downtime, reboot);
    return await returnAfterReboot(downtime, reboot);
  } catch (error) {
    if (!isCancelled(error)) throw error;
    return { ...(await returnWithoutReboot(downtime, asReason('cancelled', error.message))), error };
  }
}

async function attemptReboot(downtime: Downtime): Promise<Attempt> {
  const obstacle = await prepareForReboot(downtime);
  if (obstacle !== undefined) return { ...notRebooted(obstacle), isBeforeUpdate: true };

  // From here on, a failure leaves the hypervisor disabled until an operator decides.
  const emptied = await emptyHypervisor(downtime);
  if (emptied.kind !== 'empty') return emptied;
  const { reinstall } = downtime.before;
  if (reinstall !== undefined) return reinstallAndVerify(downtime, emptied, reinstall);
  return updateRebootAndVerify(downtime.ctx, hypervisorAsMachine(downtime, emptied));
}

/** Records the result for later campaigns, and tells the operators if they have to decide something. */
async function recordResult(
  { ctx, name }: RebootWork,
  result: HypervisorResult & { readonly hasStoppedServers: boolean },
  before: RebootBaseline,
): Promise<RecordedOutcome> {
  const recorded = await recordOutcome(ctx, name, result, before);
  await requestDecision(ctx, name, { why: result.why, code: result.code, bootId: before.bootId });
  return recorded;
}
