/** Reports a run of `patch-compliance` to operators, and stores what they were told for the next comparison. */

import { formatCount } from '../../../common/format.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { operatorMail } from '../../../core/reports/operator-mail.ts';
import type { ReportItem } from '../../../core/reports/report.ts';
import { createSheet } from '../../../core/reports/sheet.ts';
import { toSentences } from '../../../core/reports/text.ts';
import { reportSilence } from '../../../core/steps/signs-of-life.ts';
import { groupReplies } from '../../openstack/owners/replies.ts';
import { replyItems } from '../../openstack/owners/reply-mails.ts';
import { markAsMailed, newReplies } from '../../openstack/owners/steps/mail-replies.ts';
import { toIsoSeconds } from '../findings/finding-lifecycle.ts';
import { watchedFeed } from '../polls/watched-feed.ts';
import { isWeekOver } from '../reports/compliance-mail.ts';
import { PATCH_MAILED, PATCH_NOTICES, PATCH_RECEIPTS, PATCH_REPORTS, PATCH_TRENDS } from '../tables.ts';
import type { PollSummary } from './evaluate-servers.ts';
import { handlesReplies } from './notice-links.ts';
import type { Notified } from './notify-owners.ts';
import type { PatchSettings } from './patch-options.ts';
import { deleteOldExemptions } from './record-exemptions.ts';
import { deleteOldRecords } from './record-findings.ts';

type Ctx = Context<PatchSettings>;

const STOPPED = {
  subject: 'Patch notices are stopped',
  headline: 'Patch notices are stopped. Check why they have bounced.',
};

/**
 * Reports the run, and mails operators if something new needs them, or else at most weekly. A dry run started by hand sends no mail and stores
 * nothing, so its findings are still new to the next report. Expired trends and exemptions are deleted.
 */
export async function reportCompliance(
  ctx: Ctx,
  { takenAt }: PollSummary,
  notified: Notified,
): Promise<void> {
  const { decisionSummary, sent } = notified;
  const { headline } = decisionSummary.report;
  const sections = [
    ...decisionSummary.report.sections,
    { key: 'delivery', items: deliveryItems(ctx, notified) },
  ];
  await ctx.step('report', { effect: 'read', label: 'Report to operators' }, async (scope) => {
    await deleteExpired(ctx, scope);
    // Only those whose effect on open findings has been stored with this poll.
    await deleteOldExemptions(ctx, scope, new Date(takenAt));
    if (!ctx.acting && ctx.trigger.kind !== 'cron') return;
    await reportSilence(ctx, scope, watchedFeed(ctx.options.feed));
    await mailIfDue(ctx, scope, { ...notified, takenAt });
  });
  const { to: testRecipient } = ctx.options;
  const queued = formatCount(sent.length, testRecipient === undefined ? 'notice' : 'test notice');
  const sentNote = sent.length === 0 ? '' : ` ${queued} queued for ${testRecipient ?? 'owners'}.`;
  const listed = ctx.acting ? sent : decisionSummary.unsent;
  ctx.report({
    headline: `${headline}${sentNote}`,
    sections,
    ...(listed.length > 0 && {
      sheet: createSheet(
        {
          recipient: ctx.acting ? 'recipient' : 'would be sent to',
          notice: 'notice',
          servers: 'servers',
          reason: 'why',
        },
        listed.map(({ to, kind, servers, why }) => [to, kind, servers, why]),
      ),
    }),
  });
}

type FinishedRun = Notified & Pick<PollSummary, 'takenAt'>;

async function mailIfDue(ctx: Ctx, scope: StepScope, run: FinishedRun): Promise<void> {
  const { decisionSummary, kept, takenAt } = run;
  const { mail } = decisionSummary.report;
  const reported = scope.table(PATCH_REPORTS);
  const before = await reported.get(ctx.options.feed);
  const unmailed = handlesReplies(ctx) ? await newReplies(scope) : [];
  // The night that an owner has chosen for a restart is no matter for this report.
  const replies = unmailed.filter(({ topic, answer }) => topic === 'patch' || answer === 'not-mine');
  const hasNews = mail.hasNews || kept !== undefined;
  const isUpdateDue = (mail.hasUpdate || replies.length > 0) && isWeekOver(before?.at, scope.now());
  if (!hasNews && !isUpdateDue) return;

  if (decisionSummary.isNew)
    scope.table(PATCH_TRENDS).set(dayOf(decisionSummary.trend.at), decisionSummary.trend);
  const at = toIsoSeconds(scope.now());
  reported.set(ctx.options.feed, {
    takenAt: toIsoSeconds(new Date(takenAt)),
    needs: mail.needs,
    at,
    completeAt: mail.isComplete ? at : before?.completeAt,
  });
  markAsMailed(scope, unmailed);
  if (ctx.operators.length === 0) return;
  const sections = [
    ...mail.sections,
    { key: 'delivery', items: deliveryItems(ctx, run) },
    {
      key: 'replies',
      title: 'New replies from owners',
      items: replyItems(groupReplies(replies), ctx.zone ?? 'UTC'),
    },
  ];
  const { subject, headline } = kept === undefined ? mail : STOPPED;
  scope.mail(
    'report',
    operatorMail(ctx, `${subject}${ctx.acting ? '' : ' (dry run)'}`, { headline, sections }),
  );
}

/** Why notices did not go to their owners. */
function deliveryItems(
  { acting, options: { to } }: Ctx,
  { decisionSummary, sent, kept }: Notified,
): ReportItem[] {
  if (!acting)
    return decisionSummary.toSend === 0
      ? []
      : [
          {
            code: 'dry-run',
            text: `This was a dry run, so it has not sent the ${formatCount(decisionSummary.toSend, 'notice that is', 'notices that are')} due.`,
          },
        ];
  const items: ReportItem[] = [];
  if (kept !== undefined)
    items.push({
      code: 'postponed',
      text: toSentences(`${formatCount(kept.count, 'notice was', 'notices were')} postponed`, kept.why),
    });
  if (to !== undefined && sent.length > 0)
    items.push({
      code: 'redirected',
      text: `All notices went to ${to}, so the owners do not count as notified.`,
    });
  return items;
}

async function deleteExpired({ options }: Ctx, { table, now }: StepScope): Promise<void> {
  const oldest = new Date(now().getTime() - options.keepDays * DAY_MS).toISOString();
  await deleteOldRecords({ table }, oldest);
  for (const [day, { at }] of await table(PATCH_TRENDS).all())
    if (at < oldest) table(PATCH_TRENDS).delete(day);
  for (const [key, { at }] of await table(PATCH_RECEIPTS).all())
    if (at < oldest && (await table(PATCH_NOTICES).get(key)) === undefined) table(PATCH_RECEIPTS).delete(key);
  for (const day of (await table(PATCH_MAILED).all()).keys())
    if (day < dayOf(oldest)) table(PATCH_MAILED).delete(day);
}

/** `20261127` */
function dayOf(instant: string): string {
  return instant.slice(0, 10).replaceAll('-', '');
}
