/** Daily reports on a deadline until every hypervisor is rebooted, and a last one that compares them with the outcome. */

import { formatDay } from '../../../../common/format.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Context } from '../../../../core/context.ts';
import type { StepScope } from '../../../../core/engine/job.ts';
import { operatorMail } from '../../../../core/reports/operator-mail.ts';
import { addSections, type StructuredReport } from '../../../../core/reports/report.ts';
import { toSentences } from '../../../../core/reports/text.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { checkFleet } from '../../campaign/steps/check-fleet.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import type { CampaignSite } from '../../options/campaign-options.ts';
import { readCampaignSite } from '../../options/site-rules.ts';
import { readExclusions } from '../../state/steps/read-exclusions.ts';
import { readOpenNeeds } from '../../state/steps/read-needs.ts';
import { DEADLINES, OVERDUE_MS } from '../../tables/deadlines.ts';
import type { ForecastRecord, StoredForecast } from '../../tables/forecasts.ts';
import { advanceProgress, type DeadlineProgress, NO_PROGRESS } from '../deadline-progress.ts';
import { compareForecasts, countKernels, forecastSubject, kernelSection } from '../watch-report.ts';
import { everyMorning } from './every-morning.ts';
import { makeForecast, storeForecast } from './make-forecast.ts';
import { readDeadline } from './read-deadline.ts';
import { renewForecast } from './refresh-forecast.ts';
import { watchFix } from './watch-fix.ts';

type WatchContext = Context<{
  readonly by?: string | undefined;
  readonly fix?: string | undefined;
  readonly hosts: string[];
}>;

/** A dry run reports once. */
export async function watchDeadline(ctx: WatchContext): Promise<void> {
  const { by = '', fix } = ctx.options;
  if (fix !== undefined) return watchFix(ctx, fix, () => readWatchedSite(ctx));
  const deadline = await readDeadline(ctx, by);
  if (!ctx.acting) {
    const { forecast } = await checkFleetAndForecast(ctx, 1, { deadline, progress: NO_PROGRESS });
    return ctx.report(toReport(forecast));
  }
  await ctx.step('record the deadline', { effect: 'idempotent' }, async (scope) => {
    const due = Object.keys(await readOpenNeeds(scope, readWatchedSite(ctx).options.hosts));
    scope.table(DEADLINES).set(ctx.runId, { by, at: deadline, due });
  });
  await reportDaily(ctx, deadline);
}

/** What the reports of earlier days have found. */
interface WatchHistory {
  readonly forecasts: ForecastRecord[];
  progress: DeadlineProgress;
}

interface DailyReport {
  readonly subject: string;
  readonly report: StructuredReport;
  readonly isLast: boolean;
}

async function reportDaily(ctx: WatchContext, deadline: EpochMs): Promise<void> {
  const history: WatchHistory = { forecasts: [], progress: NO_PROGRESS };
  await everyMorning(ctx, async (day) => {
    const { subject, report, isLast } = await assessDay(ctx, day, { deadline, history });
    await publish(ctx, day, { deadline, subject, report });
    return isLast ? 'last' : 'more';
  });
}

/** Returns today's report, and adds today's findings to `history`. */
async function assessDay(
  ctx: WatchContext,
  day: number,
  { deadline, history }: { deadline: EpochMs; history: WatchHistory },
): Promise<DailyReport> {
  const assessed = await tryStep(() =>
    checkFleetAndForecast(ctx, day, { deadline, progress: history.progress }),
  );
  const now = ctx.now().getTime();
  const isLongOverdue = now > deadline + OVERDUE_MS;
  if (!assessed.ok) {
    if (isLongOverdue) throw assessed.error;
    const sections = [{ key: 'error', text: toSentences(assessed.error.message) }];
    const report = { headline: 'No forecast could be made today.', sections };
    return { subject: 'no forecast', report, isLast: false };
  }

  const { forecast, kernels, progress } = assessed.value;
  history.progress = progress;
  const lastReport = (finish: EpochMs | undefined): DailyReport => {
    const { met, report } = compareForecasts(history.forecasts, {
      finish,
      deadline,
      zone: ctx.zone ?? 'UTC',
    });
    return {
      subject: met ? 'met' : 'missed',
      report: addSections(report, kernelSection(kernels)),
      isLast: true,
    };
  };
  if (forecast.remaining > 0) {
    history.forecasts.push(forecast);
    if (isLongOverdue) return lastReport(undefined);
    return { subject: forecastSubject(forecast), report: toReport(forecast), isLast: false };
  }
  if (progress.lastAt !== null) return lastReport(progress.lastAt);
  return { subject: 'nothing to reboot', report: NOTHING_YET, isLast: now > deadline };
}

