/** Parses a date or a time in ISO 8601. `Date.parse` takes some for local time, and accepts 31 November. */
import { DAY_MS } from './duration.ts';
import type { EpochMs } from './instant.ts';

const END_OF_DAY = /(?<=^[\d-]+[T ])24(?=(?::?00){0,2}(?:[.,]0+)?(?:$|[Z+-]))/i;
const HAS_OFFSET = /^[\d-]+[T ][\d:.,]+[Z+-]/i;

/** A time without an offset is in UTC, and a day alone means its start. Undefined if there is no such time. */
export function parseIso(text: string): EpochMs | undefined {
  // People type these spellings, but Temporal refuses them.
  const compact = text
    .replace(/ ?(?:UTC|Z)$/i, 'Z')
    .replace('−', '-')
    .replace(/ (?=[+-])/, '');
  const standard = compact.replace(END_OF_DAY, '00');
  try {
    // Temporal would ignore a zone in brackets after a time without an offset.
    if (!HAS_OFFSET.test(standard) && standard.includes('[')) return undefined;
    const { epochMilliseconds } = HAS_OFFSET.test(standard)
      ? Temporal.Instant.from(standard)
      : Temporal.PlainDateTime.from(standard).toZonedDateTime('UTC');
    return epochMilliseconds + (standard === compact ? 0 : DAY_MS);
  } catch {
    return undefined;
  }
}
