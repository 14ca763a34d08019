/** Sends patch notices to owners and project contacts. A notice is queued and recorded in one step, so it is never repeated. */

import { compareText } from '../../../common/text/compare-text.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { unmailedReplies } from '../../openstack/owners/steps/mail-replies.ts';
import type { PreparedMail } from '../../openstack/owners/steps/owner-mail.ts';
import { toIsoSeconds } from '../findings/finding-lifecycle.ts';
import { type NoticeClock, noticeClock } from '../notices/notice-clock.ts';
import { noticeOutdatedAt } from '../notices/notice-delivery.ts';
import { contactRow, isContactRow, type NoticeRow } from '../notices/notice-log.ts';
import type { Hold, NoticeDecision } from '../notices/notice-types.ts';
import { findEndedRequests } from '../notices/open-requests.ts';
import { noticeData } from '../notices/patch-notice-view.ts';
import { exemptionOf } from '../policy/exempting.ts';
import { endingSoon } from '../policy/exemptions.ts';
import { feedBreaker } from '../polls/shrunken-feed.ts';
import { type ComplianceDay, type ComplianceTrend, trendOf } from '../reports/compliance-day.ts';
import { type ComplianceReport, describeCompliance } from '../reports/compliance-report.ts';
import { changedOwnerStatuses, type OwnerStatus, ownerStatusAfter } from '../reports/owner-status.ts';
import {
  EXEMPTIONS,
  PATCH_CASES,
  PATCH_ESCALATED,
  PATCH_MAILED,
  PATCH_NOTICES,
  PATCH_OWNERS,
  PATCH_RECEIPTS,
  PATCH_REPORTS,
  PATCH_TOTALS,
  PATCH_TRENDS,
  TOTALS_ROW,
} from '../tables.ts';
import { createDecisionCache, type DecidedNotices, type NoticeToSend, whyNoMails } from './decide-notices.ts';
import { type PollCache, type PollSummary, writeRows } from './evaluate-servers.ts';
import { followUpReplies, renderNotice } from './notice-links.ts';
import { PatchOptions, type PatchSettings } from './patch-options.ts';

type Ctx = Context<PatchSettings>;

type SentNotice = {
  readonly to: string;
  readonly kind: string;
  readonly servers: number;
  readonly why: string;
};

/** The result of a step that sends notices. */
type PostResult = {
  readonly sent: readonly SentNotice[];
  /** Number of notices still to send. */
  readonly left: number;
  /** Why the rest is not sent. */
  readonly stopped?: string;
};

/** Summary of the decisions in the journal. */
type DecisionSummary = {
  readonly toSend: number;
  /** Number of changed rows of people who get no mail now. */
  readonly toRemember: number;
  /** Number of owners who get no mail, by reason. */
  readonly held: Readonly<Partial<Record<Hold, number>>>;
  /** Notices that a dry run would have sent. */
  readonly unsent: readonly SentNotice[];
  readonly report: ComplianceReport;
  readonly trend: ComplianceTrend;
  /** The numbers of findings have changed. That servers come and go is no news. */
  readonly isNew: boolean;
  /** Replies of owners are new or newly decided. */
  readonly hasReplies?: true;
};

export interface Notified {
  readonly decisionSummary: DecisionSummary;
  readonly sent: readonly SentNotice[];
  /** Number of notices held after all, and why. */
  readonly kept?: { readonly count: number; readonly why: string };
}

/** Mails per step. Either all of them are sent and recorded, or none. */
const MAILS_AT_ONCE = 50;

/**
 * Decides for every owner and sends the notices, unless this is a dry run. A resumed run decides again from the
 * current log, so nobody gets a second mail and nobody is left out.
 */
