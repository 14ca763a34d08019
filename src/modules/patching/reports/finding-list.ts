/** Words the findings on an owner's page: what is open on each of her servers, and what is done. */
import { formatCount, formatDay, formatInstant, formatList } from '../../../common/format.ts';
import { byName, plainName } from '../../../common/names.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import type { MailQuestion } from '../../openstack/owners/linked-mail.ts';
import type {
  CardSection,
  FindingList,
  FindingSection,
  ListRequest,
  OwnerList,
} from '../../openstack/owners/owner-list.ts';
import type { EvaluatedFinding } from '../findings/finding-history.ts';
import type { RecordedServer } from '../findings/finding-records.ts';
import { describeTask, groupIntoTasks, nameOrQuote } from '../findings/tasks.ts';
import { formatFindingIds } from '../notices/patch-notice-data.ts';
import type { OwnedServer } from './owner-status.ts';
import { latestTime } from './report-times.ts';

interface FindingOnPage extends EvaluatedFinding {
  /** The owner's deadline. */
  readonly askedBy: string;
  /** When she had her latest notice of it. */
  readonly notifiedAt: string | undefined;
  /** No feed shows it any more, whether or not it has been closed yet. */
  readonly isGone: boolean;
}

export interface ServerOnPage
  extends OwnedServer,
    Pick<RecordedServer, 'addresses' | 'projectName' | 'exposure' | 'exposureDetail'> {
  readonly findings: readonly FindingOnPage[];
}

const MAX_NAMED = 5;
const ENDINGS = {
  fixed: 'Fixed',
  unlisted: 'Probably fixed, because our checks no longer report it',
  withdrawn: 'No longer requested, but perhaps not fixed',
  unconfirmed: 'Not found by our latest check',
};

const TRIAGE =
  'Please also look for signs of a break-in: logins that you do not recognize (on Linux, run "last"), unknown programs ("ps aux"), and unknown keys in ~/.ssh/authorized_keys. If you find any, change nothing and tell us at once';

/** `measures`: what the site may do to a server that is not fixed in time. */
export function describeFindingList(
  servers: readonly ServerOnPage[],
  request: ListRequest,
  measures: readonly string[],
): FindingList & Pick<OwnerList, 'summary'> {
  const { mail } = request;
  const sorted = servers.toSorted((a, b) => byName(a.name, b.name));
  const { open = [], done = [] } = Object.groupBy(sorted, (server) =>
    openOn(server).length > 0 ? 'open' : 'done',
  );
  const byId = new Map(servers.map((server) => [server.id, server]));
  const stillAsked = mail.question.servers.flatMap(({ id, findings = [] }) => {
    const asked = openOn(byId.get(id)).filter(
      (one) => findings.includes(one.id) && Date.parse(one.renewedAt ?? mail.at) <= Date.parse(mail.at),
    );
    const ends = asked.map(({ exemptUntil }) => (exemptUntil === undefined ? 0 : Date.parse(exemptUntil)));
    return asked.length === 0 ? [] : { id, exemptUntil: Math.min(...ends) };
  });
  const former = mail.question.servers.filter(
    ({ id }) => !byId.has(id) && !mail.question.withdrawn?.includes(id),
  );
  const sections = [
    ...openSections(open, request, measures),
    {
      kind: 'done',
      part: 'earlier' as const,
      heading: 'No security problem is left to fix',
      problems: [],
      steps: [],
      servers: done.map((server) => describeServer(server, request)),
      text: '',
    },
    {
      kind: 'former',
      part: 'earlier' as const,
      heading: 'We are no longer asking you about this server',
      problems: [],
      steps: [],
      servers: former.map(({ id, name }) => ({ id, name, details: '', text: '', commands: [] })),
      text: '',
    },
  ].filter((section) => section.servers.length > 0);
  return {
    summary: summarize(open, stillAsked.length, request),
    sections,
    stillAsked: new Set(stillAsked.map(({ id }) => id)),
    exemptUntil: new Map(stillAsked.map(({ id, exemptUntil }) => [id, exemptUntil])),
  };
}

