/** Ends a campaign: records its night, and sends the morning report. */

import type { ReportItem } from '../../../../../core/reports/report.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import type { Obstructed } from '../../../outlook/fleet/obstructed.ts';
import {
  listNeedingSomebody,
  type MailReason,
  whyObstaclesNeedMail,
} from '../../../outlook/fleet/reminders.ts';
import { recordDecisionRequest, wasDecisionRequested } from '../../../tables/decision-requests.ts';
import { nightOf } from '../../../tables/nights.ts';
import { OBSTACLE_AGES } from '../../../tables/plan-obstacles.ts';
import { beganByDay } from '../../../tables/steps/add-night-entry.ts';
import type { CampaignResult } from '../../campaign-result.ts';
import { publishResult } from '../../steps/run-campaign.ts';
import { withoutClaimed } from '../incident-news.ts';
import { nightMail } from '../night-mail.ts';
import { withoutRepeatedAdvice } from './advise-on-capacity.ts';
import { readIncidentNews } from './read-incident-news.ts';
import { recordCampaign } from './record-night.ts';
import { remindOfUpdates } from './remind-of-updates.ts';
import { readDeadlineNews, recordDeadlineNews } from './report-deadlines.ts';

export async function reportNight(
  ctx: CampaignContext,
  finished: CampaignResult,
  forecast: Pick<CampaignResult, 'forecast' | 'obstructed' | 'turns'>,
): Promise<void> {
  const result = { ...finished, ...forecast, at: ctx.now().getTime() };
  publishResult(ctx, result);
  const savedNight = await recordCampaign(ctx, result);
  const date = savedNight?.date ?? nightOf(result.at, ctx.zone);
  if (ctx.operators.length === 0) return;

  const { obstructed = [] } = result;
  const needingSomebody = listNeedingSomebody(obstructed);
  const incidents = await readIncidentNews(ctx);
  const unclaimed = withoutClaimed(result, incidents);
  const mailReason =
    needingSomebody.length === 0 ? undefined : await checkForReminder(ctx, unclaimed.obstructed ?? [], date);
  const deadlines = await readDeadlineNews(ctx, date);
  const mail = nightMail(await withoutRepeatedAdvice(ctx, unclaimed), {
    incidents,
    deadlines,
    date,
    isByDay: savedNight ? savedNight.isByDay : beganByDay(ctx, result.at),
    moves: savedNight?.moves,
    otherMoves: savedNight?.otherMoves,
    operators: ctx.operators,
    consoleUrl: ctx.consoleUrl,
    runId: ctx.runId,
    mailReason,
    undecided: await findUndecided(ctx, result),
    otherJobs: await summarizeOtherJobs(ctx),
  });
  const isMailed = mail !== undefined;
  if (isMailed) await ctx.mail('report', mail, 'Send the report');
  if (deadlines !== undefined) await recordDeadlineNews(ctx, deadlines, { night: date, isMailed });
  if (isMailed && needingSomebody.length > 0) await recordReported(ctx, needingSomebody, date);
  await remindOfUpdates(ctx, result, { night: date, wasReportMailed: isMailed });
}

/** The report of the night is sent even if they cannot be read. */
async function summarizeOtherJobs(ctx: CampaignContext): Promise<ReportItem[]> {
  const key = 'summarize other jobs';
  if (ctx.summarizeJobs === undefined && !ctx.hasBegun(key)) return [];
  const options = { effect: 'read', added: true, label: 'Summarize the other jobs' } as const;
  const read = await tryStep(() =>
    ctx.step(key, options, async (scope) => (await ctx.summarizeJobs?.(scope)) ?? []),
  );
  return read.ok ? read.value : [];
}

async function checkForReminder(
  ctx: CampaignContext,
  obstructed: readonly Obstructed[],
  date: string,
): Promise<MailReason | undefined> {
  const options = { effect: 'read', label: 'Check whether a reminder is due' } as const;
  const mailReason = await ctx.step('check for a reminder', options, async ({ table }) =>
    whyObstaclesNeedMail(obstructed, await table(OBSTACLE_AGES).all(), date),
  );
  // Earlier releases stored null.
  return mailReason ?? undefined;
}

/** The hypervisors whose drains keep failing, unless an earlier mail has already asked for a decision. */
async function findUndecided(ctx: CampaignContext, { outcomes, plan }: CampaignResult): Promise<string[]> {
  const failing = outcomes.filter(({ code }) => code === 'drain-keeps-failing');
  if (failing.length === 0) return [];
  const label = 'Check for decisions';
  return ctx.step('check for decisions', { effect: 'read', added: true, label }, async (scope) => {
    const undecided: string[] = [];
    for (const { name } of failing) {
      const need = plan.needs?.[name];
      if (need?.need === 'yes') {
        if (await wasDecisionRequested(scope, name, need.bootId)) continue;
        recordDecisionRequest(scope, name, need.bootId);
      }
      undecided.push(name);
    }
    return undecided;
  });
}

/** The next reminder of these hypervisors is due a week from this night. */
async function recordReported(
  ctx: CampaignContext,
  hypervisors: readonly string[],
  reportedOn: string,
): Promise<void> {
  const label = 'Record which hypervisors were reported';
  await ctx.step('remember the report', { effect: 'read', label }, async ({ table }) => {
    const ages = await table(OBSTACLE_AGES).all();
    for (const name of hypervisors)
      table(OBSTACLE_AGES).set(name, { since: {}, ...ages.get(name), reportedOn });
  });
}
