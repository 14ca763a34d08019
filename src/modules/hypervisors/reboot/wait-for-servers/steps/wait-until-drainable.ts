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
import { queueForDrain } from '../../steps/readiness/queue-for-drain.ts';
import type { RebootWork } from '../../steps/reboot-work.ts';
import { recordOutcome } from '../../steps/record-outcome.ts';
import { enableWithoutReboot } from '../../steps/return-to-service.ts';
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
    if (wait.kind === 'gave-up') return await returnAndRecordWait(work, check, wait.obstacle);

    await waitForWindow(ctx, `window for ${name}`, longestBootTimeout(ctx.options) * 60_000);
    const obstacle = (await waitForRing(work, wait.agreed)) ?? (await queueForDrain(work));
    if (obstacle !== undefined) return await returnUnrebooted(work, obstacle);

    const current = check.usesSelectedSnapshot ? await withSelectedSnapshot(work) : work;
    const recheck = await checkHypervisor(current, {
      key: `look at ${name} after the wait`,
      agreed: wait.agreed,
    });
    if (recheck.kind === 'ready') return { ...recheck, work: current };
    if (recheck.kind === 'no-reboot-needed')
      return await returnAndRecordWait(work, check, noLongerNeeded(recheck.why));
    return await returnUnrebooted(
      work,
      recheck.kind === 'obstructed' ? recheck.obstacle : loadReason(recheck),
    );
  } catch (error) {
    if (!isCancelled(error)) throw error;
    const { result } = await returnUnrebooted(work, asReason('cancelled', error.message));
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

async function returnAndRecordWait(
  work: RebootWork,
  { before }: MustWait,
  obstacle: Reason<ObstacleCode>,
): Promise<GaveUp> {
  const { ctx, name } = work;
  const gaveUp = await returnUnrebooted(work, obstacle);
  if (gaveUp.result.verdict !== Verdict.returnedToService || before === undefined) return gaveUp;
  if (obstacle.code === 'no-reboot-needed')
    return { ...gaveUp, result: { ...gaveUp.result, verdict: Verdict.notNeeded } };
  // With this record, later campaigns wait for other hypervisors first.
  await recordOutcome(ctx, name, gaveUp.result, before);
  return gaveUp;
}

async function returnUnrebooted({ ctx, name }: RebootWork, obstacle: Reason<ObstacleCode>): Promise<GaveUp> {
  const { why, code } = storeReason(obstacle);
  const result = await enableWithoutReboot(ctx, name, { why, moved: [] });
  return { kind: 'gave-up', result: { ...result, code } };
}
