/**
 * Parses the spellings of ISO 8601. `Date.parse` knows only some, takes others for local time, and accepts 31 November.
 * Luxon refuses a space before the time and fractions of an hour, but takes `2026-11` and `03:30` for instants.
 */
import { DAY_MS, HOUR_MS, MINUTE_MS } from './duration.ts';
import { type EpochMs, toIso } from './instant.ts';

const DATE = String.raw`(?<year>\d{4})-?(?:(?<month>\d\d)-?(?<day>\d\d)|W(?<week>\d\d)-?(?<weekday>[1-7])|(?<dayOfYear>\d{3}))`;
const TIME = String.raw`(?<hour>\d\d)(?::?(?<minute>[0-5]\d)(?::?(?<second>[0-5]\d|60))?)?(?:[.,](?<fraction>\d+))?`;
const OFFSET = String.raw`Z|UTC|(?<sign>[+−-])(?<offsetHours>[01]\d|2[0-3])(?::?(?<offsetMinutes>[0-5]\d))?`;
const ISO = new RegExp(`^${DATE}(?:[T ]${TIME}(?: ?(?:${OFFSET}))?)?$`, 'i');

type Parts = Partial<Record<string, string>>;

/** A time without an offset is in UTC, and a day alone means its start. Undefined if there is no such time. */
export function parseIso(text: string): EpochMs | undefined {
  const parts = ISO.exec(text)?.groups;
  if (parts === undefined) return undefined;
  const [day, time] = [startOfDay(parts), timeOfDay(parts)];
  return day === undefined || time > DAY_MS ? undefined : day + time - offsetOf(parts);
}

function startOfDay({ year = '', month, day, week, weekday, dayOfYear }: Parts): EpochMs | undefined {
  if (week === undefined) {
    const start = Date.UTC(Number(year), Number(month ?? 1) - 1, Number(day ?? dayOfYear));
    return toIso(start).startsWith(`${year}-${month ?? ''}`) ? start : undefined;
  }
  // The first week has 4 January, and each week belongs to the year of its Thursday.
  const fourth = new Date(`${year}-01-04`);
  const thursday = fourth.getTime() + (4 - (fourth.getUTCDay() || 7) + 7 * (Number(week) - 1)) * DAY_MS;
  return toIso(thursday).startsWith(year) ? thursday + (Number(weekday) - 4) * DAY_MS : undefined;
}

function timeOfDay({ hour = '0', minute, second, fraction = '0' }: Parts): number {
  const lastUnit = HOUR_MS / 60 ** [minute, second].filter((part) => part !== undefined).length;
  const whole = Number(hour) * HOUR_MS + Number(minute ?? 0) * MINUTE_MS + Number(second ?? 0) * 1000;
  return whole + Math.round(Number(`0.${fraction}`) * lastUnit);
}

function offsetOf({ sign, offsetHours = '0', offsetMinutes = '0' }: Parts): number {
  return (sign === '+' ? 1 : -1) * (Number(offsetHours) * HOUR_MS + Number(offsetMinutes) * MINUTE_MS);
}
