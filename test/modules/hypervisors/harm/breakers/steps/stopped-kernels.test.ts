/** Which hypervisors get no servers because of an open breaker or a loss, and when such a breaker closes by itself. */

import { expect, it } from 'vitest';
import { BREAKERS } from '../../../../../../src/core/breakers/breakers.ts';
import type { Context } from '../../../../../../src/core/context.ts';
import { FAILED_DEPARTURES } from '../../../../../../src/modules/hypervisors/drain/failed-migrations/steps/record-departures.ts';
import type { GuestMove } from '../../../../../../src/modules/hypervisors/drain/steps/guest.ts';
import {
  listAvoided,
  listBarredTargets,
} from '../../../../../../src/modules/hypervisors/drain/targets/avoided-targets.ts';
import { avoidBarredTargets } from '../../../../../../src/modules/hypervisors/drain/targets/steps/migration-target.ts';
import { readAvoidedTargets } from '../../../../../../src/modules/hypervisors/drain/targets/steps/record-arrivals.ts';
import {
  closeSupersededBreakers,
  readStoppedKernels,
} from '../../../../../../src/modules/hypervisors/harm/breakers/steps/stopped-kernels.ts';
import { CONTROLLERS } from '../../../../../../src/modules/hypervisors/tables/controllers.ts';
import { LAST_SEEN } from '../../../../../../src/modules/hypervisors/tables/last-seen.ts';
import { REBOOTS } from '../../../../../../src/modules/hypervisors/tables/reboots.ts';
import { WATCHED_MACHINES } from '../../../../../../src/modules/hypervisors/tables/watched-machines.ts';
import { LOST_SERVERS } from '../../../../../../src/modules/hypervisors/tables/watched-servers.ts';
import { memoryScope, type StoredRow } from '../../../support/memory-scope.ts';

const day = (n: number) => new Date(Date.UTC(2027, 0, n)).toISOString();

const [OLD, BAD, NEW] = ['6.1.0-27', '6.1.0-28', '6.1.0-29'];
const OPEN: StoredRow = [BREAKERS, `kernel ${BAD}`, { state: 'open', since: day(9) }];

const answer = (running: string, next = running) => ({ answer: { need: 'no', running, next, at: day(10) } });
const seen = (running: string, next?: string): StoredRow => [LAST_SEEN, 'hv1', answer(running, next)];
const reboot = (kernel: string, n: number, verdict = 'done'): StoredRow => [
  REBOOTS,
  'hv1',
  { kernel, verdict, at: day(n) },
];

it.for<[string, StoredRow[], boolean]>([
  ['was seen running it', [seen(BAD)], true],
  ['was seen running another kernel', [seen(OLD)], false],
  ['has been rebooted into it since', [seen(OLD), reboot(BAD, 11)], true],
  ['has been rebooted into another kernel since', [seen(BAD), reboot(NEW, 11)], false],
  ['has left it since its reboot', [reboot(BAD, 9), seen(OLD)], false],
  ['was returned to service instead of leaving it', [seen(BAD), reboot(NEW, 11, 'given back')], true],
  ['was rebooted into it and never checked', [reboot(BAD, 9)], true],
  [
    'is running it after a reset',
    [seen(BAD), [BREAKERS, OPEN[1], { state: 'closed', since: day(11) }]],
    false,
  ],
])('decides whether a stopped kernel keeps servers off a hypervisor that %s', async ([, rows, isAvoided]) => {
  const { scope } = memoryScope(day(14), [OPEN, ...rows]);

  expect(Object.keys(await readStoppedKernels(scope))).toEqual(isAvoided ? ['hv1'] : []);
});

it.for<[string, StoredRow[], string]>([
  ['every machine has a newer one', [seen(NEW), [CONTROLLERS, 'ctl1', answer(NEW)]], 'closed'],
  ['a hypervisor is still running it', [seen(BAD, NEW), [CONTROLLERS, 'ctl1', answer(NEW)]], 'open'],
  ['a controller is still running it', [seen(NEW), [CONTROLLERS, 'ctl1', answer(BAD, NEW)]], 'open'],
  [
    'the last hypervisor has just left it',
    [seen(BAD, NEW), reboot(NEW, 11), [CONTROLLERS, 'ctl1', answer(NEW)]],
    'closed',
  ],
  [
    'its reboot has failed',
    [seen(BAD, NEW), reboot(NEW, 11, 'failed'), [CONTROLLERS, 'ctl1', answer(NEW)]],
    'open',
  ],
  ['it has gone back instead', [seen(BAD, OLD), reboot(OLD, 11), [CONTROLLERS, 'ctl1', answer(NEW)]], 'open'],
  ['a controller has never answered', [seen(NEW)], 'open'],
  [
    'only a former controller is running it',
    [seen(NEW), [CONTROLLERS, 'ctl1', answer(NEW)], [CONTROLLERS, 'ctl9', answer(BAD)]],
    'closed',
  ],
])('decides whether the breaker of a kernel closes if %s', async ([, rows, state]) => {
  const { scope, stored } = memoryScope(day(14), [OPEN, ...rows]);

  await closeSupersededBreakers(scope, ['ctl1']);

  expect(stored(BREAKERS)[OPEN[1]]).toMatchObject({ state });
});

