/** The patch compliance report for operators: totals, changes, notices sent, and what needs a decision. */

import { formatCount, formatDay, formatInstant, formatList } from '../../../common/format.ts';
import { plainName, serverName } from '../../../common/names.ts';
import { asTyped } from '../../../common/text/shell-quote.ts';
import { OWNER_KEY } from '../../openstack/fleet/owners.ts';
import type { AmbiguousHost, Counts } from '../findings/finding-history.ts';
import { NOTICE_KINDS } from '../notices/notice-log.ts';
import type { Escalated, Hold, NoticeDecision, PatchNotices } from '../notices/notice-types.ts';
import type { ExemptionEnd } from '../policy/exemptions.ts';
import type { ComplianceState } from '../policy/policy.ts';
import { clearCommand } from './address-report.ts';

/** What is stored of a report, so that the next one can name the changes. */
export type ComplianceTrend = {
  /** ISO 8601 in UTC. */
  readonly at: string;
  readonly servers: number;
  readonly states: Readonly<Record<ComplianceState, number>>;
  readonly open: number;
  readonly overdue: number;
  readonly exempt: number;
};

/** The last report to operators about a feed. */
export type ReportedPoll = {
  /** When the poll was taken, to the second. */
  readonly takenAt: string;
  /** Lines of the report that stay true until somebody acts. */
  readonly lines: readonly string[];
};

export interface ComplianceDay {
  readonly at: Date;
  readonly zone: string;
  /** False: no mail is sent. */
  readonly acting: boolean;
  readonly feed: string;
  /** Why the feed's data is incomplete, and what was left out. */
  readonly warnings: readonly string[];
  readonly riskWarnings?: readonly string[];
  /** Why nothing counts as resolved although the list is complete, and what an operator can do. */
  readonly doubted?: string;
  readonly counts: Counts;
  /** The trend of the last report; absent for the first. */
  readonly before?: ComplianceTrend;
  readonly notices: Pick<PatchNotices, 'owners' | 'contacts' | 'operators'>;
  /** Hosts that match several servers, and names of those that match none. */
  readonly ambiguous: readonly AmbiguousHost[];
  readonly nobody: readonly string[];
  /** Servers with findings whose owner cannot be notified, and why. */
  readonly unowned: readonly { readonly id: string; readonly name: string; readonly why: string }[];
  /** Undeliverable addresses of owners, and why. */
  readonly bounced: readonly { readonly address: string; readonly why: string }[];
  /** Readers whose latest notice the relay has not accepted, and why. */
  readonly undelivered?: ComplianceDay['bounced'];
  /** Exemptions that end within a week. */
  readonly ending: readonly ExemptionEnd[];
}

/** Lines shown of a long list. */
const MAX_LINES = 12;
const MAX_REASON_LENGTH = 200;

const STATE_LABELS: readonly (readonly [ComplianceState, string])[] = [
  ['compliant', 'compliant'],
  ['vulnerable', 'vulnerable'],
  ['outdated', 'with pending updates'],
  ['reboot-pending', 'waiting for a reboot'],
  ['not-reporting', 'not reporting'],
  ['unknown', 'unknown'],
];

const HOLD_LABELS: Readonly<Record<Exclude<Hold, 'nothing'>, string>> = {
  grace: 'not due for a reminder',
  exempt: 'exempt',
  answered: 'already replied',
  'not shown': 'with findings that the latest report does not show',
  pilot: 'outside the armed projects',
  sent: 'already notified today',
  digest: 'waiting for the next digest (policy.digest)',
  'quiet hours': 'waiting for the end of quiet hours',
  bounced: 'with an undeliverable address',
  undelivered: 'with a notice that the mail relay has not accepted',
  'too many': 'over the daily limit (maxOwnersPerDay)',
  broken: 'stopped by a circuit breaker',
};

const KIND_LABELS = {
  first: 'about new findings',
  worse: 'about findings that became more urgent',
  escalated: 'about escalated findings',
  resolved: 'about closed findings',
  contact: 'to project contacts',
} as const;

const PROPOSAL_LABELS = {
  lock: 'lock it',
  shelve: 'shelve it',
  networkOff: 'disconnect it from the network',
  reboot: 'reboot it',
} as const;

/** What the next report is compared with. */
export function trendOf({ at, counts }: Pick<ComplianceDay, 'at' | 'counts'>): ComplianceTrend {
  const { servers, states, open, overdue, exempt } = counts;
  return { at: at.toISOString(), servers, states, open, overdue, exempt };
}

