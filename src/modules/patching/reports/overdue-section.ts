/** The table of overdue servers in the report to operators: what is wrong, and what is known about the owner. */

import { formatCount, formatList } from '../../../common/format.ts';
import { byName, plainName } from '../../../common/names.ts';
import { toIso } from '../../../common/time/instant.ts';
import type { ReportSection } from '../../../core/reports/report.ts';
import { createSheet } from '../../../core/reports/sheet.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import { formatReply } from '../../openstack/owners/replies.ts';
import { daysOverdue } from '../findings/finding-dates.ts';
import { isUrgent } from '../findings/finding-history.ts';
import { groupIntoTasks, nameOrQuote, taskName } from '../findings/tasks.ts';
import type { Escalated, PastDeadline } from '../notices/notice-types.ts';
import { severityOf } from '../policy/policy-rules.ts';
import { type ComplianceDay, formatAge, serverPath } from './compliance-day.ts';

interface OverdueServer extends PastDeadline {
  /** Set once the policy escalates it to operators. */
  readonly propose?: Escalated['propose'];
}

interface Row {
  readonly server: OverdueServer['owned']['server'];
  readonly problem: string;
  readonly owner: string;
  /** Nothing is known about its owner that sets it apart from other servers with the same problem. */
  readonly isOrdinary: boolean;
  readonly daysLate: number;
}

/** Stands for the days of a server that was escalated before its owner's deadline. */
const NOT_YET = -1;
const MAX_ROWS = 30;
/** Servers that are described before they are grouped; the others are only counted. */
const MAX_DESCRIBED = 2000;
const MAX_NAMED = 10;
/** This many servers with the same problem share a row. */
const GROUP_SIZE = 3;
const OVERDUE_PATH = '/compliance/findings?state=overdue';
const PROPOSALS = {
  lock: 'lock',
  shelve: 'shelve',
  networkOff: 'disconnect',
  reboot: 'reboot',
} as const;

/** Also has the servers that the policy escalates to operators before their deadline. */
export function listOverdue({ notices: { overdue, operators } }: ComplianceDay): OverdueServer[] {
  return [...new Map([...overdue, ...operators].map((one) => [one.owned.server.id, one])).values()];
}

export function overdueSection(servers: readonly OverdueServer[], day: ComplianceDay): ReportSection {
  const rows = servers
    .map((server) => ({ server, risk: riskOf(server), deadline: Date.parse(server.findings[0]!.askedBy) }))
    .toSorted((a, b) => b.risk - a.risk || a.deadline - b.deadline)
    .slice(0, MAX_DESCRIBED)
    .map(({ server }) => describeServer(server, day));
  const groups = groupRows(rows).slice(0, MAX_ROWS);
  const left = servers.length - groups.flat().length;
  const more = left === 0 ? '' : `The table leaves out ${formatCount(left, 'less urgent server')}.`;
  const actions = [
    { label: 'List the findings', command: 'nightshift findings --state overdue', path: OVERDUE_PATH },
    {
      label: 'Grant more time',
      command: "nightshift exempt SERVER --until 1w --reason '…'",
      path: '/do/exempt',
    },
  ];
  return {
    key: 'overdue',
    title: 'Overdue despite a warning, most urgent first',
    sheet: {
      ...createSheet({ server: 'server', problem: 'problem', late: 'late' }, groups.map(cellsOf)),
      paths: groups.map((group) => (group.length === 1 ? serverPath(group[0]!.server.id) : OVERDUE_PATH)),
    },
    items: servers.length === 0 ? [] : [{ text: more, actions }],
  };
}

/** An attack counts most, then exposure to the Internet, then a critical rating. */
function riskOf({ owned, findings }: PastDeadline): number {
  const isExploited = findings.some(({ finding }) => finding.exploited);
  const isCritical = findings.some(
    ({ finding }) => finding.shown && severityOf(finding.shown) === 'critical',
  );
  return (
    4 * Number(isExploited) + 2 * Number(owned.evaluated.exposure?.state === 'exposed') + Number(isCritical)
  );
}

function describeServer({ owned, findings, propose }: OverdueServer, { round }: ComplianceDay): Row {
  const tasks = groupIntoTasks(findings.map(({ finding }) => finding));
  const names = formatList(tasks.map(taskName), 1);
  const worst = tasks[0]!.findings[0]!;
  const measures = propose?.map((measure) => PROPOSALS[measure]) ?? [];
  const problem = [
    `Not fixed: ${names}.`,
    isUrgent(worst) && `It is urgent because of ${nameOrQuote(worst.id)}.`,
    findings.some(({ finding }) => finding.exploited) && 'Attackers are exploiting this.',
    owned.evaluated.exposure?.state === 'exposed' && 'The server is reachable from the Internet.',
    propose !== undefined && 'Escalated to you.',
    measures.length > 0 && `You may ${measures.join(' or ')} the server.`,
  ];
  const email = plainName(owned.owner.email);
  const [reply] = owned.replies ?? [];
  const bounces = round.unreachable.has(mailKey(owned.owner.email));
  const withoutReply = bounces ? `Mail to ${email} cannot be delivered.` : `The owner is ${email}.`;
  return {
    server: owned.server,
    problem: problem.filter(Boolean).join(' '),
    owner: reply
      ? `${email} wrote ${formatAge(toIso(reply.at), round.now)}: "${formatReply(reply, round.zone)}."`
      : withoutReply,
    isOrdinary: reply === undefined && !bounces,
    daysLate:
      Date.parse(findings[0]!.askedBy) > round.now.getTime()
        ? NOT_YET
        : daysOverdue(findings[0]!.finding, round.now),
  };
}

/** A group takes the place of its most urgent server. */
function groupRows(rows: readonly Row[]): Row[][] {
  const keyOf = ({ problem, owner, isOrdinary }: Row) => (isOrdinary ? problem : `${problem} ${owner}`);
  const alike = Map.groupBy(rows, keyOf);
  return rows.flatMap((row) => {
    const group = alike.get(keyOf(row))!;
    if (group.length < GROUP_SIZE) return [[row]];
    return group[0] === row ? [group] : [];
  });
}

function cellsOf(group: readonly Row[]): string[] {
  const { server, problem, owner, isOrdinary } = group[0]!;
  const late = formatLateness(group.map(({ daysLate }) => daysLate));
  if (group.length === 1) return [plainName(server.name), `${problem} ${owner}`, late];
  const names = formatList(group.map((row) => plainName(row.server.name)).toSorted(byName), MAX_NAMED);
  return [`${group.length} servers`, `${problem} They are ${names}.${isOrdinary ? '' : ` ${owner}`}`, late];
}

function formatLateness(days: readonly number[]): string {
  const [least, most] = [Math.max(0, Math.min(...days)), Math.max(...days)];
  if (most < 0) return 'not yet';
  if (most === 0) return 'under a day';
  return least === most ? formatCount(most, 'day') : `${least} to ${formatCount(most, 'day')}`;
}
