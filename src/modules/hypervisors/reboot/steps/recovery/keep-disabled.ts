/** Leaves a hypervisor to an operator after its update or its reboot has failed. */

import { PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { StepFailed } from '../../../../../core/engine/errors.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import { formatStopped, startAllAgain } from '../../../drain/stop-and-start/steps/start-again.ts';
import { askBoot } from '../../../machine/probes/steps/ask-host.ts';
import { resumeOtherSystems } from '../../hold-off/steps/pause-other-systems.ts';
import type { HypervisorResult } from '../../reboot-outcome.ts';
import { findUnansweredStep } from '../../second-look.ts';
import type { Downtime } from '../downtime.ts';
import { enableWithoutReboot, failedResult, withRemarks } from '../return-to-service.ts';
import type { FailedReboot } from '../setback.ts';

/**
 * Stopped servers are started again, unless the host has gone down: then it cannot be trusted to run them. `isSound` is
 * set if the host has been judged since its failure.
 */
export async function keepDisabled(
  downtime: Downtime,
  failure: FailedReboot,
  { isSound }: { readonly isSound?: boolean } = {},
): Promise<HypervisorResult> {
  const { ctx, name, touched, paused } = downtime;
  const { during, error, wasReset } = failure;
  const unpauseError = await resumeOtherSystems(ctx, name, paused);
  const stoppedRemark = formatStopped(touched);
  const hasServersToStart = stoppedRemark !== undefined;
  if (hasServersToStart && (isSound || during === 'update' || (await hasStayedUp(downtime))))
    return startServersAndFail(downtime, { ...failure, isSound }, unpauseError);

  const resetRemark = wasReset ? 'the host hung and was reset through its BMC' : undefined;
  return failedResult(name, error, joinClauses(resetRemark, stoppedRemark, unpauseError?.message));
}

async function startServersAndFail(
  downtime: Downtime,
  { during, error, isSound }: FailedReboot & { readonly isSound: boolean | undefined },
  unpauseError: Error | undefined,
): Promise<HypervisorResult> {
  const { ctx, name, touched } = downtime;
  const startError = await startAllAgain(ctx, name, [...touched.values()], { who: 'cleanup' });
  const startRemark =
    startError?.message ?? 'the servers that were shut down for the reboot were started again';
  const failed = withRemarks(failedResult(name, error), startRemark, unpauseError?.message);
  // Whatever has failed before, the daemon starts the servers once it can.
  const result = { ...failed, unansweredStep: failed.unansweredStep ?? findUnansweredStep(startError) };
  const wouldResumeRepeatUpdate = during !== 'reboot' && error instanceof StepFailed;
  if (!wouldResumeRepeatUpdate) return result;
  const cleanupError = startError ?? unpauseError;
  return cleanupError === undefined
    ? enableOnceRepaired(downtime, result, { isBroken: isSound === false })
    : { ...result, error: cleanupError };
}

async function hasStayedUp({ ctx, name, before }: Downtime): Promise<boolean> {
  const options = { effect: 'read', label: `Check whether ${name} has gone down` } as const;
  const answer = await tryStep(() =>
    ctx.step(`boot of ${name} after the failure`, options, async ({ signal }) => {
      const boot = await askBoot(ctx, name, signal);
      return !('away' in boot) && boot.bootId === before.bootId;
    }),
  );
  return answer.ok && answer.value;
}

/**
 * A run is resumed at the step of its error. The update needs an empty host, and must not be repeated now that the
 * servers are running again. So the run fails at a step of its own, which passes once an operator has resumed it.
 */
async function enableOnceRepaired(
  { ctx, name, touched }: Downtime,
  result: HypervisorResult,
  { isBroken }: { readonly isBroken: boolean },
): Promise<HypervisorResult> {
  const options = { effect: 'read', label: `Leave ${name} to an operator` } as const;
  const repaired = await tryStep(() =>
    ctx.step(`leave ${name} to an operator`, options, async ({ resumed, attempt }) => {
      const isResumedHere = resumed && attempt > 1;
      if (!isResumedHere || isBroken) throw new PermanentError(result.why);
    }),
  );
  if (!repaired.ok) return { ...result, error: repaired.error };
  const why = 'its update failed, and its servers are running again. A later campaign updates and reboots it';
  return enableWithoutReboot(ctx, name, {
    why,
    moved: [...touched.values()].filter(({ by }) => by !== 'stop'),
  });
}
