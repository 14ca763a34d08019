/** How late the restart of a recently restarted server may be, and when such a date is brought forward. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import type { Ring } from '../../../../../src/modules/hypervisors/options/start-limit-options.ts';
import {
  isNoLongerSafe,
  lastSafeNight,
} from '../../../../../src/modules/hypervisors/planner/restarts/late-restarts.ts';

const evening = (day: number): number => Date.UTC(2027, 0, day, 22, 30);
const MONDAY_TO_THURSDAY = [11, 12, 13, 14, 18, 19, 20, 21, 25, 26, 27, 28];
const DAILY = Array.from({ length: 18 }, (_, index) => 11 + index);
const FIRST_RING: Ring[] = [{ hypervisors: 2 }, 'all'];
const THREE_RINGS: Ring[] = [{ hypervisors: 2 }, { perKind: 2 }, 'all'];

it.each<[string, number[], Ring[], boolean, number, number | undefined]>([
  ['its notice', DAILY, FIRST_RING, true, 25, 22],
  ['its notice, across a weekend', MONDAY_TO_THURSDAY, FIRST_RING, true, 26, 20],
  ['its notice alone, whatever the rings', DAILY, THREE_RINGS, true, 25, 22],
  ['its notice, which covers one ring of a version that cannot give way', DAILY, FIRST_RING, false, 25, 22],
  ['two rings of such a version, and a bad night', DAILY, THREE_RINGS, false, 25, 21],
  ['more than the deadline allows', MONDAY_TO_THURSDAY, FIRST_RING, true, 13, undefined],
])('keeps nights in reserve for %s', (_, days, rings, givesWay, dueDay, expected) => {
  const nights = days
    .map(evening)
    .map((start) => ({ start, startBy: start + 5 * HOUR_MS, end: start + 6 * HOUR_MS }));

  expect(lastSafeNight(nights, evening(dueDay), { rings, ringDays: 1, givesWay })).toBe(
    expected && evening(expected),
  );
});

const LATE = {
  hypervisor: 'hv1',
  from: Date.parse('2027-01-18T22:30Z'),
  until: Date.parse('2027-01-22T05:00Z'),
  receipt: '',
  isLate: true,
} as const;

it.each([
  ['nothing has changed', { dueAt: evening(25), mayWait: true }, 13, false],
  ['a required fix has come up', { dueAt: evening(25) }, 13, true],
  ['the rule has been shortened', { dueAt: evening(19), mayWait: true }, 13, true],
  ['a new notice would name no earlier night', { dueAt: evening(25) }, 18, false],
] as const)('decides whether to bring a late restart forward if %s', (_, urgency, soonestDay, expected) => {
  expect(isNoLongerSafe(LATE, urgency, evening(soonestDay))).toBe(expected);
});
