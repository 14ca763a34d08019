/** The fleet as a map and as a list, as jobs last saw it, with what is left of the reboot campaign. */

import { formatCount } from '../../../common/format.ts';
import { byName } from '../../../common/names.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { confirmButton, instantButton } from '../../../core/console/parts/actions.ts';
import {
  badge,
  buttons,
  capitalised,
  card,
  countBadges,
  definitions,
  empty,
  heading,
  itemList,
  link,
  remark,
  shortened,
  table,
} from '../../../core/console/parts/blocks.ts';
import { type Html, type HtmlContent, html } from '../../../core/console/parts/html.ts';
import { icon } from '../../../core/console/parts/icons.ts';
import { pathTo } from '../../../core/console/parts/links.ts';
import { chips, hereWith, paged } from '../../../core/console/parts/lists.ts';
import { needsSection } from '../../../core/console/parts/need-cards.ts';
import { reportDetails } from '../../../core/console/parts/report.ts';
import { richText } from '../../../core/console/parts/report-lines.ts';
import { when } from '../../../core/console/parts/times.ts';
import type { ConsolePage, Visit } from '../../../core/console/visit.ts';
import { readListTime } from '../actions/list-age.ts';
import { readLatestDefragmentation } from '../campaign/reports/night-summary.ts';
import { HYPERVISOR_COLUMNS } from '../hypervisor-columns.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import { compareReleases } from '../names/kernel-releases.ts';
import { labelStoredKind } from '../outlook/fleet/kind-labels.ts';
import { describeRepositoryDates } from './deadlines/repository-dates.ts';
import { defragmentationCard } from './defragmentation.ts';
import { aggregateMap, countPatchedTiles, fleetMap, memoryUse, withLoads } from './fleet-map.ts';
import { type FleetTile, fleetTiles, MAX_TILES } from './fleet-tiles.ts';
import { asOf, lateLookWarning } from './list-age.ts';
import { maintenancesCard, planOutageButton } from './maintenances/maintenance-cards.ts';

const MAX_FORECAST_SECTIONS = 3;

/** Bookmarks may still filter by these names of states. */
const EARLIER_NAMES: Readonly<Record<string, string>> = {
  'to reboot': 'needs reboot',
  'not known': 'unknown',
  'up to date': 'patched',
  rebooted: 'patched',
  claimed: 'skipped',
};

/** The tiles are already sorted by state. */
const ORDERS = new Map<string, (a: FleetTile, b: FleetTile) => number>([
  ['state', () => 0],
  ['name', (a, b) => byName(a.name, b.name)],
  ['servers', (a, b) => (b.servers ?? 0) - (a.servers ?? 0)],
  ['kernel', (a, b) => compareReleases(a.kernel ?? '', b.kernel ?? '')],
]);

export async function hypervisorsPage(visit: Visit): Promise<ConsolePage> {
  const title = 'Hypervisors';
  const { state, zone, aggregate, kind } = visit.query;
  const fleet = await withLoads(visit, fleetTiles(visit.overview));
  const refreshButton =
    visit.engine.jobs.has(CAMPAIGN_JOB) &&
    instantButton(visit, {
      form: 'refresh',
      label: 'Refresh with a dry run',
      subject: { job: CAMPAIGN_JOB },
    });
  if (fleet[0] === undefined)
    return {
      title,
      body: [
        heading(title),
        empty(
          'No hypervisors have been found yet.',
          `They will appear after the first run of ${CAMPAIGN_JOB} or audit-cloud. A dry run is enough.`,
          refreshButton,
        ),
      ],
    };

  const chosenGroup =
    aggregate ?? zone ?? (kind && `the kind "${labelStoredKind(kind, visit.overview.observed)}"`);
  const tilesInGroup = fleet.filter(
    (tile) =>
      (!zone || tile.zone === zone) &&
      (!aggregate || tile.aggregates.includes(aggregate)) &&
      (!kind || visit.overview.observed.get(tile.name)?.seen.kind === kind),
  );
  const wantedState = state && (EARLIER_NAMES[state] ?? state);
  const shown = wantedState ? filterByState(tilesInGroup, wantedState) : tilesInGroup;
  const runs = new Set(tilesInGroup.flatMap(({ run }) => run ?? []));
  const updatedAt = fleet.find(({ load }) => load)?.load?.at ?? fleet[0].seenAt;
  const listedAt = await readListTime(visit.control, fleet[0].name);
  const facts = definitions('facts', {
    [listedAt === undefined ? 'Servers' : `Servers ${asOf(visit, listedAt)}`]: countServers(tilesInGroup),
    'Memory in use': memoryUse(tilesInGroup),
    Updated: capitalised(when(updatedAt, visit)),
  });
  const defragmentation =
    chosenGroup === undefined ? await readLatestDefragmentation(visit.control) : undefined;
  const requestButton = confirmButton(visit, {
    form: 'request-reboot',
    label: 'Request reboots',
    subject: aggregate ? { aggregate } : {},
  });
  const body = [
    heading(title, {
      lead: html`${countLine(tilesInGroup, chosenGroup)} ${describeRepositoryDates(tilesInGroup, visit.overview)}`,
      trail: chosenGroup && link('/hypervisors', 'All hypervisors'),
      aside: [facts, buttons(requestButton, planOutageButton(visit, aggregate), refreshButton)],
    }),
    lateLookWarning(visit, listedAt),
    needsSection(
      visit,
      visit.overview.needs.filter(({ run = '' }) => runs.has(run)),
    ),
    maintenancesCard(
      visit,
      visit.overview.maintenances?.filter(({ hosts }) => tilesInGroup.some(({ name }) => name in hosts)),
    ),
    html`<div class="tools apart">${stateChips(visit, tilesInGroup)}${groupChips(visit, fleet)}</div>`,
    shown.length > MAX_TILES &&
      html`<p class="quiet">Each cell is a hypervisor, filled to show its memory use. Select a row to list its hypervisors.</p>`,
    shown.length === 0 ? empty('No hypervisors match the filter.') : drawMap(visit, shown, fleet),
    shown.length > 0 && listCard(visit, shown),
    html`<div class="zones">${forecastCard(visit)}${kernelsCard(visit, tilesInGroup)}</div>`,
    defragmentation && defragmentationCard(visit, defragmentation.entry),
  ];
  return { title, body };
}

