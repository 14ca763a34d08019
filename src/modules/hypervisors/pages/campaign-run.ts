/** What the page of a campaign's run shows: a link to its night, its progress, and a request to stop. */

import { isInTree } from '../../../common/run-names.ts';
import { quoteReason } from '../../../common/text/no-reason.ts';
import type { RunView } from '../../../core/console/console-module.ts';
import { type BadgeCount, countBadges } from '../../../core/console/parts/blocks.ts';
import type { RunBrief } from '../../../core/engine/runs/runs.ts';
import { nightOf } from '../tables/nights.ts';
import { STOP_REQUESTS } from '../tables/stop-requests.ts';
import { type FleetTile, fleetTiles } from './fleet-tiles.ts';
import { nightLink } from './links.ts';

export const CAMPAIGN_VIEW: RunView = {
  async sections({ zone }, { acting }, journal) {
    const plannedAt = journal.find(({ key }) => key === 'plan')?.startedAt;
    return { trail: acting && plannedAt && nightLink(nightOf(plannedAt, zone)) };
  },
  progress: (run, overview) => campaignProgress(run, fleetTiles(overview)),
  async stopRequest({ control }, { id }) {
    const request = await control.row(STOP_REQUESTS, id);
    return (
      request &&
      `This campaign will stop after the current hypervisor. ${quoteReason(`${request.by} asked for that`, request.why)}.`
    );
  },
};

/** Counts the hypervisors of a running campaign by their state, for its progress bar. */
export function campaignProgress(
  { id, progress }: Pick<RunBrief, 'id' | 'progress'>,
  fleet: readonly Pick<FleetTile, 'run' | 'state' | 'tone' | 'word'>[],
): BadgeCount[] {
  const { done: countedAsDone = 0, total = 0 } = progress ?? {};
  // The fleet has the most urgent state first, and the bar has it last.
  const touched = fleet.filter(({ run }) => isInTree(run, id)).toReversed();
  const inProgress = touched.filter(({ state }) => state === 'in-progress');
  const ended = touched.filter(({ state }) => state !== 'in-progress');
  // The campaign also counts the hypervisors that were not rebooted, whose tiles do not name it. Its count can be too
  // low, because it grows a moment after a hypervisor's own run has ended.
  const notRebootedCount = Math.max(0, countedAsDone - ended.length);
  const remainingCount = Math.max(0, total - ended.length - notRebootedCount - inProgress.length);
  return [
    ...countBadges(ended.map((tile) => (tile.tone === 'done' ? { ...tile, word: 'done' } : tile))),
    { tone: 'held', word: 'left out', count: notRebootedCount },
    ...countBadges(inProgress),
    { tone: 'next', word: 'remaining', count: remainingCount },
  ];
}
