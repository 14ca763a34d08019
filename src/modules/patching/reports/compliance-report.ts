/** The patch compliance report for operators: decisions first, then servers by risk, then what the run did. */
import { formatCount, formatList } from '../../../common/format.ts';
import { capitalised } from '../../../common/text/sentence.ts';
import { renderSections } from '../../../core/reports/render-text.ts';
import { type ReportItem, type ReportSection, withoutEmptySections } from '../../../core/reports/report.ts';
import { type ReportText, reportText } from '../../../core/reports/text.ts';
import { NOTICE_KINDS } from '../notices/notice-log.ts';
import type { Hold, NoticeDecision } from '../notices/notice-types.ts';
import {
  decisionItems,
  endingItems,
  feedBreakerItems,
  hypervisorItems,
  serversNeedingScan,
  shortfallItems,
  shortSection,
  stoppedItems,
  unexaminedItems,
  unprovenItems,
  unreachedItems,
  warningItems,
} from './attention-sections.ts';
import { type ComplianceDay, describeDeleted, formatAge } from './compliance-day.ts';
import { type ComplianceMail, describeOpenFindings, draftComplianceMail } from './compliance-mail.ts';
import { describeShortfall } from './describe-shortfall.ts';
import { countServers } from './finding-counts.ts';
import { listOverdue, overdueSection } from './overdue-section.ts';

/** The report as the journal keeps it. */
export type ComplianceReport = {
  readonly headline: string;
  readonly lines: readonly string[];
  readonly sections: readonly ReportSection[];
  readonly mail: ComplianceMail;
};

/** A hold is the reason why an owner gets no notice in this run. */
const HOLD_LABELS: Readonly<Record<Exclude<Hold, 'nothing'>, string>> = {
  grace: 'not due for a reminder',
  exempt: 'exempt',
  answered: 'already replied',
  'not shown': 'whose servers are stopped or no longer show their findings',
  contradictory: 'with findings that contradict themselves',
  pilot: 'outside the armed projects',
  sent: 'already notified today',
  digest: 'waiting for the next digest (policy.digest)',
  'quiet hours': 'waiting for the end of quiet hours',
  bounced: 'with an undeliverable address',
  undelivered: 'with a notice that the mail relay has not accepted',
  'too many': 'over the daily limit (maxOwnersPerDay)',
  'too new': 'with findings that automatic updates may still fix',
  'needs scan': 'waiting for a scan from after the deadline',
  broken: 'held back while notices are stopped',
};

const KIND_LABELS = {
  first: 'about new findings',
  worse: 'about findings that became more urgent',
  escalated: 'about escalated findings',
  resolved: 'about closed findings',
  contact: 'to project contacts',
} as const;

export function describeCompliance(day: ComplianceDay): ComplianceReport {
  const { round } = day;
  const decisions = decisionItems(day);
  const [unproven, unexamined] = [unprovenItems(day), unexaminedItems(day)];
  const [unreached, endingExemptions] = [unreachedItems(day), endingItems(day)];
  const stopped = stoppedItems(day);
  const missingScans = unexamined.filter(({ code }) => code !== 'not-listed');
  const hypervisors = hypervisorItems(day);
  const clauses = listHeadlineClauses(day, { decisions, unreached });
  const asks = capitalised(clauses.length > 0 ? formatList(clauses) : describeOpenFindings(day));
  const sections = withoutEmptySections([
    { key: 'summary', text: summarize(day) },
    {
      key: 'doubted',
      title: 'No findings are being closed',
      state: 'needs you',
      items: feedBreakerItems(day),
    },
    {
      key: 'limit',
      title: 'Owners who will be notified too late',
      state: 'needs you',
      items: shortfallItems(day),
    },
    shortSection({ key: 'decide', title: 'Decide', state: 'needs you' }, decisions),
    shortSection({ key: 'hypervisors', title: 'Hypervisors with findings' }, hypervisors),
    overdueSection(listOverdue(day), day),
    { key: 'unproven', title: 'Past the due date, but not escalated', items: unproven },
    { key: 'stopped', title: 'Stopped servers', items: stopped },
    {
      key: 'unexamined',
      title: missingScans.length > 0 ? 'Not examined' : 'Not in the feed',
      items: unexamined,
    },
    shortSection({ key: 'unreached', title: 'Not reached' }, unreached),
    shortSection({ key: 'exemptions', title: 'Exemptions that end soon' }, endingExemptions),
    { key: 'warnings', title: 'Warnings', items: warningItems(day, day.evaluation.nobody) },
    { key: 'run', title: 'This run', items: runItems(day) },
  ]);
  return {
    headline: `${asks}.`,
    lines: renderSections(sections, round),
    sections,
    mail: draftComplianceMail(day),
  };
}

