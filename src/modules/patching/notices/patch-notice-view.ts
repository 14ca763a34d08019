/**
 * Converts a notice to template data. Untrusted names are reduced to one line, and long lists are truncated. A task is a
 * group of findings that the mail presents as one thing to do, and `askedBy` is the deadline that the owner is given.
 */

import { formatCount, formatDay, formatList } from '../../../common/format.ts';
import { memoize } from '../../../common/memoize.ts';
import { byName, plainName } from '../../../common/names.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { toIso } from '../../../common/time/instant.ts';
import type { Owner } from '../../openstack/fleet/cloud.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import type { MailQuestion, ProblemList } from '../../openstack/owners/linked-mail.ts';
import { type EvaluatedFinding, isUrgent } from '../findings/finding-history.ts';
import { remediesForShown } from '../findings/remedy.ts';
import {
  byNewestUrgent,
  describeTask,
  displayVersion,
  groupIntoTasks,
  nameOrQuote,
  quote,
  type Task,
  taskName,
} from '../findings/tasks.ts';
import { formatExposure } from '../policy/exposure.ts';
import type { EscalationStep, FindingKind } from '../policy/policy.ts';
import { severityOf } from '../policy/policy-rules.ts';
import { SEVERITIES, type Severity } from '../policy/rule-schema.ts';
import { withRestart } from './announced-restart.ts';
import { groupByProblem, MAX_DESCRIBED, MAX_NAMED_SERVERS } from './group-servers.ts';
import { noticeClock } from './notice-clock.ts';
import { replyTo } from './notice-replies.ts';
import type { NoticeFinding, NoticeRound, NoticeServer, PatchNotice } from './notice-types.ts';
import { describeClosed, formatFindingIds, type PatchNoticeData } from './patch-notice-data.ts';

/** Findings listed of each server, for templates that do not use its tasks. */
const MAX_FULL_FINDINGS = 4;
/** Tasks of each server that a mail describes, and further ones that it names. The reply page has all of them. */
const MAX_FULL_TASKS = 10;
const MAX_NAMED_TASKS = 100;
/** Urgent findings, and their servers, that the first paragraph names. */
const MAX_URGENT = 10;
const MAX_REASON_LENGTH = 200;
const MAX_SOLUTION_LENGTH = 400;

const MEASURES = {
  lock: 'lock the server',
  shelve: 'shut the server down',
  networkOff: 'disconnect the server from the network',
  reboot: 'reboot the server',
} as const;

type ServerFacts = PatchNoticeData['servers'][number];

export interface NoticeContext {
  /** When the feed was polled, ISO 8601 in UTC. */
  readonly askedAt: string;
  /** See `Poll.reporter`. */
  readonly reporter?: string | undefined;
  /** Names of projects by id, if known. */
  readonly projects?: Readonly<Record<string, string>>;
}

/** What the site may do to a server that is not fixed in time. */
export function describeMeasures(escalation: readonly EscalationStep[]): string[] {
  return Array.from(
    new Set(escalation.flatMap(({ propose = [] }) => propose)),
    (measure) => MEASURES[measure],
  );
}

