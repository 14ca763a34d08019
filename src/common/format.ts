/** Formats instants, durations, counts and lists for people. */

import { formatPerZone } from './time/date-formats.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS } from './time/duration.ts';
import type { EpochMs } from './time/instant.ts';
import { wallClockAt } from './time/local-time.ts';

/** Within this distance from today, the day and the month are enough. */
const NEAR_MS = 120 * DAY_MS;

/** `Tue 24 Nov 2026`, in the time zone `zone`. With `now`, a day that is near has no year. */
export function formatDay(instant: Date | EpochMs, zone: string, now?: Date | EpochMs): string {
  const { weekday, day, month, year } = partsOf(instant, zone);
  const isNear = now !== undefined && Math.abs(instant.valueOf() - now.valueOf()) < NEAR_MS;
  return isNear ? `${weekday} ${day} ${month}` : `${weekday} ${day} ${month} ${year}`;
}

/** `Tue 24 Nov 2026 22:58 UTC`. */
export function formatInstant(instant: Date | EpochMs, zone: string, now?: Date | EpochMs): string {
  return `${formatDay(instant, zone, now)} ${formatClock(instant, zone)} ${zoneName(instant, zone)}`;
}

/** `22:58`, for a list in which `formatDayHeading` names the day and the time zone. */
export function formatClock(instant: Date | EpochMs, zone: string): string {
  const { hour, minute } = partsOf(instant, zone);
  return `${hour}:${minute}`;
}

/** `22:58:03`, for a line of a log. */
export function formatClockWithSeconds(instant: Date | EpochMs, zone: string): string {
  const { hour, minute, second } = partsOf(instant, zone);
  return `${hour}:${minute}:${second}`;
}

/** `Tue 24 Nov 2026, UTC`. */
export function formatDayHeading(instant: Date | EpochMs, zone: string): string {
  return `${formatDay(instant, zone)}, ${zoneName(instant, zone)}`;
}

/**
 * `between 1 and 3 Dec 2026`, without repeating the month or year; `on Tue 1 Dec 2026` if both are the same
 * day.
 */
export function formatDateRange(from: Date | EpochMs, to: Date | EpochMs, zone: string): string {
  const [first, last] = [partsOf(from, zone), partsOf(to, zone)];
  const end = `${last.day} ${last.month} ${last.year}`;
  if (first.year !== last.year) return `between ${first.day} ${first.month} ${first.year} and ${end}`;
  if (first.month !== last.month) return `between ${first.day} ${first.month} and ${end}`;
  if (first.day !== last.day) return `between ${first.day} and ${end}`;
  return `on ${formatDay(from, zone)}`;
}

/** `400 ms`, `41 s`, `6 min`, `2 h 10 min`, `3 days 4 h`: at most two units, rounded to the smaller one. */
export function formatDuration(ms: number): string {
  if (ms < 0) return `-${formatDuration(-ms)}`;
  if (Math.round(ms) < SECOND_MS) return ms === 0 ? '0 s' : `${Math.round(ms)} ms`;
  const seconds = Math.round(ms / SECOND_MS);
  if (seconds < 60) return `${seconds} s`;
  const minutes = Math.round(ms / MINUTE_MS);
  if (minutes < 60) return `${minutes} min`;
  if (minutes < 48 * 60) return twoUnits(minutes, 60, ['h', 'min']);
  return twoUnits(Math.round(ms / HOUR_MS), DAY_MS / HOUR_MS, ['days', 'h']);
}

/** An estimate: `~6 min`. */
export function formatEstimate(ms: number): string {
  return `~${formatDuration(ms)}`;
}

/** `1 server`, `2 servers`, `no servers`; `plural` for irregular nouns. */
export function formatCount(count: number, noun: string, plural = `${noun}s`): string {
  if (count === 0) return `no ${plural}`;
  return `${count} ${count === 1 ? noun : plural}`;
}

/** `hv04, hv05 and 7 more`: the first `shown` items, or all if only one more would be hidden. */
export function formatList(items: readonly string[], shown = items.length): string {
  if (items.length === 0) return 'none';
  if (items.length === 1) return items[0]!;
  if (items.length <= shown + 1) return `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`;
  return `${items.slice(0, shown).join(', ')} and ${items.length - shown} more`;
}

function twoUnits(total: number, size: number, [large, small]: readonly [string, string]): string {
  const rest = total % size;
  return `${Math.floor(total / size)} ${large}${rest === 0 ? '' : ` ${rest} ${small}`}`;
}

/** The first `Intl` format of a process costs more than most commands spend on their own work. */
function partsOf(instant: Date | EpochMs, zone: string) {
  const text = new Date(wallClockAt(instant.valueOf(), zone)).toUTCString();
  const [weekday = '', day = '', month = '', year = '', hour = '', minute = '', second = ''] =
    text.split(/[, :]+/);
  return { weekday, day: Number(day), month, year, hour, minute, second };
}

/** British English knows CET and BST, American English EST; a zone that neither knows becomes `GMT+9`. */
const zoneFormats = ['en-GB', 'en-US'].map((locale) => formatPerZone(locale, { timeZoneName: 'short' }));

export function zoneName(instant: Date | EpochMs, zone: string): string {
  if (zone === 'UTC') return zone;
  const names = zoneFormats.map(
    (format) =>
      format(zone)
        .formatToParts(instant)
        .find(({ type }) => type === 'timeZoneName')!.value,
  );
  return names.find((name) => !/\d/.test(name)) ?? names[0]!;
}

/** `Europe/London`. The name `Etc/GMT-4` has the opposite sign of its offset, so that zone is called `GMT+4`. */
export function nameZone({ zone }: { readonly zone: string }): string {
  return zone.startsWith('Etc/') ? zoneName(0, zone) : zone;
}

const UNITS = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB'];

/** `3.2 GiB`, `512 MiB` */
export function formatBytes(bytes: number): string {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const amount = bytes / 1024 ** power;
  return `${amount < 10 && power > 0 ? amount.toFixed(1) : Math.round(amount)} ${UNITS[power]}`;
}
