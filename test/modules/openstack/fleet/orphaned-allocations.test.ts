/** Which Placement allocations count as orphaned, and how much of each may be deleted. */
import { describe, expect, it } from 'vitest';
import type { Fleet, Migration, Occupancy, Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import {
  classifyOrphan,
  possibleOrphans,
} from '../../../../src/modules/openstack/fleet/orphaned-allocations.ts';
import { hypervisor, server } from '../../../support/builders.ts';

const fleet: Fleet = {
  takenAt: '2026-11-24T07:00:00.000Z',
  hypervisors: [hypervisor('hv1'), hypervisor('hv2')],
  servers: [server('a', 'hv1'), server('b', 'hv2')],
  groups: [],
};
const booked = (consumer: string, hypervisor = 'hv1') => ({ hypervisor, consumer, resources: '2 VCPU' });

function occupancy(more: Partial<Occupancy> = {}): Occupancy {
  return {
    hypervisor: 'hv1',
    from: fleet.takenAt,
    to: fleet.takenAt,
    servers: [],
    allocations: [{ consumer: 'x', resources: '2 VCPU' }],
    migrations: [],
    ...more,
  };
}

function migration(more: Partial<Migration>): Migration {
  const at = fleet.takenAt;
  return {
    id: '1',
    uuid: 'm1',
    serverId: 's1',
    kind: 'resize',
    status: 'finished',
    from: 'hv1',
    to: 'hv2',
    createdAt: at,
    updatedAt: at,
    ...more,
  };
}

it('selects an allocation as a possible orphan if its consumer is not a server on that hypervisor', () => {
  const rows = [booked('a'), booked('b', 'hv2'), booked('b'), booked('gone'), booked('a', 'shared-pool')];

  expect(possibleOrphans(fleet, rows)).toEqual([booked('b'), booked('gone')]);
});

describe('a possibly orphaned allocation', () => {
  it.each<[what: string, server: Server | undefined, occupancy: Occupancy]>([
    ['no longer has the allocation', undefined, occupancy({ allocations: [] })],
    ['is a server that has just arrived', undefined, occupancy({ servers: [server('x', 'hv1')] })],
    ['is an open migration', undefined, occupancy({ migrations: [migration({ uuid: 'x' })] })],
    [
      'is a server that is being migrated',
      server('x', 'hv2'),
      occupancy({ migrations: [migration({ serverId: 'x' })] }),
    ],
    ['is a soft-deleted server', server('x', 'hv1', { status: 'SOFT_DELETED' }), occupancy()],
    ['is a server that is being built', server('x', '', { status: 'BUILD', task: 'spawning' }), occupancy()],
    ['is a server that is waiting to be scheduled', server('x', '', { status: 'BUILD' }), occupancy()],
    ['is a server in an unresponsive cell', server('x', '', { status: 'UNKNOWN' }), occupancy()],
    ['is a server with a task', server('x', 'hv2', { task: 'migrating' }), occupancy()],
  ])('does not report an orphaned allocation if the consumer %s', (_, found, seen) => {
    expect(classifyOrphan(booked('x'), found, seen)).toBeUndefined();
  });

  it('suggests deleting all allocations of a consumer that is neither a server nor an open migration', () => {
    const over = occupancy({ migrations: [migration({ uuid: 'x', status: 'completed' })] });

    expect(classifyOrphan(booked('x'), undefined, over)).toEqual({
      ...booked('x'),
      why: 'x, which is neither a server nor an open migration',
      repair: 'openstack resource provider allocation delete x',
    });
  });

  it.each<[what: string, server: Server, why: string]>([
    ['runs elsewhere', server('x', 'hv2'), 'x x…, which is on hv2 and is not being moved'],
    [
      'is shelved',
      server('x', '', { status: 'SHELVED_OFFLOADED' }),
      'x x…, which is on no hypervisor and is not being moved',
    ],
  ])('suggests removing only the stale allocation of a server that %s', (_, found, why) => {
    const leftover = classifyOrphan(booked('x'), found, occupancy());

    expect(leftover?.why).toBe(why);
    expect(leftover?.repair).toBe(
      'openstack resource provider allocation unset --provider "$(openstack resource provider list --name hv1 -f value -c uuid)" x',
    );
  });
});
