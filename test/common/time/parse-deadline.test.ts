/** Deadlines as people type them, read in the local time zone and across clock changes. */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { formatDay, formatInstant } from '../../../src/common/format.ts';
import { localDay } from '../../../src/common/time/local-time.ts';
import { deadlineFrom, parseDeadline } from '../../../src/common/time/parse-deadline.ts';
import { upTo } from '../../support/property-runs.ts';

const NOW = new Date('2026-11-24T22:41:00Z');

it.each([
  { text: '2026-11-27', means: '2026-11-27T22:59:00.000Z' },
  { text: '2026-11-27T17:00', means: '2026-11-27T16:00:00.000Z' },
  { text: '2026-11-27 17:00', means: '2026-11-27T16:00:00.000Z' },
  { text: '2026-07-27T17:00', means: '2026-07-27T15:00:00.000Z' },
  { text: '2026-11-27T17:00Z', means: '2026-11-27T17:00:00.000Z' },
  { text: '2026-11-27T17:00:00Z', means: '2026-11-27T17:00:00.000Z' },
  { text: 'Thu 12:00', means: '2026-11-26T11:00:00.000Z' },
  { text: 'monday', means: '2026-11-30T22:59:00.000Z' },
  { text: 'Tue 23:42', means: '2026-11-24T22:42:00.000Z' },
  { text: 'Tue 23:41', means: '2026-12-01T22:41:00.000Z' },
  { text: '3 days', means: '2026-11-27T22:41:00.000Z' },
  { text: 'Tomorrow 9:00', means: '2026-11-25T08:00:00.000Z' },
  { text: '3 Feb 2027', means: '2027-02-03T22:59:00.000Z' },
  { text: 'February 3rd, 2027 at 9:00', means: '2027-02-03T08:00:00.000Z' },
  { text: 'Wed 3 Feb 2027 17:00 UTC', means: '2027-02-03T17:00:00.000Z' },
  { text: '23 Nov', means: '2026-11-23T22:59:00.000Z' },
  { text: '8h', means: '2026-11-25T06:41:00.000Z' },
  { text: '3d', means: '2026-11-27T22:41:00.000Z' },
  { text: '2w', means: '2026-12-08T22:41:00.000Z' },
])('parses the deadline $text as $means in Berlin time', ({ text, means }) => {
  expect(parseDeadline(text, 'Europe/Berlin', NOW)?.toISOString()).toBe(means);
});

it.each([
  '',
  'soon',
  'month',
  'Thu 25:00',
  '25:00',
  '2026-11-31',
  '2026-13-01',
  '2026-11-27T25:00',
  '27.11.2026',
  '30 Feb 2027',
  '3 Feb 27',
  '3 Feb 2027 17:00 CST',
  'Tue 18 Jan',
  '-3d',
  'd',
])('rejects the deadline "%s"', (text) => {
  expect(parseDeadline(text, 'UTC', NOW)).toBeUndefined();
});

it.each([
  {
    text: 'someday',
    fault:
      '"someday" is not a valid time; write 2026-11-27 (that day included), 2026-11-27T17:00, "Thu 12:00", or a duration from now: 8h, 3d, 2w',
  },
  { text: '2026-11-24T22:41', fault: 'Tue 24 Nov 2026 22:41 UTC is in the past' },
  { text: '0h', fault: 'Tue 24 Nov 2026 22:41 UTC is in the past' },
])('explains why the deadline "$text" is invalid', ({ text, fault }) => {
  expect(deadlineFrom(text, { now: NOW, zone: 'UTC' })).toEqual({ fault });
});

it.each([
  ['08:00', '2026-10-24T06:00:00.000Z'],
  ['00:15', '2026-10-24T22:15:00.000Z'],
  ['today', '2026-10-24T21:59:00.000Z'],
  ['tomorrow 08:00', '2026-10-25T07:00:00.000Z'],
])(
  'parses the deadline %s when it is 00:30 in Prague on the day before daylight saving time ends',
  (text, means) => {
    expect(parseDeadline(text, 'Europe/Prague', new Date('2026-10-23T22:30Z'))?.toISOString()).toBe(means);
  },
);

