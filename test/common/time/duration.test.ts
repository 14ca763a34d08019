/** Every place that takes a duration accepts the same spellings. */
import { describe, expect, it } from 'vitest';
import { durationFault, durationMs, parseDuration } from '../../../src/common/time/duration.ts';
import { parseDeadline } from '../../../src/common/time/parse-deadline.ts';
import { Duration } from '../../../src/core/yaml-jobs/schemas.ts';
import { Span } from '../../../src/modules/patching/policy/rule-schema.ts';

const NOW = new Date('2026-11-24T22:00:00Z');

describe('a duration', () => {
  it.each([
    ['30s', 30_000],
    ['30m', 1_800_000],
    ['12h', 43_200_000],
    ['7d', 604_800_000],
    ['2w', 1_209_600_000],
    ['2 weeks', 1_209_600_000],
    ['1H', 3_600_000],
    ['5min', 300_000],
    ['1 day 12 Hours', 129_600_000],
    ['5 m', 300_000],
    ['007s', 7000],
    ['86400s', 86_400_000],
    ['1h 30m', 5_400_000],
    ['1d12h', 129_600_000],
  ])('parses the duration %j as %i ms in settings, YAML jobs and deadlines', (text, ms) => {
    expect(durationMs(Span.parse(text))).toBe(ms);
    expect(Duration.parse(text)).toBe(ms);
    expect(parseDeadline(text, 'UTC', NOW)).toEqual(new Date(NOW.getTime() + ms));
  });

  it.each(['', '7', 'd', '-1h', '1.5h', '1y', '1 hourly', '5ms', '5 mi', '1h 30', ' 1h', '1h ', '5wd'])(
    'rejects the duration %j in settings, YAML jobs and deadlines',
    (text) => {
      const message = `"${text}" is not a valid duration (30s, 5m, 12h, 7d or 2w)`;
      expect(Span.safeParse(text).error?.issues).toMatchObject([{ message }]);
      expect(Duration.safeParse(text).error?.issues).toMatchObject([{ message }]);
      expect(parseDeadline(text, 'UTC', NOW)).toBeUndefined();
      expect(() => durationMs(text)).toThrow(message);
    },
  );

  it('allows a duration of zero in settings, but not in a YAML job', () => {
    expect(durationFault('0h')).toBeUndefined();
    expect(Duration.safeParse('0h').error?.issues).toMatchObject([{ message: 'must be longer than zero' }]);
  });

  it('rejects a duration that is too long to be stored as a number or a date', () => {
    expect(parseDuration(`${'9'.repeat(400)}s`)).toBeUndefined();
    expect(parseDeadline('9999999d', 'UTC', NOW)).toBeUndefined();
  });
});
