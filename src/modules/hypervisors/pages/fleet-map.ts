/** The map of the fleet by zone and aggregate, with the state and the memory use of each hypervisor. */

import { formatCount } from '../../../common/format.ts';
import { byName, shortName } from '../../../common/names.ts';
import { badge, capitalised, card, link } from '../../../core/console/parts/blocks.ts';
import { percent } from '../../../core/console/parts/charts.ts';
import { type Html, html } from '../../../core/console/parts/html.ts';
import { pathTo, withQuery } from '../../../core/console/parts/links.ts';
import type { Visit } from '../../../core/console/visit.ts';
import { isRunning } from '../harm/crashed-machines/judge-machines.ts';
import type { HypervisorStatus } from '../outlook/fleet/hypervisor-status.ts';
import { HYPERVISOR_LOADS, type HypervisorLoad, SERVER_LISTS, type StoredServer } from '../tables/servers.ts';
import { type FleetTile, MAX_TILES } from './fleet-tiles.ts';

/** Smaller aggregates get no group of their own. */
const MIN_GROUP_SIZE = 3;
const UNKNOWN_USAGE = 'Usage unknown';
const CELLS_PER_LINE = 25;
/** The size of a cell in pixels, and the distances from one cell to the next. */
const CELL = { width: 16, height: 24, stepX: 19, stepY: 27 };

/** `load` is absent until a job has read the cloud. */
type LoadedTile = FleetTile & {
  readonly load?: HypervisorLoad | undefined;
  /** Is shown in place of the load during a maintenance. */
  readonly usage?: string | undefined;
};

export async function withLoads({ control }: Visit, tiles: readonly FleetTile[]): Promise<LoadedTile[]> {
  const loads = await control.rows(HYPERVISOR_LOADS);
  return Promise.all(
    tiles.map(async (tile) => {
      const servers =
        tile.label === 'in-maintenance' ? await control.row(SERVER_LISTS, tile.name) : undefined;
      return { ...tile, load: loads.get(tile.name), usage: servers && describeUsage(servers) };
    }),
  );
}

function describeUsage(servers: readonly StoredServer[]): string {
  const running = servers.filter(isRunning).length;
  if (running > 0) return `${formatCount(running, 'server is', 'servers are')} still running`;
  return servers.length > 0 ? `${formatCount(servers.length, 'server is', 'servers are')} off` : 'No servers';
}

/** The share of their memory that is in use, as in `55%`. Undefined unless the load of each is known. */
export function memoryUse(tiles: readonly LoadedTile[]): string | undefined {
  const loads = tiles.flatMap(({ load }) => load ?? []);
  const sum = (part: 'used' | 'capacity'): number =>
    loads.reduce((total, load) => total + load[part].ramMb, 0);
  if (loads.length < tiles.length || sum('capacity') === 0) return undefined;
  return `${Math.round((100 * sum('used')) / sum('capacity'))}%`;
}

export function countPatchedTiles(tiles: readonly FleetTile[]): number {
  return tiles.filter(({ patched }) => patched).length;
}

/** The whole `fleet` determines the groups, so that they do not change with a filter. */
export function fleetMap(tiles: readonly LoadedTile[], fleet: readonly FleetTile[]): Html {
  const findAggregate = createAggregateFinder(fleet);
  const sorted = tiles.toSorted((a, b) => byName(a.name, b.name));
  const zones = groupTiles(sorted, ({ zone }) => zone ?? '').map(([zone, members]) => {
    const groups = groupTiles(members, findAggregate);
    return card(
      zone === '' ? 'No zone' : `Zone ${zone}`,
      tiles.length > MAX_TILES ? drawStrips(zone, groups) : drawCabinets(groups),
      summarize(members),
    );
  });
  return html`<div class="zones">${zones}</div>`;
}

/** A hypervisor appears in each of its aggregates. */
export function aggregateMap({ query }: Visit, tiles: readonly LoadedTile[]): Html {
  const sorted = tiles.toSorted((a, b) => byName(a.name, b.name));
  const memberships = sorted.flatMap((tile) =>
    (tile.aggregates.length === 0 ? [''] : tile.aggregates).map((aggregate) => ({ aggregate, tile })),
  );
  const groups = [...Map.groupBy(memberships, ({ aggregate }) => aggregate)]
    .map(([name, members]): TileGroup => [name, members.map(({ tile }) => tile)])
    .toSorted(([a], [b]) => Number(a === '') - Number(b === '') || byName(a, b));
  if (tiles.length > MAX_TILES)
    return card('Aggregates', drawStrips(query.zone ?? '', groups), summarize(tiles));
  const cards = groups.map(([name, members]) =>
    card(
      name === '' ? 'No aggregate' : aggregateLink(name),
      drawCabinets([[name, members]]),
      summarize(members),
    ),
  );
  return html`<div class="zones">${cards}</div>`;
}

