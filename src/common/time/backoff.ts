/** Exponential backoff between attempts. */

export interface Backoff {
  readonly firstMs: number;
  readonly maxMs: number;
}

/** The pause after `tries` failed tries: it doubles from `firstMs` up to `maxMs`. */
export function backoffMs({ firstMs, maxMs }: Backoff, tries: number): number {
  return Math.min(firstMs * 2 ** (tries - 1), maxMs);
}

/** Between half of the pause and all of it, so that many clients do not retry at once. `chance` is from 0 to 1. */
export function withJitter(ms: number, chance: number): number {
  return ms / 2 + (chance * ms) / 2;
}
