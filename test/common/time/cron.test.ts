/** Cron expressions are read as Debian's cron reads them, and invalid ones are explained. */
import { describe, expect, it } from 'vitest';
import { type CronTimes, cronFault, parseCron } from '../../../src/common/time/cron.ts';

describe('cronFault', () => {
  it.each([
    '30 22 * * mon-thu',
    '*/15 * * * *',
    '0 9 * * MON-FRI',
    '0 0 1,15 jan-mar 0',
    '5-55/10 0-6 * * 7',
    '  0   3  *  *  sun ',
    '0 0 29 2 *',
    '0 0 31 2 mon',
  ])('accepts the cron expression "%s"', (expression) => {
    expect(cronFault(expression)).toBeUndefined();
  });

  it.each([
    ['', 'a schedule needs 5 fields (minute, hour, day of month, month, day of week), but this one has 0'],
    ['@reboot', '@reboot is not supported, because jobs start at scheduled times, not when a daemon starts'],
    ['@dayly', 'unknown name of a schedule, did you mean `@daily`?'],
    ['0 0 1 * fri#3', '"fri#3" needs * as the day of month'],
    ['0 0 30 2 *', 'is never due: day 30 does not occur in month 2'],
    ['0 0 31 4,jun */2', 'is never due: day 31 does not occur in month 4,jun'],
    [
      '0 30 22 * * *',
      'a schedule needs 5 fields (minute, hour, day of month, month, day of week), but this one has 6',
    ],
    ['60 * * * *', '"60" is not a valid minute (0–59)'],
    ['0 24 * * *', '"24" is not a valid hour (0–23)'],
    ['0 0 0 * *', '"0" is not a valid day of month (1–31)'],
    ['0 0 * janx *', '"janx" is not a valid month (1–12 or jan–dec)'],
    ['0 0 * * mon-fry', '"mon-fry" is not a valid day of week (0–7 or sun–sat)'],
    ['0 0 * * fri-mon', 'the day of week range "fri-mon" ends before it begins'],
    ['*/0 * * * *', 'the step in "*/0" must be greater than 0 (minute)'],
    ['1,,2 * * * *', '"" is not a valid minute (0–59)'],
    ['*-5 * * * *', '"*-5" is not a valid minute (0–59)'],
    ['-5 * * * *', '"-5" is not a valid minute (0–59)'],
  ])('rejects the cron expression "%s" with the error: %s', (expression, fault) => {
    expect(cronFault(expression)).toBe(fault);
  });
});

describe('parseCron', () => {
  const all = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => from + i);

  /** Recorded from cron 3.0pl1-162 of Debian 12: the sets that its own reader makes of each line. */
  const recorded: readonly (readonly [string, Partial<CronTimes>])[] = [
    ['*/15,30 * * * *', { minutes: [0, 15, 30, 45], hours: all(0, 23), followsClock: true }],
    ['*/90 * * * *', { minutes: [0] }],
    ['0 8-18,18 * * *', { hours: all(8, 18), followsClock: false }],
    ['0 */6 * * *', { hours: [0, 6, 12, 18], followsClock: true }],
    ['007 0 1 Jan sun', { minutes: [7], days: [1], months: [1], weekdays: [0], needsBoth: false }],
    ['0 0 1 Jan-MAR/2 1-sat', { months: [1, 3], weekdays: all(1, 6), needsBoth: false }],
    ['0 0 * 1-12/5 1,3,5', { months: [1, 6, 11], weekdays: [1, 3, 5] }],
    ['0 0 * * 0,7', { days: all(1, 31), weekdays: [0], needsBoth: true }],
    ['0 9 * * 1-5,fri', { weekdays: all(1, 5) }],
    ['0 0 * * 5-7', { weekdays: [0, 5, 6] }],
    ['0 0 * * 1-7', { weekdays: all(0, 6) }],
    ['0 0 * * */2', { weekdays: [0, 2, 4, 6], needsBoth: true }],
    ['0 0 * * */7', { weekdays: [0], needsBoth: true }],
    ['0 3 */2 * sun', { days: all(1, 31).filter((day) => day % 2 === 1), weekdays: [0], needsBoth: true }],
    ['0 0 *,1 * mon', { days: all(1, 31), weekdays: [1], needsBoth: true }],
    ['0 0 1,* * mon', { days: all(1, 31), weekdays: [1], needsBoth: false }],
    ['0 0 1-31 * mon', { days: all(1, 31), weekdays: [1], needsBoth: false }],
    ['@yearly', { minutes: [0], hours: [0], days: [1], months: [1], weekdays: all(0, 6), needsBoth: true }],
    ['@monthly', { days: [1], months: all(1, 12), weekdays: all(0, 6), needsBoth: true }],
    ['@weekly', { days: all(1, 31), months: all(1, 12), weekdays: [0], needsBoth: true }],
    ['@daily', { minutes: [0], hours: [0], days: all(1, 31), weekdays: all(0, 6), followsClock: false }],
    ['@hourly', { minutes: [0], hours: all(0, 23), followsClock: true }],
  ];

  it.each(recorded)('parses the cron expression %s in the same way as Debian’s cron', (expression, times) => {
    expect(parseCron(expression)).toMatchObject(times);
  });

  it("treats a cron field with a single value and a step as a range from that value to the field's maximum", () => {
    expect(parseCron('5/20 * * * *').minutes).toEqual([5, 25, 45]);
  });
});
