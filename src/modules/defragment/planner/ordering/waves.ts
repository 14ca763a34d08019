/** Groups moves into few and short waves. Execution follows `MoveOrder`, which may start moves earlier. */

import type { Random } from '../../../../common/random.ts';
import type { ConcurrencyLimits } from '../../move-order.ts';
import type { UnitMove } from '../moves.ts';
import { wavesBound } from './makespan.ts';
import { shortenOrder } from './shorten.ts';
import { type ScheduledMove, Timetable } from './timetable.ts';

export interface WavesInput {
  /** In a legal order. */
  readonly legs: readonly UnitMove[];
  /** Indices of the legs that must be complete before each leg starts. */
  readonly waits: readonly (readonly number[])[];
  readonly limits: ConcurrencyLimits;
  /** Predicted seconds of a migration, by server. */
  readonly seconds: (server: number) => number;
  readonly random: Random;
}

/**
 * Limits must be at least 1. Starts with the longest moves, each in the wave that it extends the least, so that moves of
 * similar length run together; then improves the waves. Servers of a unit move in the same or in consecutive waves.
 */
export function wavesOf({
  legs,
  waits,
  limits,
  seconds,
  random,
}: WavesInput): readonly (readonly ScheduledMove[])[] {
  const movesOf = legs.map((leg) => longestFirst(leg, seconds));
  const table = new Timetable(limits);
  const together = Math.min(limits.parallel, limits.outPerHypervisor, limits.inPerHypervisor);
  const ends = new Int32Array(legs.length);
  for (const i of urgentFirst(movesOf, waits)) {
    const earliest = waits[i]!.reduce((latest, before) => Math.max(latest, ends[before]! + 1), 0);
    ends[i] = place(table, movesOf[i]!, { earliest, together });
  }
  const isAwaited = new Set(waits.flat());
  const free = movesOf.flatMap((moves, i) =>
    moves.length === 1 && waits[i]!.length === 0 && !isAwaited.has(i) ? moves : [],
  );
  shortenOrder(table, free, { bound: wavesBound(movesOf.flat(), limits), random });
  return table.waves();
}

function longestFirst(
  { servers, from, to, cells }: UnitMove,
  seconds: (server: number) => number,
): ScheduledMove[] {
  return servers
    .map((server, i) => ({ server, from, to, cells: cells[i]!, seconds: seconds(server) }))
    .toSorted((a, b) => b.seconds - a.seconds);
}

/** A leg is as urgent as the longest leg that depends on it. Stable among equals. */
function urgentFirst(movesOf: readonly ScheduledMove[][], waits: readonly (readonly number[])[]): number[] {
  const urgency = Float64Array.from(movesOf, (moves) => moves[0]!.seconds);
  for (let i = waits.length - 1; i >= 0; i--)
    for (const before of waits[i]!) urgency[before] = Math.max(urgency[before]!, urgency[i]!);
  return [...urgency.keys()].toSorted((a, b) => urgency[b]! - urgency[a]! || a - b);
}

/** Inserts the moves of a leg, `together` per wave, where they add the least time. Returns the last wave used. */
function place(
  table: Timetable,
  moves: readonly ScheduledMove[],
  { earliest, together }: { readonly earliest: number; readonly together: number },
): number {
  const waveOf = (first: number, i: number) => first + Math.floor(i / together);
  let best = table.length;
  let least = Number.POSITIVE_INFINITY;
  for (
    let first = table.firstOpen(earliest);
    first <= Math.max(earliest, table.length) && least > 0;
    first++
  ) {
    const fits = moves.every(
      (move, i) =>
        i % together > 0 || table.hasPlace(waveOf(first, i), move, Math.min(together, moves.length - i)),
    );
    if (!fits) continue;
    const longer = moves.reduce(
      (sum, { seconds }, i) =>
        i % together === 0 ? sum + Math.max(0, seconds - table.secondsOf(waveOf(first, i))) : sum,
      0,
    );
    if (longer >= least) continue;
    best = first;
    least = longer;
  }
  for (const [i, move] of moves.entries()) table.add(waveOf(best, i), move);
  return waveOf(best, moves.length - 1);
}
