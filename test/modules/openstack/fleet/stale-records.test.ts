/** Stale records on a hypervisor: telling new ones from old, and their effect on the emptiness check. */
import { describe, expect, it } from 'vitest';
import { checkEmpty } from '../../../../src/modules/hypervisors/machine/is-empty.ts';
import type { Migration, Occupancy, Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { consumersToCheck, staleRecordsOf } from '../../../../src/modules/openstack/fleet/stale-records.ts';
import { server } from '../../../support/builders.ts';

const nothing: Occupancy = {
  hypervisor: 'hv1',
  from: '2026-11-24T22:50:00Z',
  to: '2026-11-24T22:50:01Z',
  servers: [],
  allocations: [],
  migrations: [],
};
const row = { consumer: '3f2a-gone', resources: '2 VCPU' };
const move: Migration = {
  id: '42',
  uuid: 'm42',
  serverId: '3f2a-gone',
  kind: 'live-migration',
  status: 'running',
  from: 'hv1',
  to: 'hv2',
  createdAt: '2026-10-01T00:00:00Z',
  updatedAt: '2026-10-01T00:00:00Z',
};

function keysOf(occupancy: Partial<Occupancy>, ...servers: Server[]): string[] {
  const known = new Map(servers.map((each) => [each.id, each]));
  return staleRecordsOf({ ...nothing, ...occupancy }, known).map(({ key }) => key);
}

describe('staleRecordsOf', () => {
  it.each<[string, Partial<Occupancy>, Server[], string[]]>([
    ['an allocation without a server', { allocations: [row] }, [], ['allocation 3f2a-gone']],
    [
      'an allocation of a server on another hypervisor',
      { allocations: [{ ...row, consumer: 'a' }] },
      [server('a', 'hv2')],
      ['allocation a'],
    ],
    [
      'an allocation of a server that awaits resize confirmation on another hypervisor',
      { allocations: [{ ...row, consumer: 'a' }] },
      [server('a', 'hv2', { status: 'VERIFY_RESIZE' })],
      [],
    ],
    [
      'the allocation of an unconfirmed resize',
      {
        allocations: [{ ...row, consumer: 'm42' }],
        migrations: [{ ...move, kind: 'resize', status: 'finished' }],
      },
      [],
      [],
    ],
    [
      'an allocation of a server whose cell is down',
      { allocations: [{ ...row, consumer: 'a' }] },
      [server('a', '', { status: 'UNKNOWN' })],
      [],
    ],
    [
      'any allocation while Nova cannot see some servers',
      { allocations: [row], servers: [{ id: 'b', name: '', status: 'UNKNOWN', hypervisor: '' }] },
      [],
      [],
    ],
    [
      'a live migration of a deleted server that has been stalled for weeks',
      { migrations: [move] },
      [],
      ['migration 42 running 2026-10-01T00:00:00Z'],
    ],
    [
      'a live migration that has been stalled for an hour',
      { migrations: [{ ...move, updatedAt: '2026-11-24T21:50:00Z' }] },
      [],
      [],
    ],
    [
      'an old live migration of a server that is being moved',
      { migrations: [{ ...move, serverId: 'a' }] },
      [server('a', 'hv2', { task: 'migrating' })],
      [],
    ],
    [
      'an old live migration of a server on this hypervisor',
      { migrations: [move], servers: [{ id: '3f2a-gone', name: 'x', status: 'SHUTOFF', hypervisor: 'hv1' }] },
      [],
      [],
    ],
    [
      'an old resize that is not confirmed',
      { migrations: [{ ...move, kind: 'resize', status: 'finished' }] },
      [],
      [],
    ],
  ])('decides whether a Nova or Placement record is stale: %s', (_, occupancy, servers, keys) => {
    expect(keysOf(occupancy, ...servers)).toEqual(keys);
  });
});

it('looks up every allocation consumer that is not a server on the hypervisor', () => {
  const servers = [{ id: 'a', name: 'a', status: 'ACTIVE', hypervisor: 'hv1' }];
  const allocations = [{ ...row, consumer: 'a' }, row];

  expect(consumersToCheck({ ...nothing, servers, allocations, migrations: [move] })).toEqual(['3f2a-gone']);
});

describe('checking that a hypervisor is empty', () => {
  const occupancy = { ...nothing, allocations: [row], migrations: [move] };
  const staleRecords = ['allocation 3f2a-gone', 'migration 42 running 2026-10-01T00:00:00Z'];
  const host = { known: true as const, domains: [], processes: 0 };

  it('treats a hypervisor as empty despite old stale records', () => {
    expect(checkEmpty({ occupancy, host, tookMs: 1, staleRecords })).toEqual({ empty: true });
    expect(checkEmpty({ occupancy, host, tookMs: 1 })).toMatchObject({ empty: false });
  });

  it('does not treat a hypervisor as empty if an old migration record has changed', () => {
    const changed = { ...occupancy, migrations: [{ ...move, updatedAt: '2026-11-24T22:49:00Z' }] };

    expect(checkEmpty({ occupancy: changed, host, tookMs: 1, staleRecords })).toMatchObject({ empty: false });
  });

  it('never treats a hypervisor as empty while it is still running a server', () => {
    const running = { ...host, domains: ['instance-1'], processes: 1 };

    expect(checkEmpty({ occupancy, host: running, tookMs: 1, staleRecords })).toMatchObject({ empty: false });
  });
});
