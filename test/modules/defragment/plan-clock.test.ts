/** The estimated duration of a plan and of each move, including waits for affinity groups. */
import { describe, expect, it } from 'vitest';
import { boundServers, endsOf, makespanOf } from '../../../src/modules/defragment/plan-clock.ts';

const limits = { parallel: 2, outPerHypervisor: 1, inPerHypervisor: 2 };
const move = (server: string, from: string, to: string, seconds: number) => ({ server, from, to, seconds });

describe('the estimated duration of a plan', () => {
  it.each<[string, ReturnType<typeof move>[][], number]>([
    ['is zero without migrations', [], 0],
    ['equals the duration of its only migration', [[move('a', 'hv1', 'hv2', 30)]], 30],
    [
      'equals the longest of several concurrent migrations',
      [[move('a', 'hv1', 'hv2', 30), move('b', 'hv3', 'hv2', 20)]],
      30,
    ],
    [
      'equals the sum of consecutive migrations',
      [[move('a', 'hv1', 'hv3', 30)], [move('b', 'hv1', 'hv3', 20)]],
      50,
    ],
    [
      'does not grow if short migrations finish during a long migration',
      [
        [move('a', 'hv1', 'hv3', 90), move('b', 'hv2', 'hv4', 30)],
        [move('c', 'hv2', 'hv4', 30)],
        [move('d', 'hv2', 'hv4', 30)],
      ],
      90,
    ],
    [
      'includes the time that migrations wait for room on their targets',
      [[move('a', 'hv1', 'hv3', 90)], [move('b', 'hv2', 'hv1', 30)]],
      120,
    ],
  ])('estimates the duration of a defragmentation plan (%s)', (_, waves, seconds) => {
    expect(makespanOf(waves, { limits })).toBe(seconds);
  });

  it('the estimated duration of a plan includes the end time of each migration', () => {
    const [a, b, c] = [move('a', 'hv1', 'hv3', 40), move('b', 'hv2', 'hv4', 30), move('c', 'hv2', 'hv4', 30)];

    expect([...endsOf([[a, b], [c]], { limits })]).toEqual([
      [b, 30],
      [a, 40],
      [c, 60],
    ]);
  });

  it('if an affinity group moves, the estimated duration of a plan includes the waits between batches of migrations', () => {
    const waves = [[move('a', 'hv1', 'hv3', 90), move('b', 'hv2', 'hv4', 30)], [move('c', 'hv2', 'hv4', 30)]];

    expect(makespanOf(waves, { limits, isBound: ({ server }) => server === 'c' })).toBe(120);
  });
});

describe('boundServers', () => {
  it('returns the servers that a hard affinity rule keeps together', () => {
    const group = (policy: 'affinity' | 'anti-affinity' | 'soft-affinity', ...members: string[]) => ({
      id: members.join(''),
      policy,
      maxPerHost: 1,
      members,
    });
    const groups = [
      group('affinity', 'a', 'b'),
      group('affinity', 'c'),
      group('anti-affinity', 'd', 'e'),
      group('soft-affinity', 'f', 'g'),
    ];

    expect([...boundServers({ groups })]).toEqual(['a', 'b']);
  });
});
