/** The list of maintenances, and the page of one: its dates, the state of each hypervisor, and the servers that are left. */

import { byName } from '../../../../common/names.ts';
import { quoteReason } from '../../../../common/text/no-reason.ts';
import { asSentence, joinClauses } from '../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { whoMay } from '../../../../core/console/parts/actions.ts';
import {
  type Badge,
  badge,
  buttons,
  capitalised,
  captioned,
  card,
  definitions,
  empty,
  heading,
  link,
  table,
} from '../../../../core/console/parts/blocks.ts';
import { type Html, type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import { byTone } from '../../../../core/console/parts/icons.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import { paged } from '../../../../core/console/parts/lists.ts';
import { needsSection } from '../../../../core/console/parts/need-cards.ts';
import { richText } from '../../../../core/console/parts/report-lines.ts';
import { onPage, when } from '../../../../core/console/parts/times.ts';
import type { ConsolePage, Visit } from '../../../../core/console/visit.ts';
import { readServersOf, readServersTime } from '../../actions/maintenance-servers.ts';
import { describeData } from '../../names/data-finding.ts';
import { DRAIN_JOB } from '../../names/jobs.ts';
import {
  describeMaintenanceState,
  describeServerState,
  describeServers,
} from '../../outlook/maintenances/describe-maintenance.ts';
import { describeResult } from '../../outlook/maintenances/maintenance-result.ts';
import {
  findFirstStop,
  isOff,
  listMaintenancesOf,
  mayStillRun,
  type ServerInMaintenance,
  type ServerState,
} from '../../outlook/maintenances/maintenance-state.ts';
import type { Maintenance } from '../../tables/maintenances.ts';
import { hypervisorLink, hypervisorLinks, serverLink } from '../links.ts';
import { asOf } from '../list-age.ts';
import { finishedCards, finishedListCard, readFinished } from './finished-pages.ts';
import {
  maintenanceButtons,
  maintenancesCard,
  planOutageButton,
  retireButton,
  stageBadge,
  titleOfMaintenance,
} from './maintenance-cards.ts';
import { MAINTENANCES_PATH } from './maintenance-paths.ts';

const TITLE = 'Maintenance';

export async function maintenancesPage(visit: Visit): Promise<ConsolePage> {
  const body = [
    heading(TITLE, { aside: buttons(planOutageButton(visit), retireButton(visit), whoMay(visit)) }),
    maintenancesCard(visit) ?? empty('No hypervisor is in maintenance, and no outage is planned.'),
    finishedListCard(visit, await readFinished(visit)),
  ];
  return { title: TITLE, body };
}

export async function maintenancePage(visit: Visit): Promise<ConsolePage> {
  const { name = '' } = visit.params;
  const { maintenances = [], needs } = visit.overview;
  const row =
    maintenances.find((candidate) => candidate.run === name || candidate.name === name) ??
    listMaintenancesOf(name, visit.overview)[0] ??
    maintenances.find(({ hosts }) => Object.hasOwn(hosts, name));
  if (row === undefined) return finishedPage(visit, name);
  const title = titleOfMaintenance(row);
  const trail = link(MAINTENANCES_PATH, TITLE);
  const servers = await readServersOf(visit.control, row);
  const listedAt = await readServersTime(visit.control, row);
  const { left = [], others = [] } = Object.groupBy(servers, (server) =>
    mayStillRun(server) || isOff(server) ? 'left' : 'others',
  );
  const body = [
    heading(title, {
      trail,
      lead: onPage(describeMaintenanceState(row, visit.now.getTime()), visit),
      aside: buttons(maintenanceButtons(visit, row), whoMay(visit, { job: DRAIN_JOB })),
    }),
    needsSection(
      visit,
      needs.filter(({ run }) => run === row.run),
    ),
    datesCard(visit, row),
    hostsCard(visit, row, servers),
    serversCard(visit, row, { key: 'servers', title: 'Servers that are left', servers: left, listedAt }),
    serversCard(visit, row, { key: 'others', title: 'Other servers', servers: others, listedAt }),
  ];
  return { title, body };
}

/** A name or a hypervisor stands for its latest maintenance. */
async function finishedPage(visit: Visit, name: string): Promise<ConsolePage> {
  const row = (await readFinished(visit)).find(
    (one) => one.run === name || one.name === name || Object.hasOwn(one.hosts, name),
  );
  const title = titleOfMaintenance(row ?? { name });
  const trail = link(MAINTENANCES_PATH, TITLE);
  if (row === undefined)
    return { title, body: [heading(title, { trail }), empty(`No maintenance of ${name} is recorded.`)] };
  const lead = onPage(describeResult(row), visit);
  return { title, body: [heading(title, { trail, lead }), await finishedCards(visit, row)] };
}

function datesCard(visit: Visit, { outage, until, by, reason, run }: Maintenance): Html {
  const timeOf = (at: EpochMs | null | undefined) => at && capitalised(when(at, visit));
  const facts = definitions('pairs', {
    'No new servers from': timeOf(outage?.closeAt),
    'Shutdowns begin': timeOf(outage?.isFinal ? null : outage && findFirstStop(outage)),
    'Ready to be switched off': timeOf(outage?.from),
    End: timeOf(outage?.isFinal ? null : until),
    Requested: quoteReason(`by ${by}`, reason),
  });
  return card('Dates', facts, html`<small>${link(pathTo('runs', run), 'View the first run')}</small>`);
}

function hostsCard(visit: Visit, row: Maintenance, servers: readonly ServerInMaintenance[]): Html {
  const byHost = Map.groupBy(servers, ({ host }) => host);
  const hosts = Object.entries(row.hosts)
    .map(([name, host]) => ({ name, ...host, ...stageBadge(row, name, visit.now.getTime()) }))
    .toSorted((a, b) => byTone(a, b) || byName(a.name, b.name));
  const cells = (host: (typeof hosts)[number]): HtmlContent[] => [
    hypervisorLink(host.name),
    badge(host),
    describeServers(byHost.get(host.name) ?? []),
    (host.problem ?? host.dataLeft) &&
      richText(asSentence(joinClauses(host.problem, ...(host.dataLeft ?? []).map(describeData)))),
  ];
  const list = paged(visit, 'hosts', hosts, (page) =>
    table(['Hypervisor', 'State', 'Servers', 'Problem'], page.map(cells)),
  );
  return card(captioned('Hypervisors', hosts.length), list);
}

const SERVER_BADGES: Readonly<Record<ServerState, Badge>> = {
  failed: { tone: 'failed', word: 'did not start' },
  'left-to-you': { tone: 'needs', word: 'left to you' },
  'goes-off': { tone: 'waits', word: 'will go off' },
  restarts: { tone: 'waits', word: 'will move with a restart' },
  moves: { tone: 'next', word: 'will move' },
  'not-moved': { tone: 'next', word: 'not moved yet' },
  stopping: { tone: 'running', word: 'told to shut down' },
  crashed: { tone: 'needs', word: 'lost power' },
  off: { tone: 'maintenance', word: 'off' },
  'left-off': { tone: 'skipped', word: 'not started' },
  'was-off': { tone: 'skipped', word: 'already off' },
  started: { tone: 'done', word: 'running again' },
  'kept-running': { tone: 'done', word: 'kept running' },
  moved: { tone: 'done', word: 'moved' },
  deleted: { tone: 'fine', word: 'deleted' },
};

interface ServerList {
  /** The query parameter that pages through the list. */
  readonly key: string;
  readonly title: string;
  readonly servers: readonly ServerInMaintenance[];
  readonly listedAt: EpochMs;
}

function serversCard(
  visit: Visit,
  row: Maintenance,
  { key, title, servers, listedAt }: ServerList,
): HtmlContent {
  if (servers.length === 0) return undefined;
  const detailsOf = (server: ServerInMaintenance) =>
    onPage(describeServerState(server, row, visit.now.getTime()), visit);
  // Servers of which the same is true share a row.
  const alike = (server: ServerInMaintenance): string => `${server.state} ${detailsOf(server)}`;
  const cells = (group: readonly ServerInMaintenance[]): HtmlContent[] => [
    group.map((server, i) => [i > 0 && ', ', server.state === 'deleted' ? server.name : serverLink(server)]),
    hypervisorLinks([...new Set(group.map(({ host }) => host))].toSorted(byName)),
    badge(SERVER_BADGES[group[0]!.state]),
    [group.length > 1 && html`<small>Each of these:</small> `, detailsOf(group[0]!)],
  ];
  const sorted = servers.toSorted(
    (a, b) => byTone(SERVER_BADGES[a.state], SERVER_BADGES[b.state]) || byName(a.name, b.name),
  );
  const list = paged(visit, key, sorted, (page) =>
    table(['Servers', 'Hypervisors', 'State', 'Details'], [...Map.groupBy(page, alike).values()].map(cells)),
  );
  return card(captioned(title, `${servers.length}, ${asOf(visit, listedAt)}`), list);
}