/** Returns a function that converts notices decided from `round`. */
export function noticeData(
  round: NoticeRound,
  { askedAt, projects = {}, reporter }: NoticeContext,
): (notice: PatchNotice) => PatchNoticeData {
  const clock = noticeClock(round.policy, round.zone, round.now);
  const projectOf = (id: string) => plainName((Object.hasOwn(projects, id) ? projects[id] : undefined) ?? '');
  const measures = describeMeasures(round.policy.escalation);
  const polledAt = instantOrEmpty(askedAt) || clock.at;
  // Equal findings of many servers share one object, and so do their facts.
  const factsOf = memoize(findingFacts);
  const tasksOf = cachedTasks();
  const factsOfTask = memoize(taskFacts);
  const dayOf = memoize((time: string) => time && formatDay(new Date(time), clock.zone));
  const reportTime = memoize(instantOrEmpty);

  return ({ kind, to, servers }) => {
    const withFindings = servers.filter(({ open }) => open.length > 0);
    const { urgent = [], usual = [] } = Object.groupBy(withFindings, ({ open }) =>
      open.some(({ finding }) => isUrgent(finding)) ? 'urgent' : 'usual',
    );
    const affected = [...urgent, ...usual];
    const all = distinctFindings(affected);
    const askedBy = deadlineOf(all);
    const projectNames = new Set(
      affected.map(({ server }) => projectOf(server.projectId)).filter((name) => name !== ''),
    );
    const contacts = escalationTo(
      'projectContacts',
      affected.filter((server) => hasContact(server) && !belongsToSomebodyElse(server, to)),
    );
    const operators = escalationTo('operators', affected);
    const described = affected.map((server) => {
      const facts = serverFacts(server, { to, askedBy });
      const findingIds = server.open.map(({ finding }) => finding.id);
      return { facts, findingIds, reportDay: dayOf(facts.reportedAt) };
    });
    return {
      kind,
      grouped: groupByProblem(described),
      reader: { name: plainName(to.name ?? ''), by: to.by },
      projects: [...projectNames].toSorted(),
      asks: requiredAction(all.map(({ finding }) => finding.kind)),
      count: affected.length,
      servers: described.slice(0, MAX_DESCRIBED).map(({ facts }) => facts),
      others: affected
        .slice(MAX_DESCRIBED, MAX_DESCRIBED + MAX_NAMED_SERVERS)
        .map(({ server }) => plainName(server.name)),
      unnamed: Math.max(0, affected.length - MAX_DESCRIBED - MAX_NAMED_SERVERS),
      resolved: servers
        .filter(({ resolved }) => resolved.length > 0)
        .slice(0, MAX_NAMED_SERVERS)
        .flatMap(resolvedFacts),
      closed: describeClosed(servers.flatMap(resolvedFacts)),
      exempt: servers.flatMap(exemptFacts).slice(0, MAX_DESCRIBED),
      askedBy,
      late: askedBy !== '' && askedBy <= clock.at,
      urgent: urgentFacts(urgent, clock.at),
      contactsAt: contacts.next,
      operatorsAt: operators.next,
      contactsKnow: contacts.know,
      operatorsKnow: operators.know,
      measures,
      deadlinesDiffer: affected.some(({ open }) => deadlineOf(open) !== askedBy),
      mixedRoles: servers.some(({ owner }) => owner.by !== to.by),
      aboutOthers: servers.some((server) => belongsToSomebodyElse(server, to)),
      mentioned: servers.length,
    };
  };

  function serverFacts(listed: NoticeServer, mail: { to: Owner; askedBy: string }): ServerFacts {
    const {
      server,
      evaluated: { report, exposure },
      owner,
      takeover,
      open,
    } = listed;
    const findings = open.map(({ finding }) => finding);
    const deadline = deadlineOf(open);
    const ofOther = belongsToSomebodyElse(listed, mail.to);
    const tasks = tasksOf(findings).filter((task) => task.findings[0]!.kind !== 'silence');
    const furtherTasks = tasks.slice(MAX_FULL_TASKS);
    const sooner = new Set(open.filter(hasEarlierDeadline).map(({ finding }) => finding));
    const replies = ofOther ? [] : findings.map((finding) => replyTo(finding, listed));
    const remedies = remediesForShown(findings, report, reporter);
    return {
      id: plainName(server.id),
      name: plainName(server.name),
      project: projectOf(server.projectId),
      address: plainName(server.addresses?.[0] ?? ''),
      os: plainName(report?.os ?? ''),
      owner: owner.email,
      reportedAt: reportTime(report?.scanFailed ? undefined : report?.lastReport),
      askedAt: polledAt,
      ofOther,
      takeover: ofOther ? '' : (takeover?.reason ?? ''),
      formerOwner: ofOther ? '' : plainName(takeover?.from ?? ''),
      exemptionEnded: open.some(
        ({ finding, notifiedAt }) => finding.exemptionEndedAt !== undefined && notifiedAt === clock.at,
      ),
      tasks: tasks
        .slice(0, MAX_FULL_TASKS)
        .map((task) => ({ ...factsOfTask(task), sooner: task.findings.some((one) => sooner.has(one)) })),
      otherTasks: furtherTasks.slice(0, MAX_NAMED_TASKS).map((task) => factsOfTask(task).name),
      unnamedTasks: Math.max(0, furtherTasks.length - MAX_NAMED_TASKS),
      findings: open.toSorted(byUrgency).slice(0, MAX_FULL_FINDINGS).map(factsOf),
      more: Math.max(0, open.length - MAX_FULL_FINDINGS),
      remedies: withRestart(remedies, listed.restart, { askedBy: deadline, zone: clock.zone }),
      exposure: formatExposure(exposure) ?? '',
      hostname: plainName(report?.hostname ?? ''),
      silent: findings.some(({ kind }) => kind === 'silence'),
      triage: findings.some(({ rule }) => rule?.triage === true),
      laterDeadline: deadline > mail.askedBy && deadline > clock.at ? deadline : '',
      saidFixedAt: toIso(replies.find((reply) => reply?.answer === 'fixed')?.at) ?? '',
    };
  }

  function hasContact({ server, owner }: NoticeServer): boolean {
    const contact = round.contacts[server.projectId];
    return contact !== undefined && mailKey(contact.email) !== mailKey(owner.email);
  }

  /** `know` says whether these readers have already been informed. If not, `next` is when they will be, if ever. */
  function escalationTo(reader: EscalationStep['to'][number], affected: readonly NoticeServer[]) {
    const steps = round.policy.escalation.filter(({ to }) => to.includes(reader));
    const moments = distinctFindings(affected).flatMap(({ finding, notifiedAt }) =>
      steps.map(({ at }) => clock.escalatesAt(at, finding, notifiedAt)),
    );
    const first = moments.reduce((least, at) => Math.min(least, at), Number.POSITIVE_INFINITY);
    const know = first <= round.now.getTime();
    return { next: know || first === Number.POSITIVE_INFINITY ? '' : new Date(first).toISOString(), know };
  }
}

