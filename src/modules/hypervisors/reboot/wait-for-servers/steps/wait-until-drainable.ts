/** Waits, possibly for days, until a hypervisor with servers that cannot be moved can be drained. */

import { waitForWindow } from '../../../../../core/steps/maintenance-window.ts';
import { isCancelled } from '../../../../../core/steps/try-step.ts';
import type { ObstacleCode } from '../../../names/obstacle.ts';
import { asReason, loadReason, type Reason, storeReason } from '../../../names/reason.ts';
import { Verdict } from '../../../names/verdict.ts';
import { longestBootTimeout } from '../../../options/boot-timeout.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import type { HypervisorResult } from '../../reboot-outcome.ts';
import { checkHypervisor } from '../../steps/readiness/check-hypervisor.ts';
import type { MustWait, ReadyToDrain } from '../../steps/readiness/check-result.ts';
import type { RebootWork } from '../../steps/reboot-work.ts';
import { recordOutcome } from '../../steps/record-outcome.ts';
import { enableWithoutReboot, leaveIfTakenOver } from '../../steps/return-to-service.ts';
import { noLongerNeeded } from './check-wait.ts';
import { waitForRing } from './wait-for-ring.ts';
import { waitForServers } from './wait-for-servers.ts';

/** The hypervisor was returned to service, or that has failed. */
interface GaveUp {
  readonly kind: 'gave-up';
  readonly result: HypervisorResult;
}

/** `work` has the options that hold after the wait. */
type ReadyAfterWait = ReadyToDrain & { readonly work: RebootWork };

/** The hypervisor stays disabled meanwhile, so that no new servers replace those that end. */
export async function waitUntilDrainable(
  work: RebootWork,
  check: MustWait,
): Promise<ReadyAfterWait | GaveUp> {
  const { ctx, name } = work;
  try {
    const wait = await waitForServers(ctx, name, check);
    if (wait.kind === 'gave-up') return await giveUp(work, check, wait.obstacle, { wasInVain: true });

    await waitForWindow(ctx, `window for ${name}`, longestBootTimeout(ctx.options) * 60_000);
    const obstacle = await waitForRing(work, wait.agreed);
    if (obstacle !== undefined) return await giveUp(work, check, obstacle);

    const current = check.usesSelectedSnapshot ? await withSelectedSnapshot(work) : work;
    const recheck = await checkHypervisor(current, {
      key: `look at ${name} after the wait`,
      agreed: wait.agreed,
    });
    if (recheck.kind === 'ready') return { ...recheck, work: current };
    if (recheck.kind === 'no-reboot-needed')
      return await giveUp(work, check, noLongerNeeded(recheck.why), { wasInVain: true });
    return await giveUp(work, check, recheck.kind === 'obstructed' ? recheck.obstacle : loadReason(recheck));
  } catch (error) {
    if (!isCancelled(error)) throw error;
    const { result } = await giveUp(work, check, asReason('cancelled', error.message));
    return { kind: 'gave-up', result: { ...result, error } };
  }
}

/** The site may have replaced or withdrawn its snapshot during the wait. */
async function withSelectedSnapshot({ ctx, name }: RebootWork): Promise<RebootWork> {
  const label = 'Read which snapshot is selected';
  const { snapshot } = await ctx.step(`snapshot for ${name}`, { effect: 'read', label }, async () => ({
    snapshot: readSiteRules(ctx).snapshot,
  }));
  return { name, ctx: { ...ctx, options: { ...ctx.options, snapshot } } };
}

/** After a wait that `wasInVain`, later campaigns wait for other hypervisors first. */
async function giveUp(
  { ctx, name }: RebootWork,
  { before }: MustWait,
  obstacle: Reason<ObstacleCode>,
  { wasInVain = false } = {},
): Promise<GaveUp> {
  const { why, code } = storeReason(obstacle);
  const enabled = await enableWithoutReboot(ctx, name, { why, moved: [] });
  const result = leaveIfTakenOver({ ...enabled, code }, obstacle);
  if (result.verdict === Verdict.notNeeded || before === undefined) return { kind: 'gave-up', result };
  const isUnneeded = wasInVain && code === 'no-reboot-needed' && result.verdict !== Verdict.failed;
  await recordOutcome(ctx, name, { ...result, isOnlyFailure: isUnneeded || !wasInVain }, before);
  return { kind: 'gave-up', result: isUnneeded ? { ...result, verdict: Verdict.notNeeded } : result };
}
