/** What a run of the campaign does about its deadline. */

import { formatInstant } from '../../../../common/format.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { addSections, type ReportSection } from '../../../../core/reports/report.ts';
import { toSentences } from '../../../../core/reports/text.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { splitHeldHypervisors } from '../../campaign/plan-obstacles.ts';
import { type CampaignPlan, reportOnPlan } from '../../campaign/steps/plan-campaign.ts';
import { WATCH_JOB } from '../../names/jobs.ts';
import type { Campaign } from '../../options/campaign-options.ts';
import { readSiteRules } from '../../options/site-rules.ts';
import { isObstructedSection } from '../../state/obstructed.ts';
import { describeMissingInstall, summarizeRule } from '../../state/rule/rule-report.ts';
import { overridesSiteOptions } from '../../state/settings-fingerprints.ts';
import { readViewInStep } from '../../state/steps/read-view.ts';
import { DEADLINES, readOpenDeadlines } from '../../tables/deadlines.ts';
import type { ForecastRecord } from '../../tables/forecasts.ts';
import { makeForecast, storeForecast } from './make-forecast.ts';
import { readDeadline } from './read-deadline.ts';

/** An unusable deadline fails the run if an operator has just given it. One from the configuration is only noted. */
export async function campaignDeadline(ctx: Campaign): Promise<EpochMs | undefined> {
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

function isDeadlineConfigured(ctx: Campaign): boolean {
  return ctx.trigger.kind === 'cron' || readSiteRules(ctx).by === ctx.options.by;
}

/**
 * Adds the forecast for this run's options to the report of a dry run. The forecast is also stored for `status` and the
 * console, unless the run is a trial of options or a deadline that differ from the configuration.
 */
export async function previewForecast(
  ctx: Campaign,
  plan: CampaignPlan,
  deadline: EpochMs | undefined,
): Promise<void> {
  if (deadline === undefined && ctx.scheduleOf === undefined) return;
  const label = 'Update the forecast';
  const result = await tryStep(() =>
    ctx.step('forecast', { effect: 'read', retry: { tries: 1 }, label }, async (scope) => {
      const { needs, obstructed } = plan;
      const forecast = await makeForecast(ctx, scope, { site: ctx, needs, obstructed, deadline });
      const hasOwnDeadline = deadline !== undefined && !isDeadlineConfigured(ctx);
      if (!hasOwnDeadline && !overridesSiteOptions(ctx, ctx.options, 'forecast'))
        storeForecast(ctx, scope, forecast);
      return forecast;
    }),
  );
  const sections = result.ok
    ? forecastSections(result.value)
    : [
        {
          key: 'forecast',
          title: 'Forecast',
          text: toSentences('There is no forecast', result.error.message),
        },
      ];
  const fittingTonight = result.ok && ctx.window !== undefined ? result.value.firstRun : undefined;
  const report = addSections(reportOnPlan(ctx, plan, fittingTonight), ...sections);
  ctx.report({ ...report, headline: [...(await describeStandingRule(ctx)), report.headline].join(' ') });
}

/**
 * The state of the standing rule as `status` shows it, which a plan without reboots does not tell. A trial says nothing
 * about the rule, because the rule is judged by the configuration.
 */
async function describeStandingRule(ctx: Campaign): Promise<string[]> {
  if (ctx.patchWithin === undefined || overridesSiteOptions(ctx, ctx.options, 'forecast')) return [];
  const label = 'Check the standing rule';
  return ctx.step('check the standing rule', { effect: 'read', label }, async (scope) => {
    const view = await readViewInStep(ctx, scope);
    if (view.rule === undefined) return [];
    return [summarizeRule(view.rule, view), ...describeMissingInstall(view.rule, view.site.rules)];
  });
}

/** Returns the sections of the forecast without its obstacles, which the plan already lists. */
function forecastSections({ remaining, headline, sections = [] }: ForecastRecord): ReportSection[] {
  if (remaining === 0) return [];
  const details = sections
    .filter((section) => !isObstructedSection(section))
    .map((section) => ({ ...section, key: `forecast-${section.key}` }));
  return [{ key: 'forecast', title: 'Forecast', text: headline }, ...details];
}

/** Starts the daily reports, unless this deadline already has them. */
export async function startWatching(ctx: Campaign, plan: CampaignPlan, deadline: EpochMs): Promise<void> {
  const { by = '', hosts } = ctx.options;
  const label = 'Compare with known deadlines';
  const isNew = await ctx.step('compare with known deadlines', { effect: 'read', label }, async (scope) => {
    const open = await readOpenDeadlines(scope);
    if (!isDeadlineConfigured(ctx)) return open.every(({ at }) => at !== deadline);
    // Every run sees a configured deadline again. A relative one, such as `8d`, counts from the first run that finds
    // work.
    const everRecorded = await scope.table(DEADLINES).all();
    const hasWork = [plan.order, plan.waits, splitHeldHypervisors(plan).held].some(
      ({ length }) => length > 0,
    );
    const isBeingWatched = open.some((watched) => watched.by === by);
    const wasWatched = everRecorded.values().some(({ at }) => at === deadline);
    return hasWork && !isBeingWatched && !wasWatched;
  });
  if (!isNew) return;
  const run = await ctx.start('deadline', WATCH_JOB, { by, hosts });
  const why = `${formatInstant(new Date(deadline), ctx.zone ?? 'UTC')}; ${run} checks it every morning`;
  ctx.note({ subject: `deadline ${by}`, verdict: 'watched', why });
}
