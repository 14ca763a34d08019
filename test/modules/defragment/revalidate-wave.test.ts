/** A wave is rechecked against the current fleet: stale moves are dropped and valid ones kept. */
import { describe, expect, it } from 'vitest';
import type { PlannedMove } from '../../../src/modules/defragment/defragment-plan.ts';
import { snapshotOf } from '../../../src/modules/defragment/fleet-snapshot.ts';
import { type RevalidateWaveInput, revalidateWave } from '../../../src/modules/defragment/revalidate-wave.ts';
import type { Fleet } from '../../../src/modules/openstack/fleet/cloud.ts';
import { ANYWHERE } from '../../../src/modules/openstack/fleet/migration-compatibility.ts';
import { group, hypervisor, server, size } from '../../support/builders.ts';

const move = (server: string, from = 'hv1', to = 'hv2') => ({ server, from, to });

function seen(more: Partial<Fleet>) {
  const fleet: Fleet = {
    takenAt: '2026-11-24T22:00:00.000Z',
    hypervisors: ['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name)),
    servers: [],
    groups: [],
    ...more,
  };
  return snapshotOf(fleet, 'main', {
    reach: ANYWHERE,
    policy: { projects: {}, classes: [], allow: { cold: false, stop: false } },
    isolatedAggregates: [],
    rackPrefixes: [],
    mbPerSecond: 125,
  }).fleet;
}

function fresh(
  more: Partial<Fleet>,
  wave: readonly PlannedMove[],
  question: Partial<RevalidateWaveInput> = {},
) {
  return revalidateWave(seen(more), { waves: [wave], next: [], limits: {}, ...question });
}

describe('revalidateWave', () => {
  it('keeps planned migrations that are still valid when they are checked again', () => {
    const servers = [server('a', 'hv1'), server('b', 'hv1')];

    expect(fresh({ servers }, [move('a'), move('b')])).toEqual({
      moves: [move('a'), move('b')],
      dropped: [],
      misfits: [],
    });
  });

  it('drops migrations that are no longer needed, and gives the reason', () => {
    const servers = [server('moved', 'hv3'), server('off', 'hv1', { status: 'SHUTOFF' }), server('a', 'hv1')];

    const { moves, dropped, misfits } = fresh(
      { servers },
      ['gone', 'moved', 'off', 'a'].map((id) => move(id)),
    );

    expect(moves).toEqual([move('a')]);
    expect(dropped).toEqual([
      { server: 'gone', why: 'the server no longer exists' },
      { server: 'moved', why: 'the server is now on hv3' },
      { server: 'off', why: 'the server is no longer running' },
    ]);
    expect(misfits).toEqual([]);
  });

  it.each<{ what: string; world: Partial<Fleet>; why: RegExp }>([
    {
      what: 'its server has been locked in the meantime',
      world: { servers: [server('a', 'hv1', { locked: true })] },
      why: /locked/,
    },
    {
      what: 'its target no longer has room',
      world: { servers: [server('a', 'hv1'), server('big', 'hv2', { size: size(124) })] },
      why: /\S/,
    },
    {
      what: 'its target now has a member of the same anti-affinity group',
      world: { servers: [server('a', 'hv1'), server('b', 'hv2')], groups: [group('g', ['a', 'b'])] },
      why: /g/,
    },
    {
      what: 'its target has been disabled',
      world: {
        hypervisors: [hypervisor('hv1'), hypervisor('hv2', { disabled: 'disk swap' })],
        servers: [server('a', 'hv1')],
      },
      why: /disabled|takes/,
    },
  ])('rejects a migration if $what', ({ world, why }) => {
    const { moves, misfits } = fresh(world, [move('a')]);

    expect(moves).toEqual([]);
    expect(misfits).toEqual([{ server: 'a', why: expect.stringMatching(why) }]);
  });

  it('keeps the rest of a batch of migrations if one migration has become invalid', () => {
    const servers = [server('a', 'hv1', { locked: true }), server('b', 'hv1')];

    const { moves, misfits } = fresh({ servers }, [move('a'), move('b')]);

    expect(moves).toEqual([move('b')]);
    expect(misfits.map(({ server }) => server)).toEqual(['a']);
  });

  it('respects the concurrency limits when it checks a batch of migrations again', () => {
    const servers = [server('a', 'hv1'), server('b', 'hv1')];

    const { moves, misfits } = fresh({ servers }, [move('a'), move('b')], {
      limits: { outPerHypervisor: 1 },
    });

    expect(moves.length).toBeLessThan(2);
    expect(misfits.length + moves.length).toBe(2);
  });

  describe('while migrations are in progress', () => {
    const big = size(96);
    /** `b` must leave hv2 before `a` fits. */
    const servers = [server('a', 'hv1', { size: big }), server('b', 'hv2', { size: big })];
    const waves = [[move('b', 'hv2', 'hv3')], [move('a')]];

    it('treats servers from earlier batches of migrations as having left their source hypervisor', () => {
      expect(fresh({ servers }, [], { waves })).toMatchObject({ misfits: [], moves: waves.flat() });
      expect(fresh({ servers }, [move('a')]).misfits).toHaveLength(1);
    });

    it('does not count the second allocation of a migrating server twice', () => {
      const hypervisors = [
        hypervisor('hv1'),
        hypervisor('hv2', { used: big }),
        hypervisor('hv3', { used: big }),
      ];
      const [first = [], second = []] = waves;

      const question = { waves: [first, second], underWay: first };

      expect(fresh({ servers, hypervisors }, [], question)).toEqual({
        moves: second,
        dropped: [],
        misfits: [],
      });
    });

    it('counts a migrating server on both hypervisors, even if Nova already lists it on the target', () => {
      const moved = [server('a', 'hv1', { size: big }), server('b', 'hv3', { size: big })];
      const [first = [], second = []] = waves;

      expect(fresh({ servers: moved }, [], { waves: [first, second], underWay: first }).misfits).toEqual([]);
      const beside = [...first, move('c', 'hv1', 'hv3')];
      const crowded = [...moved, server('c', 'hv1', { size: big })];
      expect(fresh({ servers: crowded }, [], { waves: [beside], underWay: first }).misfits).toEqual([
        { server: 'c', why: expect.stringContaining('hv3 has no room') },
      ]);
    });

    it("treats the temporary hypervisor as the source when it validates a server's second migration", () => {
      const twice = [[move('a')], [move('a', 'hv2', 'hv3')]];
      const small = [server('a', 'hv1')];

      expect(fresh({ servers: small }, [], { waves: twice, underWay: twice[0]! })).toEqual({
        moves: twice[1],
        dropped: [],
        misfits: [],
      });
      expect(fresh({ servers: [] }, [], { waves: twice }).dropped).toHaveLength(2);
    });
  });
});
