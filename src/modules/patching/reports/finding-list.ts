/** Words the findings on an owner's page: what is open on each of her servers, and what is done. */
import { formatCount, formatInstant, formatList } from '../../../common/format.ts';
import { byName, plainName } from '../../../common/names.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import type { MailQuestion } from '../../openstack/owners/linked-mail.ts';
import type { FindingList, FindingSection, ListRequest } from '../../openstack/owners/owner-list.ts';
import type { EvaluatedFinding } from '../findings/finding-history.ts';
import type { RecordedServer } from '../findings/finding-records.ts';
import { describeTask, groupIntoTasks, nameOrQuote } from '../findings/tasks.ts';
import { formatFindingIds } from '../notices/patch-notice-data.ts';
import type { OwnedServer } from './owner-status.ts';
import { latestTime } from './report-times.ts';

interface FindingOnPage extends EvaluatedFinding {
  /** The owner's deadline. */
  readonly askedBy: string;
  /** No feed shows it any more, whether or not it has been closed yet. */
  readonly isGone: boolean;
}

export interface ServerOnPage extends OwnedServer, Pick<RecordedServer, 'addresses' | 'projectName'> {
  readonly findings: readonly FindingOnPage[];
}

const MAX_NAMED = 5;
const ENDINGS = {
  fixed: 'Fixed',
  unlisted: 'No longer listed by our checks',
  withdrawn: 'No longer requested, but perhaps not fixed',
  unconfirmed: 'Not found by our latest check',
};

export function describeFindingList(servers: readonly ServerOnPage[], request: ListRequest): FindingList {
  const { mail, zone } = request;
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
  const former = mail.question.servers.filter(({ id }) => !byId.has(id));
  const sections = [
    ...openSections(open, request),
    {
      kind: 'done',
      heading: `Nothing is left to do on ${formatCount(done.length, 'server')}`,
      problems: [],
      servers: done.map((server) => describeServer(server, zone)),
      text: '',
    },
    {
      kind: 'former',
      heading: `We are no longer asking you about ${formatCount(former.length, 'server')} of that mail`,
      problems: [],
      servers: former.map(({ id, name }) => ({ id, name, details: '', text: '', commands: [] })),
      text: '',
    },
  ].filter((section) => section.servers.length > 0);
  return {
    summary: sections.length === 0 ? '' : summarize(open.length, stillAsked.length),
    sections,
    stillAsked: new Set(stillAsked.map(({ id }) => id)),
    exemptUntil: new Map(stillAsked.map(({ id, exemptUntil }) => [id, exemptUntil])),
  };
}

function summarize(open: number, answerable: number): string {
  if (open === 0) return 'None of these servers needs your attention.';
  const newer =
    open > answerable
      ? ' To answer about a problem that is newer than this mail, use the link in our next or latest notice.'
      : '';
  return `${formatCount(open, 'server needs', 'servers need')} your attention.${newer}`;
}

function openOn(server: ServerOnPage | undefined): FindingOnPage[] {
  return server?.findings.filter(({ isGone }) => !isGone) ?? [];
}

/** Servers with the same problems and deadline share a section. The earliest deadline comes first. */
function openSections(servers: readonly ServerOnPage[], { mail, now, zone }: ListRequest): FindingSection[] {
  const entries = servers
    .map((server) => ({
      server,
      problems: describeProblems(server, mail.question),
      deadline: openOn(server)
        .map(({ askedBy }) => askedBy)
        .toSorted()[0]!,
    }))
    .toSorted((a, b) => compareText(a.deadline, b.deadline));
  const groups = Map.groupBy(entries, ({ deadline, problems }) => JSON.stringify([deadline, problems]));
  return Array.from(groups.values(), (alike) => {
    const { deadline, problems } = alike[0]!;
    const [count, time] = [formatCount(alike.length, 'server'), formatInstant(new Date(deadline), zone)];
    return {
      kind: 'open',
      heading:
        Date.parse(deadline) > now
          ? `Please fix ${count} by ${time}`
          : `The deadline for ${count} was ${time}`,
      problems,
      servers: alike.map(({ server }) => describeServer(server, zone)),
      text: '',
    };
  });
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

function describeServer(server: ServerOnPage, zone: string): FindingSection['servers'][number] {
  const { id, name, addresses, projectName, findings } = server;
  const report = describeLastReport(server, zone);
  const byEnding = Map.groupBy(
    findings.filter(({ isGone }) => isGone),
    ({ outcome }) => ENDINGS[outcome ?? 'unconfirmed'],
  );
  const ended = Array.from(byEnding, ([ending, some]) => `${ending}: ${nameFindings(some)}.`);
  return {
    id,
    name: plainName(name),
    details: [addresses?.[0], projectName && `project ${plainName(projectName)}`, report]
      .filter(Boolean)
      .join(', '),
    text: [...describeExemptions(server, zone), ...ended].join(' '),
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

function nameFindings(findings: readonly FindingOnPage[]): string {
  return formatList(
    findings.map(({ id }) => formatFindingIds(nameOrQuote(id))),
    MAX_NAMED,
  );
}

/** A feed such as Pakiti says nothing more about a server once it is patched. */
function describeLastReport({ reportedAt = '', findings }: ServerOnPage, zone: string): string {
  if (!Number.isNaN(Date.parse(reportedAt)))
    return `last report ${formatInstant(new Date(reportedAt), zone)}`;
  const closedAt = latestTime(findings.map(({ resolvedAt }) => resolvedAt));
  return closedAt === undefined
    ? 'time of the last report unknown'
    : `checked ${formatInstant(new Date(closedAt), zone)}`;
}
