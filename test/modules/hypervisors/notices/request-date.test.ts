/** The date by which an owner has to remove an obstacle. A campaign starts every night, and 16 January is a Saturday. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import {
  chooseRequestDate,
  type RequestFacts,
} from '../../../../src/modules/hypervisors/notices/request-date.ts';

const night = (day: number): number => Date.UTC(2027, 0, day, 22, 30);
const noon = (day: number): number => Date.UTC(2027, 0, day, 12);
const restartOn = (day: number) => ({ from: night(day), until: noon(day + 3) });
const MONDAY_AFTER_WORK = Date.UTC(2027, 0, 18, 17);
const SATURDAY_NIGHT = {
  now: night(16),
  zone: 'UTC',
  dueAt: noon(23),
  noticeHours: 48,
  nights: Array.from({ length: 20 }, (_, index) => night(16 + index)).map((start) => ({
    start,
    startBy: start + 5 * HOUR_MS,
    end: start + 6 * HOUR_MS,
  })),
};

it.each<[string, Partial<RequestFacts>, ReturnType<typeof chooseRequestDate>]>([
  ['no date without a deadline', { dueAt: undefined }, {}],
  ['until a week before a distant deadline', { dueAt: noon(30) }, { by: noon(23) }],
  ['no less because of an early restart', { dueAt: noon(30), restart: restartOn(18) }, { by: noon(23) }],
  ['until the day before her restart', { restart: restartOn(20) }, { by: night(19) }],
  ['a working day', {}, { by: MONDAY_AFTER_WORK }],
  ["a working day in the site's zone", { zone: 'America/New_York' }, { by: MONDAY_AFTER_WORK + 5 * HOUR_MS }],
  ['a working day, although that delays her restart', { restart: restartOn(17) }, { by: MONDAY_AFTER_WORK }],
  ['one day if the notice of a restart must still follow', { dueAt: noon(21) }, { by: night(17) }],
  [
    'a working day if her server can then move',
    { dueAt: noon(21), noticeHours: 0 },
    { by: MONDAY_AFTER_WORK },
  ],
  ['one day if the deadline allows no more', { dueAt: noon(19), restart: restartOn(18) }, { by: night(17) }],
  ['no date after the deadline', { dueAt: noon(16) }, { isOverdue: true }],
  [
    'the same date in a reminder',
    { now: night(17), earlier: { by: MONDAY_AFTER_WORK } },
    { by: MONDAY_AFTER_WORK },
  ],
  [
    'no second date',
    { now: night(19), restart: restartOn(19), earlier: { by: night(18) } },
    { isOverdue: true },
  ],
  ['no date once she is overdue', { earlier: { isOverdue: true } }, { isOverdue: true }],
  ['less time once the deadline is earlier', { earlier: { by: noon(23) } }, { by: night(19) }],
])('gives an owner %s', (_, facts, date) => {
  expect(chooseRequestDate({ ...SATURDAY_NIGHT, ...facts })).toEqual(date);
});
