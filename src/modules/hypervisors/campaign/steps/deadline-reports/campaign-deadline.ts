/** The option `by` of a campaign: reads that deadline, and starts the job that reports on it every morning. */

import { formatInstant } from '../../../../../common/format.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import { WATCH_JOB } from '../../../names/jobs.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import { DEADLINES, readOpenDeadlines } from '../../../tables/deadlines.ts';
import { splitHeldHypervisors } from '../../planning/plan-obstacles.ts';
import type { CampaignPlan } from '../../planning/steps/plan-campaign.ts';
import { readDeadline } from './read-deadline.ts';

/** An unusable deadline fails the run if an operator has just given it. One from the configuration is only noted. */
export async function campaignDeadline(ctx: CampaignContext): Promise<EpochMs | undefined> {
  const { by } = ctx.options;
  if (by === undefined) return undefined;
  const read = await tryStep(() => readDeadline(ctx, by));
  if (read.ok) return read.value;
  const label = 'Find the origin of the deadline';
  const mayIgnore = await ctx.step('find the origin of the deadline', { effect: 'read', label }, async () =>
    isDeadlineConfigured(ctx),
  );
  if (!mayIgnore) throw read.error;
  ctx.note({ subject: `deadline ${by}`, verdict: 'ignored', why: read.error.message });
  return undefined;
}

export function isDeadlineConfigured(ctx: CampaignContext): boolean {
  return ctx.trigger.kind === 'cron' || readSiteRules(ctx).by === ctx.options.by;
}

/** Starts the daily reports, unless this deadline already has them. */
export async function startWatching(
  ctx: CampaignContext,
  plan: CampaignPlan,
  deadline: EpochMs,
): Promise<void> {
  const { by = '', hosts } = ctx.options;
  const label = 'Compare with known deadlines';
  const isNew = await ctx.step('compare with known deadlines', { effect: 'read', label }, (scope) =>
    needsDailyReports(ctx, scope, plan, deadline),
  );
  if (!isNew) return;
  const run = await ctx.start('deadline', WATCH_JOB, { by, hosts });
  const why = `${formatInstant(deadline, ctx.zone ?? 'UTC')}; ${run} checks it every morning`;
  ctx.note({ subject: `deadline ${by}`, verdict: 'watched', why });
}

async function needsDailyReports(
  ctx: CampaignContext,
  scope: StepScope,
  plan: CampaignPlan,
  deadline: EpochMs,
): Promise<boolean> {
  const watched = await readOpenDeadlines(scope);
  if (!isDeadlineConfigured(ctx)) return watched.every(({ at }) => at !== deadline);
  // Every run sees a configured deadline again. A relative one, such as `8d`, counts from the first run that finds work.
  const isBeingWatched = watched.some(({ by }) => by === ctx.options.by);
  const everWatched = await scope.table(DEADLINES).all();
  const wasWatched = everWatched.values().some(({ at }) => at === deadline);
  return hasHypervisorsToReboot(plan) && !isBeingWatched && !wasWatched;
}

function hasHypervisorsToReboot(plan: CampaignPlan): boolean {
  const { order: tonight, waits: waitingForServers } = plan;
  const { held: withObstacles } = splitHeldHypervisors(plan);
  return tonight.length + waitingForServers.length + withObstacles.length > 0;
}
