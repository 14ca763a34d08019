/** The sections of the report to operators about decisions, missing scans, owners who cannot be reached, and warnings. */

import { formatCount, formatList } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import { asSentence, joinClauses } from '../../../common/text/sentence.ts';
import { asTyped } from '../../../common/text/shell-quote.ts';
import { toIso } from '../../../common/time/instant.ts';
import { resetCommand } from '../../../core/breakers/breakers.ts';
import { withQuery } from '../../../core/console/parts/links.ts';
import type { ReportItem, ReportSection } from '../../../core/reports/report.ts';
import { reportText, toSentences } from '../../../core/reports/text.ts';
import { formatFinding } from '../../openstack/fleet/hypervisor-findings.ts';
import { mailKey, OWNER_KEY } from '../../openstack/fleet/owners.ts';
import { formatReply, formatServers, groupReplies, needsDecision } from '../../openstack/owners/replies.ts';
import { replyActions } from '../../openstack/owners/reply-mails.ts';
import { type EvaluatedServer, steadyDue } from '../findings/finding-history.ts';
import { quote } from '../findings/tasks.ts';
import { contradictsItself } from '../notices/notice-triggers.ts';
import { NO_HOSTS, OWNERS_UNREAD } from '../polls/patch-feed.ts';
import { clearCommand } from './address-report.ts';
import { type ComplianceDay, formatAge, serverPath } from './compliance-day.ts';
import { describeShortfall } from './describe-shortfall.ts';

const MAX_ITEMS = 20;
/** The number of servers that a sentence names. */
const MAX_NAMED = 20;
/** The number of servers that the facts of an item list. */
const MAX_FACTS = 1000;
const MAX_REASON_LENGTH = 300;
const MAX_WARNINGS = 12;
const MAX_WARNING_LENGTH = 400;
const WARNING_CODES = new Map([
  [NO_HOSTS, 'empty-list'],
  [OWNERS_UNREAD, 'owners-unread'],
]);

/** The replies that wait for an operator, the oldest first. Those from `before` on are left out. */
export function decisionItems(
  { round: { owned, now, zone }, projects, endedRequests }: ComplianceDay,
  before = Infinity,
): ReportItem[] {
  const waiting = owned.flatMap(({ replies = [] }) =>
    replies.filter(
      (reply) => reply.at < before && needsDecision(reply, now) && !endedRequests?.has(reply.id),
    ),
  );
  const projectOf = new Map(owned.map(({ server }) => [server.id, projects[server.projectId]]));
  return groupReplies(waiting.toSorted((a, b) => a.at - b.at)).map((group) => {
    const { id, first: reply } = group;
    const project = group.replies.length === 1 ? projectOf.get(reply.server.id) : undefined;
    const comment = reply.comment === '' ? '' : ` They added: ${quote(reply.comment, MAX_REASON_LENGTH)}`;
    return {
      subject: formatServers(group) + (project === undefined ? '' : ` in the project ${plainName(project)}`),
      path: serverPath(reply.server.id),
      code: reply.answer,
      facts: { from: reply.from },
      text: `${plainName(reply.from)} wrote ${formatAge(toIso(reply.at), now)}: "${formatReply(reply, zone)}."${comment}`,
      actions: replyActions(id),
    };
  });
}

/** The servers that are not escalated, although they are past their due date or the feed has to be corrected. */
export function unprovenItems(day: ComplianceDay): ReportItem[] {
  const { notices, round } = day;
  const needsScan = serversNeedingScan(day);
  const alreadyReported = new Set(
    [...notices.needsScan, ...notices.overdue].map(({ owned }) => owned.server.id),
  );
  const isLate = ({ findings }: EvaluatedServer) =>
    findings.some(
      (finding) =>
        finding.standing === 'open' &&
        finding.shown &&
        !contradictsItself(finding) &&
        new Date(steadyDue(finding)) <= round.now,
    );
  const contradicted = [...day.evaluation.servers.values()].flatMap(({ id, findings }) =>
    findings.some(contradictsItself) ? id : [],
  );
  const unwarned = round.owned.flatMap(({ evaluated }) =>
    isLate(evaluated) && !alreadyReported.has(evaluated.id) ? evaluated.id : [],
  );
  return [
    ...describeServers(
      needsScan,
      'needs-scan',
      day,
      (names) => `Scan ${names} again. The deadline has passed, but there has been no successful scan since.`,
    ),
    ...describeServers(
      unwarned,
      'not-warned',
      day,
      (names) => `${names} should have been patched by now, but the owners have not had a fair warning yet.`,
    ),
    ...describeServers(
      contradicted,
      'contradictory',
      day,
      (names) =>
        `For ${names}, the feed names the installed version as the fix of a finding, so no owner is asked about it. Correct the feed, or exempt the finding.`,
    ),
  ];
}

