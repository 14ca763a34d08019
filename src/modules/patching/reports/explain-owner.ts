/** Explains the patch status of an owner or a server: findings, due dates, past notices and the next notice. */

import { formatCount, formatDay, formatInstant, formatList } from '../../../common/format.ts';
import { plainName, serverName } from '../../../common/names.ts';
import { asSentence, joinClauses } from '../../../common/text/sentence.ts';
import type { LocalNow } from '../../../common/time/parse-deadline.ts';
import { type ReportItem } from '../../../core/reports/report.ts';
import type { Sheet } from '../../../core/reports/sheet.ts';
import { createSheet } from '../../../core/reports/sheet.ts';
import { formatText, reportText } from '../../../core/reports/text.ts';
import type { DeliveryProblem } from '../../openstack/owners/delivery-problems.ts';
import { formatReply, type OwnerReply } from '../../openstack/owners/replies.ts';
import { shownDue } from '../findings/finding-dates.ts';
import type { EvaluatedFinding } from '../findings/finding-history.ts';
import { findNoticeTimes, type NoticeKind, type NoticeRow } from '../notices/notice-log.ts';
import { nameOfState } from './finding-counts.ts';
import type { OwnerStatus } from './owner-status.ts';

export interface KnownServer {
  readonly id: string;
  readonly name: string;
  readonly findings: readonly EvaluatedFinding[];
  /** The latest answer to a patch notice about it. */
  readonly reply?: OwnerReply | undefined;
}

/** What is known about an owner; unknown fields are absent. */
export interface KnownOwner {
  readonly standing: OwnerStatus;
  readonly notices?: NoticeRow;
  readonly mark?: DeliveryProblem;
  /** The next notice if nothing changes. */
  readonly next?: { readonly at: Date; readonly kind: NoticeKind };
}

/** Has the shape of a run's note. */
export interface PatchExplanation {
  readonly subject: string;
  readonly verdict: string;
  readonly why: string;
  readonly since?: string;
  readonly sheet: Sheet;
  readonly lines: readonly string[];
}

type Verdict = Pick<PatchExplanation, 'verdict' | 'why' | 'since'>;

const COLUMNS = {
  finding: 'finding',
  state: 'state',
  firstSeen: 'first seen',
  due: 'due',
  firstNotified: 'first notified',
  lastNotified: 'last notified',
};
const MAX_ROWS = 200;
const MAX_COMMENT_LENGTH = 300;
const NOTICE_LABELS: Readonly<Record<NoticeKind, string>> = {
  first: 'a first notice',
  reminder: 'a reminder',
  worse: 'a notice that a finding has become more urgent',
  escalated: 'an escalation',
  resolved: 'a notice that the findings are closed',
  contact: 'a notice to the project contact',
};
const STATE_ORDER = ['open', 'exempt', 'resolved'];

export function explainOwner(
  owner: KnownOwner,
  servers: readonly KnownServer[],
  view: LocalNow,
): PatchExplanation {
  const { now, zone } = view;
  const { standing, notices } = owner;
  const rows = servers.flatMap((server) =>
    buildRows(server, notices, now).map((row) => [plainName(server.name), ...row]),
  );
  return {
    subject: `owner ${standing.email}`,
    ...judgeOwner(owner, servers, view),
    sheet: createSheet({ server: 'server', ...COLUMNS }, rows.slice(0, MAX_ROWS)),
    lines: [...describeOmittedRows(rows.length), ...renderLines(ownerRemarks(owner), zone)],
  };
}

/** `owner` is undefined if nobody can be notified about the server. */
export function explainServer(
  server: KnownServer,
  owner: KnownOwner | undefined,
  view: LocalNow,
): PatchExplanation {
  const { now, zone } = view;
  const rows = buildRows(server, owner?.notices, now);
  return {
    subject: `server ${server.name === '' ? server.id : serverName(server)}`,
    ...judgeServer(server, view),
    sheet: createSheet(COLUMNS, rows.slice(0, MAX_ROWS)),
    lines: [...describeOmittedRows(rows.length), ...renderLines(serverRemarks(server, owner, zone), zone)],
  };
}

