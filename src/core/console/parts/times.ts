/** Times as the console shows them: in the site's time zone, and as short as their distance from now allows. */

import { formatDay, formatDuration } from '../../../common/format.ts';
import { DAY_MS, MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { wallClockAt } from '../../../common/time/local-time.ts';
import type { LocalNow } from '../../../common/time/parse-deadline.ts';
import { formatPart, type ReportText, textParts } from '../../reports/text.ts';

const NEAR_DAYS: Readonly<Record<number, string>> = { [-1]: 'yesterday', 0: 'today', 1: 'tomorrow' };

/** `02:14:07`. */
export function clockTime(at: string | Date | EpochMs, zone: string): string {
  return localDate(at, zone).toISOString().slice(11, 19);
}

/** `02:14`. */
export function hourAndMinute(at: string | Date | EpochMs, zone: string): string {
  return clockTime(at, zone).slice(0, 5);
}

/** `today 02:14`, `Tue 24 Nov 23:00`; with the year if it is not the current one. */
export function when(at: string | Date | EpochMs, { now, zone }: LocalNow): string {
  const [then, today] = [localDate(new Date(at), zone), localDate(now, zone)];
  const days = Math.floor(then.getTime() / DAY_MS) - Math.floor(today.getTime() / DAY_MS);
  const [weekday, day, month, year, time = ''] = then.toUTCString().split(/,? /);
  const date = `${weekday} ${Number(day)} ${month}${Number(year) === today.getUTCFullYear() ? '' : ` ${year}`}`;
  return `${NEAR_DAYS[days] ?? date} ${time.slice(0, 5)}`;
}

/** `today 01:52, 22 min ago`. The distance is added from a minute up to a day. */
export function whenWithDistance(at: string | Date | EpochMs, here: LocalNow): string {
  const ahead = new Date(at).getTime() - here.now.getTime();
  if (Math.abs(ahead) < MINUTE_MS || Math.abs(ahead) > DAY_MS) return when(at, here);
  return `${when(at, here)}, ${ahead > 0 ? `in ${formatDuration(ahead)}` : `${formatDuration(-ahead)} ago`}`;
}

/** `8 s`, `5 min 9 s`, `2 h 10 min`. Undefined unless both times are known. */
export function timeBetween(
  from: EpochMs | string | undefined,
  to: EpochMs | string | undefined,
  instant = 'under 1 s',
): string | undefined {
  if (from === undefined || to === undefined) return undefined;
  const seconds = Math.round((new Date(to).getTime() - new Date(from).getTime()) / 1000);
  if (seconds < 1) return instant;
  return seconds > 60 && seconds < 600 && seconds % 60 > 0
    ? `${Math.floor(seconds / 60)} min ${seconds % 60} s`
    : formatDuration(seconds * 1000);
}

/** `2027-01-16 05:00`, which a field for a time reads as the same instant. */
export function asTypedTime(at: string | Date | EpochMs, zone: string): string {
  return localDate(at, zone).toISOString().slice(0, 16).replace('T', ' ');
}

/** The sentences of a report, with times that leave out the zone and a year that is near. The header names the zone. */
export function onPage(text: ReportText, { now, zone }: LocalNow): string {
  return textParts(text)
    .map((part) => {
      if (typeof part === 'string' || 'path' in part) return formatPart(part, zone);
      if ('day' in part) return formatDay(new Date(part.day), zone, now);
      return `${formatDay(new Date(part.at), zone, now)} ${hourAndMinute(part.at, zone)}`;
    })
    .join('');
}

function localDate(at: string | Date | EpochMs, zone: string): Date {
  return new Date(wallClockAt(new Date(at).getTime(), zone));
}
