/** A change without a version is tried, accused and stopped through its stand-in. */
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { judgeTrial, listTriedVersions } from '../../../../../src/modules/hypervisors/harm/trial/stage.ts';
import { announceStop, describeStop } from '../../../../../src/modules/hypervisors/names/breakers.ts';
import { describeGainOf, type Update } from '../../../../../src/modules/hypervisors/names/update.ts';
import {
  findUpdateStop,
  lacksAccused,
  runsAccused,
  updateBreaker,
} from '../../../../../src/modules/hypervisors/tables/reboot-breakers.ts';
import { nameHosts, playRound } from '../../support/ruled-round.ts';
import { newKernel, sameKernel } from '../../support/updates.ts';
import { hoursAgo, KERNEL, NOW } from '../../support/watched-machines.ts';

const TRIAL = { kind: 'a', firstRing: 2, hosts: 2, guestsMs: DAY_MS };
const [MONDAY, TUESDAY, WEDNESDAY] = [
  'firmware of 2027-01-11',
  'firmware of 2027-01-12',
  'firmware of 2027-01-13',
];
const CHANGES = 'changes of 2027-01-12';

function passesOf(update: Update) {
  return [1, 2].map(() => ({ ...update, kind: 'a', at: hoursAgo(30), guestsSince: hoursAgo(30) }));
}

it('counts for a stand-in only the hosts that got it', () => {
  expect(judgeTrial({ ...newKernel([MONDAY]), trial: TRIAL }, passesOf(newKernel()), NOW).stage).toBe(
    'first ring',
  );
});

it.for<[string, Update, string]>([
  ['neither is tried', { kernel: 'other' }, `kernel ${KERNEL}`],
  ['the kernel is tried', newKernel(), `update ${MONDAY}`],
  ['both are tried', newKernel([MONDAY]), `kernel ${KERNEL}`],
])('chooses between a kernel and firmware if %s', ([, earlier, breaker]) => {
  const update = newKernel([MONDAY]);

  const tried = listTriedVersions({ ...update, trial: TRIAL }, passesOf(earlier), NOW);

  expect(updateBreaker({ ...update, brings: { ...update.brings!, tried } })).toBe(breaker);
});

it.for<[string, string[], string[], boolean]>([
  ['a batch holds that batch', [MONDAY], [MONDAY], true],
  ['a batch holds the next', [MONDAY], [TUESDAY], false],
  ['two batches holds a third', [MONDAY, TUESDAY], [WEDNESDAY], true],
  ['two batches holds another sort', [MONDAY, TUESDAY], [CHANGES], false],
  ['one batch under two names holds the next', [MONDAY, `qemu 2, ${MONDAY}`], [TUESDAY], false],
  ['QEMU and a batch holds that batch with a newer QEMU', [`qemu 2, ${MONDAY}`], ['qemu 3', MONDAY], true],
  [
    'a batch and microcode holds that microcode in a later batch',
    [`${MONDAY}, microcode 2`],
    [TUESDAY, 'microcode 2'],
    true,
  ],
  ['a snapshot holds a later one', ['snapshot 1'], ['snapshot 2'], false],
  ['a snapshot holds a later one with its QEMU', ['qemu 2, snapshot 1'], ['qemu 2', 'snapshot 2'], true],
  ['a snapshot holds a later one with a newer QEMU', ['qemu 2, snapshot 1'], ['qemu 3', 'snapshot 2'], false],
])('decides whether the stop of %s', ([, stopped, added, isHeld]) => {
  const breakers = Object.fromEntries(
    stopped.map((versions) => [`update ${versions}`, { state: 'open', since: NOW, why: '' } as const]),
  );

  expect(findUpdateStop(breakers, sameKernel(added)) !== undefined).toBe(isHeld);
});

it('does not take a host that waits for its batch again to have lost it', () => {
  expect(lacksAccused(sameKernel([CHANGES]), `update ${CHANGES}`)).toBe(false);
});

it('still finds an accused QEMU on a host that has got a later snapshot', () => {
  expect(runsAccused(sameKernel(['snapshot 2'], ['qemu 2']), 'update qemu 2, snapshot 1')).toBe(true);
});

it('gives a host no way past the rings of its kernel through the free places of a batch', async () => {
  const { reached } = await playRound({
    hosts: nameHosts({ a: 6 }),
    guestsOnEach: 1,
    updateOf: (host) => newKernel(host < 'a3' ? [] : [`changes of 2027-01-1${host[1]}`]),
    afterReboot: () => 'crashes',
  });

  expect(reached).toHaveLength(2);
});

it('takes as many nights for 700 requests as for a kernel, and stops nothing', async () => {
  const round = await playRound({
    hosts: nameHosts({ a: 700 }),
    guestsOnEach: 0,
    updateOf: () => sameKernel([CHANGES]),
  });
  const ofKernel = await playRound({
    hosts: nameHosts({ a: 700 }),
    guestsOnEach: 0,
    updateOf: () => newKernel(),
  });

  expect([round.reached.length, round.nights, round.stops]).toEqual([700, ofKernel.nights, []]);
});

it('takes a night for the first ring and one for the wave before the rest of 700 requested hosts with guests', async () => {
  const round = await playRound({
    hosts: nameHosts({ a: 700 }),
    guestsOnEach: 1,
    updateOf: () => sameKernel([CHANGES]),
  });

  expect([round.reached.length, round.nights, round.stops]).toEqual([700, 3, []]);
});

it('names stand-ins in ordinary words', () => {
  expect([
    describeStop(`update ${TUESDAY}`),
    describeStop(`update ${CHANGES}`),
    announceStop(`update ${CHANGES}`, 'hv06 crashed'),
    describeGainOf(sameKernel(['snapshot 20270112'])),
    describeGainOf(sameKernel([CHANGES])),
  ]).toEqual([
    'the rollout of the firmware update of Tue 12 Jan is stopped',
    'the rollout of the change of Tue 12 Jan is stopped',
    'The change is stopped: hv06 crashed',
    'snapshot 20270112',
    undefined,
  ]);
});
