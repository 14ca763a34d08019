/** Which way a sound hypervisor takes out of its failure, and when it has to be judged first. */
import { expect, it } from 'vitest';
import {
  chooseWayBack,
  isSameOrNewer,
  needsJudgement,
} from '../../../../../src/modules/hypervisors/reboot/repair/ways-back.ts';

const expected = { bootId: 'first', next: '6.1.0-30-amd64' };
const SAME = { bootId: 'first', running: '6.1.0-9-amd64' };
const OLD = { ...SAME, bootId: 'second' };
const INTENDED = { ...OLD, running: expected.next };
const NEWER = { ...OLD, running: '6.1.0-100-amd64' };

it.for([
  ['has booted the intended kernel', 'reboot', INTENDED, 'updated'],
  ['has booted a newer kernel', 'reboot', NEWER, 'updated'],
  ['was updated and rebooted by hand', 'update', INTENDED, 'updated'],
  ['has booted another flavour', 'reboot', { ...OLD, running: '6.1.0-31-rt-amd64' }, 'fell-back'],
  ['has booted its old kernel', 'reboot', OLD, 'fell-back'],
  ['has ignored a reboot for its microcode', 'reboot', { ...INTENDED, bootId: 'first' }, 'not-rebooted'],
  ['was never asked to reboot', 'update', SAME, 'not-rebooted'],
  ['was rebooted by hand without the update', 'update', OLD, 'not-rebooted'],
] as const)('chooses the way of a host that %s', ([, stage, boot, way]) => {
  expect(chooseWayBack({ stage, expected }, boot)).toBe(way);
});

it('compares the kernels of Rocky Linux across its minor releases', () => {
  const [older, newer] = ['5.14.0-427.el9.x86_64', '5.14.0-503.14.1.el9_5.x86_64'];

  expect([isSameOrNewer(newer, older), isSameOrNewer(older, newer)]).toEqual([true, false]);
});

it.for([
  [
    'has just passed its checks',
    'reboot',
    { ended: 'verified', boot: INTENDED, verifiedBootId: 'second' },
    false,
  ],
  [
    'has booted again since it passed',
    'reboot',
    { ended: 'verified', boot: INTENDED, verifiedBootId: 'other' },
    true,
  ],
  ['has fallen silent since it passed', 'reboot', { ended: 'verified', boot: undefined }, true],
  ['has just failed on the intended kernel', 'reboot', { ended: 'reboot failed', boot: INTENDED }, false],
  ['has failed on another kernel', 'reboot', { ended: 'reboot failed', boot: OLD }, true],
  [
    'has fallen back only after the resume',
    'reboot',
    { ended: 'reboot failed', boot: OLD, isRebootNew: true },
    false,
  ],
  ['has refused the reboot again', 'update', { ended: 'reboot failed', boot: SAME }, false],
  ['has failed its update again', 'update', { ended: 'update failed', boot: SAME }, false],
  [
    'cannot repeat its update',
    'update',
    { ended: 'update failed', boot: SAME, hasStoppedServers: true },
    true,
  ],
  [
    'was enabled after a failed update',
    'update',
    { ended: 'update failed', boot: SAME, by: 'enabling' },
    true,
  ],
  ['is unchanged after a drain', 'drain', { ended: 'not-rebooted', boot: SAME }, false],
  ['has booted during a drain', 'drain', { ended: 'not-rebooted', boot: OLD }, true],
  ['has booted, and no person has acted', 'drain', { ended: 'not-rebooted', boot: OLD, by: 'daemon' }, false],
] as const)('decides whether to judge a host that %s', ([, stage, resumption, isDue]) => {
  expect(needsJudgement({ stage, expected }, { by: 'resume', ...resumption })).toBe(isDue);
});
