/** Reads when the coming runs of the campaign can act. For use inside a step. */

import { rootJobOf } from '../../../../../common/run-names.ts';
import { DAY_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import { firstStart, type SiteWindow, windowAt } from '../../../../../common/time/window.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import type { CampaignSite } from '../../../options/campaign-options.ts';
import { dailyStarts, HORIZON_DAYS } from '../../../outlook/forecast/scenario.ts';
import type { RebootPlanInput } from '../../../planner/reboot-plan.ts';
import { findRoundStart, readOpenRound } from '../../../tables/announced-rounds.ts';
import { listRebooting } from './read-forecast-input.ts';

/** When the runs of the campaign will start. A campaign that is under way counts as a run that starts now. */
export async function readComingStarts(
  ctx: Context<unknown>,
  scope: StepScope,
  plannerInput: RebootPlanInput,
  zone: string,
) {
  const scheduled = await ctx.scheduleOf?.(CAMPAIGN_JOB).startsWithin?.(HORIZON_DAYS * DAY_MS, scope);
  const now = scope.now().getTime();
  const later = scheduled ?? listManualStarts(plannerInput.startLimits.window, scope.now(), zone);
  const isUnderWay = listRebooting(plannerInput).length > 0 || (await isChildOfOpenCampaign(ctx, scope));
  return { starts: isUnderWay ? [now, ...later] : later, isScheduled: scheduled !== undefined, now };
}

/** Without a schedule, somebody is assumed to start the campaign as soon as possible, and then once a day. */
function listManualStarts(window: SiteWindow | undefined, now: Date, zone: string): EpochMs[] {
  const first = (window && firstStart(window, now, 0)) ?? now;
  const opening = (window && windowAt(window.times, window.zone, now).next?.opensAt) ?? now;
  return [first.getTime(), ...dailyStarts({ atTimeOf: opening.getTime(), after: first.getTime(), zone })];
}

/** If customers are told of each round beforehand, it begins only after their notice period. */
export async function readRoundStart({ options }: CampaignSite, scope: StepScope, nextRun: EpochMs) {
  if (options.customers === undefined) return undefined;
  return findRoundStart(await readOpenRound(scope), nextRun, options.noticeHours);
}

async function isChildOfOpenCampaign(
  { trigger }: Context<unknown>,
  { hasEnded }: StepScope,
): Promise<boolean> {
  const { kind, by: parent = '' } = trigger;
  return kind === 'run' && rootJobOf(parent) === CAMPAIGN_JOB && !(await hasEnded(parent));
}
