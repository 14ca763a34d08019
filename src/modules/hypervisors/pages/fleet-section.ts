/** The hypervisors on the start page: a tile for each, and a bar with the share of each state. */

import { formatCount, formatList } from '../../../common/format.ts';
import { byName } from '../../../common/names.ts';
import { type BadgeCount, card, countBadges, link, shareBar } from '../../../core/console/parts/blocks.ts';
import { type Html, type HtmlContent, html } from '../../../core/console/parts/html.ts';
import { countPatchedTiles } from './fleet-map.ts';
import { type FleetTile, MAX_TILES, tileGrid } from './fleet-tiles.ts';

const DOTS_PER_LINE = 50;

export function fleetCard(tiles: readonly FleetTile[]): HtmlContent {
  if (tiles.length === 0) return undefined;
  const map = tiles.length <= MAX_TILES ? tileGrid(tiles) : dotGrid(tiles);
  const shares = countBadges(tiles).map(withPluralVerb);
  const bar = shareBar(
    shares,
    shares.filter(({ word }) => word !== 'patched'),
  );
  return card(
    html`Hypervisors <small>${tiles.length}</small>`,
    html`<div class="body section">${map}${bar}${describePatched(tiles)}</div>`,
    link('/hypervisors', 'View the map'),
  );
}

/** Not a part of the legend, because a patched hypervisor can be in another state too. */
function describePatched(tiles: readonly FleetTile[]): HtmlContent {
  const total = countPatchedTiles(tiles);
  const others = countBadges(tiles.filter(({ patched, word }) => patched && word !== 'patched'));
  const including = formatList(others.map(({ count, word }) => `${count} ${word}`));
  return (
    total > 0 &&
    html`<small>${formatCount(total, 'is', 'are')} patched${others.length > 0 && `, including ${including}`}.</small>`
  );
}

/** The legend of the bar has the same in words. */
function dotGrid(tiles: readonly FleetTile[]): Html {
  const dots = tiles
    .toSorted((a, b) => byName(a.name, b.name))
    .map(
      ({ tone }, i) =>
        html`<rect class="${tone}" x="${10 * (i % DOTS_PER_LINE)}" y="${10 * Math.floor(i / DOTS_PER_LINE)}" width="10" height="10"/>`,
    );
  const height = 10 * Math.ceil(tiles.length / DOTS_PER_LINE);
  return html`<svg class="parts dotted" viewBox="0 0 ${10 * DOTS_PER_LINE} ${height}" aria-hidden="true">${dots}</svg>`;
}

function withPluralVerb(share: BadgeCount): BadgeCount {
  return share.count > 1 ? { ...share, word: share.word.replace(/^needs /, 'need ') } : share;
}