/** The report as operators read it. */
export type ComplianceReport = {
  /** `Fri 27 Nov 2026` */
  readonly day: string;
  /** `1 overdue, 2 need attention` */
  readonly asks: string;
  readonly headline: string;
  readonly lines: readonly string[];
};

/** Formats the report. Every server, and every owner of a finding, is counted once. */
export function describeCompliance(day: ComplianceDay): ComplianceReport {
  const { counts, before, zone, notices } = day;
  const { servers, states, overdue } = counts;
  const stateCounts = STATE_LABELS.flatMap(([state, words]) =>
    states[state] > 0
      ? [`${states[state]} ${words}${state === 'unknown' ? formatUnlisted(counts) : ''}`]
      : [],
  );
  const needs = needsOf(day);
  return {
    day: formatDay(day.at, zone),
    asks: [`${overdue} overdue`, ...formatNeeds(day)].join(', '),
    headline: `${formatCount(servers, 'server')}${stateCounts.length === 0 ? '' : `: ${stateCounts.join(', ')}`}. ${formatFindingCounts(counts)}`,
    lines: [
      ...(needs.length === 0 ? [] : ['Needs attention', ...needs.map((line) => `  ${line}`)]),
      `${before === undefined ? 'first report to operators' : `since the report to operators of ${formatDay(new Date(before.at), zone)}`}  ${formatChange(counts, before)}`,
      ...(counts.leftAlone === 0
        ? []
        : [`skipped  ${formatCount(counts.leftAlone, 'server')} younger than policy.minServerAge`]),
      `${day.acting ? 'queued' : 'would be sent'}  ${formatSent([...notices.owners, ...notices.contacts])}`,
      ...formatHeld(notices.owners),
      ...(day.nobody.length === 0
        ? []
        : [
            `unmatched  no server was found for ${formatCount(day.nobody.length, 'host')} in ${day.feed}: ${namesOf(day.nobody)}`,
          ]),
      ...(day.riskWarnings ?? []).map((warning) => `deadlines  ${plainName(warning, 2 * MAX_REASON_LENGTH)}`),
      ...day.warnings
        .slice(0, MAX_LINES)
        .map((warning) => `${day.feed}  ${plainName(warning, MAX_REASON_LENGTH)}`),
    ],
  };
}

/** `posted`: what became of the notices, `2 notices queued`. */
export function complianceMail(
  { day, asks, headline, lines }: ComplianceReport,
  posted: string,
): { readonly subject: string; readonly text: string } {
  return {
    subject: `[nightshift] ${day}: ${posted}, ${asks}`,
    text: `${[headline, ...lines].join('\n')}\n`,
  };
}

function formatUnlisted({ unlisted, states }: Counts): string {
  if (unlisted === undefined) return '';
  return unlisted === states.unknown ? ' (not in the feed)' : ` (${unlisted} of them not in the feed)`;
}

function formatFindingCounts({ open, overdue, exempt }: Counts): string {
  const findings = (count: number) => formatCount(count, 'finding is', 'findings are');
  const late = overdue === 0 ? '' : ` (${overdue} overdue)`;
  const opened = open === 0 ? 'No findings are open.' : `${findings(open)} open${late}.`;
  return exempt === 0 ? opened : `${opened} ${findings(exempt)} exempt.`;
}

function formatNeeds({
  notices,
  ambiguous,
  unowned,
  bounced,
  undelivered = [],
  doubted,
}: ComplianceDay): string[] {
  const needs =
    notices.operators.length +
    ambiguous.length +
    unowned.length +
    bounced.length +
    undelivered.length +
    (doubted === undefined ? 0 : 1);
  return needs === 0 ? [] : [`${needs} ${needs === 1 ? 'needs' : 'need'} attention`];
}

