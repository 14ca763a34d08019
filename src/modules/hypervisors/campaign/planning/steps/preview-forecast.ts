/** Adds the cost of the round, its forecast and the state of the standing rule to the report of a campaign's dry run. */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import type { JobStop } from '../../../../../core/engine/job-activity.ts';
import { moreToCome } from '../../../../../core/reports/more-to-come.ts';
import {
  addSections,
  type ReportSection,
  type StructuredReport,
} from '../../../../../core/reports/report.ts';
import { joinSentences, toSentences } from '../../../../../core/reports/text.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import { isTryingDeadline, overridesSiteOptions } from '../../../options/settings-fingerprints.ts';
import { findStopOfAllRuns } from '../../../options/timetable.ts';
import { describePatchDelay } from '../../../outlook/deadlines/describe-delays.ts';
import { findNextTurns, isObstructedSection } from '../../../outlook/fleet/obstructed.ts';
import { readViewInStep } from '../../../outlook/fleet/steps/read-view.ts';
import { describeMissingInstall, summarizeRule } from '../../../outlook/standing-rule/rule-report.ts';
import type { ForecastRecord, StoredForecast } from '../../../tables/forecasts.ts';
import { describeRoundCost } from '../../reports/round-cost.ts';
import { makeForecast, storeForecast } from './make-forecast.ts';
import { type CampaignPlan, reportOnPlan } from './plan-campaign.ts';

const ADVICE_FOLLOWS =
  'The plan and its dates are final. Nightshift is now checking which settings would help with the deadline.';
const ONLY_IF = 'The following forecast holds only if the next campaign can do its work.';

export async function previewForecast(
  ctx: CampaignContext,
  plan: CampaignPlan,
  deadline: EpochMs | undefined,
): Promise<void> {
  if (deadline === undefined && ctx.scheduleOf === undefined) return;
  // `status` and the console show only a forecast for the site's own settings.
  const isStored = !isTryingDeadline(ctx, deadline) && !hasOwnOptions(ctx);
  const label = 'Update the forecast';
  const result = await tryStep(() =>
    ctx.step('forecast', { effect: 'read', retry: { tries: 1 }, label }, async (scope) => {
      const stop = findStopOfAllRuns((await readViewInStep(ctx, scope)).campaignTimetable);
      const store = async (forecast: StoredForecast): Promise<StoredForecast & Preview> => {
        if (isStored) storeForecast(ctx, scope, forecast);
        if (!hasStandingRule(ctx) || !isStored || stop !== undefined || forecast.onTime !== false)
          return { ...forecast, stop };
        // The report also has the state of the rule, and both must count the same hypervisors as late.
        const { headline } = (await readViewInStep(ctx, scope)).forecast ?? forecast;
        return { ...forecast, headline };
      };
      const beforeAdvice = async (dates: StoredForecast): Promise<void> => {
        // The rule is judged by these dates. Nobody else sees them, because the step replaces them before it ends.
        const found = await store(dates);
        const rule = hasStandingRule(ctx) ? await describeStandingRule(ctx, scope) : [];
        const report = reportWithForecast(ctx, plan, { found, rule });
        ctx.report(addSections(report, moreToCome(ADVICE_FOLLOWS)));
      };
      const { needs, obstructed } = plan;
      const forecast = await makeForecast(ctx, scope, {
        site: ctx,
        needs,
        obstructed,
        deadline,
        beforeAdvice,
      });
      return store(forecast);
    }),
  );
  const rule = hasStandingRule(ctx)
    ? await ctx.step(
        'check the standing rule',
        { effect: 'read', label: 'Check the standing rule' },
        (scope) => describeStandingRule(ctx, scope),
      )
    : [];
  ctx.report(reportWithForecast(ctx, plan, { found: result.ok ? result.value : result.error, rule }));
}

/** `stop` keeps all campaigns from acting, which the dates of a forecast do not allow for. */
type Preview = ForecastRecord & { readonly stop?: JobStop | undefined };

interface Outlook {
  /** The forecast, or why there is none. */
  readonly found: (StoredForecast & Preview) | Error;
  readonly rule: readonly string[];
}

function reportWithForecast(
  ctx: CampaignContext,
  plan: CampaignPlan,
  { found, rule }: Outlook,
): StructuredReport {
  const zone = ctx.zone ?? ctx.window?.zone ?? 'UTC';
  const forecast = found instanceof Error ? undefined : found;
  const sections = found instanceof Error ? [failureSection(found)] : forecastSections(found);
  // The state of the rule already says that its deadline should be met, and when the work should be done.
  const isRepeated = rule.length > 0 && ctx.options.by === undefined && forecast?.onTime === true;
  return reportOnPlan(ctx, plan, {
    fitting: ctx.window && forecast?.firstRun,
    turns: findNextTurns(forecast?.dates ?? {}, { now: ctx.now().getTime(), zone }),
    round: forecast && describeRoundCost(plan, forecast, zone),
    firstSections: [
      { key: 'rule', title: 'Security updates', text: rule.join(' ') },
      ...sections.filter(({ key }) => !isRepeated || key !== 'forecast'),
    ],
  });
}

/** Whether an operator is trying other options than those of the configuration. */
function hasOwnOptions(ctx: CampaignContext): boolean {
  return overridesSiteOptions(ctx, ctx.options, 'forecast');
}

function failureSection({ message }: Error): ReportSection {
  return { key: 'forecast', title: 'Forecast', text: toSentences('There is no forecast', message) };
}

/** The rule is judged by the configuration, so a run with other options says nothing about it. */
function hasStandingRule(ctx: CampaignContext): boolean {
  return ctx.patchWithin !== undefined && !hasOwnOptions(ctx);
}

/** The state of the standing rule as `status` shows it, which a plan without reboots does not tell. */
async function describeStandingRule(ctx: CampaignContext, scope: StepScope): Promise<string[]> {
  const view = await readViewInStep(ctx, scope);
  if (view.rule === undefined) return [];
  return [summarizeRule(view.rule, view), ...describeMissingInstall(view.rule, view.site.rules)];
}

/** Returns the sections of the forecast without its obstacles, which the plan already lists. */
export function forecastSections({ remaining, headline, sections, stop }: Preview): ReportSection[] {
  if (remaining === 0) return [];
  const details = sections
    .filter((section) => !isObstructedSection(section))
    .map((section) => ({ ...section, key: `forecast-${section.key}` }));
  const text =
    stop === undefined
      ? headline
      : joinSentences([describePatchDelay({ job: CAMPAIGN_JOB, ...stop }), ONLY_IF, headline]);
  return [{ key: 'forecast', title: 'Forecast', text }, ...details];
}
