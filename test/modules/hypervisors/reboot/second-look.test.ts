/** Which failed reboots the daemon resumes by itself. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import {
  type FailedRun,
  isOurBoot,
  listOccasions,
} from '../../../../src/modules/hypervisors/reboot/second-look.ts';

const NOW = 30 * DAY_MS;
const BOTH = ['fault-ended', 'enabled'];
const AT_CHECKS: FailedRun = {
  hypervisor: 'hv1',
  failedStep: 'prove hv1',
  failedAt: NOW - HOUR_MS,
  wasCloudAway: false,
  failedChecks: [],
  pendingStarts: ['start db on hv1'],
  wasResumedByPerson: false,
};
const SILENT = { failedChecks: ['answers', 'new boot', 'kernel'] };

it.for<[string, Partial<FailedRun>, string[]]>([
  ['its host did not answer', SILENT, BOTH],
  ['its host lacked the message bus', { failedChecks: ['heartbeat', 'network agents'] }, BOTH],
  ['Nova was away during its checks', { wasCloudAway: true }, BOTH],
  ['its host came back different', { failedChecks: ['heartbeat', 'memory'] }, ['enabled']],
  ['a person has resumed it in vain', { ...SILENT, wasResumedByPerson: true }, ['enabled']],
  ['its host has been silent for over a week', { ...SILENT, failedAt: NOW - 8 * DAY_MS }, ['fault-ended']],
  ['Nova was away during the start of a server', { failedStep: 'start db on hv1', wasCloudAway: true }, BOTH],
  ['a server did not start', { failedStep: 'start db on hv1' }, []],
  ['its reboot command failed', { failedStep: 'reboot hv1' }, []],
  [
    'its installation failed, even during an outage',
    { failedStep: 'install updates on hv1', wasCloudAway: true },
    [],
  ],
])('decides when a run is resumed if %s', ([, failure, occasions]) => {
  expect(listOccasions({ ...AT_CHECKS, ...failure }, NOW)).toEqual(occasions);
});

it.for([
  ['two hours after our reboot', 2 * HOUR_MS, 0, true],
  ['later than that', 2 * HOUR_MS + 1, 0, false],
  ['at an unknown time', undefined, 0, false],
  ['at any time, if the run has not rebooted it', undefined, undefined, true],
] as const)('decides whether to check a host that has booted %s', ([, bootedAt, rebootedAt, expected]) => {
  expect(isOurBoot(bootedAt, rebootedAt)).toBe(expected);
});