export async function notifyOwners(ctx: Ctx, polls: PollCache, pollSummary: PollSummary): Promise<Notified> {
  const decisions = createDecisionCache(ctx, polls, pollSummary);
  const label = 'Decide who gets a notice';
  const decisionSummary = await ctx.step('decide', { effect: 'read', label }, async (scope) => {
    const decided = await decisions.decide(scope);
    await writeOwnerStatuses(ctx, scope, decided);
    await writeEscalated(scope, decided);
    await writeShortfall(ctx, scope, decided);
    return summarizeDecisions(ctx, scope, decided);
  });
  if (decisionSummary.hasReplies) await followUpReplies(ctx);
  const sent: SentNotice[] = [];
  let left = ctx.acting ? decisionSummary.toSend + decisionSummary.toRemember : 0;
  for (let n = 1; left > 0; n += 1) {
    const posted: PostResult = await ctx.step(
      `tell ${n}`,
      { effect: 'idempotent', ifDisarmed: 'stop', label: 'Queue the notices' },
      async (scope) => queueBatch(ctx, scope, await decisions.decide(scope), pollSummary),
    );
    removeDone(decisions.decided, posted);
    sent.push(...posted.sent);
    if (posted.stopped !== undefined)
      return { decisionSummary, sent, kept: { count: posted.left, why: posted.stopped } };
    left = posted.left;
  }
  return { decisionSummary, sent };
}

/** A run for one project or owner knows nothing about the other servers. */
async function writeEscalated({ table }: StepScope, { notices, recipients }: DecidedNotices): Promise<void> {
  if (recipients.partial) return;
  const servers = notices.operators.map(({ owned: { server }, since }) => ({
    id: server.id,
    name: server.name,
    since,
  }));
  const stored = (await table(PATCH_ESCALATED).get(TOTALS_ROW)) ?? [];
  if (JSON.stringify(servers) !== JSON.stringify(stored)) table(PATCH_ESCALATED).set(TOTALS_ROW, servers);
}

/** A trial with another limit than the site's changes nothing for owners, so `status` must not follow it. */
async function writeShortfall(
  { acting, options, optionsOf }: Ctx,
  { table }: StepScope,
  { notices: { shortfall }, recipients }: DecidedNotices,
): Promise<void> {
  const site = PatchOptions.pick({ maxOwnersPerDay: true })
    .loose()
    .parse(optionsOf?.('patch-compliance') ?? {});
  const isTrial = (!acting || options.to !== undefined) && options.maxOwnersPerDay !== site.maxOwnersPerDay;
  const totals = await table(PATCH_TOTALS).get(TOTALS_ROW);
  if (isTrial || recipients.partial || totals === undefined) return;
  if (JSON.stringify(shortfall) !== JSON.stringify(totals.shortfall))
    table(PATCH_TOTALS).set(TOTALS_ROW, { ...totals, shortfall });
}

async function summarizeDecisions(
  ctx: Ctx,
  scope: StepScope,
  decided: DecidedNotices,
): Promise<DecisionSummary> {
  const { snapshot, notices, recipients, queue, rows, round } = decided;
  const { counts } = snapshot.evaluation;
  const trends = [...(await scope.table(PATCH_TRENDS).all())];
  const before = trends.toSorted(([a], [b]) => compareText(a, b)).at(-1)?.[1];
  const exemptions = Array.from((await scope.table(EXEMPTIONS).all()).values(), exemptionOf);
  const day: ComplianceDay = {
    ...snapshot,
    run: ctx.runId,
    acting: ctx.acting,
    ...(snapshot.breaker && { doubted: { ...snapshot.breaker, name: feedBreaker(snapshot.poll.feed) } }),
    projects: recipients.projects,
    round,
    notices,
    unowned: recipients.unowned,
    ending: endingSoon(exemptions, round),
    endedRequests: await findEndedRequests(
      round.owned.flatMap(({ replies = [] }) => replies),
      (server) => scope.table(PATCH_CASES).get(server),
      round.now,
    ),
    lastReport: await scope.table(PATCH_REPORTS).get(snapshot.poll.feed),
  };
  const trend = trendOf(day);
  const held: Partial<Record<Hold, number>> = {};
  for (const one of notices.owners) if ('hold' in one) held[one.hold] = (held[one.hold] ?? 0) + 1;
  return {
    toSend: queue.length,
    unsent: ctx.acting ? [] : queue.map(sentOf),
    toRemember: rows.size,
    held,
    ...((await unmailedReplies(scope)).length > 0 && { hasReplies: true }),
    report: describeCompliance(day),
    trend,
    isNew:
      counts.opened + counts.resolved > 0 ||
      (['open', 'overdue', 'exempt'] as const).some((count) => before?.[count] !== trend[count]),
  };
}

