/** Without a window, a hypervisor goes down after its wait only at a scheduled time. */
import { expect, it } from 'vitest';
import { jobSchedule } from '../../../../../src/core/installation/scheduled-starts.ts';
import { isLeftToSchedule } from '../../../../../src/modules/hypervisors/reboot/waits/turn-without-window.ts';

const SCHEDULED = { schedule: '30 22 * * mon-thu' };
const WINDOWS = { nightly: { open: '22:00', startBy: '01:00', backBy: '02:00' } };
const FRIDAY_MORNING = '2027-01-15T10:00Z';

it.each([
  ['campaign', { 'reboot-hypervisors': SCHEDULED }, FRIDAY_MORNING, true],
  ['campaign', { 'reboot-hypervisors': SCHEDULED }, '2027-01-18T22:31Z', true],
  ['campaign', { 'reboot-hypervisors': { ...SCHEDULED, window: 'nightly' } }, FRIDAY_MORNING, false],
  ['campaign', {}, FRIDAY_MORNING, false],
  ['new run', { 'reboot-hypervisors': SCHEDULED }, FRIDAY_MORNING, true],
  ['new run', { 'reboot-hypervisors': SCHEDULED }, '2027-01-18T22:29Z', true],
  ['new run', { 'reboot-hypervisors': SCHEDULED }, '2027-01-18T22:31Z', false],
  ['new run', { 'reboot-hypervisors': SCHEDULED }, '2027-01-18T23:31Z', true],
  [
    'new run',
    { 'reboot-hypervisors': SCHEDULED, 'reboot-hypervisor': { window: 'nightly' } },
    FRIDAY_MORNING,
    false,
  ],
  ['new run', {}, FRIDAY_MORNING, false],
  ['same run', { patch: SCHEDULED }, FRIDAY_MORNING, true],
  ['same run', { 'reboot-hypervisors': SCHEDULED }, FRIDAY_MORNING, false],
] as const)(
  'a reboot by the %s, with the jobs %j, is left to the schedule at %s: %s',
  (rebootedBy, jobs, at, expected) => {
    const config = { jobs, windows: WINDOWS, timezone: 'UTC' };
    const site = { scheduleOf: (job: string) => jobSchedule(config as never, job) };

    expect(isLeftToSchedule(site, { run: 'patch~1', rebootedBy }, Date.parse(at))).toBe(expected);
  },
);