export function stoppedItems(day: ComplianceDay): ReportItem[] {
  const ids = [...day.evaluation.servers.values()]
    .filter(({ stopped, findings }) => stopped && findings.some(({ standing }) => standing === 'open'))
    .map(({ id }) => id);
  return describeServers(
    ids,
    'stopped',
    day,
    (names) =>
      `Findings are still open on ${names}. Deadlines and notices are paused while a server is stopped.`,
  );
}

/** Ids of the servers that only a new scan could show to be overdue. */
export function serversNeedingScan({ notices }: ComplianceDay): string[] {
  const overdue = new Set(notices.overdue.map(({ owned }) => owned.server.id));
  return notices.needsScan.map(({ owned }) => owned.server.id).filter((id) => !overdue.has(id));
}

/** The sentence for each code that `whyUnexamined` returns. */
const UNEXAMINED: Readonly<Record<string, (names: string, count: number) => string>> = {
  'no-login': (names) => `The scanner could not log in to ${names}.`,
  'no-packages': (names) => `The scan does not show that packages were examined on ${names}.`,
  'not-scanned': (names) => `There is no recent scan of ${names}.`,
  'not-listed': (_, count) =>
    `The feed lists only servers with findings. ${formatCount(count, 'other server is', 'other servers are')} either patched or unknown to it.`,
};

/** The running servers of which nobody knows whether they are patched. Those with findings are named first. */
export function unexaminedItems(day: ComplianceDay): ReportItem[] {
  const servers = [...day.evaluation.servers.values()].toSorted(
    (a, b) => b.findings.length - a.findings.length,
  );
  const byReason = Map.groupBy(servers, (server) => whyUnexamined(server, day));
  return Object.entries(UNEXAMINED).flatMap(([code, describe]) =>
    describeServers(byReason.get(code)?.map(({ id }) => id) ?? [], code, day, describe),
  );
}

function whyUnexamined(
  { state, report, leftAlone, stopped }: EvaluatedServer,
  { poll }: ComplianceDay,
): string | undefined {
  if (leftAlone !== undefined || stopped) return undefined;
  if (report?.scanFailed) return 'no-login';
  if (report?.unexamined) return 'no-packages';
  if (report === undefined) return poll.listsClean ? 'not-scanned' : 'not-listed';
  return state === 'not-reporting' ? 'not-scanned' : undefined;
}

/** Lists why notices do not arrive: bounces, undelivered mails, servers without an owner, and ambiguous hosts. */
export function unreachedItems({ notices, round, unowned, evaluation }: ComplianceDay): ReportItem[] {
  const recipients = [...notices.owners, ...notices.contacts];
  const replacedAddresses = round.owned.flatMap(({ takeover }) =>
    takeover?.reason === 'bounced' ? takeover.from : [],
  );
  const bounced = new Set(
    [...recipients.map(({ to }) => to.email), ...replacedAddresses].map(mailKey),
  ).intersection(round.unreachable);
  // A recipient whose own address bounces has nobody to take her place.
  const stranded = new Set(recipients.map(({ to }) => mailKey(to.email)));
  const formatReason = (why = '') => plainName(why, MAX_REASON_LENGTH);
  return [
    ...Array.from(
      bounced,
      (address): ReportItem => ({
        subject: plainName(address),
        code: 'bounced',
        facts: { isReplaced: !stranded.has(address) },
        text: `Mail to this address comes back with ${quote(round.unreachable.get(address) ?? '', MAX_REASON_LENGTH)}. ${stranded.has(address) ? 'No project contact can take over, so nobody gets its notices.' : "The project's contact gets its notices."}`,
        actions: [
          { label: 'If it works again', command: clearCommand(address), path: '/compliance/addresses' },
        ],
      }),
    ),
    ...recipients.flatMap(({ key, to }): ReportItem[] => {
      const why = round.undelivered?.get(key)?.why;
      if (why === undefined || bounced.has(mailKey(to.email))) return [];
      const text = asSentence(joinClauses('This person has not been notified', formatReason(why)));
      return [{ subject: plainName(to.email), code: 'undelivered', text }];
    }),
    ...unowned.map(({ id, name, why }): ReportItem => {
      const command = asTyped(['openstack', 'server', 'set', '--property', `${OWNER_KEY}=ADDRESS`, id]);
      return {
        subject: plainName(name),
        path: serverPath(id),
        code: 'no-owner',
        facts: { why },
        text: asSentence(joinClauses('No owner can be notified', formatReason(why))),
        actions: [{ label: 'Set the owner', command }],
      };
    }),
    ...evaluation.ambiguous.map(({ host, candidates, why }): ReportItem => {
      const ids = candidates.map((id) => plainName(id));
      const text = `This host could match ${formatList(ids, 3)}. ${asSentence(formatReason(why))} No owner is notified until you map it to a server ID, or to "none", in policy.hosts.`;
      return { subject: plainName(host), code: 'ambiguous', facts: { candidates: ids.length }, text };
    }),
  ];
}

