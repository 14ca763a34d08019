/** Conversion of a live cloud into the planner's snapshot: capacities, zones and omitted servers. */
import { describe, expect, it } from 'vitest';
import {
  type SnapshotRules,
  snapshotOf,
  withoutResting,
  withSoftGroupsApart,
} from '../../../src/modules/defragment/fleet-snapshot.ts';
import type { Fleet, Server } from '../../../src/modules/openstack/fleet/cloud.ts';
import { ANYWHERE } from '../../../src/modules/openstack/fleet/migration-compatibility.ts';
import { group, hypervisor, server, size } from '../../support/builders.ts';

const TAKEN_AT = '2026-11-24T22:00:00.000Z';
const LIVE = { projects: {}, classes: [], allow: { cold: false, stop: false } };
const RULES: SnapshotRules = {
  reach: ANYWHERE,
  policy: LIVE,
  isolatedAggregates: [],
  rackPrefixes: ['rack-'],
  mbPerSecond: 125,
};

function fleet(more: Partial<Fleet> = {}): Fleet {
  return {
    takenAt: TAKEN_AT,
    hypervisors: [hypervisor('hv1'), hypervisor('hv2')],
    servers: [server('a', 'hv1')],
    groups: [],
    ...more,
  };
}

function taken(more: Partial<Fleet> = {}, rules: Partial<SnapshotRules> = {}) {
  return snapshotOf(fleet(more), 'main', { ...RULES, ...rules });
}

function takenServer(more: Partial<Server>, rules: Partial<SnapshotRules> = {}) {
  return taken({ servers: [server('a', 'hv1', more)] }, rules).fleet.servers[0];
}