function summarize(open: readonly ServerOnPage[], answerable: number, request: ListRequest): string[] {
  if (open.length === 0) return [];
  const needs = `${formatCount(open.length, 'server needs', 'servers need')} your attention.`;
  const newer =
    'To answer about a problem that is newer than this mail, use the link in our next or latest notice.';
  return [
    needs,
    describeDeadline(open.flatMap(openOn), request),
    ...(open.length > answerable ? [newer] : []),
  ];
}

/** For a link that may show servers, but not their findings. */
export function describeRequests(
  servers: readonly ServerOnPage[],
  { now, zone }: ListRequest,
): CardSection[] {
  return servers.flatMap((server) => {
    const asked = askedOn(server);
    if (asked.length === 0) return [];
    const at = Math.min(...asked.map(({ askedBy }) => Date.parse(askedBy)));
    const mailedAt = new Date(latestTime(asked.map(({ notifiedAt }) => notifiedAt))!);
    const { id, name, projectName } = server;
    const details = projectName === undefined ? `ID ${plainName(id)}` : `project ${plainName(projectName)}`;
    return {
      kind: 'open',
      part: 'must',
      at,
      heading: describeRequest(at, now, zone),
      servers: [{ id, name: plainName(name), details, text: '', commands: [] }],
      text: `Our mail of ${formatDay(mailedAt, zone)} has the steps.`,
    };
  });
}

function describeRequest(deadline: number, now: number, zone: string): string {
  const time = formatInstant(deadline, zone);
  return deadline > now
    ? `Please fix its security problems by ${time}`
    : `Please fix its security problems now. The deadline was ${time}`;
}

/** A link repeats only what her notices have asked. */
function askedOn(server: ServerOnPage): FindingOnPage[] {
  return openOn(server).filter(({ notifiedAt }) => notifiedAt !== undefined);
}

/** For the servers whose findings a link may not show. `named` are those that have a card all the same. */
export function mentionRequests(
  hidden: readonly ServerOnPage[],
  request: ListRequest,
  named: readonly CardSection[] = [],
): string[] {
  const asked = hidden.flatMap(askedOn);
  const areAllNamed = named.length === hidden.filter((server) => askedOn(server).length > 0).length;
  if (asked.length === 0) return [];
  const servers = request.mail.question.topic === 'patch' ? 'other servers' : 'your servers';
  return [
    `We have also asked you to fix security problems on ${servers}.`,
    describeDeadline(asked, request),
    ...(areAllNamed ? [] : ['Our mail about them has the details.']),
  ];
}

function describeDeadline(findings: readonly FindingOnPage[], { now, zone }: ListRequest): string {
  const deadlines = new Set(findings.map(({ askedBy }) => askedBy));
  const first = Date.parse([...deadlines].toSorted()[0]!);
  return `The ${deadlines.size > 1 ? 'first ' : ''}deadline ${first > now ? 'is' : 'was'} ${formatInstant(first, zone)}.`;
}

function openOn(server: ServerOnPage | undefined): FindingOnPage[] {
  return server?.findings.filter(({ isGone }) => !isGone) ?? [];
}

/** Servers with the same problems and deadline share a section. The earliest deadline comes first. */
function openSections(
  servers: readonly ServerOnPage[],
  request: ListRequest,
  measures: readonly string[],
): FindingSection[] {
  const { mail, now, zone } = request;
  const entries = servers
    .map((server) => ({
      server,
      problems: describeProblems(server, mail.question),
      steps: listSteps(server),
      deadline: openOn(server)
        .map(({ askedBy }) => askedBy)
        .toSorted()[0]!,
    }))
    .toSorted((a, b) => compareText(a.deadline, b.deadline));
  const groups = Map.groupBy(entries, ({ deadline, problems, steps }) =>
    JSON.stringify([deadline, problems, steps]),
  );
  return Array.from(groups.values(), (alike) => {
    const { deadline, problems, steps } = alike[0]!;
    return {
      kind: 'open',
      part: 'must',
      at: Date.parse(deadline),
      heading: describeRequest(Date.parse(deadline), now, zone),
      problems,
      steps,
      servers: alike.map(({ server }) => describeServer(server, request)),
      text:
        measures.length === 0 ? '' : `If the server is not fixed in time, we may ${measures.join(' or ')}.`,
    };
  });
}

