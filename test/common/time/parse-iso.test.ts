/** The spellings of ISO 8601. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { parseIso } from '../../../src/common/time/parse-iso.ts';

it.each([
  '2026-11-24T03:30:00Z',
  '2026-11-24T03:30:00+00:00',
  '2026-11-24T03:30:00.000000',
  '2026-11-24t03:30z',
  '2026-11-24 04:30:00,000+01',
  '2026-11-24 03:30:00 UTC',
  '2026-11-23 22:00:00 -0530',
  '2026-11-23T24:00-03:30',
  '2026-11-23T22:00−05:30',
  '2026-11-24 03:30 Z',
  '2026-11-24T04:30+01:00[Europe/Paris]',
  '20261124T033000Z',
])('reads %s', (text) => {
  expect(parseIso(text)).toBe(Date.UTC(2026, 10, 24, 3, 30));
});

it.each([
  ['20261124', '2026-11-24'],
  ['2026-12-31 24:00', '2027-01-01'],
  ['20261124T240000Z', '2026-11-25'],
])('takes %s for the start of %s', (text, day) => {
  expect(parseIso(text)).toBe(Date.parse(day));
});

it.each([
  '',
  '2026-11',
  '2026-11-31',
  '2026-13-01',
  '2026-328',
  '2026-W48-2',
  '2026-11-24T03.5Z',
  '2026-11-24T03:30[Europe/Paris]',
  '2026-11-24T24:01Z',
  '2026-11-24T03:30 CST',
  '03/12/2026',
  '1795253642',
])('refuses "%s"', (text) => {
  expect(parseIso(text)).toBeUndefined();
});

it('reads any instant as JavaScript writes it, also without separators', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: Date.UTC(9999, 0) }), (instant) => {
      const text = new Date(instant).toISOString();
      expect([text, text.replaceAll(/[:-]/g, '')].map(parseIso)).toEqual([instant, instant]);
    }),
  );
});
