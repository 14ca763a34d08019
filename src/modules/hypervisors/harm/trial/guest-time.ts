/**
 * Adds up the time in which any guest has run on an update. It does not matter who has placed the guests, how long each of
 * them lives, or whether they move between the hypervisors that have the update.
 */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { GuestPeriod, GuestTimes } from '../../tables/watched-machines.ts';

/** Oldest first. The period of the present guests lasts until `until`. */
export function listGuestPeriods(
  { earlierGuests = [], guestsSince }: GuestTimes,
  until: EpochMs = Infinity,
): GuestPeriod[] {
  const periods =
    guestsSince === undefined ? earlierGuests : [...earlierGuests, { from: guestsSince, until }];
  return periods
    .filter(({ from }) => from <= until)
    .map((period) => ({ ...period, until: Math.min(period.until, until) }));
}

/** When the periods add up to `ms`, or Infinity if they never do. Time in which they overlap counts once. */
export function whenGuestsHaveRun(periods: readonly GuestPeriod[], ms: number): EpochMs {
  let [leftMs, countedUntil] = [ms, -Infinity];
  for (const period of periods.toSorted((a, b) => a.from - b.from)) {
    const from = Math.max(period.from, countedUntil);
    if (from + leftMs <= period.until) return from + leftMs;
    leftMs -= Math.max(0, period.until - from);
    countedUntil = Math.max(countedUntil, period.until);
  }
  return Infinity;
}

/** The times of a hypervisor whose last guest has gone at that time. */
export function withoutGuests(times: GuestTimes, at: EpochMs): GuestTimes {
  const { guestsSince = at } = times;
  return { guestsSince: undefined, earlierGuests: listGuestPeriods(times, Math.max(at, guestsSince)) };
}