/** What the reader can answer by link. Project contacts do not answer for the servers of others. */
export function questionIn({ to, servers }: PatchNotice): MailQuestion | undefined {
  const affected = servers.filter((server) => server.open.length > 0 && !belongsToSomebodyElse(server, to));
  if (affected.length === 0) return undefined;
  return {
    topic: 'patch',
    servers: affected.map(({ server, open }) => ({
      id: server.id,
      name: plainName(server.name),
      deadline: deadlineOf(open),
      findings: open.map(({ finding }) => finding.id),
    })),
    problems: listProblems(affected),
    // The address of a project is often a mailing list.
    showsAllServers: affected.every(({ owner }) => owner.by !== 'project'),
  };
}

/** Every task of every server. Each text is stored once, because many servers have the same. */
function listProblems(servers: readonly NoticeServer[]): ProblemList {
  const tasksOf = cachedTasks();
  const entries = new Map<string, { index: number; text: string; ids: string[] }>();
  const indexOf = memoize((task: Task) => {
    const { text, solution, url } = taskFacts(task);
    const whole = [text, solution && `The scanner advises: ${solution}`, url && `Details: ${url}`]
      .filter(Boolean)
      .join(' ');
    const ids = task.findings.map(({ id }) => id);
    const key = `${ids.join()} ${whole}`;
    if (!entries.has(key)) entries.set(key, { index: entries.size, text: whole, ids });
    return entries.get(key)!.index;
  });
  const byTasks = Map.groupBy(servers, ({ open }) =>
    tasksOf(open.map(({ finding }) => finding))
      .map(indexOf)
      .join(),
  );
  const groups = Array.from(byTasks, ([indexes, alike]) => ({
    ids: alike.map(({ server }) => server.id),
    texts: indexes.split(',').map(Number),
  }));
  const all = [...entries.values()];
  return { texts: all.map(({ text }) => text), findings: all.map(({ ids }) => ids), groups };
}

/** Returns `groupIntoTasks` with a cache, so that servers with the same findings share their tasks. */
function cachedTasks(): typeof groupIntoTasks {
  let count = 0;
  const numberOf = memoize<EvaluatedFinding, number>(() => (count += 1));
  const known = new Map<string, Task[]>();
  return (findings) => {
    const key = findings.map(numberOf).join();
    if (!known.has(key)) known.set(key, groupIntoTasks(findings));
    return known.get(key)!;
  };
}

function taskFacts(task: Task): Omit<ServerFacts['tasks'][number], 'sooner'> {
  const { solution, url } = task.details;
  return {
    name: taskName(task),
    text: describeTask(task),
    solution: solution === undefined ? '' : quote(solution, MAX_SOLUTION_LENGTH),
    url: safeLinkOrEmpty(url),
  };
}

function belongsToSomebodyElse({ owner }: NoticeServer, reader: Owner): boolean {
  return mailKey(owner.email) !== mailKey(reader.email);
}

function hasEarlierDeadline({ finding, news }: NoticeFinding): boolean {
  const { worseAt = '', urgentAt = '', reopenedAt = '' } = finding;
  return news === 'worse' && (worseAt >= reopenedAt || urgentAt >= reopenedAt);
}

function distinctFindings(servers: readonly NoticeServer[]): NoticeFinding[] {
  const all = new Set<NoticeFinding>();
  for (const { open } of servers) for (const one of open) all.add(one);
  return [...all];
}

