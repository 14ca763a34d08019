/** Reads what limits the start of a hypervisor: the site's rollout rings, its budgets and its maintenance window. */
import { DAY_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import type { CampaignSite } from '../../../options/campaign-options.ts';
import type { StartLimits } from '../../../planner/start-limits.ts';
import { startLimitsOf } from '../campaign-rules.ts';

export async function readStartLimits(
  ctx: Context<unknown>,
  scope: StepScope,
  site: CampaignSite,
): Promise<StartLimits> {
  const startLimits = startLimitsOf(site);
  if (startLimits.window === undefined) return startLimits;
  // Any drain may start in the first half of a night, which is counted from the campaign's scheduled start.
  const recentCampaignStarts = await readStartsOfLastDay(ctx, scope);
  return { ...startLimits, window: { ...startLimits.window, starts: recentCampaignStarts } };
}

/** A schedule only looks ahead, so it is asked as of 24 hours ago. */
async function readStartsOfLastDay({ scheduleOf }: Context<unknown>, scope: StepScope) {
  const dayAgo = new Date(scope.now().getTime() - DAY_MS);
  return scheduleOf?.(CAMPAIGN_JOB).startsWithin?.(DAY_MS, { ...scope, now: () => dayAgo });
}
