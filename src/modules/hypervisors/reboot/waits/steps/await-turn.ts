/** What a run does between asking the owners and the reboot, if it reboots the hypervisor itself. */

import { DAY_MS, MINUTE_MS } from '../../../../../common/time/duration.ts';
import { waitForWindow, whyOutside } from '../../../../../core/steps/maintenance-window.ts';
import { longestBootTimeout } from '../../../options/boot-timeout.ts';
import { WAITING_HYPERVISORS } from '../../../tables/waiting-hypervisors.ts';
import { checkHypervisor } from '../../steps/readiness/check-hypervisor.ts';
import type { HypervisorCheck, ReadyToDrain } from '../../steps/readiness/check-result.ts';
import type { RebootWork } from '../../steps/reboot-work.ts';
import { takeOutOfService } from '../../steps/take-out-of-service.ts';
import { isBetweenTurns, TURN_MS } from '../turn-without-window.ts';
import { waitTermsOf } from '../wait-terms.ts';

const TRY_EVERY_MS = 30 * MINUTE_MS;
/** The longest time between two scheduled runs. The daemon ends a wait that is in vain long before. */
const SCHEDULE_DAYS = 366;

/** Returns undefined outside the maintenance window. `suffix` sets the steps of a further try apart. */
export async function checkAfterWait(work: RebootWork, suffix = ''): Promise<HypervisorCheck | undefined> {
  const { ctx, name } = work;
  const needMs = longestBootTimeout(ctx.options) * MINUTE_MS;
  if ((await whyOutside(ctx, `window after the wait of ${name}${suffix}`, needMs)) !== null) return undefined;
  return checkHypervisor(work, { key: `look at ${name} after the wait${suffix}` });
}

/**
 * Keeps a YAML job open, because its later steps count on the reboot. While the rings, a stop, the health check or another
 * obstacle hold the hypervisor back, its wait and the consents stay. The daemon ends the wait if that lasts too long.
 * A check that is `ready` for this run's wait means that the hypervisor has been taken for its reboot.
 */
export async function awaitTurnAfterWait(work: RebootWork): Promise<HypervisorCheck> {
  const { ctx, name } = work;
  for (let turn = 1; ; turn += 1) {
    const suffix = turn === 1 ? '' : `, try ${turn}`;
    await ctx.release(`hypervisor ${name}`);
    if (turn > 1) await ctx.sleep(`pause for ${name}${suffix}`, TRY_EVERY_MS, `Wait for the turn of ${name}`);
    const isWaiting = await waitUntilReady(work, suffix);
    await waitForWindow(ctx, `window for ${name}${suffix}`, longestBootTimeout(ctx.options) * MINUTE_MS);
    await ctx.lease(`hypervisor ${name}`, 'the hypervisor is reserved for its reboot');
    const check = await checkAfterWait(work, suffix);
    if (check === undefined) continue;
    if (isReadyAfterOwnWait(work, check)) {
      if ((await takeOutOfService(work, check, suffix)) === undefined) return check;
    } else if (!isWaiting || check.kind === 'ready' || check.kind === 'no-reboot-needed') return check;
  }
}

export function isReadyAfterOwnWait(
  { ctx }: RebootWork,
  check: HypervisorCheck,
): check is ReadyToDrain & { waitingRun: string } {
  return check.kind === 'ready' && check.waitingRun === ctx.runId;
}

/** Without a window, it also waits for the job's next scheduled time. Returns false if the wait has been given up instead. */
async function waitUntilReady({ ctx, name }: RebootWork, suffix: string): Promise<boolean> {
  const wait = {
    label: `Wait for the servers that cannot leave ${name}`,
    why: `the servers that block ${name} to be deleted or shut down, or for their owners to agree to a restart`,
    withinMs: (waitTermsOf(ctx.options).days + SCHEDULE_DAYS) * DAY_MS,
    everyMs: Math.min(ctx.options.waitPollSeconds * 1000, TURN_MS / 2),
  };
  const end = await ctx.waitUntil(`end of the wait of ${name}${suffix}`, wait, async ({ table, now }) => {
    const row = await table(WAITING_HYPERVISORS).get(name);
    if (row?.run !== ctx.runId) return 'over';
    if (row.readySince === undefined) return undefined;
    return !ctx.options.outsideWindow && isBetweenTurns(ctx, row, now().getTime()) ? undefined : 'ready';
  });
  return end === 'ready';
}
