/**
 * Decides which drafted notices are sent now, and why the others are held back. The `news` of a draft are its reasons to
 * send a mail. Its `row` is the recipient's entry in the notice log, in which `told` lists the findings notified so far.
 */

import { formatCount } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import { steadyDue } from '../findings/finding-history.ts';
import { graceHours } from '../policy/rule-schema.ts';
import { withoutHold } from './daily-limit.ts';
import type { NoticeClock } from './notice-clock.ts';
import { type Draft, type DraftContext, dueOf, type NoticeReason } from './notice-draft.ts';
import {
  findNoticeTimes,
  isContactRow,
  isSpent,
  keptOf,
  NOTICE_KINDS,
  type NoticeKind,
  type NoticeRow,
  type NotifiedFindings,
  noticeId,
} from './notice-log.ts';
import type { Hold, NoticeDecision, PatchNotice } from './notice-types.ts';

type HoldDecision = { readonly hold: Hold; readonly why: string; readonly until?: Date };

/** The most urgent first. Owners who already had a mail today do not count towards the daily limit. */
export function decideOn(drafts: readonly Draft[], context: DraftContext): NoticeDecision[] {
  const { log, clock, maxOwnersPerDay } = context;
  let ownersLeftToday = maxOwnersPerDay - countOwnersMailedToday(log.entries(), clock);
  return drafts.toSorted(byUrgency).map((draft) => {
    const { key, to, nextAt } = draft;
    const decided = chooseKindOrHold(draft, context);
    const countsToday = !isContactRow(key) && sentToday(draft, clock).length === 0;
    const recipient = { key, to, nextAt };
    // The stored row is needed again once the relay accepts the notice.
    if ('hold' in decided && decided.hold === 'undelivered') return { ...recipient, ...decided };
    const row = draft.warnsOf || context.partial ? draft.row : withoutHold(draft.row);
    if ('hold' in decided) return { ...recipient, ...decided, ...rowChange(draft, row, clock) };
    if (countsToday && ownersLeftToday <= 0) {
      const why = `the daily limit of ${formatCount(maxOwnersPerDay, 'owner')} was used up by more urgent notices`;
      const held = draft.warnsOf ? { ...row, heldAt: clock.at } : row;
      return { ...recipient, hold: 'too many', why, ...rowChange(draft, held, clock) };
    }
    if (countsToday) ownersLeftToday -= 1;
    const send = noticeOf(draft, decided.kind, clock);
    return {
      ...recipient,
      send,
      why: decided.why,
      ...rowChange(draft, rowAfterNotice(draft.row, send, clock), clock),
    };
  });
}

function chooseKindOrHold(
  draft: Draft,
  context: DraftContext,
): HoldDecision | { readonly kind: NoticeKind; readonly why: string } {
  const { clock, broken, unreachable } = context;
  const undelivered = context.undelivered?.get(draft.key);
  // A second notice on the same day would have the same id, and the outbox would drop it.
  if (undelivered?.isWaiting || undelivered?.period === clock.period)
    return { hold: 'undelivered', why: undelivered.why };
  if (draft.news.length === 0) return draft.idle;
  const bounced = unreachable.get(mailKey(draft.to.email));
  if (bounced !== undefined)
    return { hold: 'bounced', why: `mail to ${draft.to.email} cannot be delivered: ${bounced}` };
  if (broken !== undefined) return { hold: 'broken', why: broken };
  const critical = draft.news.filter((one) => one.critical);
  const sent = sentToday(draft, clock);
  const kind = sent.length === 0 ? mostImportantKind(draft.news) : extraKind(critical, sent, context);
  if (kind === undefined) return { hold: 'sent', why: 'a notice was already sent today' };
  const sendingPause = context.isTest ? undefined : clock.closed(critical.length > 0 ? 'critical' : 'usual');
  return sendingPause ?? { kind, why: formatNews(draft.news) };
}

/** The kind of a second mail on one day: only for critical findings, and only a kind not sent that day. */
function extraKind(
  critical: readonly NoticeReason[],
  sent: readonly NoticeKind[],
  { policy }: DraftContext,
): NoticeKind | undefined {
  if (critical.length === 0 || !policy.digest.criticalImmediately) return undefined;
  const kind = mostImportantKind(critical);
  if (kind === 'contact') return undefined;
  if (!sent.includes(kind)) return kind;
  return sent.includes('worse') ? undefined : 'worse';
}

function mostImportantKind(news: readonly NoticeReason[]): NoticeKind {
  return NOTICE_KINDS.find((kind) => news.some((one) => one.kind === kind))!;
}

function sentToday({ row }: Pick<Draft, 'row'>, { period }: NoticeClock): NoticeKind[] {
  return NOTICE_KINDS.filter((kind) => row.sent[kind] === period);
}

