/**
 * Parses cron expressions of five fields into sets of numbers.
 *
 * Expressions mean the same as in Debian's cron, whose results the tests contain. Expressions that cron accepts but
 * that are certainly mistakes are rejected: `fri-mon`, 30 February, or letters after a number. This does not use
 * cron-parser, because that library throws at run time if the items of a list overlap, and runs a job when either day
 * field matches even where cron requires both.
 *
 * Three forms come from Quartz: `L` for the last day of the month, `fri#3` for its third Friday, and `friL` for its last.
 */

import { didYouMeanMessage } from '../validation-messages.ts';
import { DAY_NAMES, indexOfName, MONTH_NAMES } from './spellings.ts';

/** Listing every value of every field takes less than half of this. */
const MAX_LENGTH = 1000;
/** In a leap year. */
const LONGEST = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

/** When an expression is due; every list is in ascending order. */
export interface CronTimes {
  readonly minutes: readonly number[];
  readonly hours: readonly number[];
  /** Negative days count from the end of the month, whose last day is -1. */
  readonly days: readonly number[];
  /** From 1 on. */
  readonly months: readonly number[];
  /** From 0, Sunday, to 6. */
  readonly weekdays: readonly number[];
  /** Whether a day must be in both `days` and `weekdays`; otherwise one of them is enough. */
  readonly needsBoth: boolean;
  /**
   * Whether it follows the wall clock, so it is due twice in a repeated hour and never in a skipped one.
   * Otherwise each of its times is due once, regardless of clock changes.
   */
  readonly followsClock: boolean;
}

interface CronField {
  readonly name: string;
  readonly min: number;
  readonly max: number;
  /** Names for the numbers from `min` on. */
  readonly words: readonly string[];
}

const FIELDS: readonly CronField[] = [
  { name: 'minute', min: 0, max: 59, words: [] },
  { name: 'hour', min: 0, max: 23, words: [] },
  { name: 'day of month', min: 1, max: 31, words: [] },
  { name: 'month', min: 1, max: 12, words: MONTH_NAMES },
  { name: 'day of week', min: 0, max: 7, words: DAY_NAMES },
];

const NAMED: Readonly<Record<string, string>> = {
  '@yearly': '0 0 1 1 *',
  '@annually': '0 0 1 1 *',
  '@monthly': '0 0 1 * *',
  '@weekly': '0 0 * * 0',
  '@daily': '0 0 * * *',
  '@midnight': '0 0 * * *',
  '@hourly': '0 * * * *',
};

/** Why `expression` is not a valid cron expression, for people; undefined if it is. */
export function cronFault(expression: string): string | undefined {
  const read = readCron(expression);
  return typeof read === 'string' ? read : undefined;
}

/** Throws a RangeError if the expression is invalid. */
export function parseCron(expression: string): CronTimes {
  const read = readCron(expression);
  if (typeof read === 'string') throw new RangeError(read);
  return read;
}

/** Whether a valid expression has a day of the month and a weekday that must both match, because one has a star and a step. */
export function needsBothDays(expression: string): boolean {
  const [, , day = '*', , weekday = '*'] = expression.trim().split(/\s+/);
  return day !== '*' && weekday !== '*' && parseCron(expression).needsBoth;
}

/** The times of an expression, or the error. */
function readCron(expression: string): CronTimes | string {
  const written = expression.trim();
  if (written.length > MAX_LENGTH) return `a schedule may have at most ${MAX_LENGTH} characters`;
  if (written === '@reboot')
    return '@reboot is not supported, because jobs start at scheduled times, not when a daemon starts';
  if (written.startsWith('@') && !Object.hasOwn(NAMED, written))
    return didYouMeanMessage('name of a schedule', written, Object.keys(NAMED));
  const given = (NAMED[written] ?? written).split(/\s+/);
  if (given.length !== FIELDS.length) {
    const names = FIELDS.map((field) => field.name).join(', ');
    return `a schedule needs 5 fields (${names}), but this one has ${written === '' ? 0 : given.length}`;
  }
  const [, ofMonth, week] = /^(\w+?)(?:#([1-5])|l)$/i.exec(given[4]!) ?? [];
  if (ofMonth !== undefined && given[2] !== '*') return `"${given[4]}" needs * as the day of month`;
  const read = FIELDS.map((field, i) => readField(given.with(4, ofMonth ?? given[4]!)[i]!, field));
  const fault = read.find((field) => typeof field === 'string');
  if (fault !== undefined) return fault;

  const [minutes, hours, days, months, weekdays] = read as number[][];
  const [minute, hour, day, , weekday] = given.map((field) => field.startsWith('*'));
  const times: CronTimes = {
    minutes: minutes!,
    hours: hours!,
    days: ofMonth === undefined ? days! : daysOfWeek(week),
    months: months!,
    weekdays: [...new Set(weekdays!.map((one) => one % 7))].toSorted((a, b) => a - b),
    needsBoth: day! || weekday!,
    followsClock: minute! || hour!,
  };
  return isEverDue(times) ? times : `is never due: day ${given[2]} does not occur in month ${given[3]}`;
}

/** The days of a month on which a weekday occurs for the nth time, or else for the last time. */
function daysOfWeek(nth: string | undefined): number[] {
  const first = nth === undefined ? -7 : Number(nth) * 7 - 6;
  return Array.from({ length: 7 }, (_, i) => first + i);
}

/** The numbers of a field, or the error. */
function readField(written: string, field: CronField): number[] | string {
  const items = written.split(',').map((item) => readItem(item, field));
  const fault = items.find((item) => typeof item === 'string');
  return fault ?? [...new Set((items as number[][]).flat())].toSorted((a, b) => a - b);
}

/** One item of a list: `*`, a value or a range, optionally with a step. */
function readItem(item: string, field: CronField): number[] | string {
  const { name, min, max, words } = field;
  if (field === FIELDS[2] && /^l$/i.test(item)) return [-1];
  const [, from = '', to, step] = /^([a-z0-9]+|\*)(?:-([a-z0-9]+))?(?:\/(\d+))?$/i.exec(item) ?? [];
  const limits =
    words.length === 0
      ? `${min}–${max}`
      : `${min}–${max} or ${words[0]?.slice(0, 3)}–${words.at(-1)?.slice(0, 3)}`;
  const fault = `"${item}" is not a valid ${name} (${limits})`;

  const first = from === '*' ? min : valueOf(from, field);
  // A single value with a step continues to the end of the range.
  const alone = step === undefined && from !== '*' ? first : max;
  const last = to === undefined ? alone : valueOf(to, field);
  if (first === undefined || last === undefined || (from === '*' && to !== undefined)) return fault;
  if (last < first) return `the ${name} range "${item}" ends before it begins`;
  if (step !== undefined && Number(step) === 0)
    return `the step in "${item}" must be greater than 0 (${name})`;
  const every = Number(step ?? 1);
  return Array.from({ length: Math.floor((last - first) / every) + 1 }, (_, i) => first + i * every);
}

function valueOf(text: string, { min, max, words }: CronField): number | undefined {
  const word = indexOfName(text, words);
  if (word < 0 && !/^\d+$/.test(text)) return undefined;
  const value = word >= 0 ? word + min : Number(text);
  return value >= min && value <= max ? value : undefined;
}

/**
 * Every weekday occurs on 29 February in some year, so only the day of the month can make an expression
 * impossible.
 */
function isEverDue({ days, months, needsBoth }: CronTimes): boolean {
  return !needsBoth || months.some((month) => days[0]! <= LONGEST[month - 1]!);
}