function listSteps(server: ServerOnPage): FindingSection['steps'] {
  const needsTriage = openOn(server).some(({ rule }) => rule?.triage === true);
  return [...(server.remedies ?? []), ...(needsTriage ? [{ words: TRIAGE, command: '' }] : [])];
}

/** Only the mail knows packages and versions, so its words are used while all of their findings are open. */
function describeProblems(server: ServerOnPage, { problems }: MailQuestion): string[] {
  const open = openOn(server);
  const openIds = new Set(open.map(({ id }) => id));
  const group = problems?.groups.find(({ ids }) => ids.includes(server.id));
  const stillTrue = (group?.texts ?? [])
    .map((index) => ({
      text: problems!.texts[index]!,
      ids: problems!.findings[index]!,
    }))
    .filter(({ ids }) => ids.every((id) => openIds.has(id)));
  const described = new Set(stillTrue.flatMap(({ ids }) => ids));
  const others = groupIntoTasks(open.filter(({ id }) => !described.has(id))).map(describeTask);
  return [...new Set([...stillTrue.map(({ text }) => text), ...others])];
}

function describeServer(server: ServerOnPage, request: ListRequest): FindingSection['servers'][number] {
  const { id, name, addresses, projectName, findings, exposure, exposureDetail } = server;
  const report = describeLastReport(server, request);
  const reach = exposure === 'exposed' && openOn(server).length > 0 ? [`It is ${exposureDetail}.`] : [];
  const byEnding = Map.groupBy(
    findings.filter(({ isGone }) => isGone),
    ({ outcome }) => ENDINGS[outcome ?? 'unconfirmed'],
  );
  const ended = Array.from(byEnding, ([ending, some]) => `${ending}: ${nameFindings(some)}.`);
  return {
    id,
    name: plainName(name),
    details: [
      addresses?.[0] ?? `ID ${plainName(id)}`,
      projectName && `project ${plainName(projectName)}`,
      report,
    ]
      .filter(Boolean)
      .join(', '),
    text: [...reach, ...describeExemptions(server, request.zone), ...describeUnknown(server), ...ended].join(
      ' ',
    ),
    commands: [],
  };
}

function describeExemptions(server: ServerOnPage, zone: string): string[] {
  return [...Map.groupBy(openOn(server), ({ exemptUntil }) => exemptUntil)].flatMap(([until, findings]) =>
    until === undefined
      ? []
      : `You have an exemption for ${nameFindings(findings)} until ${formatInstant(new Date(until), zone)}.`,
  );
}

function describeUnknown(server: ServerOnPage): string[] {
  const unknown = openOn(server).filter(({ isUnknown }) => isUnknown);
  if (unknown.length === 0) return [];
  return [`Our latest check did not find ${nameFindings(unknown)}, but we have yet to confirm that result.`];
}

function nameFindings(findings: readonly FindingOnPage[]): string {
  return formatList(
    findings.map(({ id }) => formatFindingIds(nameOrQuote(id))),
    MAX_NAMED,
  );
}

/** Some feeds give no time of a report, and one such as Pakiti says nothing more about a server once it is patched. */
function describeLastReport(server: ServerOnPage, { mail, zone }: ListRequest): string | undefined {
  const { reportedAt = '', findings } = server;
  if (!Number.isNaN(Date.parse(reportedAt)))
    return `last report ${formatInstant(new Date(reportedAt), zone)}`;
  const closedAt = latestTime(findings.map(({ resolvedAt }) => resolvedAt));
  if (closedAt !== undefined) return `checked ${formatInstant(new Date(closedAt), zone)}`;
  const wasFound = openOn(server).some(
    ({ kind, since }) => kind !== 'silence' && Date.parse(since) <= Date.parse(mail.at),
  );
  return wasFound ? `found by our check of ${formatDay(new Date(mail.at), zone)}` : undefined;
}
