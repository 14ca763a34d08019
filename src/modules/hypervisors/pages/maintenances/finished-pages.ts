/** The page of a maintenance that is over, and the list of those. */

import { byName } from '../../../../common/names.ts';
import { quoteReason } from '../../../../common/text/no-reason.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import {
  type Badge,
  badge,
  capitalised,
  captioned,
  card,
  definitions,
  link,
  shortened,
  table,
  withDetail,
} from '../../../../core/console/parts/blocks.ts';
import { type Html, type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import { byTone } from '../../../../core/console/parts/icons.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import { paged } from '../../../../core/console/parts/lists.ts';
import { richText } from '../../../../core/console/parts/report-lines.ts';
import { onPage, when } from '../../../../core/console/parts/times.ts';
import type { Visit } from '../../../../core/console/visit.ts';
import {
  describeResult,
  type HostEnd,
  judgeHostEnd,
  judgeServerEnd,
  type ServerFate,
} from '../../outlook/maintenances/maintenance-result.ts';
import { FINISHED_MAINTENANCES, type FinishedMaintenance } from '../../tables/finished-maintenances.ts';
import { hypervisorLink, serverLink } from '../links.ts';
import { titleOfMaintenance } from './maintenance-cards.ts';
import { pathOfMaintenanceRun } from './maintenance-paths.ts';

/** The latest comes first. */
export async function readFinished({ control }: Visit): Promise<FinishedMaintenance[]> {
  return [...(await control.rows(FINISHED_MAINTENANCES)).values()].toSorted((a, b) => b.endedAt - a.endedAt);
}

export function finishedListCard(visit: Visit, rows: readonly FinishedMaintenance[]): HtmlContent {
  if (rows.length === 0) return undefined;
  const cells = (row: FinishedMaintenance): HtmlContent[] => [
    withDetail(
      link(pathOfMaintenanceRun(row.run), titleOfMaintenance(row)),
      capitalised(shortened(row.reason)),
    ),
    shortened(onPage(describeResult(row), visit), 400),
  ];
  const list = paged(visit, 'past', rows, (page) => table(['Maintenance', 'Result'], page.map(cells)));
  return card(captioned('Past maintenance', rows.length), list);
}

export async function finishedCards(visit: Visit, row: FinishedMaintenance): Promise<HtmlContent> {
  const { run, by, reason, since, outage, until, endedAt } = row;
  const timeOf = (at: EpochMs | null | undefined) => at && capitalised(when(at, visit));
  const facts = definitions('pairs', {
    Requested: `${timeOf(since)}, ${quoteReason(`by ${by}`, reason)}`,
    ...(outage?.isFinal
      ? { 'To be empty by': timeOf(outage.from) }
      : { 'Planned start': timeOf(outage?.from), 'Planned end': timeOf(until) }),
    Ended: timeOf(endedAt),
  });
  const hasRun = (await visit.engine.runs.state(run)) !== undefined;
  return [
    card('Dates', facts, hasRun && html`<small>${link(pathTo('runs', run), 'View the first run')}</small>`),
    hostsCard(visit, row),
    serversCard(visit, row),
  ];
}

const HOST_BADGES: Readonly<Record<HostEnd, Badge>> = {
  back: { tone: 'done', word: 'returned to service' },
  removed: { tone: 'done', word: 'removed' },
  'left-disabled': { tone: 'held', word: 'left disabled' },
  'called-off': { tone: 'skipped', word: 'called off' },
  'given-up': { tone: 'held', word: 'given up' },
};

function hostsCard(visit: Visit, row: FinishedMaintenance): Html {
  const hosts = Object.entries(row.hosts)
    .map(([name, host]) => ({ name, ...host, ...HOST_BADGES[judgeHostEnd(row, host)] }))
    .toSorted((a, b) => byTone(a, b) || byName(a.name, b.name));
  const cells = (host: (typeof hosts)[number]): HtmlContent[] => [
    hypervisorLink(host.name),
    badge(host),
    host.endedAt && when(host.endedAt, visit),
    host.outcome && richText(asSentence(host.outcome)),
  ];
  const list = paged(visit, 'hosts', hosts, (page) =>
    table(['Hypervisor', 'Result', 'When', 'Details'], page.map(cells)),
  );
  return card(captioned('Hypervisors', hosts.length), list);
}

const SERVER_BADGES: Readonly<Record<ServerFate, Badge>> = {
  failed: { tone: 'failed', word: 'did not start' },
  'left-off': { tone: 'skipped', word: 'not started' },
  started: { tone: 'done', word: 'started again' },
  moved: { tone: 'fine', word: 'moved' },
  deleted: { tone: 'fine', word: 'deleted' },
};

function serversCard(visit: Visit, row: FinishedMaintenance): HtmlContent {
  const servers = Object.entries(row.servers)
    .map(([id, server]) => ({ id, ...server, ...SERVER_BADGES[judgeServerEnd(server)] }))
    .toSorted((a, b) => byTone(a, b) || byName(a.name, b.name));
  if (servers.length === 0) return undefined;
  const cells = (server: (typeof servers)[number]): HtmlContent[] => {
    const { off, end } = server;
    const until = end?.kind === 'running' ? ` to ${when(end.at, visit)}` : '';
    const downtime =
      off?.kind === 'stopped' ? `It was off from ${when(off.at, visit)}${until}.` : 'It lost power.';
    return [
      end?.kind === 'deleted' ? server.name : serverLink(server),
      hypervisorLink(server.host),
      badge(server),
      [off && downtime, end && 'why' in end && asSentence(end.why)].filter(Boolean).join(' '),
    ];
  };
  const list = paged(visit, 'servers', servers, (page) =>
    table(['Server', 'Hypervisor', 'Result', 'Details'], page.map(cells)),
  );
  return card(captioned('Servers', servers.length), list);
}
