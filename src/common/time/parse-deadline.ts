/** Parses deadlines as people write them. */

import { formatInstant, zoneName } from '../format.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS, parseDuration } from './duration.ts';
import { endOfDay, instantOf, instantsOf, offsetsIn, wallClockAt } from './local-time.ts';
import { becauseAmbiguous, DAY_NAMES, indexOfName, withIsoDate, withPaddedHour } from './spellings.ts';

/** Later instants have no four-digit year, so they would not sort as texts. */
const LATEST_MS = Date.parse('9999-12-31T00:00Z');

const DATE_AND_TIME =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d(?:\.\d{3})?)?(Z|[+-]\d\d:\d\d| [a-z]{3,4}[+\d:-]*)?)?$/i;

/** Hours ahead of UTC. Other names, such as CST, have several meanings, and count only in a zone that goes by them. */
const ZONE_HOURS: Readonly<Record<string, number>> = {
  Z: 0,
  UTC: 0,
  GMT: 0,
  BST: 1,
  WET: 0,
  WEST: 1,
  CET: 1,
  CEST: 2,
  EET: 2,
  EEST: 3,
  EST: -5,
  EDT: -4,
  MST: -7,
  MDT: -6,
  PST: -8,
  PDT: -7,
};

/** The formats that `parseDeadline` accepts, for people. */
export const DEADLINE_FORMATS =
  '2026-11-27 (that day included), 2026-11-27T17:00, "Thu 12:00", or a duration from now: 8h, 3d, 2w';
/** The same formats, where they say when something begins. */
export const FROM_FORMATS = DEADLINE_FORMATS.replace('that day included', 'at 00:00');
/** The start of a run needs a time of day. */
export const START_FORMATS = '22:00, "Thu 22:00", 2026-11-27T22:00, or a duration from now such as 8h';

/** Which end of a period a time is. A day alone belongs to the period in both cases. */
type Edge = 'from' | 'until';

export interface LocalNow {
  readonly now: Date;
  /** The time zone of the person. */
  readonly zone: string;
}

/** Like `parseDeadline`, but the deadline must be in the future. Returns the error otherwise. */
export function deadlineFrom(
  text: string,
  { now, zone }: LocalNow,
  edge: Edge = 'until',
): Date | { readonly fault: string } {
  const end = parseDeadline(text, zone, now, edge);
  const formats = edge === 'from' ? FROM_FORMATS : DEADLINE_FORMATS;
  if (end === undefined)
    return { fault: `"${text}" is not a valid time${becauseAmbiguous(text)}; write ${formats}` };
  return end > now ? end : { fault: `${formatInstant(end, zone)} is in the past` };
}

/**
 * Accepts a day (meaning its last minute), a time of a day in `zone`, an instant (`…T17:00Z`, `…T17:00+01:00`), or a
 * duration from `now`. The day may be in words, `today` or `tomorrow`; a weekday or a time alone is its next occurrence.
 * Undefined for anything else, including dates that do not exist. With the edge `from`, a day means its first minute.
 */
export function parseDeadline(text: string, zone: string, now: Date, edge: Edge = 'until'): Date | undefined {
  const ms = parseDuration(text);
  if (ms !== undefined) return now.getTime() + ms > LATEST_MS ? undefined : new Date(now.getTime() + ms);
  const padded = withPaddedHour(withIsoDate(text, now));
  const [, day, time, seconds = ':00', offset] = DATE_AND_TIME.exec(withDate(padded, zone, now)) ?? [];
  if (day === undefined) return undefined;
  const wall = Date.parse(`${day}T${time ?? '00:00'}${seconds}Z`);
  // Date.parse accepts 31 November as 1 December.
  if (Number.isNaN(wall) || !new Date(wall).toISOString().startsWith(day)) return undefined;
  if (time === undefined && edge === 'from') return new Date(instantOf(wall, zone));
  // Where the clocks change at midnight, 23:59 is skipped or repeated.
  if (time === undefined) return new Date(endOfDay(day, zone) - MINUTE_MS);
  const instant =
    offset === undefined
      ? nextInstantOf(wall, zone, now)
      : instantWithOffset(wall, offset.trim().toUpperCase(), zone);
  return Number.isNaN(instant) ? undefined : new Date(instant);
}

/** Like `parseDeadline`, for a text that is read again on other days, and so needs a date with its year. */
export function parseFixedDeadline(text: string, zone: string): Date | undefined {
  return /^\d{4}-/.test(withIsoDate(text)) ? parseDeadline(text, zone, new Date(0)) : undefined;
}

/** For schemas, which have no clock. `Mon 18 Jan` is valid in some years, and the calendar repeats after 28. */
export function mayBeDeadline(text: string): boolean {
  const years = Array.from({ length: 28 }, (_, index) => new Date(Date.UTC(2000 + index, 6)));
  return years.some((now) => parseDeadline(text, 'UTC', now) !== undefined);
}

/** `offset` is `+01:00`, `GMT+5:30` or `CET`. NaN if it is unknown. */
function instantWithOffset(wall: number, offset: string, zone: string): number {
  const [, sign, hours, minutes = 0] =
    /^(?:GMT|UTC)?([+-])([01]?\d|2[0-3])(?::([0-5]\d))?$/.exec(offset) ?? [];
  if (sign !== undefined)
    return wall - Number(`${sign}1`) * (Number(hours) * HOUR_MS + Number(minutes) * MINUTE_MS);
  const local = instantsOf(wall, offsetsIn(zone, wall - DAY_MS, wall + DAY_MS));
  return (
    local.find((instant) => zoneName(instant, zone) === offset) ??
    wall - (ZONE_HOURS[offset] ?? Number.NaN) * HOUR_MS
  );
}

/** When the clocks go back, a time occurs twice. The second one counts once the first has passed. */
function nextInstantOf(wall: number, zone: string, now: Date): number {
  const instants = instantsOf(wall, offsetsIn(zone, wall - DAY_MS, wall + DAY_MS));
  return instants.find((instant) => instant > now.getTime()) ?? instantOf(wall, zone);
}

/** Puts the date in place of `today`, `tomorrow` or a weekday, or in front of a time alone. */
function withDate(text: string, zone: string, now: Date): string {
  const inDays = (days: number) => new Date(wallClockAt(now.getTime(), zone) + days * DAY_MS).toISOString();
  const [today, tomorrow] = [inDays(0).slice(0, 10), inDays(1).slice(0, 10)];
  const comesToday = (time: string) =>
    nextInstantOf(Date.parse(`${today}T${time}Z`), zone, now) > now.getTime();
  if (/^([01]\d|2[0-3]):[0-5]\d$/.test(text)) return `${comesToday(text) ? today : tomorrow} ${text}`;
  const [, name = '', time] = /^([a-z]{3,})(?: (\d\d:\d\d))?$/.exec(text.toLowerCase()) ?? [];
  const weekday = indexOfName(name, DAY_NAMES);
  if (weekday >= 0) {
    const days = (weekday - new Date(today).getUTCDay() + 7) % 7;
    const isPast = days === 0 && (time ?? '23:59') <= inDays(0).slice(11, 16);
    return text.replace(/^[a-z]+/i, inDays(isPast ? 7 : days).slice(0, 10));
  }
  return text.replace(/^today/i, today).replace(/^tomorrow/i, tomorrow);
}
