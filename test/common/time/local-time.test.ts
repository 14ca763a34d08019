/** Local times are remembered between clock changes, so they are compared with Temporal in any order. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { wallClockAt } from '../../../src/common/time/local-time.ts';

const zones = fc.constantFrom('UTC', '+05:30', ...Intl.supportedValuesOf('timeZone'));
const instants = fc.integer({ min: Date.parse('1970-01-01'), max: Date.parse('2100-01-01') });
const inZone = (instant: number, zone: string) =>
  Temporal.Instant.fromEpochMilliseconds(instant).toZonedDateTimeISO(zone);

it('agrees with Temporal, also right beside a clock change', async () => {
  const beside = fc.shuffledSubarray([-1, 0, 1], { minLength: 3 });
  await fc.assert(
    fc.property(zones, fc.array(instants, { maxLength: 12 }), beside, (zone, starts, shifts) => {
      const asked = starts.flatMap((start) => {
        const change = inZone(start, zone).getTimeZoneTransition('next')?.epochMilliseconds ?? start;
        return [...shifts.map((shift) => change + shift), start];
      });
      expect(asked.map((instant) => wallClockAt(instant, zone) - instant)).toEqual(
        asked.map((instant) => inZone(instant, zone).offsetNanoseconds / 1e6),
      );
    }),
    { numRuns: 300 },
  );
});
