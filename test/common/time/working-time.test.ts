/** Deadlines counted in working days, and the validation of day counts in a policy. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  endOfWork,
  graceFault,
  isWorkingDay,
  offsetFault,
  parseGrace,
  parseOffset,
  parseRemind,
  remindFault,
  type WorkingTime,
} from '../../../src/common/time/working-time.ts';

const LONDON: WorkingTime = {
  zone: 'Europe/London',
  days: ['mon', 'tue', 'wed', 'thu', 'fri'],
  from: '09:00',
  to: '17:00',
  holidays: [{ from: '2026-12-25', to: '2026-12-28' }],
};

const end = (start: string, grace: string, time = LONDON) =>
  endOfWork(new Date(start), parseGrace(grace)!, time).toISOString().replace(':00.000Z', 'Z');

describe('endOfWork', () => {
  it.each([
    { what: 'seven days later', start: '2026-11-20T09:00Z', grace: '7d', due: '2026-11-27T17:00Z' },
    { what: 'two weeks later', start: '2026-11-20T09:00Z', grace: '2w', due: '2026-12-04T17:00Z' },
    {
      what: 'a Sunday if calendar days are counted',
      start: '2026-11-20T09:00Z',
      grace: '2d',
      due: '2026-11-22T17:00Z',
    },
    {
      what: 'a holiday if calendar days are counted',
      start: '2026-12-18T09:00Z',
      grace: '7d',
      due: '2026-12-25T17:00Z',
    },
    {
      what: 'the next Friday for a start on Friday, skipping the weekend',
      start: '2026-11-20T09:00Z',
      grace: '5wd',
      due: '2026-11-27T17:00Z',
    },
    {
      what: 'the same for a start late on Friday',
      start: '2026-11-20T22:00Z',
      grace: '5wd',
      due: '2026-11-27T17:00Z',
    },
    {
      what: 'Monday for a start on Saturday',
      start: '2026-11-21T09:00Z',
      grace: '1wd',
      due: '2026-11-23T17:00Z',
    },
    {
      what: 'postponed by Christmas and a weekend',
      start: '2026-12-24T09:00Z',
      grace: '1wd',
      due: '2026-12-29T17:00Z',
    },
    { what: 'correct across a leap day', start: '2028-02-28T09:00Z', grace: '1d', due: '2028-02-29T17:00Z' },
    {
      what: 'the leap day if that is a working day',
      start: '2028-02-28T09:00Z',
      grace: '2wd',
      due: '2028-03-01T17:00Z',
    },
    {
      what: '28 February one year after a leap day',
      start: '2028-02-29T09:00Z',
      grace: '365d',
      due: '2029-02-28T17:00Z',
    },
    {
      what: 'in summer time after the clocks have gone forward',
      start: '2027-03-22T09:00Z',
      grace: '7d',
      due: '2027-03-29T16:00Z',
    },
    {
      what: 'correct on the day that has 23 hours',
      start: '2027-03-27T09:00Z',
      grace: '1d',
      due: '2027-03-28T16:00Z',
    },
    {
      what: 'in winter time after the clocks have gone back',
      start: '2026-10-19T09:00Z',
      grace: '7d',
      due: '2026-10-26T17:00Z',
    },
    {
      what: 'correct on the day that has 25 hours',
      start: '2026-10-24T09:00Z',
      grace: '1d',
      due: '2026-10-25T17:00Z',
    },
  ])('the due date for a patch is $what', ({ start, grace, due }) => {
    expect(end(start, grace)).toBe(due);
  });

  it.each([
    // 09:00 in UTC on Friday is 23:00 on Friday there, and 12:00 is Saturday.
    { zone: 'Pacific/Kiritimati', start: '2026-11-20T09:00Z', due: '2026-11-23T03:00Z' },
    { zone: 'Pacific/Kiritimati', start: '2026-11-22T12:00Z', due: '2026-11-24T03:00Z' },
    { zone: 'Pacific/Pago_Pago', start: '2026-11-21T09:00Z', due: '2026-11-24T04:00Z' },
    { zone: 'Asia/Kathmandu', start: '2026-11-20T09:00Z', due: '2026-11-23T11:15Z' },
  ])(
    'counts the days until a due date in the time zone $zone, starting from $start',
    ({ zone, start, due }) => {
      expect(end(start, '1wd', { ...LONDON, zone })).toBe(due);
    },
  );

  it('a negative number of days gives a due date before the start date', () => {
    const due = new Date('2026-11-30T17:00Z');

    expect(endOfWork(due, parseOffset('-2d')!, LONDON)).toEqual(new Date('2026-11-28T17:00Z'));
    expect(endOfWork(due, parseOffset('-2wd')!, LONDON)).toEqual(new Date('2026-11-26T17:00Z'));
    expect(endOfWork(due, parseOffset('+0d')!, LONDON)).toEqual(due);
  });

  it('counts every day as a working day if the configured holidays cover a whole year', () => {
    const holidays = [{ from: '2020-01-01', to: '2099-12-31' }];

    expect(end('2026-11-20T09:00Z', '2wd', { ...LONDON, holidays })).toBe('2026-11-22T17:00Z');
  });

  it('a due date always falls on a working day, is never before the start date, and moves later as the number of days grows', async () => {
    const start = fc.date({ min: new Date('2020-01-01'), max: new Date('2060-01-01'), noInvalidDate: true });
    const zone = fc.constantFrom('Europe/London', 'Pacific/Kiritimati', 'America/St_Johns', 'UTC');
    await fc.assert(
      fc.property(start, zone, fc.integer({ min: 1, max: 60 }), (from, place, count) => {
        const time = { ...LONDON, zone: place };
        const due = endOfWork(from, { count, working: true }, time);

        expect(isWorkingDay(due, time)).toBe(true);
        expect(due > from).toBe(true);
        expect(endOfWork(from, { count: count + 1, working: true }, time) > due).toBe(true);
        expect(endOfWork(from, { count, working: false }, time) <= due).toBe(true);
      }),
    );
  });
});

describe('numbers of days in a patch policy', () => {
  it.each(['7d', '2w', '5wd', '999d'])('accepts the grace period %s', (text) => {
    expect(graceFault(text)).toBeUndefined();
  });

  it.each(['', '0d', '0wd', '7', 'd', '-7d', '1.5d', '7 m', '1000d', '1M', '7 working'])(
    'rejects the grace period "%s"',
    (text) => {
      expect(graceFault(text)).toContain(`${JSON.stringify(text)} is not a valid number of days`);
    },
  );

  it.each([
    { text: 'daily', days: { count: 1, working: false } },
    { text: 'weekly', days: { count: 7, working: false } },
    { text: '2wd', days: { count: 2, working: true } },
    { text: '2 working days', days: { count: 2, working: true } },
    { text: '2 Weeks', days: { count: 14, working: false } },
    { text: 'never', days: undefined },
  ])('accepts the reminder interval $text', ({ text, days }) => {
    expect(remindFault(text)).toBeUndefined();
    expect(parseRemind(text)).toEqual(days);
  });

  it.each(['hourly', '0d', ''])('rejects the reminder interval "%s"', (text) => {
    expect(remindFault(text)).toContain('must be daily, weekly, never or a number of days');
  });

  it.each(['first', '-2d', '+0d', '+3wd'])('accepts the escalation time %s', (text) => {
    expect(offsetFault(text)).toBeUndefined();
  });

  it.each(['2d', '', 'last', '+-2d', '--2d', '+d'])('rejects the escalation time "%s"', (text) => {
    expect(offsetFault(text)).toContain('must be "first" or a number of days relative to the due date');
  });
});
