/** The order of a drain: live migrations come first, then cold migrations, and then shutdowns. */

import type { Guest } from './guest.ts';

/** No server should be off while the drain waits for another, so the shutdowns that may take long come first. */
const STOP_RANKS = {
  mayBeRefused: 0,
  /** It may have to wait for members of its cluster on other hypervisors. */
  firstOfItsCluster: 1,
  inNoCluster: 2,
  /** It waits for the shutdown of the first. */
  laterInItsCluster: 3,
};

const LEAST_HARMFUL_FIRST = ['live', 'cold', 'stop'] as const;

/** Those of the guests that leave in the most harmless way. */
export function selectLeastHarmful(guests: readonly Guest[]): Guest[] {
  const way = LEAST_HARMFUL_FIRST.find((by) => guests.some((guest) => guest.by === by));
  const selected = guests.filter(({ by }) => by === way);
  return way === 'stop'
    ? selected.toSorted((a, b) => rankStop(a, selected) - rankStop(b, selected))
    : selected;
}

function rankStop(guest: Guest, guestsToStop: readonly Guest[]): number {
  const hasUnusualStatus = guest.status !== undefined;
  if (hasUnusualStatus) return STOP_RANKS.mayBeRefused;
  if (guest.cluster === null) return STOP_RANKS.inNoCluster;
  const isFirst = guestsToStop.find(({ cluster }) => cluster === guest.cluster) === guest;
  return isFirst ? STOP_RANKS.firstOfItsCluster : STOP_RANKS.laterInItsCluster;
}
