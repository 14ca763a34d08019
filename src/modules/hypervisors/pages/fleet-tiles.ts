/** Hypervisors with the badge of their state, and as small tiles for the start page. */
import { byName, shortName } from '../../../common/names.ts';
import type { Overview } from '../../../core/console/overview.ts';
import type { Badge } from '../../../core/console/parts/blocks.ts';
import { type Html, html } from '../../../core/console/parts/html.ts';
import { byTone, icon, type Tone } from '../../../core/console/parts/icons.ts';
import { pathTo } from '../../../core/console/parts/links.ts';
import { runBadge, runLine } from '../../../core/console/parts/run-labels.ts';
import {
  displayedLabel,
  type HypervisorStatus,
  isShownAsPlanned,
  stateName,
} from '../outlook/fleet/hypervisor-status.ts';

/** Larger fleets are drawn more densely. */
export const MAX_TILES = 60;

export type FleetTile = HypervisorStatus & Badge;

const TONES: Readonly<Record<HypervisorStatus['label'], Tone>> = {
  failed: 'failed',
  down: 'failed',
  unknown: 'held',
  'in-progress': 'running',
  'in-maintenance': 'maintenance',
  blocked: 'blocked',
  skipped: 'skipped',
  disabled: 'held',
  'needs-reboot': 'next',
  rebooted: 'done',
  'needs-update': 'waits',
  'up-to-date': 'done',
};

/** The most urgent tile comes first. If a hypervisor's run is waiting, its tile says what for. */
export function fleetTiles({
  hypervisors,
  open: openRuns,
}: Pick<Overview, 'hypervisors' | 'open'>): FleetTile[] {
  return hypervisors.map((hypervisor) => toTile(hypervisor, openRuns)).toSorted(byTone);
}

function toTile(hypervisor: HypervisorStatus, openRuns: Overview['open']): FleetTile {
  const tone = isShownAsPlanned(hypervisor) ? 'waits' : TONES[displayedLabel(hypervisor)];
  const stateBadge: Badge = { tone, word: stateName(hypervisor) };
  const run = openRuns.get(hypervisor.run ?? '');
  if (hypervisor.label !== 'in-progress' || !run?.waiting) return { ...hypervisor, ...stateBadge };
  const runNeedsAttention = runBadge(run).tone === 'needs';
  const badge = runNeedsAttention ? runBadge(run) : stateBadge;
  return { ...hypervisor, tone: badge.tone, word: badge.word, why: runLine(run) };
}

export function tileGrid(tiles: readonly FleetTile[]): Html {
  const items = tiles
    .toSorted((a, b) => byName(a.name, b.name))
    .map(
      ({ name, tone, word }) =>
        html`<li><a class="tile ${tone}" href="${pathTo('hypervisors', name)}"><span>${shortName(name)}</span>${icon(tone)}<span class="unseen">${word}</span></a></li>`,
    );
  return html`<ul class="fleet">${items}</ul>`;
}
