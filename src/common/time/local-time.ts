/**
 * Converts between instants and the local time of a time zone, including clock changes.
 *
 * Built on Intl's offsets. Temporal refuses names of zones that Intl accepts, such as `IST`, and Node can be built
 * without it. Luxon puts a skipped 02:30 after 03:00, and its choice between the two occurrences of a repeated time
 * depends on the season in which it is asked.
 */

import { formatPerZone } from './date-formats.ts';
import { DAY_MS, MINUTE_MS } from './duration.ts';

/** A local time, as the milliseconds at which a clock in UTC would show the same. */
export type WallClock = number;

const formatOf = formatPerZone('en-u-ca-iso8601-hc-h23', {
  year: 'numeric',
  month: 'numeric',
  day: 'numeric',
  hour: 'numeric',
  minute: 'numeric',
  second: 'numeric',
});
const cachedOffsets = new Map<string, number>();
const MAX_CACHED_OFFSETS = 10_000;

/** The local time in `zone` at `instant` (ms). Throws a RangeError for an unknown zone. */
export function wallClockAt(instant: number, zone: string): WallClock {
  return instant + offsetAt(instant, zone);
}

/**
 * The first instant (ms) at which clocks in `zone` show `wall` or later: a repeated time is its first
 * occurrence, a skipped time is the moment of the change. This preserves order.
 */
export function instantOf(wall: WallClock, zone: string): number {
  const offsets = offsetsIn(zone, wall - DAY_MS, wall + DAY_MS);
  return instantsOf(wall, offsets)[0] ?? offsets.changesAt;
}

/** Offsets from UTC (ms), before and after the instant `changesAt`. */
export interface Offsets {
  readonly before: number;
  readonly after: number;
  readonly changesAt: number;
}

/** The offsets of `zone` between two instants that are a few days apart, with at most one change between them. */
export function offsetsIn(zone: string, from: number, to: number): Offsets {
  const [before, after] = [offsetAt(from, zone), offsetAt(to, zone)];
  let [early, late] = [Math.floor(from / MINUTE_MS), Math.ceil(to / MINUTE_MS)];
  if (before === after) return { before, after, changesAt: from };
  while (late - early > 1) {
    const middle = Math.floor((early + late) / 2);
    if (offsetAt(middle * MINUTE_MS, zone) === before) early = middle;
    else late = middle;
  }
  return { before, after, changesAt: late * MINUTE_MS };
}

/** Every instant (ms) at which clocks show `wall`, in order: none if it is skipped, two if it is repeated. */
export function instantsOf(wall: WallClock, { before, after, changesAt }: Offsets): number[] {
  const [early, late] = [wall - before, wall - after];
  return [...(early < changesAt ? [early] : []), ...(late >= changesAt ? [late] : [])];
}

/** Whether Intl knows the time zone. */
export function isZone(zone: string): boolean {
  try {
    return formatOf(zone) !== undefined;
  } catch {
    return false;
  }
}

/** Cached, because Intl is slow and the times of a list lie close together. Offsets change only at full minutes. */
function offsetAt(instant: number, zone: string): number {
  const key = `${zone} ${Math.floor(instant / MINUTE_MS)}`;
  const offset = cachedOffsets.get(key) ?? askOffsetAt(instant, zone);
  if (cachedOffsets.size >= MAX_CACHED_OFFSETS) cachedOffsets.clear();
  cachedOffsets.set(key, offset);
  return offset;
}

function askOffsetAt(instant: number, zone: string): number {
  const parts = Object.fromEntries(
    formatOf(zone)
      .formatToParts(instant)
      .map(({ type, value }) => [type, Number(value)]),
  );
  const { year = 0, month = 1, day, hour, minute, second } = parts;
  const wall = Date.UTC(year, month - 1, day, hour, minute, second);
  return wall - Math.floor(instant / 1000) * 1000;
}

export function midnightBefore(wall: WallClock): WallClock {
  return Math.floor(wall / DAY_MS) * DAY_MS;
}

/** The date of an instant in this zone, such as `2026-11-24`. */
export function localDay(instant: number, zone: string): string {
  return new Date(wallClockAt(instant, zone)).toISOString().slice(0, 10);
}

/** The first instant after a date such as `2026-11-24`. */
export function endOfDay(day: string, zone: string): number {
  return instantOf(Date.parse(day) + DAY_MS, zone);
}
