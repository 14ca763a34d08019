/** Reads the site's rings, budgets and window. The window includes the campaign's scheduled starts of the last day. */
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import type { CampaignSite } from '../../options/campaign-options.ts';
import type { StartLimits } from '../../reboot/plan/start-limits.ts';
import { startLimitsOf } from '../campaign-rules.ts';

export async function readStartLimits(
  ctx: Context<unknown>,
  scope: StepScope,
  site: CampaignSite,
): Promise<StartLimits> {
  const startLimits = startLimitsOf(site);
  if (startLimits.window === undefined) return startLimits;
  const starts = await readStartsOfLastDay(ctx, scope);
  return { ...startLimits, window: { ...startLimits.window, starts } };
}

/** A schedule only looks ahead, so it is asked as of 24 hours ago. */
async function readStartsOfLastDay({ scheduleOf }: Context<unknown>, scope: StepScope) {
  const dayAgo = new Date(scope.now().getTime() - DAY_MS);
  return scheduleOf?.(CAMPAIGN_JOB).startsWithin?.(DAY_MS, { ...scope, now: () => dayAgo });
}
