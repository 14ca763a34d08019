/** Gives the drains that have failed in this run a second try. */

import { Verdict } from '../../names/verdict.ts';
import type { CampaignContext } from '../../options/campaign-options.ts';
import type { PlannedReboot } from '../../planner/reboot-plan.ts';
import { readOpenDeadlines } from '../../tables/deadlines.ts';
import { listFirstFailures, nextRunKey } from '../campaign-progress.ts';
import type { CampaignStop } from '../campaign-result.ts';
import { whyNoMoreDrains } from '../failed-drains.ts';
import { checkBeforeStart, toCampaignStop } from './before-start/start-checks.ts';
import {
  addOutcomeToNight,
  type CampaignNight,
  continueUnlessCancelled,
  mayHideCancellation,
  readOutcome,
} from './campaign-night.ts';
import { describeChildRun } from './child-run.ts';

/**
 * When the queue is empty, repeats the drains that a failed migration has ended. Under a deadline it repeats the others
 * as well, because the next run may be too late. Returns what stops the campaign, if anything.
 */
export async function retryRemaining(
  ctx: CampaignContext,
  night: CampaignNight,
  pass: number,
): Promise<CampaignStop | undefined> {
  const failed = listFirstFailures(night);
  const key = pass === 1 ? 'read open deadlines' : `read open deadlines, pass ${pass}`;
  const label = 'Read open deadlines';
  const hasOtherFailures = failed.some(({ isMigrationFault }) => !isMigrationFault);
  // A deadline of the option `by` counts for every drain here, and `dueAt` only for the drain of its own hypervisor.
  const watchedDeadlines = hasOtherFailures
    ? await ctx.step(key, { effect: 'read', label }, readOpenDeadlines)
    : [];
  const toRetry = failed.flatMap(({ planned, isMigrationFault }) => {
    const isUnderDeadline = watchedDeadlines.length > 0 || planned.dueAt !== undefined;
    return isMigrationFault || isUnderDeadline ? [planned] : [];
  });
  return retryDrains(ctx, night, toRetry);
}

/** Records nothing for a hypervisor that a check holds back, so it keeps the outcome of its first try. */
function keepFirstOutcome(): void {}

/** Repeats the drains one at a time. */
export async function retryDrains(
  ctx: CampaignContext,
  night: CampaignNight,
  toRetry: readonly PlannedReboot[],
): Promise<CampaignStop | undefined> {
  for (const planned of toRetry) {
    const { name } = planned;
    if (whyNoMoreDrains({ ...night, order: night.plan.order }, ctx.options.maxGivenBack) !== null) break;
    night.retried.add(name);
    const key = nextRunKey(night, name);
    // The label goes into the step keys of the checks, so this try is not answered from the journal of the first.
    const secondTry = { ...planned, label: key };
    const { passed, refusal } = await checkBeforeStart(ctx, night, [secondTry], keepFirstOutcome);
    if (refusal?.kind === 'stopped') return toCampaignStop(refusal);
    if (passed.length === 0) continue;
    const outcome = await readOutcome(ctx, name, await ctx.call(...describeChildRun(ctx, night, name)));
    const openBreaker = await addOutcomeToNight(ctx, night, outcome);
    night.report();
    const wasNotStarted = outcome.verdict === Verdict.notStarted;
    if (wasNotStarted) continue;
    if (mayHideCancellation(outcome)) await continueUnlessCancelled(ctx, key);
    if (openBreaker !== null) return { stopped: `the campaign stopped after ${name}`, openBreaker };
  }
  return undefined;
}