describe('the planner’s snapshot of a cloud', () => {
  it('shows a host type as an aggregate that its servers require', () => {
    const typed = (name: string, type: string) => hypervisor(name, { properties: [`hosttype=${type}`] });

    const { hypervisors, servers } = taken({
      hypervisors: [typed('hv1', 'a'), typed('hv2', 'a'), typed('hv3', 'b')],
      servers: [server('tied', 'hv1', { hostNeeds: [['hosttype=a']] }), server('free', 'hv1')],
    }).fleet;

    expect(hypervisors.map(({ aggregates }) => aggregates)).toEqual([['hosttype=a'], ['hosttype=a'], []]);
    expect(servers.map(({ aggregate }) => aggregate)).toEqual(['hosttype=a', undefined]);
  });

  it('takes capacities from Placement, and sets the allocation ratios to 1', () => {
    const [hv1] = taken().fleet.hypervisors;

    expect(hv1).toMatchObject({ vcpus: 32, ramMb: 131_072, diskGb: 1000, cpuRatio: 1, ramRatio: 1 });
  });

  it('counts allocations without a known server as reserved capacity, up to the total capacity', () => {
    const used = { ramMb: 12 * 1024, vcpus: 3, diskGb: 2000 };

    const { fleet } = taken({ hypervisors: [hypervisor('hv1', { used })] });

    expect(fleet.hypervisors[0]).toMatchObject({
      reservedRamMb: 4096,
      reservedVcpus: 1,
      reservedDiskGb: 1000,
    });
  });

  it('marks no capacity as reserved if Placement has allocated less than the servers use', () => {
    const [hv1] = taken().fleet.hypervisors;

    expect(hv1).toMatchObject({ reservedRamMb: 0, reservedVcpus: 0, reservedDiskGb: 0 });
  });

  it('derives the zone, rack, cell and CPU features of a hypervisor from the configured rules', () => {
    const traits = ['HW_CPU_X86_AVX2', 'COMPUTE_NODE'];
    const aggregates = ['general', 'rack-a12', 'cell-3'];
    const reach = { ...ANYWHERE, cpuDirection: true, cellPrefixes: ['cell-'] };

    const { fleet } = taken({ hypervisors: [hypervisor('hv1', { traits, aggregates })] }, { reach });

    expect(fleet.hypervisors[0]).toMatchObject({
      az: 'nova',
      rack: 'rack-a12',
      cell: 'cell-3',
      cpu: ['HW_CPU_X86_AVX2'],
      aggregates,
      traits,
    });
  });

  it('uses the configured migration bandwidth', () => {
    expect(taken().fleet.migrationGbps).toBe(1);
  });

  it.each<{ what: string; hv: object; rules?: Partial<SnapshotRules>; seen: object }>([
    {
      what: 'disabled',
      hv: { disabled: 'disk swap' },
      seen: { enabled: false, disabledReason: 'disk swap' },
    },
    { what: 'down', hv: { up: false }, seen: { enabled: true, up: false } },
    {
      what: 'excluded from the run',
      hv: {},
      rules: { whyLeft: ({ name }) => (name === 'hv1' ? 'claimed by kim' : undefined) },
      seen: { enabled: false, disabledReason: 'claimed by kim' },
    },
  ])('records the state of a hypervisor that is $what', ({ hv, rules = {}, seen }) => {
    expect(taken({ hypervisors: [hypervisor('hv1', hv)] }, rules).fleet.hypervisors[0]).toMatchObject(seen);
  });

  it.each<{ what: string; more: Partial<Server>; rules?: Partial<SnapshotRules>; why?: string }>([
    { what: 'runs', more: {} },
    { what: 'is paused', more: { status: 'PAUSED' } },
    { what: 'is not running', more: { status: 'SHUTOFF' }, why: 'not running' },
    { what: 'is locked', more: { locked: true }, why: 'is locked' },
    { what: 'is in ERROR', more: { status: 'ERROR' }, why: 'is in ERROR and may still run' },
    { what: 'is being migrated', more: { status: 'MIGRATING' }, why: 'is being migrated' },
    { what: 'has a device', more: { pinned: 'PCI device of class gpu' }, why: 'PCI device of class gpu' },
    {
      what: 'has a device that this cloud can live-migrate',
      more: { pinned: 'PCI device of class gpu' },
      rules: { policy: { ...LIVE, movable: ['PCI device of class gpu'] } },
    },
    {
      what: 'has the drain policy to stop it, and the site allows that',
      more: { metadata: { 'nightshift:drain': 'stop' } },
      rules: { policy: { ...LIVE, allow: { cold: true, stop: true } } },
      why: 'may only be stopped, as its owner prefers',
    },
    {
      what: 'has an owner who must be asked first',
      more: { metadata: { 'nightshift:drain': 'ask' } },
      why: 'has an owner who wants to be asked first (nightshift:drain = ask)',
    },
    {
      what: 'has already failed to migrate',
      more: {},
      rules: { stay: { a: 'did not leave' } },
      why: 'did not leave',
    },
    {
      what: 'is on an excluded hypervisor',
      more: {},
      rules: { whyLeft: () => 'not armed' },
      why: 'its hypervisor is excluded: not armed',
    },
  ])('records whether a server can be moved (the server $what)', ({ more, rules, why }) => {
    const seen = takenServer(more, rules);

    expect({ movable: seen?.movable, pinned: seen?.pinned }).toEqual({
      movable: why === undefined,
      pinned: why,
    });
  });

  it.each<{ what: string; zone?: string | null; crossAzAttach: boolean; az: string | undefined }>([
    {
      what: 'keeps a server in its current zone if Nova does not say whether it is pinned to a zone',
      crossAzAttach: true,
      az: 'nova',
    },
    {
      what: 'lets a server leave its zone if it is not pinned to a zone',
      zone: null,
      crossAzAttach: true,
      az: undefined,
    },
    {
      what: 'keeps a server in the zone to which Nova has pinned it',
      zone: 'az2',
      crossAzAttach: true,
      az: 'az2',
    },
    {
      what: 'keeps a server in its zone if its volumes cannot be attached from another zone',
      zone: null,
      crossAzAttach: false,
      az: 'nova',
    },
  ])('records the availability zone that a server must stay in ($what)', ({ zone, crossAzAttach, az }) => {
    const more = zone === undefined ? {} : { zone };

    expect(takenServer(more, { reach: { ...ANYWHERE, crossAzAttach } })?.az).toBe(az);
  });

  it('does not let servers leave an isolated aggregate', () => {
    const hypervisors = [hypervisor('hv1', { aggregates: ['licensed', 'general'] }), hypervisor('hv2')];
    const servers = [server('a', 'hv1'), server('b', 'hv2')];

    const { fleet } = taken({ hypervisors, servers }, { isolatedAggregates: ['licensed'] });

    expect(fleet.servers.map(({ aggregate }) => aggregate)).toEqual(['licensed', undefined]);
    expect(fleet.isolatedAggregates).toEqual(['licensed']);
  });

  it('records when a server was last moved', () => {
    expect(takenServer({}, { lastMoved: { a: TAKEN_AT } })?.lastMovedAt).toBe(TAKEN_AT);
  });

  it('omits servers without a hypervisor, and says why', () => {
    const servers = [
      server('a', 'hv1'),
      server('nowhere', '', { status: 'SHELVED_OFFLOADED' }),
      server('unseen', '', { status: 'UNKNOWN' }),
      server('lost', 'hv9'),
    ];

    const { fleet, leftOut } = taken({
      servers,
      groups: [group('g', ['a', 'unseen'])],
    });

    expect(fleet.servers.map(({ id }) => id)).toEqual(['a']);
    expect(fleet.groups[0]?.members).toEqual(['a']);
    expect(leftOut).toEqual([
      { server: 'nowhere', why: 'it is not on any hypervisor (SHELVED_OFFLOADED)' },
      { server: 'unseen', why: 'Nova cannot see it: its cell is down' },
      { server: 'lost', why: 'there is no hypervisor named hv9' },
    ]);
  });
});

