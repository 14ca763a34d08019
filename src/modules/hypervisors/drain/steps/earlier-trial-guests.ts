/** The journals of earlier releases mark the guests that went before all others. */
import type { Guest } from './guest.ts';

export type StoredGuest = Guest & { readonly isTrial?: true };

/** Today, a guest goes first if it has `failedTo`. */
export function withEarlierTrialsFirst(guests: readonly StoredGuest[]): Guest[] {
  const trials = guests.filter(({ isTrial }) => isTrial).map((guest) => ({ failedTo: [], ...guest }));
  return [...trials, ...guests.filter(({ isTrial }) => !isTrial)];
}
