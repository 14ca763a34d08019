/** Adds the cost of the round, its forecast and the state of the standing rule to the report of a campaign's dry run. */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { ReportSection } from '../../../../../core/reports/report.ts';
import { toSentences } from '../../../../../core/reports/text.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import { overridesSiteOptions } from '../../../options/settings-fingerprints.ts';
import { findNextTurns, isObstructedSection } from '../../../outlook/fleet/obstructed.ts';
import { readViewInStep } from '../../../outlook/fleet/steps/read-view.ts';
import { describeMissingInstall, summarizeRule } from '../../../outlook/standing-rule/rule-report.ts';
import type { ForecastRecord } from '../../../tables/forecasts.ts';
import { describeRoundCost } from '../../reports/round-cost.ts';
import { isDeadlineConfigured } from '../../steps/deadline-reports/campaign-deadline.ts';
import { makeForecast, storeForecast } from './make-forecast.ts';
import { type CampaignPlan, reportOnPlan } from './plan-campaign.ts';

export async function previewForecast(
  ctx: CampaignContext,
  plan: CampaignPlan,
  deadline: EpochMs | undefined,
): Promise<void> {
  if (deadline === undefined && ctx.scheduleOf === undefined) return;
  const label = 'Update the forecast';
  const result = await tryStep(() =>
    ctx.step('forecast', { effect: 'read', retry: { tries: 1 }, label }, async (scope) => {
      const { needs, obstructed } = plan;
      const forecast = await makeForecast(ctx, scope, { site: ctx, needs, obstructed, deadline });
      // `status` and the console show only a forecast for the site's own settings.
      const hasOwnDeadline = deadline !== undefined && !isDeadlineConfigured(ctx);
      if (!hasOwnDeadline && !hasOwnOptions(ctx)) storeForecast(ctx, scope, forecast);
      return forecast;
    }),
  );
  const forecast = result.ok ? result.value : undefined;
  const zone = ctx.zone ?? ctx.window?.zone ?? 'UTC';
  const rule = { key: 'rule', title: 'Security updates', text: (await describeStandingRule(ctx)).join(' ') };
  const sections = result.ok ? forecastSections(result.value) : [failureSection(result.error)];
  // The state of the rule already says that its deadline should be met, and when the work should be done.
  const isRepeated = rule.text !== '' && ctx.options.by === undefined && forecast?.onTime === true;
  ctx.report(
    reportOnPlan(ctx, plan, {
      fitting: ctx.window && forecast?.firstRun,
      turns: findNextTurns(forecast?.dates ?? {}, { now: ctx.now().getTime(), zone }),
      round: forecast && describeRoundCost(plan, forecast, zone),
      firstSections: [rule, ...sections.filter(({ key }) => !isRepeated || key !== 'forecast')],
    }),
  );
}

/** Whether an operator is trying other options than those of the configuration. */
function hasOwnOptions(ctx: CampaignContext): boolean {
  return overridesSiteOptions(ctx, ctx.options, 'forecast');
}

function failureSection({ message }: Error): ReportSection {
  return { key: 'forecast', title: 'Forecast', text: toSentences('There is no forecast', message) };
}

/**
 * The state of the standing rule as `status` shows it, which a plan without reboots does not tell. The rule is judged
 * by the configuration, so a run with other options says nothing about it.
 */
async function describeStandingRule(ctx: CampaignContext): Promise<string[]> {
  if (ctx.patchWithin === undefined || hasOwnOptions(ctx)) return [];
  const label = 'Check the standing rule';
  return ctx.step('check the standing rule', { effect: 'read', label }, async (scope) => {
    const view = await readViewInStep(ctx, scope);
    if (view.rule === undefined) return [];
    return [summarizeRule(view.rule, view), ...describeMissingInstall(view.rule, view.site.rules)];
  });
}

/** Returns the sections of the forecast without its obstacles, which the plan already lists. */
export function forecastSections({ remaining, headline, sections }: ForecastRecord): ReportSection[] {
  if (remaining === 0) return [];
  const details = sections
    .filter((section) => !isObstructedSection(section))
    .map((section) => ({ ...section, key: `forecast-${section.key}` }));
  return [{ key: 'forecast', title: 'Forecast', text: headline }, ...details];
}
