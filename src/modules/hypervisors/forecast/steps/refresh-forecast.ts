/** Brings the stored forecast up to date after work that has changed it. A failure here never fails that work. */

import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { isCancelled, tryStep } from '../../../../core/steps/try-step.ts';
import type { CampaignResult } from '../../campaign/night-tally.ts';
import { readNeedsLeft, readObstructed } from '../../campaign/steps/review-hypervisors.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import type { Campaign } from '../../options/campaign-options.ts';
import { readCampaignSite } from '../../options/site-rules.ts';
import type { Obstructed } from '../../state/obstructed.ts';
import { openDeadlines } from '../../tables/deadlines.ts';
import { FORECASTS, type ForecastRecord } from '../../tables/forecasts.ts';
import { LAST_SEEN, stillNeedsReboot } from '../../tables/last-seen.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import { REBOOTS } from '../../tables/reboots.ts';
import { makeForecast } from './make-forecast.ts';

const ONE_TRY = { effect: 'read', retry: { tries: 1 } } as const;

/** Renews the forecast. Returns its headline after a scheduled run, unless a deadline has its own reports. */
export async function forecastAfterRun(ctx: Campaign, night: CampaignResult): Promise<string | null> {
  if (ctx.scheduleOf === undefined) return null;
  if (ctx.trigger.kind !== 'cron') {
    // Its options may differ from those of the schedule, and its obstacles have just been recorded.
    if (night.outcomes.length > 0 && night.cancelled === undefined)
      await tryStep(() =>
        ctx.step('renew the forecast', { ...ONE_TRY, added: true }, async (scope) =>
          renewForecast(ctx, scope, await readObstructed(scope)),
        ),
      );
    return null;
  }
  const { obstructed, waitRuns } = night;
  const made = await tryStep(() =>
    ctx.step('forecast', ONE_TRY, async (scope) => {
      const needs = await readNeedsLeft(scope, night);
      const forecast = await makeForecast(ctx, scope, {
        site: ctx,
        needs,
        obstructed,
        waitRuns,
        deadline: undefined,
      });
      const isWatched = await storeForecast(scope, forecast);
      return isWatched || forecast.remaining === 0 ? null : forecast.headline;
    }),
  );
  return made.ok ? made.value : joinClauses('There is no forecast', made.error.message);
}

/**
 * A wait ends after its campaign, and frees or fills the room of other hypervisors. This plans them again from their last
 * answers, which also renews their obstacles. `error` is the one with which the run is about to end.
 */
export async function forecastAfterWait(ctx: Context<unknown>, error: unknown): Promise<void> {
  if (!ctx.acting || ctx.scheduleOf === undefined || isCancelled(error)) return;
  const key = error === undefined ? 'forecast after the wait' : 'forecast after the failure';
  await tryStep(() =>
    ctx.step(key, { ...ONE_TRY, added: true }, async (own) => {
      // This is the last step, so a hypervisor that the run has left disabled stays disabled.
      const scope = { ...own, hasEnded: async (run: string) => run === ctx.runId || own.hasEnded(run) };
      return renewForecast(ctx, scope);
    }),
  );
}

/** For the whole cloud, with the configured options. */
async function renewForecast(
  ctx: Context<unknown>,
  scope: StepScope,
  obstructed?: readonly Obstructed[],
): Promise<void> {
  if ((await scope.table(FORECASTS).get(CAMPAIGN_JOB)) === undefined)
    return scope.skipped('no scheduled campaign has made a forecast');
  const [site, needs] = [readCampaignSite(ctx), await readOpenNeeds(scope)];
  await storeForecast(
    scope,
    await makeForecast(ctx, scope, { site, needs, obstructed, deadline: undefined }),
  );
}

async function readOpenNeeds({ table }: StepScope): Promise<Record<string, RebootNeed>> {
  const reboots = await table(REBOOTS).all();
  const open = [...(await table(LAST_SEEN).all())].flatMap(([name, seen]) => {
    const { answer } = seen;
    const isOpen = answer?.need === 'unclear' || stillNeedsReboot(seen, reboots.get(name));
    return answer !== undefined && isOpen ? [[name, answer] as const] : [];
  });
  return Object.fromEntries(open);
}

/** Returns whether a deadline is open. Whether that will be met is for its daily report to say. */
async function storeForecast(scope: StepScope, forecast: ForecastRecord): Promise<boolean> {
  const isWatched = (await openDeadlines(scope)).length > 0;
  const watched = isWatched ? await scope.table(FORECASTS).get(CAMPAIGN_JOB) : undefined;
  const { deadline, onTime } = watched ?? forecast;
  scope.table(FORECASTS).set(CAMPAIGN_JOB, { ...forecast, deadline, onTime });
  return isWatched;
}
