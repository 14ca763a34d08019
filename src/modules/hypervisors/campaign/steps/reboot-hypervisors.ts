/** Starts the runs of a campaign's hypervisors in their order, and collects their outcomes. */
import type { CampaignContext } from '../../options/campaign-options.ts';
import { batchesOf } from '../../planner/parallel/parallel-batches.ts';
import { awaitEndOfNotice, findNextNoticeEnd } from '../announcements/steps/await-end-of-notice.ts';
import { listSecondTries } from '../campaign-progress.ts';
import type { CampaignStop } from '../campaign-result.ts';
import { whyNoMoreDrains } from '../failed-drains.ts';
import type { CampaignPlan } from '../planning/steps/plan-campaign.ts';
import { checkBeforeStart, toCampaignStop } from './before-start/start-checks.ts';
import {
  addOutcomeToNight,
  type CampaignNight,
  continueUnlessCancelled,
  mayHideCancellation,
  readOutcome,
  recordSkipped,
} from './campaign-night.ts';
import { describeChildRun } from './child-run.ts';
import { findNewlyDrainable } from './find-newly-drainable.ts';
import { retryDrains, retryRemaining } from './retry-drains.ts';
import { ParallelCampaign } from './run-parallel.ts';

/** Reboots the planned hypervisors, and then those that have become ready during the night. */
export async function rebootHypervisors(
  ctx: CampaignContext,
  night: CampaignNight,
): Promise<CampaignStop | undefined> {
  const parallel = ctx.options.parallel.hypervisors > 1 ? new ParallelCampaign(ctx, night) : undefined;
  const batches = batchesOf(night.plan.order, ctx.options.parallelEmpty);
  // Batches of several empty hypervisors have their own limits, so they run in turn even in a parallel campaign.
  const { inTurn = [], inParallel = [] } = Object.groupBy(batches, (batch) =>
    parallel !== undefined && batch.length === 1 ? 'inParallel' : 'inTurn',
  );
  return (
    (await runInTurn(ctx, night, inTurn)) ??
    (await parallel?.run(inParallel.flat())) ??
    (await (night.plan.isPlannedAgain ? runRemaining : runRemainingAsBefore)(ctx, night, parallel))
  );
}

/** Runs the batches one after another. After each reboot, failed drains and hypervisors that had no room go first. */
async function runInTurn(
  ctx: CampaignContext,
  night: CampaignNight,
  batches: readonly CampaignPlan['order'][],
): Promise<CampaignStop | undefined> {
  const queue = [...batches];
  for (let batch = queue.shift(); batch !== undefined; batch = queue.shift()) {
    const stop =
      (await checkAndRunBatch(ctx, night, batch)) ?? (await retryDrains(ctx, night, listSecondTries(night)));
    if (stop !== undefined) return stop;
    queue.unshift(...(await findNewlyDrainable(ctx, night, 'after-reboot')).map((turn) => [turn]));
  }
  return undefined;
}

/** Goes on until no hypervisor can go, and no notice period or trial ends within tonight's window. */
async function runRemaining(
  ctx: CampaignContext,
  night: CampaignNight,
  parallel: ParallelCampaign | undefined,
): Promise<CampaignStop | undefined> {
  let waitedUntil: string | undefined;
  for (let pass = 1; ; pass += 1) {
    // Second tries come first, because a new plan gives away the places that failed drains had in their rings.
    const stopAfterRetry = await retryRemaining(ctx, night, pass);
    if (stopAfterRetry !== undefined) return stopAfterRetry;
    let ready: CampaignPlan['order'] = await findNewlyDrainable(ctx, night, 'end-of-night');
    if (ready.length === 0) {
      waitedUntil = findNextNoticeEnd(night, waitedUntil);
      if (waitedUntil === undefined) return undefined;
      ready = await awaitEndOfNotice(ctx, night, waitedUntil);
    }
    const stop = await runTurns(ctx, night, ready, parallel);
    if (stop !== undefined) return stop;
  }
}

/** A night that an earlier release has planned must keep to the order of its journal. */
async function runRemainingAsBefore(
  ctx: CampaignContext,
  night: CampaignNight,
  parallel: ParallelCampaign | undefined,
): Promise<CampaignStop | undefined> {
  let stop: CampaignStop | undefined;
  for (let at = findNextNoticeEnd(night); at !== undefined && !stop; at = findNextNoticeEnd(night, at))
    stop = await runTurns(ctx, night, await awaitEndOfNotice(ctx, night, at), parallel);
  stop ??= await retryRemaining(ctx, night, 1);
  while (stop === undefined) {
    const ready = await findNewlyDrainable(ctx, night, 'end-of-night');
    if (ready.length === 0) break;
    stop = await runTurns(ctx, night, ready, undefined);
  }
  return stop;
}

function runTurns(
  ctx: CampaignContext,
  night: CampaignNight,
  turns: CampaignPlan['order'],
  parallel: ParallelCampaign | undefined,
): Promise<CampaignStop | undefined> {
  const batches = turns.map((turn) => [turn]);
  return parallel === undefined ? runInTurn(ctx, night, batches) : parallel.run(turns);
}

/** Runs the hypervisors of a batch that pass the checks. Returns what stops the campaign, if anything. */
async function checkAndRunBatch(
  ctx: CampaignContext,
  night: CampaignNight,
  batch: CampaignPlan['order'],
): Promise<CampaignStop | undefined> {
  const { plan, outcomes } = night;
  const stopped = whyNoMoreDrains({ outcomes, order: plan.order }, ctx.options.maxGivenBack);
  if (stopped !== null) return { stopped };
  const { passed, refusal } = await checkBeforeStart(ctx, night, batch, (name, why) =>
    recordSkipped(ctx, night, name, why),
  );
  if (refusal !== undefined) return toCampaignStop(refusal);
  return runBatch(
    ctx,
    night,
    batch.filter(({ name }) => passed.includes(name)),
  );
}

/** Runs a batch in parallel and waits for all of it. Returns what stops the campaign, if anything. */
async function runBatch(
  ctx: CampaignContext,
  night: CampaignNight,
  batch: CampaignPlan['order'],
): Promise<CampaignStop | undefined> {
  const ended = await Promise.allSettled(
    batch.map(async ({ name }) =>
      readOutcome(ctx, name, await ctx.call(...describeChildRun(ctx, night, name))),
    ),
  );
  const finished = ended.filter((run) => run.status === 'fulfilled').map(({ value }) => value);
  let stop: CampaignStop | undefined;
  for (const outcome of finished) {
    const openBreaker = await addOutcomeToNight(ctx, night, outcome);
    if (openBreaker !== null)
      stop = { stopped: stop?.stopped ?? `the campaign stopped after ${outcome.name}`, openBreaker };
  }
  night.report();
  const firstRejected = ended.find((run) => run.status === 'rejected');
  if (firstRejected !== undefined) throw firstRejected.reason as Error;
  for (const { name } of finished.filter(mayHideCancellation)) await continueUnlessCancelled(ctx, name);
  return stop;
}