function judgeServer({ findings }: KnownServer, view: LocalNow): Verdict {
  const { open, exempt } = Object.groupBy(findings, ({ standing }) => standing);
  const exemptions = exempt ? `, ${exempt.length} exempt` : '';
  if (open?.every(({ isUnknown }) => isUnknown))
    return { verdict: 'unknown', why: 'the latest list no longer has its findings, but is not confirmed' };
  if (open) return { verdict: 'not patched', why: describeOpen(open, view) + exemptions };
  if (exempt)
    return { verdict: 'exempt', why: `${formatCount(exempt.length, 'finding is', 'findings are')} exempt` };
  return findings.every(({ outcome }) => outcome === 'fixed')
    ? { verdict: 'patched', why: 'all findings are resolved' }
    : { verdict: 'unknown', why: 'all findings are closed, but no scan has shown that they were fixed' };
}

function describeOpen(open: readonly EvaluatedFinding[], { now, zone }: LocalNow): string {
  const [first] = open.flatMap((one) => (one.notNotified ? [] : shownDue(one, now))).toSorted();
  if (first === undefined)
    return `${formatCount(open.length, 'open finding')}, with no deadline until the owner is notified`;
  const earliestDue = new Date(first);
  return `${formatCount(open.length, 'open finding')}, with the earliest deadline on ${formatInstant(earliestDue, zone)}`;
}

function judgeOwner(
  { standing: { held, at }, notices }: KnownOwner,
  servers: readonly KnownServer[],
  view: LocalNow,
): Verdict {
  // `held` is the stored verdict and reason of an owner whose notice was held back.
  if (held !== undefined) return { ...held, since: at };
  const allFindings = servers.flatMap(({ id, findings }) =>
    findings.map((finding) => ({ ...finding, server: id })),
  );
  const { open, exempt } = Object.groupBy(allFindings, ({ standing }) => standing);
  if (open === undefined)
    return exempt
      ? { verdict: 'exempt', why: `${formatCount(exempt.length, 'finding is', 'findings are')} exempt` }
      : { verdict: 'nothing asked', why: 'all findings are resolved' };
  const notified = open.flatMap(
    (finding) => (notices && findNoticeTimes(notices, finding.server, finding)) ?? [],
  );
  const why = describeOpen(open, view);
  const [since] = notified.map((each) => each.first).toSorted();
  return since === undefined ? { verdict: 'not told', why } : { verdict: 'told', why, since };
}

/** The exemptions of a server, and what its owner has been notified of and has answered. */
export function serverRemarks(
  server: KnownServer,
  owner: KnownOwner | undefined,
  zone: string,
): ReportItem[] {
  const exemptions = server.findings.flatMap(
    ({ id, standing, exempt: exemption, exemptUntil }): ReportItem[] => {
      if (standing !== 'exempt') return [];
      const approval =
        exemption === undefined ? '' : ` ${exemption.approvedBy} approved that: "${exemption.reason}".`;
      const end = exemptUntil === undefined ? '' : reportText` until ${{ at: exemptUntil }}`;
      return [
        {
          code: 'exempt',
          facts: { finding: id },
          text: reportText`${plainName(id)} is exempt${end}.${approval}`,
        },
      ];
    },
  );
  // Without an open finding, the next notice is about the other servers of the owner.
  const hasOpenFindings = server.findings.some(({ standing }) => standing === 'open');
  const isRelevant = ({ code }: ReportItem): boolean => hasOpenFindings || code !== 'next-notice';
  const aboutOwner =
    owner === undefined
      ? [{ code: 'no-owner', text: 'No notices are sent about this server, because its owner is unknown.' }]
      : [ownerItem(owner, server), ...ownerRemarks(owner).filter(isRelevant)];
  return [...exemptions, ...(server.reply ? [replyItem(server.reply, zone)] : []), ...aboutOwner];
}

