/**
 * Rewrites the spellings of times that have only one meaning into the one that the parsers read. Each function leaves
 * any other text as it is.
 */

export const DAY_NAMES = ['sunday', 'monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday'];
export const MONTH_NAMES =
  'january february march april may june july august september october november december'.split(' ');

/** The index of the name of which `word` is at least the first three letters, in any case; -1 if there is none. */
export function indexOfName(word: string, names: readonly string[]): number {
  return word.length < 3 ? -1 : names.findIndex((name) => name.startsWith(word.toLowerCase()));
}

/** `M` is missing, because it may mean months. */
const UNITS = Object.entries({
  s: /^(s|secs?|seconds?)$/i,
  m: /^(mins?|minutes?)$/i,
  h: /^(h|hrs?|hours?)$/i,
  d: /^(d|days?)$/i,
  w: /^(w|wks?|weeks?)$/i,
  wd: /^(wd|working days?)$/i,
});

/** `2 weeks` becomes `2w`. */
export function withShortUnits(text: string): string {
  return text.replaceAll(
    /(?<=\d) ?((?:working )?[a-z]+)/gi,
    (typed, word: string) => UNITS.find(([, words]) => words.test(word))?.[0] ?? typed,
  );
}

/** `9:00` becomes `09:00`. */
export function withPaddedHour(text: string): string {
  return text.replace(/(?<=^|[T ])(?=\d:\d\d)/, '0');
}

const WEEKDAY = '(?:(?<weekday>[a-z]{3,9}),? )?';
const DAY = String.raw`(?<day>\d\d?)(?:st|nd|rd|th)?`;
const MONTH = '(?<month>[a-z]{3,9})';
const YEAR = String.raw`(?:,? (?<year>[1-9]\d{3}))?`;
const DATE_IN_WORDS = new RegExp(
  `^${WEEKDAY}(?:${DAY} ${MONTH}|${MONTH} ${DAY})${YEAR}(?:$|,?(?: at)?(?= ))`,
  'i',
);

/**
 * `Wed 3 Feb 2027` or `February 3, 2027` at the start becomes `2027-02-03`, unless there is no such day or it is another
 * weekday. With `now`, a date without a year is the nearest one, so that yesterday's does not mean next year's.
 */
export function withIsoDate(text: string, now?: Date): string {
  const match = DATE_IN_WORDS.exec(text);
  const { weekday, day, month = '', year } = match?.groups ?? {};
  const monthIndex = indexOfName(month, MONTH_NAMES);
  if (match === null || monthIndex < 0) return text;
  const inYear = (number: number): Date => new Date(Date.UTC(number, monthIndex, Number(day)));
  const date = year === undefined ? now && nearestTo(now, inYear) : inYear(Number(year));
  if (date?.getUTCMonth() !== monthIndex) return text;
  if (weekday !== undefined && indexOfName(weekday, DAY_NAMES) !== date.getUTCDay()) return text;
  return date.toISOString().slice(0, 10) + text.slice(match[0].length);
}

function nearestTo(now: Date, inYear: (year: number) => Date): Date {
  const distance = (date: Date): number => Math.abs(date.getTime() - now.getTime());
  return [-1, 0, 1]
    .map((years) => inYear(now.getUTCFullYear() + years))
    .toSorted((a, b) => distance(a) - distance(b))[0]!;
}

/** For the message about a refused text: `, because …` if it has two meanings, and otherwise nothing. */
export function becauseAmbiguous(text: unknown): string {
  if (typeof text !== 'string') return '';
  if (/\d ?M\b/.test(text)) return ', because M could mean minutes or months';
  if (/\d ?months?\b/i.test(text)) return ', because months differ in length';
  if (/^\d\d?([/.-])\d\d?\1\d\d/.test(text))
    return ', because countries differ in whether the day or the month comes first';
  const { weekday, year } = DATE_IN_WORDS.exec(text)?.groups ?? {};
  const date = text.slice(text.indexOf(' ') + 1);
  const hasWrongWeekday = weekday && year && withIsoDate(text) === text && withIsoDate(date) !== date;
  return hasWrongWeekday ? ', because that date is on another weekday' : '';
}
