/** The page of one server, and servers in the results of a search. */

import { formatCount } from '../../../common/format.ts';
import { toIso } from '../../../common/time/instant.ts';
import { searchFor } from '../../../core/actions/listing.ts';
import type { SearchResults } from '../../../core/console/console-module.ts';
import {
  buttons,
  card,
  columns,
  definitions,
  heading,
  link,
  linkButton,
  remark,
} from '../../../core/console/parts/blocks.ts';
import { eventList } from '../../../core/console/parts/events.ts';
import { html } from '../../../core/console/parts/html.ts';
import { pathTo } from '../../../core/console/parts/links.ts';
import { subjectPath } from '../../../core/console/parts/run-lists.ts';
import { timeBetween, when } from '../../../core/console/parts/times.ts';
import type { ConsolePage, Visit } from '../../../core/console/visit.ts';
import { Problem } from '../../../core/http/problem.ts';
import { formatText } from '../../../core/reports/text.ts';
import {
  describeRecipient,
  type ListedServer,
  listStoredServers,
} from '../../openstack/actions/server-subjects.ts';
import { nameDevice } from '../../openstack/fleet/pinned.ts';
import { answerButtons } from '../../openstack/owners/pages/answer-for-owner.ts';
import { describePlanFor, findServers, type KnownServer } from '../actions/servers.ts';
import { describeMove } from '../tables/servers.ts';
import { hypervisorLink } from './links.ts';
import { formatMemoryInGib } from './moves-card.ts';

const TONES = { live: 'done', cold: 'done', stop: 'held', failed: 'failed' } as const;

export async function serverPage(visit: Visit): Promise<ConsolePage | { redirect: string }> {
  const { id = '' } = visit.params;
  const [server] = (await findServers(visit.control, (candidate) => candidate.id === id, 1)).servers;
  const listed = (await listStoredServers(visit.control)).find((other) => other.id === id);
  if (server === undefined && listed !== undefined) return { redirect: subjectPath(`server ${id}`) };
  if (server === undefined)
    throw new Problem(
      'not-found',
      `The server ${id} was not on any hypervisor when a job last read the cloud`,
    );
  const { name, hypervisor, seenAt, moves, project = server.projectId } = server;
  const briefs = await visit.engine.runs.briefs(moves.map(({ run }) => run));
  const runsWithPage = new Set(briefs.map((run) => run.id));
  const events = moves.map((move) => ({
    at: toIso(move.endedAt),
    tone: TONES[move.how],
    text: html`${describeMove(move)} ${move.how !== 'failed' && `That took ${timeBetween(move.startedAt, move.endedAt)}.`} ${runsWithPage.has(move.run) && link(pathTo('runs', move.run), 'View run')}`,
  }));
  const facts = definitions('pairs', {
    Project: link(subjectPath(`project ${server.projectId}`), project),
    Owner: formatText(describeRecipient(listed ?? server), visit.zone),
    Addresses: server.addresses?.join(', '),
    Hypervisor: hypervisorLink(hypervisor),
    Memory: formatMemoryInGib(server.ramMb),
    vCPUs: server.vcpus,
    'Cannot be live-migrated': server.pinned && nameDevice(server.pinned),
    'Last seen': seenAt !== undefined && when(seenAt, visit),
  });
  const hasPatchStatusPage = visit.modules.some(({ subjects }) => subjects?.server !== undefined);
  const body = [
    heading(name || id, {
      trail: [link('/hypervisors', 'Hypervisors'), ' / ', hypervisorLink(hypervisor)],
      lead: html`<strong>This server was on ${hypervisor} when Nightshift last saw it.</strong> ${describeLastMove(visit, server)} ${formatText(describePlanFor(server, visit.overview)?.text ?? '', visit.zone)}`,
      aside: buttons(
        ...(await answerButtons(visit, id)),
        hasPatchStatusPage && linkButton(subjectPath(`server ${id}`), 'View patch status'),
      ),
    }),
    columns(
      card(
        'History',
        events.length === 0
          ? remark('No migrations or shutdowns have been recorded.')
          : eventList(visit, events),
      ),
      card('About this server', [facts, remark(html`<code class="copy">${id}</code>`)]),
    ),
  ];
  // Finding the server reads the lists of all servers, which is too much to repeat with every change.
  return { title: name || id, body, isStatic: true };
}

function describeLastMove(visit: Visit, { moves }: KnownServer): string {
  const move = moves.at(-1);
  return move === undefined
    ? 'Nightshift has no record of moving or stopping it.'
    : describeMove(move).replace(/\.$/, ` (${when(move.endedAt, visit)}).`);
}

export async function searchProjects({ control }: Visit, text: string): Promise<SearchResults> {
  const matches = searchFor(text);
  const servers = (await listStoredServers(control)).filter(
    ({ project, projectId }) => projectId === text || matches(project),
  );
  const items = Array.from(
    Map.groupBy(servers, ({ projectId }) => projectId),
    ([id, members]) => ({
      name: members[0]!.project ?? id,
      href: subjectPath(`project ${id}`),
      aside: formatCount(members.length, 'server'),
    }),
  );
  return { title: 'Projects', items };
}

export async function searchServers(visit: Visit, text: string, limit: number): Promise<SearchResults> {
  const matches = searchFor(text);
  const isWanted = ({ id, name, addresses = [] }: ListedServer): boolean =>
    id === text || matches(name) || addresses.includes(text);
  const { servers, total } = await findServers(visit.control, isWanted, limit);
  const unplaced = (await listStoredServers(visit.control))
    .filter((server) => server.hypervisor === undefined && isWanted(server))
    .map(({ id, name, projectId, project = projectId }) => ({
      name,
      href: subjectPath(`server ${id}`),
      aside: `in project ${project}`,
    }));
  const items = servers.map((server) => ({
    name: server.name,
    href: pathTo('servers', server.id),
    aside: `on ${server.hypervisor}, in project ${server.project ?? server.projectId}`,
    detail: describeLastMove(visit, server),
  }));
  return { title: 'Servers', items: [...items, ...unplaced].slice(0, limit), total: total + unplaced.length };
}