const source = (running: string): StoredRow => [LAST_SEEN, 'hv2', answer(running)];
const lostOn = (kernel: string, kind: string): StoredRow => [
  LOST_SERVERS,
  'web',
  { work: 'moved', isBlamed: true, kernel, symptom: { kind } },
];

it.for<[string, StoredRow[], string[]]>([
  ['a good kernel', [source(OLD)], ['hv1']],
  ['another stopped kernel', [source(OLD), [BREAKERS, `kernel ${OLD}`, OPEN[2]]], ['hv1']],
  ['the same kernel', [source(BAD)], []],
  ['the same kernel, which has crashed a host', [source(BAD), lostOn(BAD, 'host-crashed')], []],
  ['the same kernel, which has killed an arriving guest', [source(BAD), lostOn(BAD, 'stopped')], ['hv1']],
  [
    'the same kernel, whose breaker still knows of such a loss',
    [source(BAD), [BREAKERS, OPEN[1], { state: 'open', since: day(9), isStrict: true }]],
    ['hv1'],
  ],
  ['the same kernel, after another has killed one', [source(BAD), lostOn(OLD, 'stopped')], []],
])('decides whether a stopped kernel is barred to the guests of %s', async ([, rows, barred]) => {
  const { scope } = memoryScope(day(14), [OPEN, seen(BAD), ...rows]);

  expect(listBarredTargets({ stoppedKernels: await readStoppedKernels(scope) }, 'hv2')).toEqual(barred);
});

it('refuses a planned target whose kernel has been stopped since', async () => {
  const { scope } = memoryScope(day(14), [OPEN, seen(BAD), source(OLD)]);
  const move = { guest: { name: 'web' }, from: 'hv2', mustUsePlannedTarget: true } as GuestMove;

  await expect(avoidBarredTargets({} as Context<unknown>, scope, move, { target: 'hv1' })).rejects.toThrow(
    /^web did not leave hv2, because there is no safe target\..* to hv1\..*reset-breaker 'kernel 6\.1\.0-28'/,
  );
});

const loss = (work: string, isBlamed: boolean): StoredRow => [
  LOST_SERVERS,
  'web',
  { hypervisor: 'hv1', work, isBlamed },
];
const departure = (from: string, n: number): StoredRow => [FAILED_DEPARTURES, 'web', { from, at: day(n) }];

it.for<[string, StoredRow[], string[]]>([
  ['has lost a server that was moved there', [loss('moved', true)], ['hv1']],
  ['has lost one by coincidence', [loss('moved', false)], []],
  ['has lost one that failed to leave it', [loss('stayed', true)], []],
  ['is running a stopped kernel', [OPEN, seen(BAD)], ['hv1']],
  ['needs a reboot, and a server has failed to leave it', [departure('hv1', 13)], ['hv1']],
  ['needs a reboot, and a server failed to leave it long ago', [departure('hv1', -30)], []],
  ['needs no reboot, although a server has failed to leave it', [departure('hv2', 13)], []],
])('decides whether a hypervisor is the last choice as a target if it %s', async ([, rows, expected]) => {
  expect(listAvoided(await readAvoidedTargets(memoryScope(day(14), rows).scope, ['hv1']))).toEqual(expected);
});

const QEMU_STOP: StoredRow = [BREAKERS, 'update qemu 19', { state: 'open', since: day(9) }];
const change = (added: string[], kept: string[] = []) => ({ previousKernel: OLD, added, kept });

it.for<[string, string, ReturnType<typeof change>, boolean, string]>([
  ['runs it', 'qemu 19', change([], ['qemu 19']), true, 'open'],
  ['awaits its correction', 'qemu 19', change(['qemu 20']), true, 'open'],
  ['has had it removed', 'qemu 19', change(['qemu 19']), false, 'open'],
  ['has had it removed and held back', 'qemu 19', change([], ['qemu 18']), false, 'open'],
  ['was rebooted into an older one', 'qemu 18', change([], ['qemu 18']), false, 'open'],
  ['runs its correction', 'qemu 20', change([], ['qemu 20']), false, 'closed'],
])('applies the stop of a QEMU if the only host %s', async ([, booted, brings, isBarred, state]) => {
  const { scope, stored } = memoryScope(day(12), [
    QEMU_STOP,
    [LAST_SEEN, 'hv1', { answer: { ...answer(OLD).answer, brings } }],
    [
      WATCHED_MACHINES,
      'hv1',
      { boot: { kernel: OLD, brings: change([booted]), since: day(8), crashes: [] } },
    ],
  ]);

  expect(Object.keys(await readStoppedKernels(scope))).toEqual(isBarred ? ['hv1'] : []);
  await closeSupersededBreakers(scope, []);
  expect(stored(BREAKERS)).toMatchObject({ [QEMU_STOP[1]]: { state } });
});