const NOTHING_YET: StructuredReport = {
  headline: 'No hypervisor has needed a reboot since this deadline was set.',
  sections: [{ key: 'summary', text: 'Either the fix is already running, or it is not installed yet.' }],
};

/** The forecasts in the journals of earlier releases have only lines. */
function toReport({ headline, sections, lines }: ForecastRecord): StructuredReport {
  return { headline, sections: sections ?? [{ key: 'details', items: lines.map((text) => ({ text })) }] };
}

async function checkFleetAndForecast(
  ctx: WatchContext,
  day: number,
  { deadline, progress }: { deadline: EpochMs; progress: DeadlineProgress },
) {
  const site = readWatchedSite(ctx);
  const allNeeds = await checkFleet(ctx, site.options, `needs, report ${day}`);
  const label = 'Update the forecast';
  return ctx.step(`forecast, report ${day}`, { effect: 'read', label }, async (scope) => {
    const newProgress = advanceProgress(progress, allNeeds, await readExclusions(ctx, scope));
    const needs = Object.fromEntries(
      Object.entries(allNeeds).filter(([name]) => !newProgress.done.includes(name)),
    );
    const forecast = await makeForecast(ctx, scope, { site, needs, deadline });
    if (ctx.acting) await recordProgress(ctx, scope, { deadline, forecast, progress: newProgress });
    const kernels = Object.values(allNeeds).map((need) =>
      need.need === 'unclear' ? 'unknown' : need.running,
    );
    return { forecast, progress: newProgress, kernels: countKernels(kernels) };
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
  const due = [...Object.keys(forecast.dates ?? {}), ...(forecast.undated ?? [])];
  scope.table(DEADLINES).set(ctx.runId, { by: ctx.options.by ?? '', at: deadline, due });
  // This run's forecast covers only its own deadline, so the forecast for the whole site is made separately.
  const siteForecast = await renewForecast(ctx, scope);
  if (siteForecast.remaining > 0) return;
  const onTime = (progress.lastAt ?? 0) <= deadline;
  storeForecast(ctx, scope, { ...siteForecast, deadline: new Date(deadline).toISOString(), onTime });
}

function readWatchedSite(ctx: WatchContext): CampaignSite {
  const site = readCampaignSite(ctx);
  return ctx.options.hosts.length === 0
    ? site
    : { ...site, options: { ...site.options, hosts: ctx.options.hosts } };
}

async function publish(
  ctx: WatchContext,
  day: number,
  { deadline, subject, report }: { deadline: EpochMs; subject: string; report: StructuredReport },
): Promise<void> {
  ctx.report(report);
  await ctx.step(`send report ${day}`, { effect: 'idempotent' }, async (scope) => {
    if (ctx.operators.length === 0) return scope.skipped('no operators are configured');
    if (await isInMorningMail(ctx, scope))
      return scope.skipped("the campaign's morning mail covers this deadline");
    const due = formatDay(new Date(deadline), ctx.zone ?? 'UTC');
    scope.mail(`report ${day}`, operatorMail(ctx, `Reboots due ${due}: ${subject}`, report));
  });
}

/** A run that a campaign has started leaves the mails to the scheduled campaigns, if one is due within a week. */
async function isInMorningMail(ctx: WatchContext, scope: StepScope): Promise<boolean> {
  const schedule = ctx.scheduleOf?.(CAMPAIGN_JOB);
  if (ctx.trigger.kind !== 'run' || !schedule?.armed) return false;
  const starts = (await schedule.startsWithin?.(7 * DAY_MS, scope)) ?? [];
  return starts.length > 0;
}
