/** Which kernel a machine goes back to, when its pin ends, and what is remembered of its kernels. */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { CheckedHost } from '../../../../../src/modules/hypervisors/tables/fix-evidence.ts';
import { listOldKernels } from '../../../../../src/modules/hypervisors/updates/install/old-kernels.ts';
import type { JudgedHost } from '../../../../../src/modules/hypervisors/updates/package-managers/host-packages.ts';
import { checkKernels } from '../../../../../src/modules/hypervisors/updates/patched/checked-kernels.ts';
import { toMachineKernels } from '../../../../../src/modules/hypervisors/updates/patched/withdrawals.ts';
import { withoutAvoidedKernel } from '../../../../../src/modules/hypervisors/updates/pins/pin-needs.ts';
import {
  decidePinChange,
  hasCorrection,
  isWayForward,
  judgeWayBack,
  listFallbacks,
} from '../../../../../src/modules/hypervisors/updates/pins/pin-rules.ts';

const release = (abi: number) => `6.1.0-${abi}-amd64`;
const [OLDEST, GOOD, BAD, CORRECTED] = [release(9), release(50), release(51), release(52)];
const PIN = { kernel: GOOD, insteadOf: BAD, newest: BAD };
const REJECTED = { bad: [BAD], rejected: [BAD] };
const FAILED = { pinFailure: { why: 'no sudo' } };

it.each([
  ['would boot the rejected kernel', { next: BAD }, {}, { kind: 'pin' }],
  ['would boot a kernel that is only stopped', { next: BAD }, { rejected: [] }, undefined],
  ['has lost its pin', { next: BAD }, { pin: PIN }, { kind: 'pin' }],
  ['is pinned', {}, { pin: PIN }, undefined],
  ['is pinned after a reset', {}, { pin: PIN, bad: [], rejected: [] }, { kind: 'lift', kernel: BAD }],
  ['is pinned after a reset and another stop', {}, { pin: PIN, rejected: [] }, undefined],
  ['was pinned by hand before a reset', {}, { bad: [], rejected: [] }, undefined],
  [
    'passes the correction over',
    { installed: [GOOD, BAD, CORRECTED] },
    { pin: PIN },
    { kind: 'lift', kernel: CORRECTED },
  ],
  [
    'has a stopped correction after a reset',
    { installed: [GOOD, BAD, CORRECTED] },
    { pin: PIN, bad: [CORRECTED], rejected: [] },
    undefined,
  ],
  [
    'boots the correction',
    { next: CORRECTED, installed: [GOOD, BAD, CORRECTED] },
    { pin: PIN },
    { kind: 'record' },
  ],
  ['has got the pasted commands', {}, FAILED, { kind: 'record', pin: PIN }],
  ['has got a lasting pin instead', { followsNewKernel: false }, FAILED, { kind: 'record' }],
])('decides on a machine that %s', (_, loader, history, change) => {
  const machine = { running: BAD, next: GOOD, installed: [GOOD, BAD], followsNewKernel: true, ...loader };

  expect(decidePinChange(machine, { ...REJECTED, ...history })).toEqual(change);
});

it('keeps a pin of release 0.9.0 that took a kernel before two rebuilds for the newest', () => {
  const [first = '', rebuilt = '', bad = ''] = ['', '.0.1', '.0.2'].map(
    (n) => `5.14.0-362.18.1.el9_3${n}.x86_64`,
  );
  const loader = { running: bad, next: rebuilt, installed: [first, rebuilt, bad], followsNewKernel: true };
  const pin = { kernel: rebuilt, insteadOf: bad, newest: first };

  expect(decidePinChange(loader, { bad: [bad, first], rejected: [bad], pin })).toBeUndefined();
  expect(decidePinChange(loader, { bad: [], rejected: [], pin })).toEqual({ kind: 'lift', kernel: bad });
  expect(hasCorrection(pin, loader.installed, [bad])).toBe(false);
});

it.each([
  ['has passed its first ring', BAD, {}, true],
  ['is still in its first ring', BAD, { pastFirstRing: [] }, false],
  ['has been stopped since', BAD, { bad: [BAD, CORRECTED] }, false],
  ['follows a kernel that nobody has rejected', GOOD, {}, false],
])('decides on the way forward to a correction that %s', (_, running, history, isOpen) => {
  expect(isWayForward(running, CORRECTED, { ...REJECTED, pastFirstRing: [CORRECTED], ...history })).toBe(
    isOpen,
  );
});

