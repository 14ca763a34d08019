/** Counts the hypervisors of a running campaign by their state, for its progress bar. */
import { isInTree } from '../../../common/run-names.ts';
import { type BadgeCount, countBadges } from '../../../core/console/parts/blocks.ts';
import type { RunBrief } from '../../../core/engine/runs/runs.ts';
import type { FleetTile } from './fleet-tiles.ts';

export function campaignProgress(
  { id, progress }: Pick<RunBrief, 'id' | 'progress'>,
  fleet: readonly Pick<FleetTile, 'run' | 'state' | 'tone' | 'word'>[],
): BadgeCount[] {
  const { done = 0, total = 0 } = progress ?? {};
  // The fleet has the most urgent state first, and the bar has it last.
  const touched = fleet.filter(({ run }) => isInTree(run, id)).toReversed();
  const inProgress = touched.filter(({ state }) => state === 'in-progress');
  const ended = touched.filter(({ state }) => state !== 'in-progress');
  // `done` also counts the hypervisors that were not rebooted, whose tiles do not name this campaign. It can be too
  // low, because the campaign counts a hypervisor a moment after the hypervisor's own run has ended.
  const notRebootedCount = Math.max(0, done - ended.length);
  const remainingCount = Math.max(0, total - ended.length - notRebootedCount - inProgress.length);
  return [
    ...countBadges(ended),
    { tone: 'held', word: 'not rebooted', count: notRebootedCount },
    ...countBadges(inProgress),
    { tone: 'next', word: 'remaining', count: remainingCount },
  ];
}