async function queueBatch(
  ctx: Ctx,
  scope: StepScope,
  decided: DecidedNotices,
  { takenAt }: PollSummary,
): Promise<PostResult> {
  const { queue, rows, round, recipients, snapshot } = decided;
  writeRows(scope, snapshot, snapshot.historiesToWrite.size);
  const testRecipient = ctx.options.to;
  if (testRecipient === undefined) for (const [key, row] of rows) writeRow(scope, key, row);
  const stopped = await whyNoMails(ctx, scope);
  if (stopped !== undefined) return { sent: [], left: queue.length, stopped };
  const factsOf = noticeData(round, {
    askedAt: takenAt,
    projects: recipients.projects,
    reporter: snapshot.poll.reporter,
  });
  const clock = noticeClock(round.policy, round.zone, round.now);
  const batch = queue.slice(0, MAILS_AT_ONCE);
  for (const decision of batch) {
    // Long mails are slow to render, and the run's lease has to be renewed meanwhile.
    await scope.timers.pause(0, scope.signal);
    const mail = await renderNotice(ctx, scope, decision.send, factsOf(decision.send));
    if (testRecipient === undefined) await send(ctx, scope, { decided, decision, mail, clock });
    // A test copy lacks the id of the real notice, so that the owner can still get that.
    else mail.send(decision.send.id);
  }
  return { sent: batch.map(sentOf), left: queue.length - batch.length };
}

/** The mail and its record are committed together when the step ends. */
async function send(
  ctx: Ctx,
  scope: StepScope,
  {
    decided,
    decision,
    mail,
    clock,
  }: { decided: DecidedNotices; decision: NoticeToSend; mail: PreparedMail; clock: NoticeClock },
): Promise<void> {
  const { key, send: notice } = decision;
  const { id, thread, period, to } = notice;
  const postedAt = toIsoSeconds(decided.round.now);
  const outdatedAt = noticeOutdatedAt(notice, clock);
  mail.send(id, { id, thread, outdatedAt, receipt: { table: PATCH_RECEIPTS, key, postedAt } });
  scope.table(PATCH_RECEIPTS).set(key, { state: 'waiting', postedAt, at: postedAt, outdatedAt });
  writeRow(scope, key, decision.row);
  writeRow(scope, contactRow(to), decision.contactRow);
  const mailed = scope.table(PATCH_MAILED);
  mailed.set(period, ((await mailed.get(period)) ?? 0) + 1);
  if (!isContactRow(key)) scope.table(PATCH_OWNERS).set(key, ownerStatusOf(ctx, decision, decided));
}

/**
 * Stores the status of owners. For those who get mail it is stored together with the mail. Every run corrects the servers
 * of every owner, because they decide what her page shows.
 */
async function writeOwnerStatuses(ctx: Ctx, { table }: StepScope, decided: DecidedNotices): Promise<void> {
  const known = await table(PATCH_OWNERS).all();
  const isRedirectedTest = ctx.options.to !== undefined;
  const settled = decided.notices.owners.filter((one) => !isRedirectedTest && !(ctx.acting && 'send' in one));
  const statuses = settled.map((decision) => ownerStatusOf(ctx, decision, decided));
  for (const [key, status] of changedOwnerStatuses(known, statuses, decided.ownedBy))
    if (status === null) table(PATCH_OWNERS).delete(key);
    else table(PATCH_OWNERS).set(key, status);
}

function ownerStatusOf(
  { acting, runId }: Ctx,
  decision: NoticeDecision,
  { ownedBy, round: { now } }: DecidedNotices,
): OwnerStatus {
  return ownerStatusAfter(decision, ownedBy.get(decision.key) ?? [], { acting, now, run: runId });
}

function writeRow({ table }: StepScope, key: string, row: NoticeRow | null | undefined): void {
  if (row === null) table(PATCH_NOTICES).delete(key);
  else if (row !== undefined) table(PATCH_NOTICES).set(key, row);
}

function sentOf({ send: { to, kind, servers }, why }: NoticeToSend): SentNotice {
  return { to: to.email, kind, servers: servers.length, why };
}

/** Removes finished work from the decisions. Does nothing if the step's result came from the journal. */
function removeDone(decided: DecidedNotices | undefined, { sent }: PostResult): void {
  decided?.queue.splice(0, sent.length);
  decided?.rows.clear();
  decided?.snapshot.historiesToWrite.clear();
}