it('prefers a kernel that the machine has run, and keeps its flavour', () => {
  const installed = [OLDEST, GOOD, '6.1.0-50-rt-amd64', BAD];

  expect(
    listFallbacks({ running: BAD, next: BAD, installed }, { bad: [BAD], booted: [OLDEST, BAD] }),
  ).toEqual([OLDEST, GOOD]);
});

it('never goes back to a bad or a newer kernel', async () => {
  const abis = fc.subarray([9, 10, 49, 50, 51, 52, 100]);
  await fc.assert(
    fc.property(abis, abis, (installed, bad) => {
      const fallbacks = listFallbacks(
        { running: BAD, next: BAD, installed: installed.map(release) },
        { bad: [BAD, ...bad.map(release)] },
      );
      expect(fallbacks).toEqual(
        installed
          .filter((abi) => abi < 51 && !bad.includes(abi))
          .map(release)
          .toReversed(),
      );
    }),
  );
});

it.each([
  ['a kernel that it has run', GOOD, { booted: [GOOD] }, 'pinned'],
  ['a kernel that it has never run', GOOD, { booted: [BAD] }, undefined],
  ['any older kernel from a rejected one', GOOD, { ...REJECTED, booted: [BAD] }, 'rejected'],
  ['a stopped kernel', GOOD, { bad: [GOOD] }, undefined],
  ['a newer kernel', CORRECTED, REJECTED, undefined],
])('judges whether a boot of %s is a way back', (_, next, history, way) => {
  expect(judgeWayBack({ running: BAD, next }, { bad: [], rejected: [], ...history })).toBe(way);
});

it.each([
  [[`reboot-required:linux-image-${BAD}`], PIN, 'no'],
  [['needs-restarting'], PIN, 'no'],
  [['needs-restarting', 'edpm:kernel'], PIN, 'yes'],
  [['needs-restarting'], undefined, 'yes'],
])('judges whether a host on the good kernel needs a reboot for %j', (signs, pin, expected) => {
  const need = { need: 'yes', why: '', signs, bootId: '1', running: GOOD, next: GOOD } as const;

  expect(withoutAvoidedKernel(need, { ...REJECTED, pin }).need).toBe(expected);
});

/** It runs the last of the installed kernels. */
function hostWith(installed: readonly number[], offered = installed, lists = {}): JudgedHost {
  const version = (abi: number) => `6.1.${abi}-1`;
  const running = installed.at(-1)!;
  return {
    manager: 'apt',
    system: 'debian 12',
    bootId: '1',
    bootedAt: 0,
    asked: [],
    installed: [],
    unfinished: [],
    checks: {},
    runningRelease: release(running),
    runningKernel: version(running),
    nextKernel: release(running),
    kernels: installed.map((abi) => ({ release: release(abi), version: version(abi) })),
    repositories: {
      kind: 'known',
      pending: [],
      offered: { kernel: offered.map(version) },
      listsAge: 0,
      contentAt: 100,
      ...lists,
    },
  };
}

it.each([
  ['the previous one', { bad: [] }, [OLDEST, GOOD]],
  ['the one before a bad one', { bad: [BAD] }, [OLDEST, BAD]],
  ['the last that it has run', { bad: [], booted: [OLDEST, GOOD] }, [OLDEST, BAD]],
])('removes old kernels except %s', (_, history, removed) => {
  expect(listOldKernels({ ...hostWith([9, 50, 51, 52]), history: { rejected: [], ...history } })).toEqual(
    removed,
  );
});

it.each([
  ['offer only older kernels', [50], { contentAt: 200 }, BAD],
  ['were pruned after a successor', [52], { contentAt: 200 }, undefined],
  ['have no kernel at all', [], { contentAt: 200 }, undefined],
  ['could not be refreshed', [50], { contentAt: 200, refreshFailure: 'timeout' }, undefined],
  ['have gone back in time', [50], { contentAt: 50 }, undefined],
])('judges whether repositories that %s have withdrawn a kernel', (_, offered, lists, withdrawn) => {
  const kernels = checkKernels(
    hostWith([50, 51], offered, lists),
    checkKernels(hostWith([50, 51]), undefined),
  );

  expect(toMachineKernels({ answer: { kernels } as CheckedHost }).dropped?.kernel).toBe(withdrawn);
});

it('does not call a kernel withdrawn that was never on offer', () => {
  const first = checkKernels(hostWith([50, 51], [50]), undefined);

  expect(checkKernels(hostWith([50, 51], [50], { contentAt: 200 }), first)?.isWithdrawn).toBeUndefined();
});
