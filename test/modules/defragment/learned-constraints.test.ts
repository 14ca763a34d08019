/** Constraints learnt from refused moves prevent a repeat, and never permit anything new. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { snapshotOf } from '../../../src/modules/defragment/fleet-snapshot.ts';
import {
  type AggregateLayout,
  learnConstraints,
  type TriedMove,
} from '../../../src/modules/defragment/learned-constraints.ts';
import { ANYWHERE } from '../../../src/modules/openstack/fleet/migration-compatibility.ts';
import { whysNotThere, whysStays } from '../../../src/modules/openstack/fleet/move-rules.ts';
import { hypervisor, server } from '../../support/builders.ts';

type Aggregates = Readonly<Record<string, readonly string[]>>;

const AGGREGATES: Aggregates = {
  c1: ['general'],
  c2: ['general'],
  c3: ['general'],
  c4: ['general'],
  g1: ['gpu'],
  g2: ['gpu'],
};

function site(aggregates: Aggregates, isolatedAggregates: readonly string[] = []): AggregateLayout {
  const hypervisors = Object.entries(aggregates).map(([name, all]) => ({ name, aggregates: all }));
  return { hypervisors, isolatedAggregates };
}

/** Migrations in order: `c1 g1` arrived, `c1 !g1` was refused. Each is a different server, named after it. */
function tried(...moves: readonly string[]): TriedMove[] {
  return moves.map((server, minute) => {
    const [from = '', to = ''] = server.split(' ');
    const at = new Date(Date.UTC(2026, 10, 24, 22, minute)).toISOString();
    const isRefused = to.startsWith('!');
    return { server, from, to: to.replace('!', ''), at, ...(isRefused && { refused: 'no valid host' }) };
  });
}

describe('learnConstraints', () => {
  it.each<{ what: string; moves: string[]; isolated?: string[]; closed?: string[]; stay?: string[] }>([
    { what: 'Nova has refused no migration', moves: ['c1 g1', 'c1 c2'] },
    { what: 'Nova has refused only one migration', moves: ['c1 !g1'], stay: ['c1 !g1'] },
    {
      what: 'all refused migrations have the same source',
      moves: ['c1 !g1', 'c1 !g2'],
      stay: ['c1 !g1', 'c1 !g2'],
    },
    {
      what: 'Nova has refused every migration into an aggregate',
      moves: ['c1 !g1', 'c2 !g2', 'c3 c4'],
      isolated: ['gpu'],
    },
    {
      what: 'Nova has refused every migration out of an aggregate',
      moves: ['g1 !c1', 'g2 !c2'],
      isolated: ['gpu'],
    },
    {
      what: 'one migration into the aggregate has succeeded despite the refusals',
      moves: ['c1 !g1', 'c2 !g2', 'c3 g2'],
      stay: ['c1 !g1', 'c2 !g2'],
    },
    {
      what: 'Nova has refused every migration to one hypervisor',
      moves: ['c1 !g1', 'c2 !g1', 'c3 !c4'],
      closed: ['g1'],
      stay: ['c3 !c4'],
    },
    {
      what: 'a hypervisor accepted a server before the refusals',
      moves: ['c3 c2', 'c1 !c2', 'c4 !c2'],
      closed: ['c2'],
    },
    {
      what: 'a hypervisor accepted a server after the refusals',
      moves: ['c1 !c2', 'c4 !c2', 'c3 c2'],
      stay: ['c1 !c2', 'c4 !c2'],
    },
    {
      what: 'the refusals have several causes',
      moves: ['c1 !g1', 'c2 !g2', 'c3 !c4', 'c1 !c4', 'c4 !c3'],
      isolated: ['gpu'],
      closed: ['c4'],
      stay: ['c4 !c3'],
    },
  ])(
    'infers the right placement constraint from refused migrations when $what',
    ({ moves, isolated = [], closed = [], stay = [] }) => {
      const lessons = learnConstraints(tried(...moves), site(AGGREGATES));

      expect(Object.keys(lessons.isolated)).toEqual(isolated);
      expect(Object.keys(lessons.closed)).toEqual(closed);
      expect(Object.keys(lessons.stay)).toEqual(stay);
    },
  );

  const hosts = ['h1', 'h2', 'h3', 'h4', 'h5'];
  const anySite = fc.tuple(...hosts.map(() => fc.subarray(['a', 'b', 'c', 'd']))).chain((all) =>
    fc.record({
      aggregates: fc.constant(Object.fromEntries(hosts.map((name, i) => [name, all[i]!]))),
      told: fc.subarray(['a', 'b', 'c', 'd'], { maxLength: 1 }),
    }),
  );
  const anyMoves = fc.array(
    fc
      .tuple(fc.subarray(hosts, { minLength: 2, maxLength: 2 }), fc.boolean(), fc.boolean())
      .map(([[a, b], isBack, isRefused]) => `${isBack ? b : a} ${isRefused ? '!' : ''}${isBack ? a : b}`),
    { maxLength: 8 },
  );

  /** Whether a snapshot with the learned constraints allows the move. */
  function moveChecker(
    aggregates: Aggregates,
    told: readonly string[],
    ways: readonly TriedMove[],
    learns = true,
  ) {
    const { isolated, closed, stay } = learnConstraints(learns ? ways : [], site(aggregates, told));
    const { fleet } = snapshotOf(
      {
        takenAt: '2026-11-24T22:00:00.000Z',
        hypervisors: hosts.map((name) => hypervisor(name, { aggregates: aggregates[name]! })),
        servers: ways.map(({ server: id, from }) => server(id, from)),
        groups: [],
      },
      'fleet',
      {
        reach: ANYWHERE,
        policy: { projects: {}, classes: [], allow: { cold: false, stop: false } },
        isolatedAggregates: [...told, ...Object.keys(isolated)],
        rackPrefixes: [],
        mbPerSecond: 125,
        whyLeft: ({ name }) => closed[name],
        stay,
      },
    );
    const homes = new Map(fleet.hypervisors.map((one) => [one.name, one]));
    const seen = new Map(fleet.servers.map((one) => [one.id, one]));
    return (id: string, way: Pick<TriedMove, 'from' | 'to'>): boolean => {
      const [from, to] = [homes.get(way.from)!, homes.get(way.to)!];
      const whys = [
        ...whysStays(fleet, seen.get(id)!, { from, coolDownHours: 0 }),
        ...whysNotThere(seen.get(id)!, { from, to }, fleet.isolatedAggregates),
      ];
      return whys.length === 0;
    };
  }

  it('never lets the planner repeat a migration that Nova has refused', async () => {
    await fc.assert(
      fc.property(anySite, anyMoves, ({ aggregates, told }, moves) => {
        const ways = tried(...moves);
        const may = moveChecker(aggregates, told, ways);
        for (const way of ways) if (way.refused !== undefined) expect(may(way.server, way)).toBe(false);
      }),
    );
  });

  it('learning from refused migrations never allows a migration that was forbidden before', async () => {
    await fc.assert(
      fc.property(anySite, anyMoves, ({ aggregates, told }, moves) => {
        const ways = tried(...moves);
        const [before, after] = [
          moveChecker(aggregates, told, ways, false),
          moveChecker(aggregates, told, ways),
        ];
        for (const { server: id, from } of ways)
          for (const to of hosts)
            if (to !== from && after(id, { from, to })) expect(before(id, { from, to })).toBe(true);
      }),
    );
  });
});
