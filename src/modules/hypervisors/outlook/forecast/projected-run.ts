/** One projected run of a campaign: which hypervisors of its plan it reaches, and when each is back in service. */

import { findNextBatch, findStartable } from '../../planner/next-turns.ts';
import { batchesOf } from '../../planner/parallel/parallel-batches.ts';
import type { PlannedReboot } from '../../planner/reboot-plan.ts';
import {
  fitsWindow,
  type ProjectedDowntime,
  type ProjectedRun,
  projectDowntime,
} from './projected-downtime.ts';
import { projectParallelDrains } from './projected-parallel-drains.ts';

/**
 * Yields the downtimes in the order of their starts, and moves their servers in `run.load`. A batch is one hypervisor, or
 * several empty ones that reboot together. With parallel drains, the batches of several go first.
 */
export function* projectRun(
  order: readonly PlannedReboot[],
  run: ProjectedRun,
): Generator<ProjectedDowntime> {
  const batches = batchesOf(order, run.parallelEmpty);
  const isLeftToParallelDrains = (batch: readonly PlannedReboot[]) =>
    run.parallel.hypervisors > 1 && batch.length === 1;
  const notRebooted = new Set(run.notRebooted);

  let { start } = run;
  const fits = (planned: PlannedReboot): boolean => fitsWindow(run.predictSeconds(planned), start, run);
  const inTurn = batches.filter((batch) => !isLeftToParallelDrains(batch));
  const queue = new Set(inTurn.flat());
  for (;;) {
    const batch = findNextBatch(inTurn, findStartable(queue, fits));
    if (batch.length === 0) break;
    const downtimes = batch.map((planned) => projectDowntime(planned, start, run));
    for (const planned of batch) {
      queue.delete(planned);
      notRebooted.delete(planned.name);
      run.load.drain(planned.name, { pending: notRebooted });
    }
    start = Math.max(...downtimes.map(({ end }) => end));
    yield* downtimes;
  }
  yield* projectParallelDrains(batches.filter(isLeftToParallelDrains).flat(), { ...run, start, notRebooted });
}
