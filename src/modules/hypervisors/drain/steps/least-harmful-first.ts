/** The order of a drain: live migrations come first, then cold migrations, and then shutdowns. */

import type { Guest } from './guest.ts';

const STOP_RANKS = { mayBeRefused: 0, firstMember: 1, inNoCluster: 2, furtherMember: 3 };

const LEAST_HARMFUL_FIRST = ['live', 'cold', 'stop'] as const;

/** Those of the guests that leave in the most harmless way. */
export function selectLeastHarmful(guests: readonly Guest[]): Guest[] {
  const way = LEAST_HARMFUL_FIRST.find((by) => guests.some((guest) => guest.by === by));
  const selected = guests.filter(({ by }) => by === way);
  return way === 'stop'
    ? selected.toSorted((a, b) => rankStop(a, selected) - rankStop(b, selected))
    : selected;
}

/**
 * No server should be off while the drain waits for another. So those that Nova may refuse, or that may have to wait for
 * members elsewhere, come first. A member that waits for the shutdown of another one comes last.
 */
function rankStop(guest: Guest, together: readonly Guest[]): number {
  if (guest.status !== undefined) return STOP_RANKS.mayBeRefused;
  if (guest.cluster === null) return STOP_RANKS.inNoCluster;
  const isFirstMember = together.find(({ cluster }) => cluster === guest.cluster) === guest;
  return isFirstMember ? STOP_RANKS.firstMember : STOP_RANKS.furtherMember;
}
