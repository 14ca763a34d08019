/** Answers `why` for a server, a project or an owner, with what every module knows about their servers. */
import { formatCount } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import { asTyped } from '../../../common/text/shell-quote.ts';
import {
  type ExplainContext,
  type ExplainEngine,
  mergeAnswers,
  noteOf,
  withReport,
} from '../../../core/actions/explain.ts';
import { presentReport } from '../../../core/actions/why-report.ts';
import { withQuery } from '../../../core/console/parts/links.ts';
import type { SubjectNote } from '../../../core/engine/runs/runs.ts';
import { contributions } from '../../../core/module-api/contributions.ts';
import { addSections, type ReportSection } from '../../../core/reports/report.ts';
import { reportText } from '../../../core/reports/text.ts';
import { describeMailDelivery, type RecentMail, readRecentMails } from '../owners/recent-mails.ts';
import {
  type AmbiguousServers,
  describeRecipient,
  type ListedServer,
  listStoredServers,
  resolveSubject,
  type ServerSubject,
} from './server-subjects.ts';

const MAX_SERVERS_SHOWN = 10;
const SHARED = { name: 'are called', address: 'have the address', id: 'have an ID that starts with' };

export default async function explainServers(
  engine: ExplainEngine,
  words: string,
  context: ExplainContext,
): Promise<SubjectNote | undefined> {
  if (context.isAnswered) return undefined;
  const subject = resolveSubject(words.trim(), await listStoredServers(engine.control));
  if (subject === undefined) return undefined;
  if (subject.kind === 'ambiguous') return describeAmbiguity(subject, context);
  const known = await askModules(engine, subject, context);
  const mails = subject.kind === 'owner' ? await readRecentMails(engine, subject.name) : [];
  if (known === undefined && subject.kind === 'owner' && mails.length === 0) return undefined;
  const answer = known ?? (await describeQuietSubject(engine, subject, context));
  const sections =
    subject.kind === 'server' ? ownerSections(subject.server) : mailSections(subject.name, mails);
  return withReport(answer, addSections(presentReport(answer), ...sections), context.config.timezone);
}

async function askModules(
  engine: ExplainEngine,
  subject: ServerSubject,
  context: ExplainContext,
): Promise<SubjectNote | undefined> {
  const modules = await contributions('servers');
  const answers = await Promise.all(modules.map((module) => module.describe(engine, subject, context)));
  return answers.reduceRight(
    (known, answer) =>
      known && answer ? mergeAnswers(known, answer, context.config.timezone) : (known ?? answer),
    undefined,
  );
}

async function describeQuietSubject(
  { runs }: ExplainEngine,
  about: ServerSubject,
  { now }: ExplainContext,
): Promise<SubjectNote> {
  const subject = `${about.kind} ${plainName(about.kind === 'server' ? about.server.name : about.name)}`;
  const place = about.kind === 'server' ? ` in ${describePlace(about.server)}` : '';
  const why = `Nightshift knows of no findings and no planned work for the ${subject}${place}.`;
  const note = noteOf({ run: '', at: now.toISOString() }, { subject, verdict: 'found', why });
  return (await runs.why(subject)) ?? { ...note, present: [why] };
}

function describeAmbiguity({ by, name, servers }: AmbiguousServers, { now }: ExplainContext): SubjectNote {
  const why = `${servers.length} servers ${SHARED[by]} ${plainName(name)}. To ask about one of them, use its ID:`;
  const places = servers
    .slice(0, MAX_SERVERS_SHOWN)
    .map((server) => `${server.id} is in ${describePlace(server)}.`);
  const note = { subject: `server ${plainName(name)}`, verdict: 'ambiguous', why };
  return { ...noteOf({ run: '', at: now.toISOString() }, note), present: [why, ...places] };
}

function describePlace({ projectId, project = projectId, hypervisor }: ListedServer): string {
  return `project ${plainName(project)}${hypervisor === undefined ? '' : `, on ${hypervisor}`}`;
}

function ownerSections(server: ListedServer): ReportSection[] {
  const { owner } = server;
  const recipient = { key: 'recipient', text: describeRecipient(server) };
  if (owner === undefined) return [recipient];
  const action = {
    label: 'See the mails to its owner',
    command: asTyped(['nightshift', 'why', 'owner', owner]),
    path: withQuery('/why', { subject: `owner ${owner}` }),
  };
  return [recipient, { key: 'mails', items: [{ text: '', actions: [action] }] }];
}

/** Only the latest text is quoted, because a month of them would bury the answer. */
function mailSections(owner: string, mails: readonly RecentMail[]): ReportSection[] {
  const [latest] = mails;
  if (latest === undefined) return [];
  const items = mails.map((mail) => ({
    code: mail.delivery,
    facts: { at: { at: mail.at }, subject: mail.subject, text: mail.text },
    text: reportText`${{ at: mail.at }}: "${mail.subject}". ${describeMailDelivery(mail)}`,
  }));
  const readAll = {
    label: `Read all ${formatCount(mails.length, 'mail')}`,
    command: asTyped(['nightshift', 'why', 'owner', owner, '--json']),
    path: withQuery('/owner-mails', { owner }),
  };
  return [
    { key: 'mails', title: 'Recent mails', items },
    { key: 'all-mails', items: mails.length > 1 ? [{ text: '', actions: [readAll] }] : [] },
    { key: 'latest-mail', title: 'The latest mail', quote: latest.text.trimEnd() },
  ];
}
