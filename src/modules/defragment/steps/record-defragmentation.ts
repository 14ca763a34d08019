/** Writes the record of a night's defragmentation. */
import type { Context } from '../../../core/context.ts';
import { tryStep } from '../../../core/steps/try-step.ts';
import {
  hasMoved,
  type JournaledMove,
  listMovesIn,
  toMoveSpans,
} from '../../hypervisors/tables/journaled-moves.ts';
import { type MemoryChange, nightOf } from '../../hypervisors/tables/nights.ts';
import {
  addNightEntry,
  beganByDay,
  NIGHT_RECORD_STEP,
} from '../../hypervisors/tables/steps/add-night-entry.ts';
import { refreshServers } from '../../hypervisors/tables/steps/record-servers.ts';
import type { Fleet } from '../../openstack/fleet/cloud.ts';

export async function recordDefragmentation(
  ctx: Context<unknown>,
  emptied: readonly string[],
): Promise<void> {
  await tryStep(() =>
    ctx.step(
      'save the night',
      { ...NIGHT_RECORD_STEP, label: 'Save the record of the night' },
      async (scope) => {
        const moves = listMovesIn(scope.journal(), { isDrainOver: true });
        if (moves[0]?.from === undefined) return;
        const fleet = await refreshServers(ctx, scope);
        await addNightEntry(scope, nightOf(moves[0].from, ctx.zone), {
          kind: 'defragment',
          run: ctx.runId,
          isByDay: beganByDay(ctx, Date.parse(moves[0].from)),
          emptied,
          moves: toMoveSpans(moves),
          memory: fleet === undefined ? [] : memoryChanges(fleet, moves),
        });
      },
    ),
  );
}

function memoryChanges({ hypervisors }: Fleet, moves: readonly JournaledMove[]): MemoryChange[] {
  const moved = moves.filter(({ outcome }) => hasMoved(outcome));
  const arrivals = Map.groupBy(moved, ({ destination }) => destination);
  const departures = Map.groupBy(moved, ({ source }) => source);
  const total = (some: readonly JournaledMove[] = []) => ({
    servers: some.length,
    mb: some.reduce((sum, { ramMb = 0 }) => sum + ramMb, 0),
  });
  return hypervisors
    .filter(({ name }) => arrivals.has(name) || departures.has(name))
    .map(({ name, capacity, used }) => ({
      name,
      capacityMb: capacity.ramMb,
      afterMb: used.ramMb,
      arrived: total(arrivals.get(name)),
      departed: total(departures.get(name)),
    }));
}
