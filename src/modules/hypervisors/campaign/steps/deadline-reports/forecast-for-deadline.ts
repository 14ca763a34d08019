/** One day's work of the job watch-deadline: checks the hypervisors, and forecasts whether they will meet its deadline. */

import { type EpochMs, parseInstants, toIso } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { CampaignSite } from '../../../options/campaign-options.ts';
import { readCampaignSite } from '../../../options/site-rules.ts';
import { advanceProgress, type DeadlineProgress } from '../../../outlook/deadlines/deadline-progress.ts';
import { countKernels } from '../../../outlook/deadlines/watch-report.ts';
import { readExclusions } from '../../../planner/steps/read-exclusions.ts';
import { DEADLINES } from '../../../tables/deadlines.ts';
import type { StoredForecast } from '../../../tables/forecasts.ts';
import { checkFleet } from '../../planning/steps/check-fleet.ts';
import { makeForecast, storeForecast } from '../../planning/steps/make-forecast.ts';
import { renewForecast } from '../../planning/steps/refresh-forecast.ts';

export type WatchContext = Context<{
  readonly by?: string | undefined;
  readonly fix?: string | undefined;
  readonly hosts: string[];
}>;

export async function forecastForDeadline(
  ctx: WatchContext,
  day: number,
  { deadline, progress }: { deadline: EpochMs; progress: DeadlineProgress },
) {
  const site = readWatchedSite(ctx);
  const allNeeds = await checkFleet(ctx, site.options, `needs, report ${day}`);
  const label = 'Update the forecast';
  return ctx.step(`forecast, report ${day}`, { effect: 'read', label }, async (scope) => {
    const answers = parseInstants(allNeeds, { '*': { bootedAt: true } });
    const newProgress = advanceProgress(progress, answers, await readExclusions(ctx, scope));
    const needs = Object.fromEntries(
      Object.entries(allNeeds).filter(([name]) => !newProgress.done.includes(name)),
    );
    const forecast = await makeForecast(ctx, scope, { site, needs, deadline });
    if (ctx.acting) await recordProgress(ctx, scope, { deadline, forecast, progress: newProgress });
    return { forecast, progress: newProgress, kernels: countKernels(Object.values(allNeeds)) };
  });
}

async function recordProgress(
  ctx: WatchContext,
  scope: StepScope,
  {
    deadline,
    forecast,
    progress,
  }: { deadline: EpochMs; forecast: StoredForecast; progress: DeadlineProgress },
): Promise<void> {
  const stillDue = [...Object.keys(forecast.dates), ...(forecast.undated ?? [])];
  scope.table(DEADLINES).set(ctx.runId, { by: ctx.options.by ?? '', at: deadline, due: stillDue });
  // This run's forecast covers only its own deadline, so the forecast for the whole site is made separately.
  const siteForecast = await renewForecast(ctx, scope);
  if (siteForecast.remaining > 0) return;
  // With no work left, the views still show whether this deadline was met.
  const onTime = progress.lastAt === null || progress.lastAt <= deadline;
  storeForecast(ctx, scope, { ...siteForecast, deadline: toIso(deadline), onTime });
}

/** The campaign's settings, limited to the hosts that this run watches. */
export function readWatchedSite(ctx: WatchContext): CampaignSite {
  const site = readCampaignSite(ctx);
  return ctx.options.hosts.length === 0
    ? site
    : { ...site, options: { ...site.options, hosts: ctx.options.hosts } };
}
