/** Ends a maintenance: undoes what it has changed, and returns the hypervisor to service. */

import { codeOf, PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import { formatStopped, startAllAgain } from '../../../drain/stop-and-start/steps/start-again.ts';
import { putInService } from '../../../machine/compute-service/steps/disable-and-enable.ts';
import { findService, REMOVED_FROM_NOVA } from '../../../machine/compute-service/steps/find-service.ts';
import { Verdict } from '../../../names/verdict.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import { resumeOtherSystems } from '../../hold-off/steps/pause-other-systems.ts';
import type { HypervisorResult } from '../../reboot-outcome.ts';
import { failedResult, returnToService, startServersAfterFailure } from '../../steps/return-to-service.ts';
import type { MaintenanceEnd } from './await-end.ts';
import type { MaintenanceChanges } from './drain-for-maintenance.ts';

/** Resumes what was paused, and enables the hypervisor if it has passed its checks. */
export async function endMaintenance(
  ctx: Ctx,
  name: string,
  end: MaintenanceEnd,
  { touched, paused }: MaintenanceChanges,
): Promise<HypervisorResult> {
  const moved = [...touched.values()];
  const unpauseError = await resumeOtherSystems(ctx, name, paused);
  if (end.kind === 'failed')
    return failedResult(name, end.error, joinClauses(formatStopped(touched), unpauseError?.message));
  if (end.kind === 'taken-over') {
    const why = joinClauses('the checks were skipped', end.why);
    const ended = await leaveToOthers(ctx, name, { why, touched });
    return unpauseError === undefined ? ended : failedResult(name, unpauseError, ended.why);
  }
  if (unpauseError !== undefined)
    return startServersAfterFailure(ctx, failedResult(name, unpauseError, end.why), moved);
  return returnToService(ctx, name, { why: end.why, moved });
}

/**
 * Ends a maintenance that somebody has taken over in Nova. There is no canary, which could disable the hypervisor
 * again, and no server starts while they keep it disabled: they may be about to switch it off.
 */
async function leaveToOthers(
  ctx: Ctx,
  name: string,
  { why, touched }: Pick<MaintenanceChanges, 'touched'> & { readonly why: string },
): Promise<HypervisorResult> {
  const stopped = formatStopped(touched);
  const ended = await tryStep(async () => {
    if (stopped !== undefined)
      await ctx.step('check that servers may start', { effect: 'read' }, async () => {
        if ((await findService(ctx.cloud, name))?.disabled === undefined) return;
        throw new PermanentError(
          joinClauses(stopped, `Once ${name} is enabled, run: nightshift resume ${name}`),
        );
      });
    const error = await startAllAgain(ctx, name, [...touched.values()]);
    if (error !== undefined) throw error;
    await putInService(ctx, name);
  });
  const isOver = ended.ok || codeOf(ended.error) === REMOVED_FROM_NOVA.code;
  return isOver ? { name, verdict: Verdict.maintained, why } : failedResult(name, ended.error, why);
}
