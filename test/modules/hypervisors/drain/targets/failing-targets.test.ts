/** When a hypervisor is avoided as a target. */
import { expect, it } from 'vitest';
import {
  keepsFailing,
  withFailedArrival,
} from '../../../../../src/modules/hypervisors/drain/targets/failing-targets.ts';
import type { FailedArrivals } from '../../../../../src/modules/hypervisors/tables/failed-arrivals.ts';

const atHour = (hour: number): Date => new Date(hour * 3_600_000);

it.each<[string, [migration: string, hour: number][], number, boolean]>([
  ['is used after one failure', [['a', 0]], 1, false],
  [
    'is used after one failure that was recorded twice',
    [
      ['a', 0],
      ['a', 1],
    ],
    1,
    false,
  ],
  [
    'is used after two failures of the same server',
    [
      ['a1', 0],
      ['a2', 1],
    ],
    1,
    false,
  ],
  [
    'is avoided on the night after two failures',
    [
      ['a', 0],
      ['b', 1],
    ],
    31,
    true,
  ],
  [
    'gets another chance 36 hours after the last failure',
    [
      ['a', 0],
      ['b', 1],
    ],
    37,
    false,
  ],
  [
    'is avoided again if that chance fails',
    [
      ['a', 0],
      ['b', 1],
      ['c', 48],
    ],
    48,
    true,
  ],
])(
  'decides whether to avoid a hypervisor after migrations to it have failed (it %s)',
  (_, failures, hour, isAvoided) => {
    const recorded = failures.reduce<FailedArrivals>(
      (before, [migration, at]) =>
        withFailedArrival(before, {
          migration,
          server: { id: migration.slice(0, 1), name: 'web' },
          from: 'hv1',
          at: atHour(at).getTime(),
        }),
      [],
    );

    expect(keepsFailing(recorded, atHour(hour).getTime())).toBe(isAvoided);
  },
);

it.each([
  ['the same source', 'hv1', false],
  ['different sources', 'hv2', true],
])('judges a target by two servers from %s that reached no other target either', (_, from, isAvoided) => {
  const failureOf = (id: string, source: string) =>
    ({
      migration: id,
      server: { id, name: id },
      from: source,
      at: atHour(0).getTime(),
      hasStayed: true,
    }) as const;

  expect(keepsFailing([failureOf('a', 'hv1'), failureOf('b', from)], atHour(1).getTime())).toBe(isAvoided);
});