/** Lists the exemptions that end soon. An accepted reply has one for each finding on each of its servers. */
export function endingItems({ ending, servers, projects }: ComplianceDay): ReportItem[] {
  const byDecision = Map.groupBy(ending, ({ exemption, endsAt }) =>
    exemption.server && exemption.cve
      ? JSON.stringify([endsAt, exemption.approvedBy, exemption.reason])
      : exemption,
  );
  return Array.from(byDecision.values(), (alike) => {
    const {
      exemption: { project, image, reason, approvedBy },
      endsAt,
    } = alike[0]!;
    const names = new Set(
      alike.flatMap(({ exemption: { server } }) =>
        server ? plainName(servers.get(server)?.name ?? server) : [],
      ),
    );
    const [cve, ...otherCves] = new Set(alike.map(({ exemption }) => exemption.cve));
    const parts = [
      project && `project ${projects[project] ?? project}`,
      image && `image ${image}`,
      otherCves.length === 0 ? cve : formatCount(otherCves.length + 1, 'finding'),
    ].flatMap((part) => (part ? plainName(part) : []));
    const at = endsAt.toISOString();
    return {
      subject: [...(names.size === 0 ? [] : [formatList([...names], 3)]), ...parts].join(', '),
      code: 'exemption-ends',
      facts: { endsAt: { at }, count: Math.max(1, names.size) },
      text: reportText`The exemption ends on ${{ at }}. ${plainName(approvedBy)} approved it: ${quote(reason, MAX_REASON_LENGTH)}`,
    };
  });
}

/** A section with the first of its items, and the number of the others. */
export function shortSection(section: ReportSection, items: readonly ReportItem[]): ReportSection {
  const omittedCount = items.length - MAX_ITEMS;
  const more =
    omittedCount > 0
      ? [{ text: `This list leaves out ${formatCount(omittedCount, 'more entry', 'more entries')}.` }]
      : [];
  return { ...section, items: [...items.slice(0, MAX_ITEMS), ...more] };
}

/** Returns one item that names the servers, or no item if there are no servers. */
function describeServers(
  ids: readonly string[],
  code: string,
  { servers, run }: ComplianceDay,
  describe: (names: string, count: number) => string,
): ReportItem[] {
  if (ids.length === 0) return [];
  const names = ids.map((id) => plainName(servers.get(id)?.name ?? id));
  const isShortened = names.length > MAX_NAMED + 1;
  const actions = isShortened
    ? [{ label: 'List the servers', command: `nightshift show ${run} --json` }]
    : [];
  const facts = { count: names.length, servers: names.slice(0, MAX_FACTS) };
  return [{ code, facts, text: describe(formatList(names, MAX_NAMED), names.length), actions }];
}

/** No owner is notified about a hypervisor, so its findings are for the operators. */
export function hypervisorItems({ onHypervisors = {} }: ComplianceDay): ReportItem[] {
  return Object.entries(onHypervisors).map(([name, findings]) => ({
    subject: name,
    path: `/hypervisors/${encodeURIComponent(name)}`,
    code: 'hypervisor-findings',
    facts: { findings: findings.map(({ id }) => id).toSorted() },
    text: `The feed reports ${formatList(findings.map(formatFinding), 3)}. To have a vulnerability fixed by a deadline, add it to \`fixes\` in the configuration.`,
  }));
}

export function shortfallItems({ notices: { shortfall } }: ComplianceDay): ReportItem[] {
  return shortfall
    ? [{ code: 'limit-too-low', facts: shortfall, text: describeShortfall(shortfall).text }]
    : [];
}

export function feedBreakerItems({ doubted }: ComplianceDay): ReportItem[] {
  if (doubted === undefined) return [];
  const { name, since, why } = doubted;
  const reset = {
    label: 'If the scan is correct, lift the stop',
    command: resetCommand(name),
    path: withQuery('/do/reset-breaker', { name }),
  };
  const text = toSentences(why, reportText`"${name}" has been stopped since ${{ at: since }}`);
  return [{ code: 'breaker-open', text, actions: [reset] }];
}

/** `unmatchedHosts`: the names of hosts that match no server. */
export function warningItems(
  { poll, riskWarnings }: ComplianceDay,
  unmatchedHosts: readonly string[],
): ReportItem[] {
  const warningAbout = (subject: string) => (text: string) => ({
    subject,
    code: WARNING_CODES.get(text),
    text: plainName(text, MAX_WARNING_LENGTH),
  });
  const names = formatList(
    unmatchedHosts.map((name) => plainName(name)),
    MAX_WARNINGS,
  );
  const unmatched = {
    subject: poll.feed,
    code: 'unmatched',
    text: `No server was found for ${formatCount(unmatchedHosts.length, 'host')}: ${names}.`,
  };
  return [
    ...poll.warnings.slice(0, MAX_WARNINGS).map(warningAbout(poll.feed)),
    ...(unmatchedHosts.length === 0 ? [] : [unmatched]),
    ...riskWarnings.map(warningAbout('deadlines')),
  ];
}