export function countOwnersMailedToday(
  rows: Iterable<readonly [string, NoticeRow]>,
  clock: NoticeClock,
): number {
  return [...rows].filter(([key, row]) => !isContactRow(key) && sentToday({ row }, clock).length > 0).length;
}

/** `CVE-2026-1234 on web-1 is new to this recipient (plus 2 other findings)` */
function formatNews(news: readonly NoticeReason[]): string {
  const kind = mostImportantKind(news);
  const { finding, server, why } = news.find((one) => one.kind === kind)!;
  const first = `${plainName(finding)} on ${plainName(server)} ${why}`;
  return news.length === 1 ? first : `${first} (plus ${formatCount(news.length - 1, 'other finding')})`;
}

function noticeOf({ to, row, servers }: Draft, kind: NoticeKind, { period }: NoticeClock): PatchNotice {
  const thread = row.thread === undefined ? [] : [row.thread];
  return { id: noticeId(to, kind, period), thread, kind, period, to, servers };
}

/** The row after the notice: open findings count as notified now, resolved ones are dropped. */
function rowAfterNotice(
  row: NoticeRow,
  { id, kind, servers }: PatchNotice,
  { period, notifiedNow }: NoticeClock,
): NoticeRow {
  const resolvedByServer = new Map(servers.map(({ server, resolved }) => [server.id, resolved]));
  const kept = keptOf(
    row,
    (server, finding) => !resolvedByServer.get(server)?.some((one) => one.id === finding),
  );
  const told: Record<string, NotifiedFindings[string]> = { ...kept.told };
  for (const { server, open } of servers) {
    if (open.length === 0) continue;
    const newTimes = open.map(({ finding, notifiedAt, askedBy }) => {
      const first = findNoticeTimes(row, server.id, finding)?.first;
      const plain = notifiedNow(first, kind === 'contact' ? undefined : notifiedAt);
      const isWarning =
        kind !== 'contact' && finding.exemptionEndedAt !== undefined && finding.lateFrom !== undefined;
      const times = isWarning ? { ...plain, warning: { at: notifiedAt, due: askedBy } } : plain;
      if (finding.notNotified)
        return [
          finding.id,
          { ...times, period: { due: finding.due, hours: graceHours(finding.rule!.grace) } },
        ];
      return [finding.id, finding.extendedTo === undefined ? times : { ...times, isDelayed: true }];
    });
    told[server.id] = Object.fromEntries([...Object.entries(told[server.id] ?? {}), ...newTimes]);
  }
  const thread = Object.keys(told).length === 0 ? {} : { thread: row.thread ?? id };
  return { sent: { ...row.sent, [kind]: period }, ...thread, told };
}

/** What to write to the log: `row: null` deletes the entry, and no `row` leaves it as it is. */
function rowChange({ before }: Draft, row: NoticeRow, { period }: NoticeClock): Pick<NoticeDecision, 'row'> {
  if (isSpent(row, period)) return before === undefined ? {} : { row: null };
  return row === before ? {} : { row };
}

/**
 * Order of urgency: warnings of a new deadline, other news, then reminders, which never end and would leave no turn
 * for anybody else. Reminders go by the oldest last mail; then the earliest due date and the number of findings count.
 * The order is the same for the same drafts.
 */
function byUrgency(a: Draft, b: Draft): number {
  return (
    urgencyOf(a) - urgencyOf(b) ||
    compareText(remindedOn(a), remindedOn(b)) ||
    compareText(firstDue(a), firstDue(b)) ||
    countFindings(b) - countFindings(a) ||
    compareText(a.key, b.key)
  );
}

const URGENCY = { criticalWarning: 0, warning: 1, critical: 2, news: 3, reminder: 4 };

function urgencyOf({ news, warnsOf }: Draft): number {
  if (warnsOf !== undefined) return warnsOf.rule?.critical ? URGENCY.criticalWarning : URGENCY.warning;
  if (news.every(({ kind }) => kind === 'reminder')) return URGENCY.reminder;
  return news.some(({ kind, critical }) => critical && kind !== 'reminder') ? URGENCY.critical : URGENCY.news;
}

/** The day of the last mail if this is only a reminder, else empty. */
function remindedOn(draft: Draft): string {
  return urgencyOf(draft) === URGENCY.reminder ? (Object.values(draft.row.sent).toSorted().at(-1) ?? '') : '';
}

function firstDue({ servers: [worst], warnsOf }: Draft): string {
  if (warnsOf !== undefined) return steadyDue(warnsOf);
  return worst === undefined ? '9999' : dueOf(worst);
}

function countFindings({ servers }: Draft): number {
  return servers.reduce((sum, { open }) => sum + open.length, 0);
}
