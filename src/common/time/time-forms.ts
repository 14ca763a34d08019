/**
 * Validates and parses settings for time: times of day, days and time zones. Each `…Fault`
 * function returns the error, or undefined if the text is valid.
 */

import { didYouMean } from '../text/did-you-mean.ts';
import { quoteValue } from '../validation-messages.ts';
import { isZone, toIanaZone } from './local-time.ts';
import { becauseAmbiguous, withIsoDate, withPaddedHour } from './spellings.ts';
import type { DayRange } from './window.ts';

/** Abbreviations that mean what people expect. Others are ambiguous: EST, for example, has no summer time. */
const UNAMBIGUOUS = new Set('UTC UCT GMT CET MET EET WET HST PRC ROC ROK'.split(' '));
/** The likely meaning of the other abbreviations. */
const SUGGESTED_ZONES: Readonly<Record<string, string>> = {
  BST: 'Europe/London',
  EST: 'America/New_York',
  EDT: 'America/New_York',
  CDT: 'America/Chicago',
  MST: 'America/Denver',
  MDT: 'America/Denver',
  PST: 'America/Los_Angeles',
  PDT: 'America/Los_Angeles',
  JST: 'Asia/Tokyo',
  AET: 'Australia/Sydney',
  CAT: 'Africa/Maputo',
  EAT: 'Africa/Nairobi',
};

export function zoneFault(zone: string): string | undefined {
  const short = zone.toUpperCase();
  const isShort = /^[A-Z]{3}$/.test(short);
  const ianaName = toIanaZone(zone);
  if (isZone(zone) && (!isShort || UNAMBIGUOUS.has(short))) return undefined;
  const meant = isShort
    ? SUGGESTED_ZONES[short]
    : (ianaName ?? didYouMean(zone, Intl.supportedValuesOf('timeZone')));
  const problem =
    isShort && ianaName !== undefined ? 'is an ambiguous time zone name' : 'is not a known time zone';
  if (meant !== undefined) return `${quoteValue(zone)} ${problem}, did you mean \`${meant}\`?`;
  return `${quoteValue(zone)} ${problem}; use a name such as Europe/London`;
}

/** Store the time `withPaddedHour`, because times of day are compared as texts. */
export function timeFault(time: string): string | undefined {
  if (/^([01]\d|2[0-3]):[0-5]\d$/.test(withPaddedHour(time))) return undefined;
  return `${quoteValue(time)} is not a valid time of day (00:00–23:59)`;
}

/** A day, or a range of days. */
export function daysFault(range: string): string | undefined {
  const { from, to } = parseDays(range);
  if (!isDay(from) || !isDay(to)) {
    return `${quoteValue(range)} is not a valid day or range of days (2026-12-24 or 2026-12-24..2027-01-02)${becauseAmbiguous(range)}`;
  }
  return from <= to ? undefined : `${quoteValue(range)} ends before it begins`;
}

export function parseDays(range: string): DayRange {
  const [from = '', to = from] = range.split('..').map((day) => withIsoDate(day.trim()));
  return { from, to };
}

function isDay(day: string): boolean {
  const date = new Date(`${day}T00:00:00Z`);
  return !Number.isNaN(date.getTime()) && date.toISOString().slice(0, 10) === day;
}
