/** Until when a hypervisor is waiting for owners, and from when its deadline is at risk. */
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import {
  findEndOfOwnersTime,
  type OwnersTimeFacts,
} from '../../../../../src/modules/hypervisors/outlook/deadlines/owners-time.ts';

/** The 11th, 18th and 25th are Mondays. */
const night = (day: number): number => Date.UTC(2027, 0, day, 22, 30);
const asked = (day: number) => ({ who: 'owner', ownerHasUntil: night(day) }) as const;
const runningOn = (days: string): OwnersTimeFacts['timetable'] => ({
  job: 'reboot-hypervisors',
  schedule: { armed: true, cron: `30 22 * * ${days}` },
  isRunning: false,
  stoppedBy: [],
});
const PAUSE = { kind: 'pause', since: 0, by: 'kim', why: '' } as const;
const FACTS = {
  obstacles: [asked(18)],
  dueAt: night(25),
  timetable: runningOn('mon-thu'),
  leadMs: 0,
  now: night(14),
};

it.for<[string, Partial<OwnersTimeFacts>, number | undefined]>([
  ['an operator has a week afterwards', {}, 18],
  ['two owners have different dates', { obstacles: [asked(19), asked(17)] }, 17],
  ['something else ends by itself', { obstacles: [asked(18), { who: 'nobody' }] }, 18],
  ['her date has passed', { now: night(20) }, 18],
  ['no run lies between her date and the deadline', { obstacles: [asked(23)] }, 20],
  ['a notice takes two days', { obstacles: [asked(23)], leadMs: 2 * DAY_MS }, 18],
  ['a ring takes another day', { obstacles: [asked(23)], leadMs: 3 * DAY_MS }, 17],
  ['campaigns run only on Mondays', { timetable: runningOn('mon') }, 17],
  ['an operator has to act at once', { timetable: runningOn('mon'), leadMs: DAY_MS }, 14],
  ['the schedule is paused without an end', { timetable: { ...FACTS.timetable, stoppedBy: [PAUSE] } }, 14],
  ['another owner has not been asked', { obstacles: [asked(18), { who: 'owner' }] }, undefined],
  ['an operator has to act as well', { obstacles: [asked(18), { who: 'operator' }] }, undefined],
  ['nothing is in the way', { obstacles: [] }, undefined],
])('finds the end of the wait if %s', ([, facts, day]) => {
  expect(findEndOfOwnersTime({ ...FACTS, ...facts })).toBe(day && night(day));
});