function aggregateLink(aggregate: string): Html {
  return link(withQuery('/hypervisors', { aggregate }), aggregate);
}

function summarize(tiles: readonly LoadedTile[]): Html {
  const memory = memoryUse(tiles);
  return html`<small>${countPatchedTiles(tiles)} of ${tiles.length} are patched${memory && `, and ${memory} of the memory is in use`}.</small>`;
}

type TileGroup = readonly [name: string, tiles: readonly LoadedTile[]];

function groupTiles(tiles: readonly LoadedTile[], findGroup: (tile: LoadedTile) => string): TileGroup[] {
  return [...Map.groupBy(tiles, findGroup)].toSorted(([a], [b]) => byName(a, b));
}

/** A small fleet gets a column for each aggregate, with a box for each hypervisor. */
function drawCabinets(groups: readonly TileGroup[]): Html {
  const cabinets = groups.map(([aggregate, tiles]) => {
    const title =
      groups.length > 1 && html`<h3>${aggregate === '' ? 'Others' : aggregateLink(aggregate)}</h3>`;
    return html`<div>${title}<ul>${tiles.map(drawBox)}</ul></div>`;
  });
  return html`<div class="cabinets">${cabinets}</div>`;
}

/** A large fleet gets a strip for each aggregate, with a small cell for each hypervisor. */
function drawStrips(zone: string, groups: readonly TileGroup[]): Html {
  return html`<ul class="strips">${groups.map(([aggregate, tiles]) => drawStrip({ zone, aggregate }, tiles))}</ul>`;
}

/** Returns a function that finds a hypervisor's smallest aggregate, which is usually its rack. Its result may be empty. */
export function createAggregateFinder(
  fleet: readonly HypervisorStatus[],
): (hypervisor: HypervisorStatus) => string {
  const members = Map.groupBy(
    fleet.flatMap(({ aggregates }) => aggregates),
    (name) => name,
  );
  const countMembers = (name: string): number => members.get(name)?.length ?? 0;
  return ({ aggregates }) =>
    aggregates
      .filter((name) => countMembers(name) >= MIN_GROUP_SIZE)
      .toSorted((a, b) => countMembers(a) - countMembers(b))[0] ?? '';
}

function drawBox(tile: LoadedTile): Html {
  const { name, tone, load } = tile;
  const usage =
    load && tile.usage === undefined
      ? html`<small>${capitalised(formatCount(load.servers, 'server'))}</small>
      <svg class="meter" aria-hidden="true"><rect width="${percent(load.used.ramMb, load.capacity.ramMb)}" height="100%"/></svg>
      <small>${memoryUse([tile])}<span class="unseen"> of the memory is in use</span></small>`
      : html`<small class="wide">${tile.usage ?? UNKNOWN_USAGE}</small>`;
  return html`<li><a class="unit is-${tone}" href="${pathTo('hypervisors', name)}"><b>${shortName(name)}</b>${badge(tile)}${usage}</a></li>`;
}

function drawStrip(place: { zone: string; aggregate: string }, tiles: readonly LoadedTile[]): Html {
  const height = CELL.stepY * Math.ceil(tiles.length / CELLS_PER_LINE);
  return html`<li><a href="${withQuery('/hypervisors', place)}"><b>${place.aggregate || 'Others'}</b>
    <svg viewBox="0 0 ${CELL.stepX * CELLS_PER_LINE} ${height}" aria-hidden="true">${tiles.map(drawCell)}</svg>
    <small>${countPatchedTiles(tiles)}/${tiles.length}<span class="unseen"> patched</span></small></a></li>`;
}

/** The cell is filled from the bottom to show the hypervisor's memory use. */
function drawCell({ name, tone, word, load }: LoadedTile, index: number): Html {
  const { width, height, stepX, stepY } = CELL;
  const share = load === undefined ? 0 : Math.min(1, load.used.ramMb / (load.capacity.ramMb || 1));
  const level = Math.round(height * share);
  const x = 1 + stepX * (index % CELLS_PER_LINE);
  const y = 1 + stepY * Math.floor(index / CELLS_PER_LINE);
  const frame = html`<rect width="${width}" height="${height}" rx="2"/>`;
  const filling = html`<rect class="level" y="${height - level}" width="${width}" height="${level}"/>`;
  const icon = tone !== 'fine' && html`<use href="#i-${tone}" x="2" y="6" width="12" height="12"/>`;
  return html`<g class="cell ${tone}" transform="translate(${x} ${y})"><title>${name}: ${word}</title>${frame}${filling}${icon}</g>`;
}
