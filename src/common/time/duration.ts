/** Units of time, and the one way in which durations are written in settings, jobs and commands. */

import { quoteValue } from '../validation-messages.ts';
import { becauseAmbiguous, withShortUnits } from './spellings.ts';

export const SECOND_MS = 1000;
export const MINUTE_MS = 60 * SECOND_MS;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;

const UNITS_MS = { s: SECOND_MS, m: MINUTE_MS, h: HOUR_MS, d: DAY_MS, w: 7 * DAY_MS };

const DURATION = /^\d+\s*[smhdw](?:\s*\d+\s*[smhdw])*$/;
const PART = /(\d+)\s*([smhdw])/g;

/** Converts `30s`, `5m`, `12h`, `7d`, `2 weeks` or a sum such as `1h 30m` to milliseconds. Undefined for any other text. */
export function parseDuration(typed: string): number | undefined {
  const text = withShortUnits(typed);
  if (!DURATION.test(text)) return undefined;
  let ms = 0;
  for (const [, count, unit] of text.matchAll(PART))
    ms += Number(count) * UNITS_MS[unit as keyof typeof UNITS_MS];
  return Number.isFinite(ms) ? ms : undefined;
}

/** Like `parseDuration`, for a text that has been validated. */
export function durationMs(text: string): number {
  const ms = parseDuration(text);
  if (ms === undefined) throw new RangeError(notADuration(text));
  return ms;
}

/** The error message for an invalid text; undefined for a valid one. */
export function durationFault(text: string): string | undefined {
  return parseDuration(text) === undefined ? notADuration(text) : undefined;
}

/** The error message for a value that stands where a duration is expected. */
export function notADuration(given: unknown): string {
  return `${quoteValue(given)} is not a valid duration (30s, 5m, 12h, 7d or 2w)${becauseAmbiguous(given)}`;
}
