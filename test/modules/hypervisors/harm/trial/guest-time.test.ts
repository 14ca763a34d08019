import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  listGuestPeriods,
  whenGuestsHaveRun,
  withoutGuests,
} from '../../../../../src/modules/hypervisors/harm/trial/guest-time.ts';

it('counts each moment in which any host has a guest, and counts it once', async () => {
  const period = fc.tuple(fc.nat(40), fc.nat(15)).map(([from, length]) => ({ from, until: from + length }));
  await fc.assert(
    fc.property(fc.array(period, { maxLength: 6 }), fc.integer({ min: 1, max: 30 }), (periods, ms) => {
      const moments = Array.from({ length: 60 }, (_, at) => at).filter((at) =>
        periods.some(({ from, until }) => from <= at && at < until),
      );

      expect(whenGuestsHaveRun(periods, ms)).toBe((moments[ms - 1] ?? Infinity) + 1);
    }),
  );
});

it('goes on where the earlier guests have stopped', () => {
  const times = { ...withoutGuests({ guestsSince: 0 }, 4), guestsSince: 20 };

  expect(whenGuestsHaveRun(listGuestPeriods(times), 10)).toBe(26);
});

it('counts nothing after a host has gone down', () => {
  const times = { earlierGuests: [{ from: 0, until: 8 }], guestsSince: 20 };

  expect(listGuestPeriods(times, 5)).toEqual([{ from: 0, until: 5 }]);
});