/** The earliest; empty without findings. */
function deadlineOf(open: readonly NoticeFinding[]): string {
  return open.reduce((first, { askedBy }) => (askedBy < first ? askedBy : first), open[0]?.askedBy ?? '');
}

/** `servers`: those with urgent findings. */
function urgentFacts(servers: readonly NoticeServer[], now: string): PatchNoticeData['urgent'] {
  const urgent = distinctFindings(servers).filter(({ finding }) => isUrgent(finding));
  const ids = new Set(
    urgent.toSorted(byUrgency).map(({ finding }) => formatFindingIds(nameOrQuote(finding.id))),
  );
  const names = servers.map(({ server }) => plainName(server.name)).toSorted(byName);
  const inWords = (all: readonly string[]) => (all.length === 0 ? '' : formatList(all, MAX_URGENT));
  const askedBy = deadlineOf(urgent);
  return {
    findings: inWords([...ids]),
    servers: inWords(names),
    askedBy,
    late: askedBy !== '' && askedBy <= now,
  };
}

function requiredAction(kinds: readonly FindingKind[]): PatchNoticeData['asks'] {
  if (kinds.length === 0 || kinds.includes('silence')) return 'attention';
  return kinds.every((kind) => kind === 'reboot') ? 'reboot' : 'update';
}

function findingFacts(listed: NoticeFinding): ServerFacts['findings'][number] {
  const { finding, askedBy, overdue, news } = listed;
  const { id, kind, since, shown } = finding;
  return {
    id: nameOrQuote(id),
    kind,
    package: nameOrQuote(shown?.package ?? ''),
    title: plainName(shown?.title ?? '').replaceAll('"', "'"),
    installed: displayVersion(shown?.installed),
    fixed: shown?.noFix ? '' : displayVersion(shown?.fixed),
    severity: severityIn(finding),
    url: safeLinkOrEmpty(shown?.url),
    since,
    due: finding.due,
    overdue,
    askedBy,
    news: news ?? '',
    exploited: finding.exploited === true,
    sooner: hasEarlierDeadline(listed),
  };
}

function byUrgency({ finding: a }: NoticeFinding, { finding: b }: NoticeFinding): number {
  return (
    byNewestUrgent(a, b) ||
    compareText(a.due, b.due) ||
    SEVERITIES.indexOf(severityIn(a)) - SEVERITIES.indexOf(severityIn(b))
  );
}

function severityIn({ shown }: EvaluatedFinding): Severity {
  return shown === undefined ? 'unknown' : severityOf(shown);
}

function resolvedFacts({ server, resolved }: NoticeServer): PatchNoticeData['resolved'] {
  return [...Map.groupBy(resolved, ({ outcome = 'unlisted' }) => outcome)].map(([outcome, findings]) => ({
    id: plainName(server.id),
    name: plainName(server.name),
    findings: findings.slice(0, MAX_FULL_FINDINGS).map(({ id }) => plainName(id)),
    more: Math.max(0, findings.length - MAX_FULL_FINDINGS),
    outcome,
  }));
}

function exemptFacts({ server, evaluated: { findings } }: NoticeServer): PatchNoticeData['exempt'] {
  const byGrant = Map.groupBy(
    findings.filter(({ standing }) => standing === 'exempt'),
    ({ id, package: name = id, exempt, exemptUntil }) => JSON.stringify([name, exemptUntil, exempt?.reason]),
  );
  return Array.from(byGrant.values()).flatMap((alike) => {
    const { id, package: name = id, exempt, exemptUntil } = alike[0]!;
    if (exempt === undefined || exemptUntil === undefined) return [];
    const count = formatCount(alike.length, 'vulnerability', 'vulnerabilities');
    const finding = alike.length === 1 ? plainName(id) : `${count} in ${nameOrQuote(name)}`;
    const reason = plainName(exempt.reason, MAX_REASON_LENGTH);
    return [{ name: plainName(server.name), finding, until: exemptUntil, reason }];
  });
}

/** Normalizes a feed's time to ISO 8601; empty if it is not valid. */
function instantOrEmpty(text: string | undefined): string {
  const at = Date.parse(text ?? '');
  return Number.isNaN(at) ? '' : new Date(at).toISOString();
}

/** The URL if it is safe to click: https, no credentials before the host, not too long. Empty otherwise. */
function safeLinkOrEmpty(url: string | undefined): string {
  return url !== undefined &&
    /^https:\/\/[\w.-]+(?::\d+)?(?:\/[\w./?=&%#+~:,;-]*)?$/.test(url) &&
    url.length <= 300
    ? url
    : '';
}
