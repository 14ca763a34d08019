/** Executes a campaign's plan batch by batch, until it is done or something stops it. */

import { PermanentError } from '../../../../common/errors.ts';
import { formatList } from '../../../../common/format.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { isCancelled, tryStep } from '../../../../core/steps/try-step.ts';
import { assertNoneLost, reviewServers } from '../../drain/harm/steps/review-servers.ts';
import { NOTHING_WRONG } from '../../health/health-check.ts';
import { takeBaseline } from '../../health/steps/await-health.ts';
import { Verdict } from '../../names/verdict.ts';
import type { Campaign } from '../../options/campaign-options.ts';
import { updateBreakers } from '../../reboot/steps/update-breakers.ts';
import { breakerRule } from '../../state/reboot-breakers.ts';
import { listPendingReboots, listSecondTries } from '../campaign-progress.ts';
import { whyNoMoreDrains } from '../failed-drains.ts';
import type { CampaignResult, CampaignStop } from '../night-tally.ts';
import { batchesOf } from '../parallel/parallel-batches.ts';
import { describeNight } from '../reboot-report.ts';
import { checkBeforeStart, toCampaignStop } from './before-start/start-checks.ts';
import {
  addOutcomeToNight,
  type CampaignNight,
  continueUnlessCancelled,
  readOutcome,
  recordSkipped,
} from './campaign-night.ts';
import { describeChildRun } from './child-run.ts';
import { closeUntilRestart } from './close-until-restart.ts';
import { awaitEndOfNotice, listNoticeEnds, lookForRoom } from './look-for-room.ts';
import { mailFurtherRestarts } from './mail-owners.ts';
import type { CampaignPlan } from './plan-campaign.ts';
import { retryDrains, retryRemaining } from './retry-drains.ts';
import { retryFailedMigrations } from './retry-failed-migrations.ts';
import { ParallelCampaign } from './run-parallel.ts';
import { listStartedWaits, noteUnstartedWaits, startWaits, type WaitStarts } from './start-waits.ts';
import { waitAfterFailedMigrations } from './wait-after-failed-migrations.ts';

/** The result of a campaign that has ended. `error` is the cancellation of its run. */
export type FinishedCampaign = CampaignResult & { readonly error?: Error };

type Night = CampaignNight & { plan: CampaignPlan };

/** Reboots the hypervisors of the plan, each in its own run, and publishes the outcomes as they come. */
export async function runCampaign(
  ctx: Campaign,
  plan: CampaignPlan,
  announcedServers: readonly string[],
): Promise<FinishedCampaign> {
  const night: Night = {
    plan,
    baseline: NOTHING_WRONG,
    approved: new Set(),
    retried: new Set(),
    newTurns: new Map(),
    roomChecks: new Set(),
    waitRuns: new Map(),
    announcedServers: [...announcedServers],
    outcomes: [],
    report: () => publishResult(ctx, getResultSoFar()),
  };
  const waitStarts: WaitStarts = new Map();
  const getResultSoFar = (): CampaignResult => ({
    plan: night.plan,
    limit: ctx.options.limit,
    zone: ctx.zone ?? 'UTC',
    startedWaits: listStartedWaits(waitStarts),
    waitRuns: night.waitRuns,
    announcedServers: night.announcedServers,
    outcomes: night.outcomes,
    at: ctx.now(),
  });
  const stop = await runNight(ctx, night, waitStarts);
  const result = getResultSoFar();
  const servers = await reviewServers(ctx);
  return {
    ...result,
    ...stop,
    servers,
    unstartedWaits: noteUnstartedWaits(ctx, plan, { waitStarts, stopped: stop.stopped }),
  };
}

/** Shows the result as the progress and the report of the run. */
export function publishResult(ctx: Campaign, result: CampaignResult): void {
  ctx.progress(result.outcomes.length, result.plan.order.length, 'hypervisors');
  ctx.report(describeNight(result));
}

/** Throws if the run was cancelled, if a server was lost, or if a hypervisor was left disabled for an operator. */
export function assertSucceeded({ error, outcomes, servers }: FinishedCampaign): void {
  if (error !== undefined) throw error;
  const failed = outcomes.filter(({ verdict }) => verdict === Verdict.failed).map(({ name }) => name);
  if (failed.length === 0) return assertNoneLost(servers);
  throw new PermanentError(
    `${formatList(failed)} failed and ${failed.length === 1 ? 'was' : 'were'} left disabled`,
  );
}

