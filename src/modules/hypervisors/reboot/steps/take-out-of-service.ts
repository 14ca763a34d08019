/** Disables a hypervisor for its reboot, after the last steps that disturb nobody. */

import type { StepScope } from '../../../../core/engine/job.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { checkStaleRecords } from '../../drain/steps/check-stale-records.ts';
import { disableInNova } from '../../machine/compute-service/steps/disable-and-enable.ts';
import { Verdict } from '../../names/verdict.ts';
import { downloadUpdates } from '../../updates/install/steps/install-updates.ts';
import type { HypervisorResult } from '../reboot-outcome.ts';
import { storeWait } from '../wait-for-servers/steps/wait-for-servers.ts';
import { whyTooLateToReboot } from './downtime.ts';
import { whyChangedSince } from './readiness/check-hypervisor.ts';
import type { MustWait, ReadyToDrain } from './readiness/check-result.ts';
import { queueForDrain } from './readiness/queue-for-drain.ts';
import type { RebootWork } from './reboot-work.ts';
import { recordOutcome } from './record-outcome.ts';
import { enableWithoutReboot, skipHypervisor } from './return-to-service.ts';

/** Returns undefined once the hypervisor is disabled for this run, and otherwise the result with which the run ends. */
export async function takeOutOfService(
  work: RebootWork,
  check: ReadyToDrain | MustWait,
): Promise<HypervisorResult | undefined> {
  const { ctx, name } = work;
  const checkedAt = ctx.now();
  const obstacle =
    (await checkStaleRecords(ctx, name)) ??
    (check.before?.goesBack ? undefined : await downloadUpdates(ctx, name, check.before?.next ?? ''));
  if (obstacle !== undefined) {
    // With this record, the hypervisor does not take another's place on later nights.
    if (check.before !== undefined)
      await recordOutcome(
        ctx,
        name,
        { verdict: Verdict.returnedToService, why: obstacle.facts.finding },
        check.before,
      );
    return skipHypervisor(work, obstacle);
  }

  // A hypervisor that has to wait for its servers joins the queue afterwards.
  const unhealthy =
    check.kind === 'ready'
      ? await queueForDrain(work, {
          isEmpty: check.before.guests === 0,
          doubtedKind: check.before.doubtedKind,
        })
      : undefined;
  if (unhealthy !== undefined) return skipHypervisor(work, unhealthy);

  // The same step records that the hypervisor is waiting. Otherwise it would look as if it were being drained.
  const record = check.kind === 'must-wait' ? (scope: StepScope) => storeWait(ctx, scope, name) : undefined;
  const disabled = await tryStep(() =>
    disableInNova(ctx, name, (scope) => whyNotNow(work, { check, checkedAt }, scope), {
      record,
      goesBack: check.before?.goesBack,
      goesForward: check.before?.goesForward,
    }),
  );
  if (!disabled.ok) return undoDisabling(work, check, disabled.error);
  return disabled.value && skipHypervisor(work, disabled.value);
}

/** The window may have closed, and the hypervisor may have changed, while the run was waiting in the queue. */
async function whyNotNow(
  work: RebootWork,
  { check, checkedAt }: { readonly check: ReadyToDrain | MustWait; readonly checkedAt: Date },
  scope: StepScope,
): Promise<string | undefined> {
  const tooLate = check.kind === 'ready' ? whyTooLateToReboot({ ...work, ...check }, scope.now()) : undefined;
  return tooLate ?? whyChangedSince(work, { check, checkedAt }, scope);
}

/** The request may have reached Nova although it failed. */
async function undoDisabling(
  { ctx, name }: RebootWork,
  check: ReadyToDrain | MustWait,
  error: Error,
): Promise<HypervisorResult> {
  const result = await enableWithoutReboot(ctx, name, { why: error.message, moved: [] });
  if (check.before !== undefined && result.verdict !== Verdict.notNeeded)
    await recordOutcome(ctx, name, { ...result, isOnlyFailure: check.kind !== 'ready' }, check.before);
  return result;
}