it.each([
  ['2027-01-14T17:00+01:00', '2027-01-14T16:00:00.000Z'],
  ['2027-01-14T17:00:30Z', '2027-01-14T17:00:30.000Z'],
  ['Thu 9:00', '2026-11-26T09:00:00.000Z'],
  ['9:05', '2026-11-25T09:05:00.000Z'],
])('converts the deadline "%s" to the right point in time', (text, means) => {
  expect(parseDeadline(text, 'UTC', NOW)?.toISOString()).toBe(means);
});

it.each(['02:30', '2026-10-25T02:30'])(
  'when the clocks go back and the time %s occurs twice, uses the second occurrence if the first has passed',
  (text) => {
    // It is 02:45 in summer time, and the clocks go back at 03:00.
    const now = new Date('2026-10-25T00:45Z');

    expect(parseDeadline(text, 'Europe/Prague', now)?.toISOString()).toBe('2026-10-25T01:30:00.000Z');
  },
);

it.each([
  { text: '2027-03-27', zone: 'America/Nuuk', now: '2027-03-25', means: '2027-03-28T00:59:00.000Z' },
  { text: 'Saturday', zone: 'America/Nuuk', now: '2027-03-25', means: '2027-03-28T00:59:00.000Z' },
  { text: '2027-04-03', zone: 'America/Santiago', now: '2027-04-01', means: '2027-04-04T03:59:00.000Z' },
])('ends $text with its last minute in $zone, where the clocks change at midnight', (row) => {
  expect(parseDeadline(row.text, row.zone, new Date(row.now))?.toISOString()).toBe(row.means);
});

it.each([
  ['03/02/2027', 'whether the day or the month comes first'],
  ['1M', 'M could mean minutes or months'],
  ['Thu 3 Feb 2027', 'that date is on another weekday'],
])('refuses "%s", and says why', (text, reason) => {
  expect(deadlineFrom(text, { now: NOW, zone: 'UTC' })).toEqual({ fault: expect.stringContaining(reason) });
});

it('reads back the times and days that Nightshift prints, in every time zone', async () => {
  const minutesFromNow = fc.integer({ min: -500_000, max: 500_000 });
  const zones = fc.constantFrom('UTC', ...Intl.supportedValuesOf('timeZone'));
  const repeatedHour = (Date.parse('2027-11-07T07:30Z') - NOW.getTime()) / 60_000;

  await fc.assert(
    fc.property(minutesFromNow, zones, fc.boolean(), (minutes, zone, isBrief) => {
      const at = NOW.getTime() + minutes * 60_000;
      const readBack = (format: typeof formatDay) =>
        parseDeadline(format(at, zone, isBrief ? NOW : undefined), zone, NOW)?.getTime();

      expect(readBack(formatInstant)).toBe(at);
      expect(localDay(readBack(formatDay)!, zone)).toBe(localDay(at, zone));
    }),
    { numRuns: upTo(2500), examples: [[repeatedHour, 'America/Chicago', false]] },
  );
});

it.each([
  { text: '2026-11-27', zone: 'Europe/Berlin', means: '2026-11-26T23:00:00.000Z' },
  { text: 'Sat', zone: 'UTC', means: '2026-11-28T00:00:00.000Z' },
  { text: 'tomorrow', zone: 'UTC', means: '2026-11-25T00:00:00.000Z' },
  { text: '2026-11-27T17:00', zone: 'UTC', means: '2026-11-27T17:00:00.000Z' },
  // The clocks skip this midnight.
  { text: '2027-09-05', zone: 'America/Santiago', means: '2027-09-05T04:00:00.000Z' },
])('reads $text in $zone as a start at $means', ({ text, zone, means }) => {
  expect(deadlineFrom(text, { now: NOW, zone }, 'from')).toEqual(new Date(means));
});