/** Works through the plan. Returns what has stopped the campaign, with the error if the run was cancelled. */
async function runNight(
  ctx: Campaign,
  night: Night,
  waitStarts: WaitStarts,
): Promise<CampaignStop & { readonly error?: Error }> {
  const { plan } = night;
  try {
    // Past failures have opened a breaker. This step stores it, so that operators can see it.
    if (plan.stopped !== null) {
      await updateBreakers(ctx, 'breakers', { rule: breakerRule(ctx.options) });
      return { stopped: plan.stopped };
    }
    const baseline = await tryStep(async () =>
      plan.order.length === 0 ? NOTHING_WRONG : takeBaseline(ctx, 'baseline'),
    );
    if (!baseline.ok)
      return {
        stopped: joinClauses('the health of the cloud could not be read', baseline.error.message),
        isUnhealthy: true,
      };
    night.baseline = baseline.value;
    const retried = await retryFailedMigrations(ctx, night);
    if (retried.stop !== undefined) return retried.stop;
    for (const name of retried.unblocked)
      waitStarts.set(name, { kind: 'not-started', why: 'a server that blocked it has now been migrated' });

    const waits = plan.waits.filter(({ name }) => !retried.unblocked.includes(name));
    const earlyWaits = waits.filter(({ startsFirst }) => startsFirst);
    const lateWaits = waits.filter(({ startsFirst }) => !startsFirst);
    const stop =
      (await startWaits(ctx, night, { waits: earlyWaits, waitStarts })) ??
      (await rebootHypervisors(ctx, night)) ??
      (await startWaits(ctx, night, { waits: lateWaits, waitStarts }));
    await waitAfterFailedMigrations(ctx, night, stop);
    if (plan.announcements !== undefined) await prepareRestarts(ctx, night, stop);
    return stop ?? {};
  } catch (error) {
    if (isCancelled(error)) return { stopped: error.message, cancelled: true, error };
    throw error;
  }
}

/** Reboots the planned hypervisors, and then those that have become ready during the night. */
async function rebootHypervisors(ctx: Campaign, night: CampaignNight): Promise<CampaignStop | undefined> {
  const parallel = ctx.options.parallel.hypervisors > 1 ? new ParallelCampaign(ctx, night) : undefined;
  const batches = batchesOf(night.plan.order, ctx.options.parallelEmpty);
  // Batches of several empty hypervisors have their own limits, so they run in turn even in a parallel campaign.
  const { inTurn = [], inParallel = [] } = Object.groupBy(batches, (batch) =>
    parallel !== undefined && batch.length === 1 ? 'inParallel' : 'inTurn',
  );
  return (
    (await runInTurn(ctx, night, inTurn)) ??
    (await parallel?.run(inParallel.flat())) ??
    (await runAfterNotices(ctx, night, parallel)) ??
    (await retryRemaining(ctx, night)) ??
    (await runThoseWithRoom(ctx, night))
  );
}

/**
 * Announces restarts for the servers that turned out tonight to be unable to leave, and keeps new servers off the
 * hypervisors that await one. It does nothing after a failed health check or an open breaker.
 */
async function prepareRestarts(
  ctx: Campaign,
  night: CampaignNight,
  stop: CampaignStop | undefined,
): Promise<void> {
  if (listPendingReboots(night).length === 0 || stop?.isUnhealthy || stop?.openBreaker) return;
  if (night.outcomes.length > 0) await mailFurtherRestarts(ctx, night);
  await closeUntilRestart(ctx, night);
}

/** Runs the batches one after another. After each reboot, failed drains and hypervisors that had no room go first. */
async function runInTurn(
  ctx: Campaign,
  night: CampaignNight,
  batches: readonly CampaignPlan['order'][],
): Promise<CampaignStop | undefined> {
  const queue = [...batches];
  for (let batch = queue.shift(); batch !== undefined; batch = queue.shift()) {
    const stop =
      (await checkAndRunBatch(ctx, night, batch)) ?? (await retryDrains(ctx, night, listSecondTries(night)));
    if (stop !== undefined) return stop;
    queue.unshift(...(await lookForRoom(ctx, night, { atEnd: false })).map((turn) => [turn]));
  }
  return undefined;
}

/** Waits for each notice period that ends within tonight's window, and reboots the hypervisors that it held back. */
async function runAfterNotices(
  ctx: Campaign,
  night: CampaignNight,
  parallel: ParallelCampaign | undefined,
): Promise<CampaignStop | undefined> {
  for (const at of listNoticeEnds(night)) {
    const ready = await awaitEndOfNotice(ctx, night, at);
    const batches = ready.map((turn) => [turn]);
    const stop = await (parallel === undefined ? runInTurn(ctx, night, batches) : parallel.run(ready));
    if (stop !== undefined) return stop;
  }
  return undefined;
}

/** Reboots the hypervisors for which tonight's reboots have made room, until there are no more. */
async function runThoseWithRoom(ctx: Campaign, night: CampaignNight): Promise<CampaignStop | undefined> {
  for (;;) {
    const ready = await lookForRoom(ctx, night, { atEnd: true });
    if (ready.length === 0) return undefined;
    const stop = await runInTurn(
      ctx,
      night,
      ready.map((turn) => [turn]),
    );
    if (stop !== undefined) return stop;
  }
}

/** Runs the hypervisors of a batch that pass the checks. Returns what stops the campaign, if anything. */
async function checkAndRunBatch(
  ctx: Campaign,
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
  ctx: Campaign,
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
    const whyMustStop = await addOutcomeToNight(ctx, night, outcome);
    if (whyMustStop !== null)
      stop = {
        stopped: stop?.stopped ?? `the campaign stopped after ${outcome.name}`,
        openBreaker: whyMustStop,
      };
  }
  night.report();
  const crashed = ended.find((run) => run.status === 'rejected');
  if (crashed !== undefined) throw crashed.reason as Error;
  for (const { name, cancelled, verdict } of finished)
    if (cancelled || verdict === Verdict.returnedToService) await continueUnlessCancelled(ctx, name);
  return stop;
}
