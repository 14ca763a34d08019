/** The hypervisors on the start page: a tile for each, and a bar with the share of each state. */

import { type BadgeCount, countBadges, shareBar } from '../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../core/console/parts/html.ts';
import type { FleetView } from '../outlook/fleet/fleet-view.ts';
import { type FleetTile, MAX_TILES, tileGrid } from './fleet-tiles.ts';

const PATCHED = { tone: 'fine', word: 'patched' } as const;

export function fleetSection(tiles: readonly FleetTile[], { rule }: FleetView): HtmlContent {
  if (tiles.length === 0) return undefined;
  const badges = tiles.map((tile) => (tile.label === 'rebooted' && tile.patched ? PATCHED : tile));
  const counts = countBadges(badges).map(withPluralVerb);
  // The standing rule says how many are patched, and a second count would look like a contradiction.
  const inLegend = rule ? counts.filter(({ word }) => word !== PATCHED.word) : counts;
  return html`<section class="section">
    <h2><a class="plain" href="/hypervisors">Hypervisors</a> <small>${tiles.length}</small></h2>
    ${tiles.length <= MAX_TILES && tileGrid(tiles)}${shareBar(counts, inLegend)}
  </section>`;
}

function withPluralVerb(share: BadgeCount): BadgeCount {
  const needsReboot = share.tone === 'next';
  return needsReboot && share.count > 1 ? { ...share, word: 'need a reboot' } : share;
}
