/** Which update a host answers for after it has gone back, or has been rebooted since a loss. */
import { expect, it } from 'vitest';
import { hasLeftUpdateOf } from '../../../../src/modules/hypervisors/drain/targets/trial-targets.ts';
import { judgeTrial } from '../../../../src/modules/hypervisors/harm/trial/stage.ts';
import { withKeptTrial } from '../../../../src/modules/hypervisors/names/update.ts';
import { updateBreaker } from '../../../../src/modules/hypervisors/tables/reboot-breakers.ts';
import type { LostServer } from '../../../../src/modules/hypervisors/tables/watched-servers.ts';
import { hoursAgo, NOW, watched } from '../support/watched-machines.ts';

const TRIAL = { hosts: 2, guestsMs: 1, firstRing: 2 };

it.for<[string, string[], string[], string, string]>([
  ['came alone', [], [], 'kernel 50', 'proven'],
  ['came with a QEMU', ['qemu 19'], [], 'update qemu 19', 'first ring'],
  ['came with a QEMU that has been replaced', ['qemu 17'], [], 'kernel 50', 'proven'],
  ['was followed by new microcode', [], ['microcode 2'], 'update microcode 2', 'first ring'],
])('after the way back from a kernel that %s', ([, cameWith, added, accused, stage]) => {
  const abandoned = { kernel: '51', brings: { previousKernel: '50', added: cameWith, kept: [] } };
  const back = { previousKernel: '51', added, kept: ['qemu 19', 'libvirt 9'], isReturn: true } as const;

  const boot = {
    kernel: '50',
    brings: withKeptTrial({ kernel: '50', brings: back }, abandoned),
    trial: TRIAL,
  };

  expect([updateBreaker(boot), judgeTrial(boot, [], NOW).stage]).toEqual([accused, stage]);
});

it.for<[string, string | undefined, string, number, boolean]>([
  ['has been rebooted into another kernel', '51', '52', 1, true],
  ['has been rebooted into the same kernel', '51', '51', 1, false],
  ['has not been rebooted since', '51', '52', 9, false],
  ['had no update to blame', undefined, '52', 1, false],
])(
  'a loss counts against its host unless that has left the update: it %s',
  ([, then, now, hours, hasLeft]) => {
    const loss = { kernel: then, noticedAt: hoursAgo(5) } as LostServer;

    expect(hasLeftUpdateOf(loss, watched({ kernel: now, since: hoursAgo(hours) }).boot)).toBe(hasLeft);
  },
);
