/** Reports a run of `patch-compliance` to operators, and stores the trend for the next comparison. */

import { formatCount } from '../../../common/format.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { operatorMail } from '../../../core/reports/operator-mail.ts';
import type { ReportItem, ReportSection } from '../../../core/reports/report.ts';
import { createSheet } from '../../../core/reports/sheet.ts';
import { toSentences } from '../../../core/reports/text.ts';
import { reportSilence } from '../../../core/steps/signs-of-life.ts';
import { groupReplies } from '../../openstack/owners/replies.ts';
import { replyItems } from '../../openstack/owners/reply-mails.ts';
import { markAsMailed, newReplies } from '../../openstack/owners/steps/mail-replies.ts';
import { toIsoSeconds } from '../findings/finding-lifecycle.ts';
import { watchedFeed } from '../polls/watched-feed.ts';
import {
  EXEMPTIONS,
  PATCH_MAILED,
  PATCH_NOTICES,
  PATCH_RECEIPTS,
  PATCH_REPORTS,
  PATCH_TRENDS,
} from '../tables.ts';
import type { PollSummary } from './evaluate-servers.ts';
import { handlesReplies } from './notice-links.ts';
import type { Notified } from './notify-owners.ts';
import type { PatchSettings } from './patch-options.ts';
import { deleteOldRecords } from './record-findings.ts';

type Ctx = Context<PatchSettings>;

/** What needs attention is mailed again after this time, even if nothing has changed. A weekly run may start early. */
const REMIND_MS = 6.5 * DAY_MS;

/**
 * Reports the run, and mails operators if anything is new. A dry run started by hand sends no mail and stores
 * nothing, so its findings are still new to the next report. Expired trends and exemptions are deleted.
 */
export async function reportCompliance(
  ctx: Ctx,
  { takenAt }: PollSummary,
  notified: Notified,
): Promise<void> {
  const { decisionSummary, sent } = notified;
  const { headline, lines } = decisionSummary.report;
  // The reports of earlier releases have only lines.
  const stored = decisionSummary.report.sections ?? [
    { key: 'details', items: lines.map((text) => ({ text })) },
  ];
  const sections = [...stored, { key: 'delivery', items: deliveryItems(ctx, notified) }];
  await ctx.step('report', { effect: 'read', label: 'Report to operators' }, async (scope) => {
    await deleteExpired(ctx, scope);
    if (!ctx.acting && ctx.trigger.kind !== 'cron') return;
    await reportSilence(ctx, scope, watchedFeed(ctx.options.feed));
    await mailIfDue(ctx, scope, { ...notified, takenAt, sections });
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

type FinishedRun = Notified & Pick<PollSummary, 'takenAt'> & { readonly sections: readonly ReportSection[] };

async function mailIfDue(ctx: Ctx, scope: StepScope, run: FinishedRun): Promise<void> {
  const { decisionSummary, sent, kept, takenAt } = run;
  const { day, asks, headline, conditions = '', needsAttention } = decisionSummary.report;
  const reported = scope.table(PATCH_REPORTS);
  const before = await reported.get(ctx.options.feed);
  const replies = handlesReplies(ctx) ? await newReplies(scope) : [];
  const at = toIsoSeconds(scope.now());
  const hasNews =
    decisionSummary.isNew ||
    before?.conditions !== conditions ||
    before.postponedSince !== undefined ||
    kept !== undefined ||
    replies.length > 0 ||
    sent.some(({ kind }) => kind !== 'reminder');
  const isReminderDue = needsAttention && scope.now().getTime() - Date.parse(before?.at ?? '') >= REMIND_MS;
  if (!hasNews && !isReminderDue) return;

  if (decisionSummary.isNew)
    scope.table(PATCH_TRENDS).set(dayOf(decisionSummary.trend.at), decisionSummary.trend);
  reported.set(ctx.options.feed, {
    takenAt: toIsoSeconds(new Date(takenAt)),
    lines: [],
    conditions,
    at,
  });
  markAsMailed(scope, replies);
  if (ctx.operators.length === 0) return;
  const items = replyItems(groupReplies(replies), ctx.zone ?? 'UTC');
  const sections = [...run.sections, { key: 'replies', title: 'New replies from owners', items }];
  const subject = `${asks} (patch report of ${day}${ctx.acting ? '' : ', dry run'})`;
  scope.mail('report', operatorMail(ctx, subject, { headline, sections }));
}

/** Why notices did not go to their owners. */
function deliveryItems(
  { acting, options: { to } }: Ctx,
  { decisionSummary, sent, kept }: Notified,
): ReportItem[] {
  if (!acting)
    return decisionSummary.toSend === 0
      ? []
      : [{ code: 'dry-run', text: 'This was a dry run, so none of these notices was sent.' }];
  const items: ReportItem[] = [];
  if (kept !== undefined)
    items.push({
      code: 'postponed',
      text: toSentences(`${formatCount(kept.count, 'notice was', 'notices were')} postponed`, kept.why),
    });
  if (to !== undefined && sent.length > 0)
    items.push({
      code: 'redirected',
      text: `All of these notices went to ${to}, so the owners do not count as notified.`,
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
  for (const [key, { exemption, ended }] of await table(EXEMPTIONS).all())
    if ((ended?.at ?? exemption.until) < oldest) table(EXEMPTIONS).delete(key);
}

/** `20261127` */
function dayOf(instant: string): string {
  return instant.slice(0, 10).replaceAll('-', '');
}
