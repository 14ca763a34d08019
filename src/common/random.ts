/** Seeded random numbers (mulberry32): the same seed gives the same sequence on every machine. */

/** Returns numbers from 0 (inclusive) to 1 (exclusive). */
export type Random = () => number;

/** State of the generator as plain data, so that it can be saved; `chance` changes with each draw. */
export interface RandomState {
  chance: number;
}

/** From 0 (inclusive) to 1 (exclusive), like Math.random. */
export function draw(state: RandomState): number {
  state.chance = (state.chance + 0x6d2b79f5) | 0;
  let mixed = Math.imul(state.chance ^ (state.chance >>> 15), 1 | state.chance);
  mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
  return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
}

export function randomFrom(seed: number): Random {
  const state = { chance: seed | 0 };
  return () => draw(state);
}

/** A random index below `count`. */
export function pickIndex(random: Random, count: number): number {
  return Math.floor(random() * count);
}