function countLine(tiles: readonly FleetTile[], group: string | undefined): Html {
  if (tiles.length === 0) return html`<strong>There are no hypervisors in ${group}.</strong>`;
  const count = `${countPatchedTiles(tiles)} of ${formatCount(tiles.length, 'hypervisor')}`;
  return html`<strong>${count}${group && ` in ${group}`} ${tiles.length === 1 ? 'is' : 'are'} patched.</strong>`;
}

/** A patched hypervisor counts as such even if its tile shows another state, such as disabled. */
function filterByState<Tile extends FleetTile>(tiles: readonly Tile[], state: string): Tile[] {
  return tiles.filter(({ word, patched }) => (state === 'patched' ? patched : word === state));
}

/** The filters by state, each with its count. */
function stateChips(visit: Visit, tiles: readonly FleetTile[]): HtmlContent {
  const states = countBadges(tiles).map(
    ({ tone, word }) =>
      [word, html`${icon(tone)} ${capitalised(word)} <b>${filterByState(tiles, word).length}</b>`] as const,
  );
  return chips(visit, 'state', [['', html`All <b>${tiles.length}</b>`], ...states]);
}

function groupChips(visit: Visit, fleet: readonly FleetTile[]): HtmlContent {
  const groupings = [
    ['', 'By zone'],
    ['aggregate', 'By aggregate'],
  ] as const;
  return fleet.some(({ aggregates }) => aggregates.length > 0) && chips(visit, 'by', groupings, 'Grouping');
}

function drawMap(visit: Visit, tiles: readonly FleetTile[], fleet: readonly FleetTile[]): Html {
  return visit.query.by === 'aggregate' ? aggregateMap(visit, tiles) : fleetMap(tiles, fleet);
}

/** Returns undefined unless the count of every hypervisor is known. */
function countServers(tiles: readonly FleetTile[]): string | undefined {
  if (tiles.some(({ servers }) => servers === undefined)) return undefined;
  return tiles.reduce((sum, { servers = 0 }) => sum + servers, 0).toLocaleString('en');
}

function forecastCard(visit: Visit): Html {
  const { forecast } = visit.overview;
  if (forecast === undefined)
    return card(
      'Forecast',
      remark('There is no forecast yet. Nightshift makes one with each campaign and each dry run.'),
    );
  const { headline, sections } = forecast;
  const content = [
    html`<p class="body"><strong>${headline}</strong> ${link('/nights', 'View the plan for each night')}</p>`,
    reportDetails(visit, { sections: sections.slice(0, MAX_FORECAST_SECTIONS) }),
    sections.length > MAX_FORECAST_SECTIONS &&
      remark(html`To see the whole forecast, run <code>nightshift forecast</code>.`),
  ];
  return card('Forecast', content, html`<small>Updated ${when(forecast.at, visit)}</small>`);
}

function kernelsCard(visit: Visit, tiles: readonly FleetTile[]): Html {
  const kernels = [...Map.groupBy(tiles, ({ kernel }) => kernel ?? '')].toSorted(([a], [b]) =>
    compareReleases(b, a),
  );
  const items = kernels.map(([kernel, members]) => ({
    name: kernel || 'Unknown',
    aside: formatCount(members.length, 'hypervisor'),
    detail: kernel && confirmButton(visit, { form: 'go-back', label: 'Go back', subject: { kernel } }),
  }));
  return card('Running kernels', itemList(items));
}

/** The columns that the console shows as more than text. */
const RICH_CELLS: Readonly<Record<string, (tile: FleetTile) => HtmlContent>> = {
  hypervisor: ({ name }) => link(pathTo('hypervisors', name), name),
  state: badge,
  why: ({ why }) => richText(asSentence(shortened(why))),
};

/** The list stays folded until the visitor filters, sorts or pages. */
function listCard(visit: Visit, tiles: readonly FleetTile[]): Html {
  const { sort = 'state' } = visit.query;
  const row = (tile: FleetTile): HtmlContent[] =>
    Object.entries(HYPERVISOR_COLUMNS).map(
      ([title, valueOf]) => (RICH_CELLS[title] ?? valueOf)(tile) ?? 'Unknown',
    );
  const sorted = tiles.toSorted(ORDERS.get(sort) ?? ORDERS.get('state'));
  const list = paged(visit, 'from', sorted, (page) =>
    table(Object.keys(HYPERVISOR_COLUMNS).map(capitalised), page.map(row)),
  );
  const orders = [...ORDERS.keys()].map((key) =>
    key === sort ? html`<b>${key}</b>` : link(`${hereWith(visit, { sort: key, from: '' })}#list`, key),
  );
  const isOpen = Object.keys(visit.query).some((name) => name !== 'by');
  return html`<details class="card" id="list"${isOpen && ' open'}><summary>Show the map as a table</summary>
    <p class="body tools">Sort by ${orders}</p>${list}</details>`;
}
