/**
 * Puts the usual schedules into words that fit a column. Any other is clearer as its cron expression. cronstrue writes
 * long phrases, and has the same words for a date and a weekday that must both match as for those of which one is enough.
 */

import { formatList } from '../format.ts';
import { capitalised } from '../text/sentence.ts';
import { type CronTimes, cronFault, parseCron } from './cron.ts';
import { WEEKDAYS } from './window.ts';

const MAX_TIMES = 3;

/** `Mon–Thu 22:30`, `daily 07:00` or `every 15 min`. */
export function describeCron(expression: string): string {
  if (cronFault(expression) !== undefined) return expression;
  const times = parseCron(expression);
  const dependsOnDate = times.days.length < 31 || times.days[0] !== 1 || times.months.length < 12;
  if (dependsOnDate) return expression;
  const isDaily = times.weekdays.length === 7 || !times.needsBoth;
  const days = isDaily ? undefined : describeWeekdays(times.weekdays);
  const interval = describeInterval(times);
  if (interval !== undefined) return days === undefined ? interval : `${days} ${interval}`;
  const clocks = times.hours.flatMap((hour) => times.minutes.map((minute) => `${pad(hour)}:${pad(minute)}`));
  return clocks.length > MAX_TIMES ? expression : `${days ?? 'daily'} ${formatList(clocks)}`;
}

/** Undefined unless the times are evenly spaced all day. */
function describeInterval({ minutes, hours }: CronTimes): string | undefined {
  if (hours.length < 24) return undefined;
  const [first = 0] = minutes;
  if (minutes.length === 1) return first === 0 ? 'hourly' : `hourly at :${pad(first)}`;
  const step = 60 / minutes.length;
  if (minutes.some((minute, i) => minute !== i * step)) return undefined;
  return step === 1 ? 'every minute' : `every ${step} min`;
}

function describeWeekdays(fromSunday: readonly number[]): string {
  const days = fromSunday.map((day) => day || 7).toSorted((a, b) => a - b);
  const names = days.map((day) => capitalised(WEEKDAYS[day % 7]!));
  const isRange = days.length > 2 && days.every((day, i) => day - i === days[0]);
  return isRange ? `${names[0]}–${names.at(-1)}` : names.join(', ');
}

function pad(value: number): string {
  return String(value).padStart(2, '0');
}