function replyItem(reply: OwnerReply, zone: string): ReportItem {
  const { id, from, answer, comment, decision } = reply;
  const at = new Date(reply.at).toISOString();
  const remark = comment === '' ? '' : ` The comment was: "${plainName(comment, MAX_COMMENT_LENGTH)}".`;
  const verdict = decision === undefined ? '' : ` ${decision.by} has ${decision.verdict} that.`;
  return {
    code: 'reply',
    facts: { id, answer },
    text: reportText`${from} replied on ${{ at }}: "${formatReply(reply, zone)}".${remark}${verdict}`,
  };
}

function ownerItem(
  { standing: { email, held }, notices }: KnownOwner,
  { id, findings }: KnownServer,
): ReportItem {
  const open = findings.filter(({ standing }) => standing === 'open');
  const isNotified = open.some((finding) => notices && findNoticeTimes(notices, id, finding));
  const notified =
    open.length === 0 ? '' : `, who has ${isNotified ? '' : 'not '}been notified about this server`;
  return {
    code: 'owner',
    facts: { email },
    text: asSentence(joinClauses(`The owner is ${email}${notified}`, held?.why)),
  };
}

function buildRows({ id, findings }: KnownServer, notices: NoticeRow | undefined, now: Date) {
  return findings
    .toSorted(
      (a, b) =>
        STATE_ORDER.indexOf(a.standing) - STATE_ORDER.indexOf(b.standing) || a.due.localeCompare(b.due),
    )
    .map((finding) => {
      const notified = notices === undefined ? undefined : findNoticeTimes(notices, id, finding);
      return [
        plainName(finding.id),
        nameOfState(finding.standing === 'open' && finding.isUnknown ? 'unknown' : finding.standing, finding),
        { at: finding.since },
        finding.standing === 'resolved' || finding.notNotified ? null : { at: shownDue(finding, now) },
        notified === undefined ? null : { at: notified.first },
        notified === undefined ? null : { at: notified.at },
      ];
    });
}

/** Where the address of an owner comes from, and the past and future notices. */
export function ownerRemarks({ standing: { by }, next, notices, mark }: KnownOwner): ReportItem[] {
  const sent = Object.entries(notices?.sent ?? {}).map(
    ([kind, day]) => `${NOTICE_LABELS[kind as NoticeKind]} on ${formatCompactDay(day)}`,
  );
  const source = {
    metadata: 'the metadata of the server',
    user: 'the Keystone user who created the server',
    project: 'the contact of the project',
  };
  const items: ReportItem[] = [
    { code: 'address', facts: { by }, text: `The address comes from ${source[by]}.` },
    sent.length === 0
      ? { code: 'never-notified', text: 'The owner has had no notice about an open finding.' }
      : { code: 'notified', text: `Nightshift last wrote the owner ${formatList(sent)}.` },
  ];
  if (mark !== undefined && mark.state !== 'clear')
    items.push({ code: mark.state, text: `The address is marked as ${mark.state}. ${asSentence(mark.why)}` });
  if (next === undefined) return items;
  const at = { at: next.at.toISOString() };
  const condition =
    next.kind === 'resolved'
      ? 'nothing changes'
      : 'the feed shows findings on any running server of the owner';
  const text = reportText`If ${condition}, ${NOTICE_LABELS[next.kind]} is due on ${at}. The next real run from then on sends it.`;
  return [...items, { code: 'next-notice', facts: { kind: next.kind, at }, text }];
}

/** The released `lines` of a note are one more rendering of the remarks. */
function renderLines(remarks: readonly ReportItem[], zone: string): string[] {
  return remarks.map(({ text }) => formatText(text, zone));
}

/** `Fri 27 Nov 2026` for `20261127`. */
function formatCompactDay(period: string): string {
  return formatDay(new Date(`${period.slice(0, 4)}-${period.slice(4, 6)}-${period.slice(6, 8)}`), 'UTC');
}

function describeOmittedRows(rows: number): string[] {
  return rows > MAX_ROWS ? [`and ${rows - MAX_ROWS} more`] : [];
}
