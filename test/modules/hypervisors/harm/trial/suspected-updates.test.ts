/** What the harm to a guest speaks against: the recent boot of its hypervisor, a new image, both or neither. */
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import {
  chooseSuspected,
  listSuspectedUpdates,
} from '../../../../../src/modules/hypervisors/harm/trial/suspected-updates.ts';
import { updateBreaker } from '../../../../../src/modules/hypervisors/tables/reboot-breakers.ts';
import { watched } from '../../support/watched-machines.ts';

const NOW = 3 * DAY_MS;
const version = 'container/qemu 8';
const [KERNEL, IMAGE] = ['kernel new', `update ${version}`];
const trial = { hosts: 1, guestsMs: DAY_MS };
const SINCE = { tried: 0, untried: NOW - DAY_MS / 2, 'nothing new': NOW - DAY_MS / 2 };
const NOTHING = { previousKernel: 'new', added: [], kept: [], isKernelRebuilt: false };

it.for([
  ['untried', undefined, [KERNEL], true],
  ['tried', undefined, [KERNEL], false],
  ['nothing new', undefined, [], false],
  [undefined, 'untried', [IMAGE], true],
  ['tried', 'untried', [IMAGE], true],
  ['untried', 'tried', [KERNEL], true],
  ['untried', 'untried', [KERNEL, IMAGE], true],
  ['tried', 'tried', [KERNEL, IMAGE], false],
  ['nothing new', 'tried', [IMAGE], false],
] as const)('with the boot %s and the image %s, it suspects %j', ([ofBoot, ofImage, breakers, isOnTrial]) => {
  const since = SINCE[ofBoot ?? 'tried'];
  const target = watched({
    kernel: 'new',
    since,
    guestsSince: since,
    trial,
    ...(ofBoot === 'nothing new' && { brings: NOTHING }),
  });
  const source = { imageDrain: ofImage && { version, at: SINCE[ofImage] } };

  const suspected = chooseSuspected(
    { boot: ofBoot && target.boot, image: ofImage && { version, trial } },
    { target, source },
    NOW,
  );

  expect([listSuspectedUpdates(suspected).map(updateBreaker), suspected.isOnTrial]).toEqual([
    breakers,
    isOnTrial,
  ]);
});
