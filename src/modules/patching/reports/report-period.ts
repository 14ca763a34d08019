/** Parses the period of a report, such as `2026-Q4`, as whole days in the site's time zone. */

import { DAY_MS } from '../../../common/time/duration.ts';
import { instantOf, type WallClock, wallClockAt } from '../../../common/time/local-time.ts';
import type { LocalNow } from '../../../common/time/parse-deadline.ts';
import { becauseAmbiguous, withIsoDate, withShortUnits } from '../../../common/time/spellings.ts';

export const PERIOD_FORMATS = '30d, 2026-11, 2026-Q4, 2026 or 2026-11-01..2026-11-15';

/** Both instants are included. It never ends in the future. */
export interface ReportPeriod {
  readonly from: Date;
  readonly to: Date;
}

export function parsePeriod(
  text: string,
  { now, zone }: LocalNow,
): ReportPeriod | { readonly fault: string } {
  const tomorrow = (Math.floor(wallClockAt(now.getTime(), zone) / DAY_MS) + 1) * DAY_MS;
  const [start, end] = midnightsOf(text.trim().toLowerCase(), tomorrow);
  if (Number.isNaN(start + end))
    return {
      fault: `"${text}" is not a valid period${becauseAmbiguous(text)}; use a format such as ${PERIOD_FORMATS}`,
    };
  if (end <= start) return { fault: `"${text}" ends before it begins` };
  if (start >= tomorrow) return { fault: `"${text}" is in the future` };
  return {
    from: new Date(instantOf(start, zone)),
    to: new Date(Math.min(instantOf(end, zone) - 1, now.getTime())),
  };
}

/** The midnights before and after the period; NaN if the text is invalid. */
function midnightsOf(text: string, tomorrow: WallClock): [WallClock, WallClock] {
  const [, count, unit] = /^([1-9]\d{0,3})([dw])$/.exec(withShortUnits(text)) ?? [];
  if (count !== undefined) return [tomorrow - Number(count) * (unit === 'w' ? 7 : 1) * DAY_MS, tomorrow];
  const [, year, month, quarter] = /^(2\d{3})(?:-(0[1-9]|1[0-2])|-q([1-4]))?$/.exec(text) ?? [];
  const months = (nth: number, length: number): [WallClock, WallClock] => [
    Date.UTC(Number(year), (nth - 1) * length),
    Date.UTC(Number(year), nth * length),
  ];
  if (month !== undefined) return months(Number(month), 1);
  if (quarter !== undefined) return months(Number(quarter), 3);
  if (year !== undefined) return months(1, 12);
  const days = text
    .split('..')
    .map((day) => withIsoDate(day))
    .join('..');
  const [, first = '', last = first] = /^(2[\d-]{9})(?:\.\.(2[\d-]{9}))?$/.exec(days) ?? [];
  return [midnightOf(first), midnightOf(last) + DAY_MS];
}

function midnightOf(day: string): WallClock {
  const midnight = new Date(`${day}T00:00:00Z`);
  // Date takes 31 November for 1 December.
  return midnight.getUTCDate() === Number(day.slice(8)) ? midnight.getTime() : Number.NaN;
}
