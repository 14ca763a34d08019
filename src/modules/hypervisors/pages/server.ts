/** The page of one server, and servers in the results of a search. */

import { formatCount } from '../../../common/format.ts';
import { searchFor } from '../../../core/actions/listing.ts';
import type { SearchResults } from '../../../core/console/console-module.ts';
import {
  buttons,
  capitalised,
  captioned,
  card,
  columns,
  definitions,
  heading,
  link,
  linkButton,
  remark,
} from '../../../core/console/parts/blocks.ts';
import { html } from '../../../core/console/parts/html.ts';
import { pathTo } from '../../../core/console/parts/links.ts';
import { subjectPath } from '../../../core/console/parts/run-lists.ts';
import { onPage, when } from '../../../core/console/parts/times.ts';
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
import { isSilent } from '../actions/list-age.ts';
import { describePlanFor, findServers } from '../actions/servers.ts';
import { readServerHistories } from '../outlook/history/clients/read-history.ts';
import { describeServerEvent } from '../outlook/history/describe-server-event.ts';
import type { ServerEvent } from '../outlook/history/server-events.ts';
import { historyCard } from './history-card.ts';
import { hypervisorLink } from './links.ts';
import { asOf, describeStatus, lateLookWarning } from './list-age.ts';
import { formatMemoryInGib } from './moves-card.ts';

export async function serverPage(visit: Visit): Promise<ConsolePage | { redirect: string }> {
  const { id = '' } = visit.params;
  const [server] = (await findServers(visit.control, (candidate) => candidate.id === id, 1)).servers;
  const listed = (await listStoredServers(visit.control)).find((other) => other.id === id);
  if (server === undefined && listed !== undefined) return { redirect: subjectPath(`server ${id}`) };
  if (server === undefined)
    throw new Problem(
      'not-found',
      `The server ${id} was not on any hypervisor when Nightshift last read the cloud`,
    );
  const { name, hypervisor, seenAt, project = server.projectId } = server;
  const [events = []] = await readServerHistories(visit.engine, [server]);
  const isHostSilent = await isSilent(visit.control, hypervisor, visit.now.getTime());
  const facts = definitions('pairs', {
    Status: describeStatus(server.status, isHostSilent),
    Project: link(subjectPath(`project ${server.projectId}`), project),
    Owner: formatText(describeRecipient(listed ?? server), visit.zone),
    Addresses: server.addresses?.join(', '),
    Hypervisor: hypervisorLink(hypervisor),
    Memory: formatMemoryInGib(server.ramMb),
    vCPUs: server.vcpus,
    'Cannot be live-migrated': server.pinned && nameDevice(server.pinned),
  });
  const hasPatchStatusPage = visit.modules.some(({ subjects }) => subjects?.server !== undefined);
  const body = [
    heading(name || id, {
      trail: [link('/hypervisors', 'Hypervisors'), ' / ', hypervisorLink(hypervisor)],
      lead: html`<strong>This server is on ${hypervisor}${isHostSilent && ', which does not answer'}.</strong> ${describeLatest(visit, events)} ${formatText(describePlanFor(server, visit.overview)?.text ?? '', visit.zone)}`,
      aside: buttons(
        ...(await answerButtons(visit, id)),
        hasPatchStatusPage && linkButton(subjectPath(`server ${id}`), 'View patch status'),
      ),
    }),
    columns(
      await historyCard(visit, events.map(describeServerEvent)),
      card(seenAt === undefined ? 'About this server' : captioned('About this server', asOf(visit, seenAt)), [
        lateLookWarning(visit, seenAt),
        facts,
        remark(html`<code class="copy">${id}</code>`),
      ]),
    ),
  ];
  // Finding the server reads the lists of all servers, which is too much to repeat with every change.
  return { title: name || id, body, isStatic: true };
}

function describeLatest(visit: Visit, events: readonly ServerEvent[]): string {
  const latest = events.find(({ code }) => code !== 'noted' && code !== 'notified');
  if (latest === undefined) return 'Nightshift has no record of moving or stopping it.';
  return `${capitalised(when(latest.at, visit))}: ${onPage(describeServerEvent(latest).text, visit)}`;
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
  const histories = await readServerHistories(visit.engine, servers);
  const silent = await Promise.all(
    servers.map(({ hypervisor }) => isSilent(visit.control, hypervisor, visit.now.getTime())),
  );
  const items = servers.map((server, i) => ({
    name: server.name,
    href: pathTo('servers', server.id),
    aside: `on ${server.hypervisor}, in project ${server.project ?? server.projectId}`,
    detail: `${describeStatus(server.status, silent[i]!)}${server.seenAt === undefined ? '' : ` ${asOf(visit, server.seenAt)}`}. ${describeLatest(visit, histories[i]!)}`,
  }));
  return { title: 'Servers', items: [...items, ...unplaced].slice(0, limit), total: total + unplaced.length };
}