describe('a fleet without its stopped servers', () => {
  const resting = { status: 'SHUTOFF', size: size(4) };

  it('counts the resources of a stopped server as used, even if the planner ignores that server', () => {
    const servers = [server('a', 'hv1'), server('off', 'hv1', resting)];

    const seen = withoutResting(taken({ servers }).fleet);

    expect(seen.servers.map(({ id }) => id)).toEqual(['a']);
    expect(seen.hypervisors[0]).toMatchObject({ reservedRamMb: 4096, reservedVcpus: 1, reservedDiskGb: 10 });
  });

  it('keeps a stopped server in the fleet if its server group constrains other servers', () => {
    const servers = [server('a', 'hv1'), server('off', 'hv2', resting), server('soft', 'hv2', resting)];
    const groups = [group('g', ['a', 'off']), group('s', ['a', 'soft'], { policy: 'soft-anti-affinity' })];

    const seen = withoutResting(taken({ servers, groups }).fleet);

    expect(seen.servers.map(({ id }) => id)).toEqual(['a', 'off']);
    expect(seen.groups.map(({ members }) => members)).toEqual([['a', 'off'], ['a']]);
  });
});

it.for([
  [['hv1', 'hv2', 'hv3'], 1],
  [['hv1', 'hv1', 'hv3'], 2],
] as const)('limits a soft anti-affinity group on %j to %d on each hypervisor', ([hosts, maxPerHost]) => {
  const servers = hosts.map((host, i) => server(`db${i}`, host));
  const members = servers.map(({ id }) => id);
  const groups = [
    group('apart', members, { policy: 'soft-anti-affinity' }),
    group('together', members, { policy: 'soft-affinity' }),
  ];
  const hypervisors = ['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name));

  expect(withSoftGroupsApart(taken({ hypervisors, servers, groups }).fleet).groups).toMatchObject([
    { policy: 'anti-affinity', maxPerHost },
    { policy: 'soft-affinity' },
  ]);
});
