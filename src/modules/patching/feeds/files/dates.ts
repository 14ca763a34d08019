/**
 * Reader for dates as spreadsheets save them. It never guesses whether 03/12/2026 is in March or December, which date
 * libraries do unless they are given the format.
 */
import { DAY_MS } from '../../../../common/time/duration.ts';
import { timeReader } from '../parse-feed-values.ts';

export type DateOrder = 'dayFirst' | 'monthFirst';

const MONTHS = 'january february march april may june july august september october november december'.split(
  ' ',
);
/** A day, then optionally a time of day, AM or PM, and an offset. */
const DATE_TIME =
  /^(.+?)(?:(?:T|,? )(\d\d?)(:\d\d(?::\d\d(?:\.\d+)?)?) ?([AP]M)? ?(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)?)?$/i;
const YEAR_FIRST = /^(\d{4})[-/.](\d\d?)[-/.](\d\d?)$|^(20\d\d)(\d\d)(\d\d)$/;
const YEAR_LAST = /^(\d\d?)([-/.])(\d\d?)\2(\d{4}|\d\d)(?!\d)/;
const DAY_MONTH_NAME = /^(?<day>\d\d?)[ -](?<month>[a-z]{3,9})\.?[ -](?<year>\d{4}|\d\d)$/i;
const MONTH_NAME_DAY = /^(?<month>[a-z]{3,9})\.? (?<day>\d\d?),? (?<year>\d{4})$/i;
/** C's `ctime`, as Nessus writes it: `Mon Jul 1 11:40:48 2013`. */
const CTIME = /^[a-z]{3} ([a-z]{3} \d\d?) ([\d:]+) (\d{4})$/i;
/** Excel's number of days, for the years 1982 to 2064. */
const SERIAL = /^[3-5]\d{4}(?:[.,]\d+)?$/;
/** The day with the number 0. A workbook chooses between two date systems. */
const SERIAL_EPOCH = { usual: Date.UTC(1899, 11, 30), date1904: Date.UTC(1904, 0, 1) };
/** Seconds or milliseconds since 1970. */
const UNIX_TIME = /^[12]\d{9}(?:\d{3})?$/;

/** The order that a date proves, `either` if it is ambiguous, and undefined if no order is needed to read it. */
export function orderIn(text: string): DateOrder | 'either' | undefined {
  const [, first, separator, second] = YEAR_LAST.exec(text) ?? [];
  // Dates with dots have the day first everywhere.
  if (first === undefined || separator === '.' || Number(first) === Number(second)) return undefined;
  if (Number(first) > 12) return 'dayFirst';
  return Number(second) > 12 ? 'monthFirst' : 'either';
}

/** Returns ISO 8601 in UTC; undefined if the text is invalid, or ambiguous without `order`. A day means its start. */
export function dateReader(
  zone: string,
  { date1904 = false } = {},
): (text: string, order: DateOrder | undefined) => string | undefined {
  const timeOf = timeReader(zone);
  const epoch = date1904 ? SERIAL_EPOCH.date1904 : SERIAL_EPOCH.usual;
  return (text, order) => timeOf(text) ?? timeOf(toIso(text.replaceAll(/\s+/g, ' '), order, epoch) ?? '');
}

function toIso(text: string, order: DateOrder | undefined, serialEpoch: number): string | undefined {
  if (UNIX_TIME.test(text)) return new Date(Number(text.padEnd(13, '0'))).toISOString();
  if (SERIAL.test(text)) {
    const seconds = Math.round((Number(text.replace(',', '.')) * DAY_MS) / 1000);
    return new Date(serialEpoch + seconds * 1000).toISOString().slice(0, 19);
  }
  const [, date = '', hour = '0', minutes = ':00', half, offset = ''] =
    DATE_TIME.exec(text.replace(CTIME, '$1 $3 $2')) ?? [];
  const [year, month, day] = partsOf(date, order);
  if (year === undefined) return undefined;
  const hours = half === undefined ? hour : (Number(hour) % 12) + (half.toUpperCase() === 'PM' ? 12 : 0);
  const zone = offset.replace(/^[a-z]+$/i, 'Z').replace(/^[+-]\d\d$/, '$&:00');
  return `${year.padStart(4, '20')}-${twoDigits(month)}-${twoDigits(day)}T${twoDigits(hours)}${minutes}${zone}`;
}

/** Year, month and day; empty if they cannot be determined. */
function partsOf(date: string, order: DateOrder | undefined): (string | undefined)[] {
  const yearFirst = YEAR_FIRST.exec(date);
  if (yearFirst !== null) return yearFirst.slice(1).filter(Boolean);
  const named = (DAY_MONTH_NAME.exec(date) ?? MONTH_NAME_DAY.exec(date))?.groups;
  if (named !== undefined) {
    const month = MONTHS.findIndex((name) => name.startsWith(named.month!.toLowerCase())) + 1;
    return [named.year, String(month), named.day];
  }
  const [whole, first, , second, year] = YEAR_LAST.exec(date) ?? [];
  const own = orderIn(date) ?? 'dayFirst';
  const used = own === 'either' ? order : own;
  if (whole !== date || used === undefined) return [];
  return used === 'dayFirst' ? [year, second, first] : [year, first, second];
}

function twoDigits(part: string | number | undefined): string {
  return String(part).padStart(2, '0');
}
