/** Computes deadlines in calendar days or working days. A deadline is the end of working hours on its last day. */

import { quoteValue } from '../validation-messages.ts';
import { DAY_MS, MINUTE_MS } from './duration.ts';
import { instantOf, type WallClock, wallClockAt } from './local-time.ts';
import { becauseAmbiguous, withShortUnits } from './spellings.ts';
import { type DayRange, minutesOf, WEEKDAYS } from './window.ts';

export interface WorkingTime {
  /** `Europe/London` */
  readonly zone: string;
  /** At least one. */
  readonly days: readonly (typeof WEEKDAYS)[number][];
  /** Times of day, such as `09:00`; `to` is later than `from`. */
  readonly from: string;
  readonly to: string;
  readonly holidays: readonly DayRange[];
}

/** For people whose working time is not configured. */
export const OFFICE_HOURS: Omit<WorkingTime, 'zone'> = {
  days: ['mon', 'tue', 'wed', 'thu', 'fri'],
  from: '09:00',
  to: '17:00',
  holidays: [],
};

/** A number of calendar or working days; negative for days before. */
export interface Days {
  readonly count: number;
  readonly working: boolean;
}

/** If holidays leave no working day for this long, any day counts. */
const SEARCHED_DAYS = 366;

export function graceFault(text: string): string | undefined {
  const { count } = parseGrace(text) ?? { count: 0 };
  return count > 0
    ? undefined
    : `${quoteValue(text)} is not a valid number of days (7d, 2w, or 5wd for working days)${becauseAmbiguous(text)}`;
}

/** `7d`, `2w`, `5wd`; undefined for anything else. */
export function parseGrace(text: string): Days | undefined {
  const [, amount, unit] = /^(\d{1,3})(d|w|wd)$/.exec(withShortUnits(text)) ?? [];
  if (amount === undefined) return undefined;
  return { count: Number(amount) * (unit === 'w' ? 7 : 1), working: unit === 'wd' };
}

export function remindFault(text: string): string | undefined {
  const isKnown = text === 'never' || parseRemind(text) !== undefined;
  return isKnown
    ? undefined
    : `${quoteValue(text)} must be daily, weekly, never or a number of days (3d, or 2wd for working days)`;
}

/** An interval: `daily`, `weekly`, `3d`, `2wd`; undefined for `never`. */
export function parseRemind(text: string): Days | undefined {
  if (text === 'daily') return { count: 1, working: false };
  if (text === 'weekly') return { count: 7, working: false };
  return graceFault(text) === undefined ? parseGrace(text) : undefined;
}

export function offsetFault(text: string): string | undefined {
  const isKnown = text === 'first' || parseOffset(text) !== undefined;
  return isKnown
    ? undefined
    : `${quoteValue(text)} must be "first" or a number of days relative to the due date (-2d, +0d, +3wd)`;
}

/** Days relative to the due date: `-2d`, `+0d`, `+3wd`; undefined for `first`. */
export function parseOffset(text: string): Days | undefined {
  const days = /^[+-]/.test(text) ? parseGrace(text.slice(1)) : undefined;
  return days && text.startsWith('-') ? { ...days, count: 0 - days.count } : days;
}

/**
 * The end of working time on the day that is `days` after the day of `instant` (before it, if the count is
 * negative). Calendar days can end on a holiday, working days cannot.
 */
export function endOfWork(instant: Date, days: Days, time: WorkingTime): Date {
  const wall = moveBy(dayOf(instant, time.zone), days, time) + minutesOf(time.to) * MINUTE_MS;
  return new Date(instantOf(wall, time.zone));
}

/** False on holidays and on weekdays without work. */
export function isWorkingDay(instant: Date, time: WorkingTime): boolean {
  return worksOn(dayOf(instant, time.zone), time);
}

/** Why these times do not form a working day; undefined if they do. */
export function workdayFault({ from, to }: Pick<WorkingTime, 'from' | 'to'>): string | undefined {
  return from < to ? undefined : `\`to\` (${to}) must be later than \`from\` (${from})`;
}

/** The midnight at which the day begins. */
function dayOf(instant: Date, zone: string): WallClock {
  return Math.floor(wallClockAt(instant.getTime(), zone) / DAY_MS) * DAY_MS;
}

function moveBy(day: WallClock, { count, working }: Days, time: WorkingTime): WallClock {
  if (!working) return day + count * DAY_MS;
  const step = Math.sign(count) * DAY_MS;
  let at = day;
  for (let left = Math.abs(count); left > 0; left -= 1) at = nextWorkingDay(at, step, time);
  return at;
}

function nextWorkingDay(day: WallClock, step: number, time: WorkingTime): WallClock {
  for (let n = 1; n <= SEARCHED_DAYS; n += 1) if (worksOn(day + n * step, time)) return day + n * step;
  return day + step;
}

function worksOn(day: WallClock, { days, holidays }: WorkingTime): boolean {
  const date = new Date(day);
  const text = date.toISOString().slice(0, 10);
  return (
    days.includes(WEEKDAYS[date.getUTCDay()]!) && !holidays.some(({ from, to }) => from <= text && text <= to)
  );
}
