/** Shortens the waves of a timetable by repeatedly refilling some of them. */
import { pickIndex, type Random } from '../../../../common/random.ts';
import type { ScheduledMove, Timetable } from './timetable.ts';

/** Maximum number of rounds, and of positions tried, so that long plans take no longer than short ones. */
const ROUNDS = 2000;
const LOOKS = 3_000_000;
/** Stops when the duration is this close to the lower bound. */
const NEAR = 1.005;
/** Randomization, so that rounds differ: error added to the duration of moves, and share of positions skipped. */
const BLUR_SECONDS = 10;
const PASSED_OVER = 0.05;

/**
 * Removes the moves of some waves and reinserts them, the longest first, where they add the least time. Keeps the result
 * if it is no worse. Changes only the given moves, which must have no dependencies in either direction.
 */
export function shortenOrder(
  table: Timetable,
  moves: readonly ScheduledMove[],
  { bound, random }: { readonly bound: number; readonly random: Random },
): void {
  const isFree = new Set(moves);
  let looks = LOOKS;
  for (let round = 0; round < ROUNDS && looks > 0 && table.seconds > bound * NEAR; round++) {
    const taken = someWaves(table.length, random).flatMap((wave) =>
      table.movesOf(wave).flatMap((move) => (isFree.has(move) ? { move, wave } : [])),
    );
    looks -= taken.length * table.length;
    const before = table.seconds;
    for (const { move } of taken) table.remove(move);
    if (fill(table, blurred(taken, random), random) && table.seconds <= before) continue;
    for (const { move } of taken) table.remove(move);
    for (const { move, wave } of taken) table.add(wave, move);
  }
}

/** Picks four to nine waves. */
function someWaves(count: number, random: Random): number[] {
  const some = new Set<number>();
  const wanted = Math.min(count, 4 + pickIndex(random, 6));
  while (some.size < wanted) some.add(pickIndex(random, count));
  return [...some];
}

/** Roughly the longest first. */
function blurred(
  taken: readonly { readonly move: ScheduledMove }[],
  random: Random,
): readonly ScheduledMove[] {
  const blur = random() < 0.5 ? 0 : BLUR_SECONDS;
  return taken
    .map(({ move }) => ({ move, key: move.seconds + (2 * random() - 1) * blur }))
    .toSorted((a, b) => b.key - a.key)
    .map(({ move }) => move);
}

/** Returns whether all moves could be inserted. */
function fill(table: Timetable, moves: readonly ScheduledMove[], random: Random): boolean {
  return moves.every((move) => {
    let best: number | undefined;
    let least = Number.POSITIVE_INFINITY;
    for (let wave = table.firstOpen(0); wave < table.length && least > 0; wave++) {
      const longer = Math.max(0, move.seconds - table.secondsOf(wave));
      if (longer >= least || !table.hasPlace(wave, move) || random() < PASSED_OVER) continue;
      best = wave;
      least = longer;
    }
    if (best !== undefined) table.add(best, move);
    return best !== undefined;
  });
}
