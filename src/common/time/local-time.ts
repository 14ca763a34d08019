/** Converts between instants and the local time of a time zone, including clock changes. */

import { DAY_MS } from './duration.ts';

/** A local time, as the milliseconds at which a clock in UTC would show the same. */
export type WallClock = number;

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
  return { before, after, changesAt: before === after ? from : periodAt(from, zone).until };
}

/** Every instant (ms) at which clocks show `wall`, in order: none if it is skipped, two if it is repeated. */
export function instantsOf(wall: WallClock, { before, after, changesAt }: Offsets): number[] {
  const [early, late] = [wall - before, wall - after];
  return [...(early < changesAt ? [early] : []), ...(late >= changesAt ? [late] : [])];
}

/** Whether it is an offset, or a name in the IANA database. */
export function isZone(zone: string): boolean {
  try {
    // `toZonedDateTimeISO` would also accept a whole timestamp.
    return new Temporal.ZonedDateTime(0n, zone).timeZoneId !== '';
  } catch {
    return false;
  }
}

/** Like `isZone`, for names that other programs wrote. Those in Java also know `PST`, which becomes its IANA name. */
export function toIanaZone(name: string): string | undefined {
  if (isZone(name)) return name;
  try {
    const { timeZone } = new Intl.DateTimeFormat('en', { timeZone: name }).resolvedOptions();
    return isZone(timeZone) ? timeZone : undefined;
  } catch {
    return undefined;
  }
}

function offsetAt(instant: number, zone: string): number {
  return periodAt(instant, zone).offset;
}

/** The time between two clock changes, and its offset from UTC. All are in ms. */
interface Period {
  readonly from: number;
  readonly until: number;
  readonly offset: number;
}

/** Temporal reads the zone's rules for each instant, and one view of a large fleet converts many thousands. */
const recentPeriods = new Map<string, readonly Period[]>();
const KEPT_PERIODS = 8;

function periodAt(instant: number, zone: string): Period {
  const recent = recentPeriods.get(zone) ?? [];
  const known = recent.find(({ from, until }) => from <= instant && instant < until);
  if (known !== undefined) return known;
  const time = Temporal.Instant.fromEpochMilliseconds(Math.floor(instant)).toZonedDateTimeISO(zone);
  const period = {
    // The instant itself may be that of the change.
    from: time.add({ milliseconds: 1 }).getTimeZoneTransition('previous')?.epochMilliseconds ?? -Infinity,
    until: time.getTimeZoneTransition('next')?.epochMilliseconds ?? Infinity,
    offset: time.offsetNanoseconds / 1e6,
  };
  recentPeriods.set(zone, [period, ...recent].slice(0, KEPT_PERIODS));
  return period;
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
