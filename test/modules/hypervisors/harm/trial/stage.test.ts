/** The stage of an update, and what its stop holds. */
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import type { Breaker } from '../../../../../src/core/breakers/breakers.ts';
import { causedBy } from '../../../../../src/modules/hypervisors/harm/breakers/causes.ts';
import {
  judgeTrial,
  type Pass,
  type Stage,
} from '../../../../../src/modules/hypervisors/harm/trial/stage.ts';
import { type Update } from '../../../../../src/modules/hypervisors/names/update.ts';
import {
  findUpdateStop,
  updateBreaker,
} from '../../../../../src/modules/hypervisors/tables/reboot-breakers.ts';
import { newKernel, sameKernel } from '../../support/updates.ts';
import { hoursAgo, KERNEL, NOW } from '../../support/watched-machines.ts';

const TRIAL = { kind: 'a', firstRing: 2, hosts: 2, guestsMs: DAY_MS };
const QEMU = sameKernel(['qemu 2']);

function passes(length: number, update: Update, kind = 'a', hours = 30): Pass[] {
  return Array.from({ length }, () => ({
    ...update,
    kind,
    at: hoursAgo(hours),
    guestsSince: hoursAgo(hours),
  }));
}

it.for<[string, Update, Pass[], Stage]>([
  ['QEMU on a proven kernel', QEMU, passes(20, newKernel([], ['qemu 1'])), 'first ring'],
  ['QEMU after boots of an earlier release', QEMU, passes(20, { kernel: KERNEL }), 'first ring'],
  ['a kernel with QEMU after such boots', newKernel(['qemu 2']), passes(2, { kernel: KERNEL }), 'tried'],
  ['QEMU that only another kind has', QEMU, passes(20, QEMU, 'b'), 'later ring'],
  ['QEMU that its kind has had for hours', QEMU, passes(2, QEMU, 'a', 5), 'awaiting guests'],
  ['QEMU that its kind got only afterwards', QEMU, passes(2, QEMU, 'a', -1), 'first ring'],
  ['QEMU that its kind has had for a day', QEMU, passes(2, QEMU), 'tried'],
  ['QEMU that 20 hosts have', QEMU, [...passes(2, QEMU), ...passes(18, QEMU, 'b')], 'proven'],
  [
    'a tried kernel with a new QEMU',
    newKernel(['qemu 2']),
    passes(2, newKernel([], ['qemu 1'])),
    'first ring',
  ],
  [
    'a tried kernel with new microcode',
    newKernel(['microcode 2']),
    passes(2, newKernel([], ['microcode 1'])),
    'later ring',
  ],
  [
    'a tried kernel with a driver that the others lack',
    newKernel(['zfs-dkms 2']),
    passes(2, newKernel()),
    'tried',
  ],
])('finds the stage of %s', ([, update, earlier, stage]) => {
  expect(judgeTrial({ ...update, trial: TRIAL }, earlier, NOW).stage).toBe(stage);
});

it('keeps an update on trial until the last shared ring has had its time', () => {
  const update = { ...QEMU, trial: { hosts: 3, guestsMs: DAY_MS } };

  expect(judgeTrial(update, [...passes(2, QEMU), ...passes(1, QEMU, 'a', 5)], NOW)).toEqual({
    stage: 'awaiting guests',
    triedAt: hoursAgo(-19),
  });
});

const OPEN: Breaker = { state: 'open', since: NOW, why: '' };

it.for<[string, Update, boolean]>([
  ['the same QEMU alone', QEMU, true],
  ['the same microcode alone', sameKernel(['microcode 2']), true],
  ['the same QEMU with a new kernel', newKernel(['qemu 2']), true],
  ['the same QEMU with newer microcode', sameKernel(['qemu 2', 'microcode 3']), true],
  ['a newer QEMU with the same microcode', sameKernel(['qemu 3', 'microcode 2']), false],
  ['a kernel without them', newKernel([], ['qemu 1', 'microcode 1']), false],
])('decides whether the stop of QEMU and microcode holds a reboot that brings %s', ([, update, isHeld]) => {
  const name = updateBreaker(sameKernel(['qemu 2', 'microcode 2']));

  expect(findUpdateStop({ [name]: OPEN }, update)).toBe(isHeld ? 'update qemu 2, microcode 2' : undefined);
});

it('stops QEMU on all kinds once two have accused it, each together with its own microcode', () => {
  const stopOf = (kind: string) => ({
    [`update qemu 2, ${kind}-microcode 2`]: { ...OPEN, causes: causedBy([kind], 0, kind) },
  });

  expect(findUpdateStop(stopOf('a'), QEMU, 'c')).toBeUndefined();
  expect(findUpdateStop({ ...stopOf('a'), ...stopOf('b') }, QEMU, 'c')).toBeDefined();
});

it('holds an update of QEMU that an earlier release has stopped under the name of its kernel', () => {
  expect(findUpdateStop({ [`kernel ${KERNEL}`]: OPEN }, QEMU)).toBe(`kernel ${KERNEL}`);
});
