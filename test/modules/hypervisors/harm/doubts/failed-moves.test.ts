/** When failed migrations accuse an update. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import {
  type MoveEvidence,
  weighFailedMoves,
} from '../../../../../src/modules/hypervisors/harm/doubts/failed-moves.ts';
import type { FailedArrival } from '../../../../../src/modules/hypervisors/tables/failed-arrivals.ts';
import type { WatchedBoot } from '../../../../../src/modules/hypervisors/tables/watched-machines.ts';

const BOOT: WatchedBoot = {
  kind: 'hypervisor',
  kernel: 'new',
  since: HOUR_MS,
  run: '',
  services: [],
  crashes: [],
  trial: { hosts: 2, guestsMs: HOUR_MS },
};
const [AT, NOW] = [4 * HOUR_MS, 5 * HOUR_MS];

const failure = (id: string): FailedArrival => ({
  migration: id,
  server: { id, name: id },
  from: 'old1',
  at: AT,
  reached: 'old2',
});
const withThird = (change: Partial<FailedArrival>) => ({
  failures: new Map([
    ['a', [failure('1'), failure('2')]],
    ['b', [{ ...failure('3'), ...change }]],
  ]),
});
const withBoots = (a: Partial<WatchedBoot>, b = a) => ({
  machines: { a: { boot: { ...BOOT, ...a } }, b: { boot: { ...BOOT, ...b } } },
});
const withMoves = (length: number, from: string, to: string, endedAt = AT) => ({
  moves: Array.from({ length }, () => ({ how: 'live', from, to, endedAt }) as const),
});
const withReset = (since: number) => ({
  breakers: new Map([['kernel new', { state: 'closed', since, why: '' } as const]]),
});

it.each<[string, string | undefined, Partial<MoveEvidence>]>([
  ['three servers and two hosts', 'kernel new', {}],
  [
    'QEMU alone',
    'update qemu 8',
    withBoots({ brings: { previousKernel: 'new', added: ['qemu 8'], kept: [] } }),
  ],
  ['two servers', undefined, withThird(failure('1'))],
  ['one host', undefined, { failures: new Map([['b', ['1', '2', '3'].map(failure)]]) }],
  ['hosts with different updates', undefined, withBoots({ kernel: 'other' }, {})],
  ['a server that reached no like host', undefined, withThird({ reached: undefined })],
  ['a server that reached another updated host', undefined, withThird({ reached: 'a' })],
  ['a failure from before the update', undefined, withThird({ at: 0 })],
  ['fewer arrivals than failures', 'kernel new', withMoves(2, 'old1', 'a')],
  ['as many arrivals as failures', undefined, withMoves(3, 'old1', 'a')],
  ['arrivals from before the update', 'kernel new', withMoves(3, 'old1', 'a', 0)],
  ['moves between the updated hosts', 'kernel new', withMoves(3, 'b', 'a')],
  ['an update that is tried', undefined, withBoots({ guestsSince: HOUR_MS })],
  ['failures that a reset has dismissed', undefined, withReset(AT + 1)],
  ['new failures after a reset', 'kernel new', withReset(AT - 1)],
])('with %s, the stop is %s', (_, breaker, change) => {
  const evidence = {
    ...withThird({}),
    ...withBoots({}),
    moves: [],
    breakers: new Map(),
    now: NOW,
    ...change,
  };

  expect(weighFailedMoves('b', evidence)?.breaker).toBe(breaker);
});
