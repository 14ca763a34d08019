/** Ends a campaign: records its night, and sends the morning report. */

import type { CampaignResult } from '../../campaign/night-tally.ts';
import { publishResult } from '../../campaign/steps/run-campaign.ts';
import type { Campaign } from '../../options/campaign-options.ts';
import type { Obstructed } from '../../state/obstructed.ts';
import { recordDecisionRequest, wasDecisionRequested } from '../../tables/decision-requests.ts';
import { MAILED_REMINDERS } from '../../tables/mailed-reminders.ts';
import { nightOf } from '../../tables/nights.ts';
import { OBSTACLE_AGES } from '../../tables/plan-obstacles.ts';
import { nightMail } from '../night-mail.ts';
import { listNeedingSomebody, type MailReason, whyObstaclesNeedMail } from '../reminders.ts';
import { recordCampaign } from './record-night.ts';
import { remindOfUpdates } from './remind-of-updates.ts';
import { readDeadlineNews, recordDeadlineNews } from './report-deadlines.ts';

export async function reportNight(
  ctx: Campaign,
  finished: CampaignResult,
  forecast: string | null,
): Promise<void> {
  const result = { ...finished, forecast, at: ctx.now() };
  publishResult(ctx, result);
  const night = await recordCampaign(ctx, result);
  const date = night?.date ?? nightOf(result.at, ctx.zone);
  if (ctx.operators.length === 0) return;
  const { obstructed = [] } = result;
  const needingSomebody = listNeedingSomebody(obstructed);
  const mailReason = needingSomebody.length === 0 ? undefined : await checkForReminder(ctx, obstructed, date);
  const deadlines = await readDeadlineNews(ctx, date);
  const mail = nightMail(await withoutRepeatedAdvice(ctx, result), {
    deadlines,
    date,
    moves: night?.moves,
    operators: ctx.operators,
    consoleUrl: ctx.consoleUrl,
    runId: ctx.runId,
    mailReason,
    undecided: await findUndecided(ctx, result),
  });
  if (mail !== undefined) await ctx.mail('report', mail, 'Send the report');
  if (deadlines !== undefined)
    await recordDeadlineNews(ctx, deadlines, { night: date, isMailed: mail !== undefined });
  if (mail !== undefined && needingSomebody.length > 0) await recordReported(ctx, needingSomebody, date);
  await remindOfUpdates(ctx, result, { night: date, isMailed: mail !== undefined });
}

/** The mail advises capacity for a zone once, and again only if its hypervisors have changed and are still too few. */
async function withoutRepeatedAdvice(ctx: Campaign, result: CampaignResult): Promise<CampaignResult> {
  const { announcements = [] } = result.plan;
  const shortages = announcements.flatMap(({ missingRoom }) => missingRoom ?? []);
  if (shortages.length === 0) return result;
  const options = { effect: 'read', added: true, label: 'Check for new advice on capacity' } as const;
  const newZones = await ctx.step('check for advice on capacity', options, async ({ table }) => {
    const mailed = await table(MAILED_REMINDERS).all();
    const unmailed = shortages.filter(
      ({ zone = '', hypervisors }) => mailed.get(`room in ${zone}`) !== String(hypervisors),
    );
    for (const { zone = '', hypervisors } of unmailed)
      table(MAILED_REMINDERS).set(`room in ${zone}`, String(hypervisors));
    return [...new Set(unmailed.map(({ zone = '' }) => zone))];
  });
  const advised = announcements.filter(({ missingRoom }) => newZones.includes(missingRoom?.zone ?? ''));
  return { ...result, plan: { ...result.plan, announcements: advised } };
}

async function checkForReminder(
  ctx: Campaign,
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
async function findUndecided(ctx: Campaign, { outcomes, plan }: CampaignResult): Promise<string[]> {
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
  ctx: Campaign,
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