/** Returns a clause for each kind of problem that needs an operator. */
function listHeadlineClauses(
  day: ComplianceDay,
  { decisions, unreached }: Readonly<Record<'decisions' | 'unreached', readonly ReportItem[]>>,
): string[] {
  const { overdue, operators, shortfall } = day.notices;
  const ambiguous = day.evaluation.ambiguous.length;
  const waitingOwners = new Set(decisions.map(({ facts }) => facts?.from));
  const escalatedBeforeDue = new Set(operators.map(({ owned }) => owned)).difference(
    new Set(overdue.map(({ owned }) => owned)),
  );
  return [
    ...(day.doubted === undefined ? [] : ['the latest scan is not trusted']),
    ...(shortfall === undefined ? [] : [describeShortfall(shortfall).clause]),
    ...countClause(
      waitingOwners.size,
      'owner is waiting for your decision',
      'owners are waiting for your decision',
    ),
    ...countClause(
      Object.keys(day.onHypervisors ?? {}).length,
      'hypervisor has findings',
      'hypervisors have findings',
    ),
    ...overdueClauses(day),
    ...countClause(escalatedBeforeDue.size, 'server was escalated to you', 'servers were escalated to you'),
    ...countClause(serversNeedingScan(day).length, 'server needs a new scan', 'servers need a new scan'),
    ...countClause(unreached.length - ambiguous, 'owner cannot be reached', 'owners cannot be reached'),
    ...countClause(ambiguous, 'host cannot be identified', 'hosts cannot be identified'),
  ];
}

/** The count is that of the console's chart. Operators need to act only once an owner has been warned in vain. */
function overdueClauses({ evaluation, notices, round }: ComplianceDay): string[] {
  const warned = notices.overdue.length;
  if (warned === 0) return [];
  const { overdue } = countServers(evaluation.servers.values(), round.now);
  if (overdue <= warned) return countClause(warned, 'server is overdue', 'servers are overdue');
  return [`${overdue} servers are overdue (${warned} of them despite a warning)`];
}

/** Returns the count with its words, or nothing for a count of zero. */
function countClause(count: number, singular: string, plural: string): string[] {
  return count === 0 ? [] : [formatCount(count, singular, plural)];
}

function summarize(day: ComplianceDay): ReportText {
  const { poll, scannedAt, round, evaluation } = day;
  const { servers, states } = evaluation.counts;
  const affected = countServers(evaluation.servers.values(), round.now).open;
  const exempt = [...evaluation.servers.values()].filter(
    ({ findings }) =>
      findings.some(({ standing }) => standing === 'exempt') &&
      !findings.some(({ standing }) => standing === 'open'),
  ).length;
  const awaitingFix = servers - states.compliant - states.unknown - affected - exempt;
  const parts = [
    ...countClause(states.compliant, 'was examined and meets the terms', 'were examined and meet the terms'),
    ...countClause(affected, 'has open findings', 'have open findings'),
    ...countClause(exempt, 'is exempt', 'are exempt'),
    ...countClause(awaitingFix, 'has only findings without a fix', 'have only findings without a fix'),
    ...(states.unknown > 0 ? [`the state of ${states.unknown} is unknown`] : []),
  ];
  const counts =
    servers === 0
      ? 'The cloud has no servers.'
      : `Of ${formatCount(servers, 'server')}, ${formatList(parts)}.`;
  const at = scannedAt ?? poll.takenAt;
  const source =
    scannedAt === undefined ? 'The feed gives no usable scan times, and its list' : 'The latest scan';
  return reportText`${counts} ${source} is from ${{ at }}, ${formatAge(at, round.now)}.`;
}

