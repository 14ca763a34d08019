/** Carries out the plan of a campaign, until it is done or something stops it. */

import { PermanentError } from '../../../../common/errors.ts';
import { formatList } from '../../../../common/format.ts';
import { isCancelled, tryStep } from '../../../../core/steps/try-step.ts';
import { type Baseline, NOTHING_WRONG } from '../../harm/cloud-health/health-check.ts';
import { takeBaseline } from '../../harm/cloud-health/steps/await-health.ts';
import { assertNoneLost, reviewServers } from '../../harm/steps/review-servers.ts';
import { Verdict } from '../../names/verdict.ts';
import type { CampaignContext } from '../../options/campaign-options.ts';
import { isUnderWay } from '../../planner/reboot-plan.ts';
import { chooseCustomers } from '../announcements/round-mails.ts';
import { disableUntilRestart } from '../announcements/steps/disable-until-restart.ts';
import { keepKernels } from '../announcements/steps/keep-kernels.ts';
import { mailFurtherRestarts } from '../announcements/steps/mail-owners.ts';
import { listPendingReboots, namesWithVerdict, needsFreshPlan } from '../campaign-progress.ts';
import { type CampaignResult, type CampaignStop, toUnreadableStop } from '../campaign-result.ts';
import type { CampaignPlan } from '../planning/steps/plan-campaign.ts';
import { describeNight } from '../reports/night-report.ts';
import type { CampaignNight } from './campaign-night.ts';
import { rebootHypervisors } from './reboot-hypervisors.ts';
import { retryFailedMigrations } from './retry-failed-migrations.ts';
import { listNowWaiting, noteNotWaiting, startWaitingForServers } from './start-waiting-for-servers.ts';
import { waitAfterFailedMigrations } from './wait-after-failed-migrations.ts';

/** The result of a campaign that has ended. `error` is the cancellation of its run. */
export type FinishedCampaign = CampaignResult & { readonly error?: Error; readonly baseline: Baseline };

type Night = CampaignNight & { plan: CampaignPlan };

/** Reboots the hypervisors of the plan, each in its own run, and publishes the outcomes as they come. */
export async function runCampaign(
  ctx: CampaignContext,
  plan: CampaignPlan,
  announcedServers: readonly string[],
): Promise<FinishedCampaign> {
  const announcesRounds = chooseCustomers(ctx) !== undefined;
  const night: Night = {
    plan,
    isPlanOld: needsFreshPlan(plan, { now: ctx.now().getTime(), announcesRounds }),
    baseline: NOTHING_WRONG,
    approved: new Set(),
    awaitingFirstBoot: new Set(),
    retried: new Set(),
    newTurns: new Map(),
    laterPlans: new Set(),
    passedOver: [],
    unblocked: [],
    waitStarts: new Map(),
    announcedServers: [...announcedServers],
    outcomes: [],
    report: () => publishResult(ctx, getResultSoFar()),
  };
  const getResultSoFar = (): CampaignResult => ({
    plan: night.plan,
    limit: ctx.options.limit,
    zone: ctx.zone ?? 'UTC',
    nowWaiting: listNowWaiting(night),
    announcedServers: night.announcedServers,
    outcomes: night.outcomes,
    at: ctx.now().getTime(),
  });
  const stop = await runNight(ctx, night);
  const result = getResultSoFar();
  const servers = await reviewServers(ctx);
  return {
    ...result,
    ...stop,
    baseline: night.baseline,
    servers,
    notWaiting: noteNotWaiting(ctx, night, stop),
  };
}

/** Shows the result as the progress and the report of the run. */
export function publishResult(ctx: CampaignContext, result: CampaignResult): void {
  ctx.progress(result.outcomes.length, result.plan.order.length, 'hypervisors');
  ctx.report(describeNight(result));
}

/** Throws if the run was cancelled, if a server was lost, or if a hypervisor was left disabled for an operator. */
export function assertSucceeded({ error, outcomes, servers }: FinishedCampaign): void {
  if (error !== undefined) throw error;
  const failed = namesWithVerdict(outcomes, Verdict.failed);
  if (failed.length === 0) return assertNoneLost(servers);
  throw new PermanentError(
    `${formatList(failed)} failed and ${failed.length === 1 ? 'was' : 'were'} left disabled`,
  );
}

/** Works through the plan. Returns what has stopped the campaign, with the error if the run was cancelled. */
async function runNight(
  ctx: CampaignContext,
  night: Night,
): Promise<CampaignStop & { readonly error?: Error }> {
  const { plan } = night;
  try {
    if (plan.stopped !== null) return { stopped: plan.stopped };
    const hasWork =
      plan.order.length > 0 || night.isPlanOld || plan.held.some(({ laterTonight }) => laterTonight);
    const baseline = await tryStep(async () => (hasWork ? takeBaseline(ctx, 'baseline') : NOTHING_WRONG));
    if (!baseline.ok) return toUnreadableStop('the health of the cloud could not be read', baseline.error);
    night.baseline = baseline.value;
    const retried = await retryFailedMigrations(ctx, night);
    if (retried.stop !== undefined) return retried.stop;
    // A run that is already waiting reboots its hypervisor itself.
    night.unblocked = retried.unblocked.filter(
      (name) => !plan.waits.some((wait) => wait.name === name && isUnderWay(wait)),
    );
    for (const name of retried.unblocked)
      night.waitStarts.set(name, {
        kind: 'not-started',
        why: 'a server that blocked it has now been migrated',
      });

    const stillBlocked = plan.waits.filter(({ name }) => !retried.unblocked.includes(name));
    // A waiting hypervisor is disabled, so those whose room tonight's drains need begin to wait afterwards.
    const { beforeDrains = [], afterDrains = [] } = Object.groupBy(stillBlocked, ({ startsFirst }) =>
      startsFirst ? 'beforeDrains' : 'afterDrains',
    );
    const stop =
      (await startWaitingForServers(ctx, night, beforeDrains)) ??
      (await rebootHypervisors(ctx, night)) ??
      (await startWaitingForServers(ctx, night, afterDrains));
    await waitAfterFailedMigrations(ctx, night, stop);
    if (plan.announcements !== undefined) await prepareRestarts(ctx, night, stop);
    await keepKernels(ctx, night);
    return stop ?? {};
  } catch (error) {
    if (isCancelled(error)) return { stopped: error.message, cancelled: true, error };
    throw error;
  }
}

/**
 * Announces restarts for the servers that turned out tonight to be unable to leave, and keeps new servers off the
 * hypervisors that await one. It does nothing after a failed health check or an open breaker.
 */
async function prepareRestarts(
  ctx: CampaignContext,
  night: CampaignNight,
  stop: CampaignStop | undefined,
): Promise<void> {
  if (listPendingReboots(night).length === 0 || stop?.isUnhealthy || stop?.openBreaker) return;
  if (night.outcomes.length > 0) await mailFurtherRestarts(ctx, night);
  await disableUntilRestart(ctx, night);
}
