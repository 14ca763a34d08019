/** The words for a schedule. */
import { expect, it } from 'vitest';
import { describeCron } from '../../../src/common/time/describe-cron.ts';

it.each([
  ['30 22 * * mon-thu', 'Mon–Thu 22:30'],
  ['0 3 * * 0', 'Sun 03:00'],
  ['0 3 * * 5-7', 'Fri–Sun 03:00'],
  ['0 9,17 * * sun,tue', 'Tue, Sun 09:00 and 17:00'],
  ['@daily', 'daily 00:00'],
  ['0 7 1-31 * mon', 'daily 07:00'],
  ['@hourly', 'hourly'],
  ['5 * * * *', 'hourly at :05'],
  ['*/15 * * * mon-fri', 'Mon–Fri every 15 min'],
  ['* * * * *', 'every minute'],
])('%s reads "%s"', (expression, words) => {
  expect(describeCron(expression)).toBe(words);
});

it.each(['*/7 * * * *', '0 9-17 * * *', '0 2 1 * *', '0 2 * jan *', '0 2 * * fri#3', '0 2 L * *', 'invalid'])(
  '%s stays as it is',
  (expression) => {
    expect(describeCron(expression)).toBe(expression);
  },
);
