/** Which hypervisors the next campaign is expected to take. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { planTonight } from '../../../../../src/modules/hypervisors/outlook/fleet/tonight.ts';
import type { ParsedForecast } from '../../../../../src/modules/hypervisors/outlook/forecast/parse-forecast.ts';
import { patchedBy } from '../../../../../src/modules/hypervisors/outlook/forecast/patch-estimate.ts';

const NOON = Date.parse('2027-01-11T12:00Z');
const TONIGHT = NOON + 11 * HOUR_MS;
const campaignTimetable = {
  job: 'reboot-hypervisors',
  schedule: { cron: '30 22 * * *', zone: 'UTC', armed: true },
  stoppedBy: [],
  isRunning: false,
};

it.each([
  ['whose date is tonight', TONIGHT, TONIGHT, 1],
  ['that is behind its own date', TONIGHT - DAY_MS, TONIGHT + 2 * DAY_MS, 1],
  ['whose restarts have been put off since the forecast', TONIGHT, TONIGHT + 2 * DAY_MS, 0],
])('a hypervisor %s', (_, date, estimate, count) => {
  const forecast = { dates: { gpu1: date } } as unknown as ParsedForecast;
  const estimates = new Map([['gpu1', patchedBy(estimate)]]);

  expect(planTonight({ campaignTimetable, estimates, forecast, now: NOON })).toMatchObject({
    hypervisors: { length: count },
  });
});