function runItems({
  evaluation: { counts, servers },
  lastReport,
  notices,
  acting,
}: ComplianceDay): ReportItem[] {
  const { opened, resolved, withdrawn = 0, leftAlone: tooYoungCount } = counts;
  const changes = [
    ...countClause(opened, 'finding was opened', 'findings were opened'),
    ...countClause(resolved, 'finding was closed', 'findings were closed'),
    ...countClause(
      withdrawn,
      'finding was withdrawn without a known fix',
      'findings were withdrawn without a known fix',
    ),
    ...describeDeleted(lastReport),
  ];
  const since =
    lastReport?.at === undefined
      ? 'Before this first report'
      : reportText`Since the report of ${{ day: lastReport.at }}`;
  const tooYoungText = `${formatCount(tooYoungCount, 'server was', 'servers were')} skipped for being younger than policy.minServerAge.`;
  const stoppedCount = [...servers.values()].filter(
    ({ state, stopped, report }) => state === 'unknown' && stopped && report === undefined,
  ).length;
  const stoppedText = `The state of ${formatCount(stoppedCount, 'server')} is unknown, because a server that is not running cannot report.`;
  return [
    {
      code: 'changes',
      facts: { opened, resolved, withdrawn },
      text: reportText`${since}, ${changes.length === 0 ? 'no findings were opened or closed' : formatList(changes)}.`,
    },
    ...(tooYoungCount === 0 ? [] : [{ code: 'too-young', text: tooYoungText }]),
    ...(stoppedCount === 0 ? [] : [{ code: 'not-running', text: stoppedText }]),
    sentItem([...notices.owners, ...notices.contacts], acting),
    ...unnotifiedOwnerItems(notices.owners),
  ];
}

function sentItem(decisions: readonly NoticeDecision[], isRealRun: boolean): ReportItem {
  const sent = decisions.flatMap((decision) => ('send' in decision ? [decision.send] : []));
  const kinds = NOTICE_KINDS.flatMap((kind) => {
    const count = sent.filter((notice) => notice.kind === kind).length;
    if (count === 0) return [];
    return kind === 'reminder' ? formatCount(count, 'reminder') : `${count} ${KIND_LABELS[kind]}`;
  });
  const outcome = isRealRun
    ? `${formatCount(sent.length, 'notice was', 'notices were')} queued`
    : `${formatCount(sent.length, 'notice')} would be sent`;
  const text = sent.length === 0 ? `${capitalised(outcome)}.` : `${outcome}: ${formatList(kinds)}.`;
  return { code: 'notices', facts: { count: sent.length }, text };
}

function unnotifiedOwnerItems(owners: readonly NoticeDecision[]): ReportItem[] {
  const holds = owners.flatMap((decision) =>
    'hold' in decision && decision.hold !== 'nothing' ? [decision.hold] : [],
  );
  if (holds.length === 0) return [];
  const groups = Map.groupBy(holds, (hold) => hold);
  const parts = Array.from(groups, ([hold, group]) =>
    groups.size === 1 ? HOLD_LABELS[hold] : `${group.length} ${HOLD_LABELS[hold]}`,
  );
  return [
    { code: 'held', text: `${formatCount(holds.length, 'owner')} got no notice: ${formatList(parts)}.` },
  ];
}