function needsOf(day: ComplianceDay): string[] {
  const { notices, doubted, ambiguous, unowned, bounced, undelivered = [], ending, zone } = day;
  return [
    ...(doubted === undefined ? [] : [`No findings are being closed: ${doubted}`]),
    ...listed(notices.operators, (one) => formatEscalated(one, zone)),
    ...listed(ambiguous, ({ host, candidates, why }) => {
      const servers = formatList(
        candidates.map((id) => plainName(id)),
        3,
      );
      return `Host ${plainName(host)} could match ${servers} (${plainName(why, MAX_REASON_LENGTH)}). No owner is notified until you map the host to a server ID, or to "none", in policy.hosts.`;
    }),
    ...listed(unowned, ({ id, name, why }) => {
      const server = serverName({ id: plainName(id), name: plainName(name) });
      return `No owner can be notified about server ${server}: ${plainName(why, MAX_REASON_LENGTH)}. Set the server property ${OWNER_KEY} to the owner's mail address.`;
    }),
    ...listed(bounced, ({ address, why }) => {
      const howToResume = `When the address works again, run: ${clearCommand(address)}`;
      return `Mail to ${plainName(address)} cannot be delivered: ${plainName(why, MAX_REASON_LENGTH)}. ${howToResume}`;
    }),
    ...listed(
      undelivered,
      ({ address, why }) =>
        `${plainName(address)} has not been notified: ${plainName(why, 2 * MAX_REASON_LENGTH)}`,
    ),
    ...listed(ending, ({ exemption, endsAt }) => {
      const { reason, approvedBy, until: _, ...about } = exemption;
      const what = Object.entries(about).map(([noun, name = '']) => `${noun} ${plainName(name)}`);
      return `The exemption for ${what.join(', ')} ends on ${formatInstant(endsAt, zone)} (${plainName(reason, MAX_REASON_LENGTH)}; approved by ${plainName(approvedBy)})`;
    }),
  ];
}

/** `server web-1 7c1d… of alice@…: CVE-2026-1 overdue since …; could be done: lock it` */
function formatEscalated({ owned: { server, owner }, findings, propose }: Escalated, zone: string): string {
  const [first] = findings;
  const names = formatList(
    findings.map(({ finding }) => plainName(finding.id)),
    3,
  );
  const due = first === undefined ? '' : `, due ${formatInstant(new Date(first.finding.due), zone)}`;
  const proposals = propose.map((one) => PROPOSAL_LABELS[one]);
  const nextStep =
    proposals.length === 0
      ? `. Contact the owner, or grant more time: nightshift exempt ${asTyped([server.id])} --until 1w --reason '…'`
      : `. You can ${proposals.join(' or ')}.`;
  const name = serverName({ id: server.id, name: plainName(server.name) });
  return `Server ${name} (owner ${plainName(owner.email)}) still has ${names}${due}${nextStep}`;
}

function formatChange(
  { opened, resolved, withdrawn, states, overdue, exempt }: Counts,
  before: ComplianceTrend | undefined,
): string {
  const findingChanges =
    opened + resolved === 0 ? [] : [`${formatCount(opened, 'finding')} opened, ${resolved} resolved`];
  const changes =
    before === undefined
      ? []
      : [
          ...STATE_LABELS.map(([state, words]) => [states[state] - before.states[state], words] as const),
          [overdue - before.overdue, 'overdue'] as const,
          [exempt - before.exempt, 'exempt'] as const,
        ].filter(([change]) => change !== 0);
  const parts = [
    ...findingChanges,
    ...(withdrawn === undefined
      ? []
      : [`${formatCount(withdrawn, 'finding')} withdrawn without a known fix`]),
    ...changes.map(([change, words]) => `${change > 0 ? '+' : ''}${change} ${words}`),
  ];
  return parts.length === 0 ? 'no findings were opened or resolved' : parts.join(', ');
}

function formatSent(decisions: readonly NoticeDecision[]): string {
  const sent = sentIn(decisions);
  const kinds = NOTICE_KINDS.flatMap((kind) => {
    const count = sent.filter((each) => each.kind === kind).length;
    return count === 0
      ? []
      : [kind === 'reminder' ? formatCount(count, 'reminder') : `${count} ${KIND_LABELS[kind]}`];
  });
  return sent.length === 0 ? 'no notices' : `${formatCount(sent.length, 'notice')}: ${kinds.join(', ')}`;
}

function formatHeld(owners: readonly NoticeDecision[]): string[] {
  const held = Map.groupBy(
    owners.flatMap((one) => ('hold' in one && one.hold !== 'nothing' ? [one.hold] : [])),
    (hold) => hold,
  );
  if (held.size === 0) return [];
  const count = [...held.values()].reduce((sum, each) => sum + each.length, 0);
  const parts = [...held].map(([hold, each]) => `${each.length} ${HOLD_LABELS[hold]}`);
  return [`not notified  ${formatCount(count, 'owner')}: ${parts.join(', ')}`];
}

function sentIn(decisions: readonly NoticeDecision[]) {
  return decisions.flatMap((one) => ('send' in one ? [one.send] : []));
}

function namesOf(names: readonly string[]): string {
  const plain = names.map((name, i) => (i <= MAX_LINES ? plainName(name) : ''));
  return formatList(plain, MAX_LINES);
}

function listed<T>(all: readonly T[], format: (one: T) => string): string[] {
  const more = all.length - MAX_LINES;
  return [...all.slice(0, MAX_LINES).map(format), ...(more > 0 ? [`and ${more} more of this kind`] : [])];
}
