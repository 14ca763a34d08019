/** Which hypervisors may go next when some do not fit into the rest of the window. */
import { expect, it } from 'vitest';
import { findNextBatch, findStartable } from '../../../../src/modules/hypervisors/planner/next-turns.ts';
import type { PlannedReboot } from '../../../../src/modules/hypervisors/planner/reboot-plan.ts';

const host = (name: string, more: Partial<PlannedReboot> = {}) => ({
  name,
  ramMb: 1024,
  cpuFeatures: 1,
  ...more,
});
type Host = ReturnType<typeof host>;
const fits = ({ name }: Host): boolean => name !== 'slow';
const namesOf = (hosts: Iterable<Host>): string[] => Array.from(hosts, ({ name }) => name);

const SLOW = host('slow', { cpuFeatures: 2 });
const SHORT_POOL = { ...SLOW, couldLoseRoom: true } as const;

it.each<[string, Host[], string[]]>([
  ['keeps the order of those that fit', [host('b'), SLOW, host('a')], ['b', 'a']],
  [
    'holds back those that need the room of a slow one, also through another',
    [SLOW, host('a', { after: 'slow' }), host('b', { after: 'a' }), host('c', { after: 'done' })],
    ['c'],
  ],
  ['holds back one that awaits its boot', [SLOW, host('a', { awaitsBootOf: 'slow' }), host('b')], ['b']],
  [
    'keeps older CPUs out of its short pool',
    [
      host('ahead'),
      SHORT_POOL,
      host('older'),
      host('alike', { cpuFeatures: 2 }),
      host('empty', { ramMb: 0 }),
    ],
    ['ahead', 'alike', 'empty'],
  ],
  ['keeps the date of an owner all the same', [SHORT_POOL, host('a', { keepsDate: true })], ['a']],
])('%s', (_, queue, names) => {
  expect(namesOf(findStartable(queue, fits))).toEqual(names);
});

it('remembers what an earlier queue has passed over', () => {
  expect(
    namesOf(findStartable([host('older'), host('alike', { cpuFeatures: 2 })], fits, [SHORT_POOL])),
  ).toEqual(['alike']);
});

it.each<[string[][], string[]]>([
  [
    [['a', 'slow', 'b'], ['c']],
    ['a', 'b'],
  ],
  [[['a', 'slow'], ['c']], ['a']],
  [
    [['slow'], ['b', 'c'], ['d']],
    ['b', 'c'],
  ],
  [[['slow']], []],
])('of the batches %j, starts %j together', (names, next) => {
  const batches = names.map((batch) => batch.map((name) => host(name)));

  expect(namesOf(findNextBatch(batches, findStartable(batches.flat(), fits)))).toEqual(next);
});
