/** Gives the drains that have failed in this run a second try. */

import type { Campaign } from '../../options/campaign-options.ts';
import type { PlannedReboot } from '../../reboot/plan/reboot-plan.ts';
import { openDeadlines } from '../../tables/deadlines.ts';
import { failedOnce, nextRunKey } from '../campaign-progress.ts';
import { whyNoMoreDrains } from '../failed-drains.ts';
import type { CampaignStop } from '../night-tally.ts';
import { checkBeforeStart, toCampaignStop } from './before-start/start-checks.ts';
import { type CampaignNight, continueUnlessCancelled, readOutcome, recordOutcome } from './campaign-night.ts';
import { describeChildRun } from './child-run.ts';

/**
 * At the end of a run, repeats the drains that a failed migration has ended. Under a deadline it repeats the others
 * as well, because the next run may be too late. Returns what stops the campaign, if anything.
 */
export async function retryRemaining(ctx: Campaign, night: CampaignNight): Promise<CampaignStop | undefined> {
  const failed = failedOnce(night);
  const label = 'Read open deadlines';
  const hasDeadline =
    failed.some(({ byMigration }) => !byMigration) &&
    (await ctx.step('read open deadlines', { effect: 'read', label }, openDeadlines)).length > 0;
  const due = failed.flatMap(({ planned, byMigration }) =>
    byMigration || hasDeadline || planned.dueAt !== undefined ? [planned] : [],
  );
  return retryDrains(ctx, night, due);
}

/** Repeats the drains one at a time. A hypervisor that is not started keeps the outcome of its first try. */
export async function retryDrains(
  ctx: Campaign,
  night: CampaignNight,
  due: readonly PlannedReboot[],
): Promise<CampaignStop | undefined> {
  for (const planned of due) {
    const { name } = planned;
    if (whyNoMoreDrains({ ...night, order: night.plan.order }, ctx.options.maxGivenBack) !== null) break;
    night.retried.add(name);
    const key = nextRunKey(night, name);
    const { admitted, refusal } = await checkBeforeStart(ctx, night, [{ ...planned, label: key }], () => {});
    if (refusal?.is === 'stopped') return toCampaignStop(refusal);
    if (admitted.length === 0) continue;
    const outcome = await readOutcome(ctx, name, await ctx.call(...describeChildRun(ctx, night, name)));
    const whyMustStop = await recordOutcome(ctx, night, outcome);
    night.report();
    const wasNotStarted = outcome.verdict === 'held';
    if (wasNotStarted) continue;
    if (outcome.cancelled || outcome.verdict === 'given back') await continueUnlessCancelled(ctx, key);
    if (whyMustStop !== null) return { stopped: `the campaign stopped after ${name}`, broken: whyMustStop };
  }
  return undefined;
}
