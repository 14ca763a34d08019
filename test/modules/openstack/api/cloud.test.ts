/** The `Cloud` port against a fake Keystone, Nova and Placement. */
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openStackCloud } from '../../../../src/modules/openstack/api/cloud.ts';
import { OpenStackError } from '../../../../src/modules/openstack/api/error.ts';
import { capacityOfInventories } from '../../../../src/modules/openstack/api/placement.ts';
import type { Cloud } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { type FakeOpenStack, startFakeOpenStack } from './fake-openstack.ts';
import { type SampleMigration, type SampleServer, sample } from './samples.ts';

const HV01 = 'hv01.lab.example';
const VM06 = '3f121bb3-473f-47bb-bf44-d10b0ed071f7';

let openstack: FakeOpenStack;
let cloud: Cloud;
beforeEach(async () => {
  openstack = await startFakeOpenStack();
  cloud = openStackCloud(openstack.settings);
});
afterEach(() => openstack.stop());

async function errorOf(call: Promise<unknown>): Promise<OpenStackError> {
  const error: unknown = await call.catch((thrown: unknown) => thrown);
  if (!(error instanceof OpenStackError)) throw new Error(`not an OpenStackError: ${String(error)}`);
  return error;
}

function asked(request: string): number {
  return openstack.log.filter((entry) => entry === request).length;
}

function serviceOf(host: string) {
  const service = openstack.nova.services.find((row) => row.host === host);
  if (service === undefined) throw new Error(`the samples have no service on ${host}`);
  return service;
}

function serverOf(id: string): SampleServer {
  const server = openstack.nova.servers.find((row) => row.id === id);
  if (server === undefined) throw new Error(`the samples have no server ${id}`);
  return server;
}

function migration(more: Partial<SampleMigration>): SampleMigration {
  const [first] = sample('migrations');
  return { ...(first as SampleMigration), ...more };
}

/** Copies of a sample, to fill several pages. */
function manyServers(count: number): SampleServer[] {
  return Array.from({ length: count }, (_, index) => ({ ...serverOf(VM06), id: `server-${index}` }));
}

describe('reading the hypervisors and servers of a cloud', () => {
  it("matches Nova's data to Placement's by the host, name and UUID of each hypervisor", async () => {
    Object.assign(serviceOf('hv01'), {
      status: 'disabled',
      disabled_reason: 'disk swap, ask Kim',
      state: 'down',
    });

    const { hypervisors } = await cloud.fleet();

    expect(hypervisors.map(({ name }) => name)).toEqual([1, 2, 3, 4, 5].map((n) => `hv0${n}.lab.example`));
    expect(hypervisors[0]).toEqual({
      name: HV01,
      up: false,
      disabled: 'disk swap, ask Kim',
      zone: 'az1',
      aggregates: ['rack-a'],
      capacity: { vcpus: 128, ramMb: 126_976, diskGb: 2000 },
      used: { vcpus: 11, ramMb: 22_528, diskGb: 110 },
      traits: sample('traits').traits,
    });
    expect(hypervisors[3]).toMatchObject({ up: true, zone: 'az2', aggregates: ['rack-b', 'gpu'] });
    expect(hypervisors[3]).not.toHaveProperty('disabled');
  });

  it('lists all servers with their size and anything that prevents their migration', async () => {
    const { servers } = await cloud.fleet();

    expect(servers).toHaveLength(5);
    expect(servers.find(({ id }) => id === VM06)).toEqual({
      id: VM06,
      name: 'vm06',
      flavor: { name: 'm1.small', vcpus: 1 },
      projectId: 'bab5b858f7ef4a28b6a439ba220a362b',
      userId: '73f6f1450824436e932b5e07f5f42910',
      hypervisor: HV01,
      status: 'ACTIVE',
      size: { vcpus: 1, ramMb: 2048, diskGb: 10 },
      locked: false,
      metadata: { owner: 'carol' },
      image: 'd2e94475-cf2e-4edc-98d3-2919c714bdd6',
      createdAt: '2026-11-21T10:11:10Z',
    });
    expect(servers.find(({ name }) => name === 'vm02')?.pinned).toBe('PCI device of class gpu');
  });

  it('lists the addresses of a server on all networks, including floating IPs', async () => {
    const port = (addr: string, type: string) => ({ addr, version: 4, 'OS-EXT-IPS:type': type });
    serverOf(VM06).addresses = {
      private: [port('172.16.105.23', 'fixed'), port('192.0.2.7', 'floating')],
      storage: [{ addr: '2001:db8::17', version: 6, 'OS-EXT-IPS:type': 'fixed' }],
    };

    const { servers } = await cloud.fleet();

    const withAny = servers.filter(({ addresses }) => addresses !== undefined);
    expect(withAny.map(({ id, addresses }) => [id, addresses])).toEqual([
      [VM06, ['172.16.105.23', '192.0.2.7', '2001:db8::17']],
    ]);
  });

  it.each([
    { what: 'the zone that a server is pinned to', speaks: '2.96', bound: 'az1', zone: { zone: 'az1' } },
    { what: 'that a server is not pinned to a zone', speaks: '2.96', bound: null, zone: { zone: null } },
    { what: 'no pinned zone if Nova does not provide it', speaks: '2.95', bound: 'az1', zone: {} },
  ])(
    "reads a server's pinned availability zone, both from the server list and individually (reports $what)",
    async ({ speaks, bound, zone }) => {
      openstack.nova.maxMicroversion = speaks;
      serverOf(VM06).pinned_availability_zone = bound;

      const { servers } = await cloud.fleet();
      const one = await cloud.server(VM06);

      const ofAll = servers.find(({ id }) => id === VM06);
      expect([ofAll, one].map((server) => ('zone' in server! ? { zone: server.zone } : {}))).toEqual([
        zone,
        zone,
      ]);
    },
  );

  it('counts no root disk for a server that boots from a volume', async () => {
    serverOf(VM06).image = '';

    const { servers } = await cloud.fleet();

    expect(servers.find(({ id }) => id === VM06)?.size.diskGb).toBe(0);
  });

  it('lists the server groups of every project', async () => {
    openstack.nova.groups.push({
      id: 'g2',
      name: 'three a host',
      policy: 'anti-affinity',
      rules: { max_server_per_host: '3' },
      members: ['a'],
    });
    openstack.nova.maxLimit = 1;

    const { groups } = await cloud.fleet();

    expect(groups.map(({ name, policy, maxPerHost }) => [name, policy, maxPerHost])).toEqual([
      ['spread', 'anti-affinity', 1],
      ['three a host', 'anti-affinity', 3],
    ]);
  });

  it('reads the server list page by page, without extra requests per server', async () => {
    openstack.nova.servers.push(...manyServers(95));
    openstack.nova.maxLimit = 50;

    const { servers } = await cloud.fleet();

    expect(new Set(servers.map(({ id }) => id)).size).toBe(100);
    expect(asked('GET /servers/detail')).toBe(2);
    expect(openstack.log.filter((entry) => entry.startsWith('GET /servers/'))).toHaveLength(2);
  });

  it('throws instead of looping forever if Nova returns the same page again', async () => {
    const page = {
      status: 200,
      body: { servers: sample('servers'), servers_links: [{ rel: 'next', href: 'http://nova/?marker=x' }] },
    };
    openstack.instead('GET /servers/detail', page, page, page);

    const error = await errorOf(cloud.fleet());

    expect(error.message).toContain('returned an invalid link to the next page');
    expect(asked('GET /servers/detail')).toBe(2);
  });

  it('shows the servers of an unresponsive cell as UNKNOWN and without a hypervisor', async () => {
    const unknown = { id: VM06, tenant_id: 'a', created: '2026-11-21T10:11:10Z', status: 'UNKNOWN' };
    openstack.instead('GET /servers/detail', { status: 200, body: { servers: [unknown] } });

    const { servers } = await cloud.fleet();

    expect(servers).toMatchObject([{ id: VM06, status: 'UNKNOWN', hypervisor: '' }]);
  });

  it('fails to list the hypervisors while a cell is unresponsive, without sending requests that would hang', async () => {
    openstack.nova.isSilent = true;

    const error = await errorOf(cloud.fleet());

    expect(asked('GET /os-hypervisors/detail')).toBe(0);
    expect(error).toMatchObject({
      retryable: true,
      message: expect.stringContaining('Nova gets no response from a cell with 5 hosts'),
    });
  });

  it('throws if the user cannot see where servers run, because all hypervisors would look empty', async () => {
    for (const server of openstack.nova.servers) delete server['OS-EXT-SRV-ATTR:hypervisor_hostname'];

    const error = await errorOf(cloud.fleet());

    expect(error.retryable).toBe(false);
    expect(error.message).toContain('seeing the hypervisors of servers requires the admin role');
  });

  it('reports no capacity for a hypervisor that is missing from Placement', async () => {
    const { providers } = openstack.placement;
    providers.splice(
      providers.findIndex(({ name }) => name === HV01),
      1,
    );

    const { hypervisors } = await cloud.fleet();

    expect(hypervisors[0]).toMatchObject({ name: HV01, capacity: { vcpus: 0, ramMb: 0, diskGb: 0 } });
  });
});

describe('capacity', () => {
  it('calculates capacity as (total - reserved) × ratio, rounded down', async () => {
    const inventory = fc.record({
      total: fc.integer({ min: 0, max: 1_000_000 }),
      reserved: fc.integer({ min: 0, max: 1000 }),
      allocation_ratio: fc.double({ min: 0.1, max: 16, noNaN: true }),
    });
    await fc.assert(
      fc.property(inventory, (stock) => {
        const { vcpus, ramMb, diskGb } = capacityOfInventories({ VCPU: stock });
        const exact = (stock.total - stock.reserved) * stock.allocation_ratio;

        expect(Number.isInteger(vcpus)).toBe(true);
        expect(exact - vcpus).toBeGreaterThanOrEqual(0);
        expect(exact - vcpus).toBeLessThan(1);
        expect([ramMb, diskGb]).toEqual([0, 0]);
      }),
    );
  });
});

describe('a compute service', () => {
  it('reads the compute service by hypervisor name, without caching it', async () => {
    const row = serviceOf('hv01');

    expect(await cloud.service(HV01)).toEqual({
      id: row.id,
      hypervisorId: expect.stringMatching(/^.+$/),
      up: true,
      forcedDown: false,
      heardAt: '2026-11-21T10:11:17.000Z',
    });
    Object.assign(row, { status: 'disabled', disabled_reason: null, updated_at: null, forced_down: true });
    expect(await cloud.service(HV01)).toEqual({
      id: row.id,
      hypervisorId: expect.stringMatching(/^.+$/),
      up: true,
      disabled: '',
      forcedDown: true,
      heardAt: '1970-01-01T00:00:00.000Z',
    });
  });

  it.each([0, 256])('refuses to disable a compute service with a reason of %i characters', async (length) => {
    const error = await errorOf(cloud.cordon(HV01, 'x'.repeat(length)));

    expect(error).toMatchObject({ retryable: false });
    expect(openstack.log).toEqual([]);
  });

  it('throws a permanent error for an unknown hypervisor, even if its name is part of another name', async () => {
    const error = await errorOf(cloud.service('hv01'));

    expect(error.retryable).toBe(false);
    expect(error.message).toBe(
      'Nova has no hypervisor hv01. Run `openstack hypervisor list` to see the names',
    );
  });

  it.each([0, 1])(
    'fails to read a compute service while a cell is unresponsive, without sending requests that would hang (read %i times before)',
    async (before) => {
      if (before > 0) await cloud.service(HV01);
      openstack.nova.isSilent = true;

      const error = await errorOf(cloud.service(HV01));

      expect(asked('GET /os-hypervisors/detail')).toBe(before);
      expect(error.retryable).toBe(true);
      expect(error.message).toBe(
        "Nova gets no response from a cell with 5 hosts (hv01, hv02, hv03, hv04, hv05), so Nova's lists are incomplete; check the database of that cell",
      );
    },
  );
});

describe('a server', () => {
  it('returns undefined for a deleted server', async () => {
    expect(await cloud.server('c0ffee')).toBeUndefined();
  });

  it('does not treat a server as deleted when the 404 comes from a proxy', async () => {
    openstack.instead(`GET /servers/${VM06}`, { status: 404, body: '<h1>Not Found</h1>' });

    expect(await errorOf(cloud.server(VM06))).toMatchObject({ status: 404 });
  });
});

describe('a live migration', () => {
  it('lists migration records newest first, with hypervisor names', async () => {
    const first = { id: 1, created_at: '2026-11-21T10:00:00.000000', updated_at: null, dest_node: null };
    openstack.nova.migrations.splice(
      0,
      Infinity,
      migration({ ...first, instance_uuid: VM06 }),
      migration({ id: 12, instance_uuid: VM06 }),
    );

    expect(await cloud.migrations(VM06)).toEqual([
      {
        id: '12',
        uuid: '10a7bff7-6811-454f-90a6-211a83c8e434',
        serverId: VM06,
        kind: 'migration',
        status: 'finished',
        from: 'hv02.lab.example',
        to: 'hv03.lab.example',
        createdAt: '2026-11-21T10:11:38.000Z',
        updatedAt: '2026-11-21T10:11:39.000Z',
      },
      {
        id: '1',
        uuid: '10a7bff7-6811-454f-90a6-211a83c8e434',
        serverId: VM06,
        kind: 'migration',
        status: 'finished',
        from: 'hv02.lab.example',
        createdAt: '2026-11-21T10:00:00.000Z',
        updatedAt: '2026-11-21T10:00:00.000Z',
      },
    ]);
  });

  it('reports the progress of a running live migration', async () => {
    const running = migration({ id: 4, instance_uuid: VM06, status: 'running' });
    openstack.nova.migrations.push(running);

    const memory = { totalBytes: 2_147_483_648, processedBytes: 543_295_232, remainingBytes: 1_604_188_416 };
    const disk = { totalBytes: 0, processedBytes: 0, remainingBytes: 0 };

    expect(await cloud.progress(VM06, '4')).toEqual({ ...memory, memory, disk });
    running.status = 'completed';
    expect(await cloud.progress(VM06, '4')).toBeUndefined();
  });

  it('succeeds without aborting if the live migration no longer exists', async () => {
    await expect(cloud.abortMigration(VM06, '99')).resolves.toBeUndefined();
  });

  it('throws a retryable error if the live migration cannot be aborted right now', async () => {
    openstack.nova.migrations.push(migration({ id: 4, instance_uuid: VM06, status: 'post-migrating' }));

    const error = await errorOf(cloud.abortMigration(VM06, '4'));

    expect(error.retryable).toBe(true);
    expect(error.message).toContain('(the migration is post-migrating)');
  });
});

describe('the allocations of a consumer', () => {
  it('attributes an allocation on a child resource provider to its hypervisor', async () => {
    const root = openstack.placement.providers.find(({ name }) => name === 'hv04.lab.example');
    const gpu = {
      uuid: 'gpu',
      name: 'hv04_gpu0',
      parent_provider_uuid: root?.uuid ?? '',
      root_provider_uuid: root?.uuid ?? '',
    };
    openstack.placement.providers.push(gpu);
    openstack.placement.booked.set('gpu', { [VM06]: { resources: { VGPU: 1 } } });

    expect(await cloud.allocatedOn(VM06)).toEqual([HV01, 'hv04.lab.example']);
  });

  it('returns no Placement allocations for an unknown consumer', async () => {
    expect(await cloud.allocatedOn('c0ffee')).toEqual([]);
  });
});

describe('the allocations of the whole cloud', () => {
  it('returns one allocation row per hypervisor and consumer, including child resource providers', async () => {
    const { placement } = openstack;
    const root = placement.providers.find(({ name }) => name === 'hv04.lab.example')?.uuid ?? '';
    const nested = { uuid: 'gpu', name: 'hv04_pci', parent_provider_uuid: root, root_provider_uuid: root };
    placement.providers.push(nested);
    placement.booked.set(root, { someone: { resources: { VCPU: 1 } } });
    placement.booked.set('gpu', { someone: { resources: { VGPU: 1 } } });

    const bookings = await cloud.bookings();

    expect(bookings.filter(({ hypervisor }) => hypervisor === HV01)).toHaveLength(4);
    expect(bookings.filter(({ consumer }) => consumer === 'someone')).toEqual([
      { hypervisor: 'hv04.lab.example', consumer: 'someone', resources: '1 VCPU, 1 VGPU' },
    ]);
    expect(bookings).toHaveLength(5);
  });

  it('reads the allocations of each resource provider once', async () => {
    openstack.log.length = 0;

    await cloud.bookings();

    expect(
      openstack.log.filter((entry) => /resource_providers\/[^/]+\/allocations$/.test(entry)),
    ).toHaveLength(5);
    expect(asked('GET /resource_providers')).toBe(1);
  });

  it('skips a resource provider that is deleted while allocations are being read', async () => {
    const [gone] = openstack.placement.providers;
    const body = { errors: [{ status: 404, title: 'Not Found', detail: 'No resource provider found' }] };
    openstack.instead(`GET /resource_providers/${gone?.uuid}/allocations`, { status: 404, body });

    expect(await cloud.bookings()).toHaveLength(4);
  });
});

describe('checking what is still on a hypervisor', () => {
  it('lists the servers on a hypervisor and their allocations', async () => {
    const { servers, allocations, migrations, hypervisor, from, to } = await cloud.occupancy(HV01);

    expect(hypervisor).toBe(HV01);
    expect(Date.parse(to)).toBeGreaterThanOrEqual(Date.parse(from));
    expect(servers.map(({ name }) => name)).toEqual(['vm16', 'vm11', 'vm06', 'vm01']);
    expect(servers[2]).toEqual({ id: VM06, name: 'vm06', status: 'ACTIVE', hypervisor: HV01 });
    expect(allocations).toContainEqual({ consumer: VM06, resources: '10 DISK_GB, 2048 MEMORY_MB, 1 VCPU' });
    expect(allocations).toHaveLength(4);
    expect(migrations).toEqual([]);
  });

  it('lists no servers or allocations for an empty hypervisor', async () => {
    expect(await cloud.occupancy('hv04.lab.example')).toMatchObject({
      servers: [],
      allocations: [],
      migrations: [],
    });
  });

  it.each([
    ['accepted', true],
    ['queued', true],
    ['preparing', true],
    ['running', true],
    ['post-migrating', true],
    ['finished', true],
    ['something new', true],
    ['completed', false],
    ['error', false],
    ['failed', false],
    ['cancelled', false],
    ['confirmed', false],
    ['reverted', false],
    ['done', false],
  ])(
    'decides whether a migration with status %s keeps the hypervisor occupied: %s',
    async (status, isCounted) => {
      openstack.nova.migrations.splice(
        0,
        Infinity,
        migration({ status, source_compute: 'hv03', dest_compute: 'hv04' }),
      );

      const { migrations } = await cloud.occupancy('hv04.lab.example');

      expect(migrations).toHaveLength(isCounted ? 1 : 0);
    },
  );

  it('finds an open migration on the last of many result pages', async () => {
    const old = Array.from({ length: 7 }, (_, id) =>
      migration({ id, uuid: `m${id}`, status: id === 0 ? 'finished' : 'confirmed', dest_compute: 'hv04' }),
    );
    openstack.nova.migrations.splice(0, Infinity, ...old.toReversed());
    openstack.nova.maxLimit = 2;

    const { migrations } = await cloud.occupancy('hv04.lab.example');

    expect(migrations.map(({ uuid }) => uuid)).toEqual(['m0']);
  });

  it('finds allocations on a child resource provider of the hypervisor', async () => {
    const root = openstack.placement.providers.find(({ name }) => name === 'hv04.lab.example')?.uuid ?? '';
    openstack.placement.providers.push({
      uuid: 'gpu',
      name: 'gpu0',
      parent_provider_uuid: root,
      root_provider_uuid: root,
    });
    openstack.placement.booked.set(root, { someone: { resources: { VCPU: 1 } } });
    openstack.placement.booked.set('gpu', { someone: { resources: { VGPU: 1 } } });

    const { allocations } = await cloud.occupancy('hv04.lab.example');

    expect(allocations).toEqual([{ consumer: 'someone', resources: '1 VCPU, 1 VGPU' }]);
  });

  it('finds a server through its own cell if the global server list skipped that cell', async () => {
    openstack.instead('GET /servers/detail', { status: 200, body: { servers: [] } });

    const { servers } = await cloud.occupancy(HV01);

    expect(servers).toContainEqual({
      id: VM06,
      name: expect.any(String),
      status: 'ACTIVE',
      hypervisor: HV01,
    });
    expect(servers).toHaveLength(4);
  });

  it('reports a server as ORPHANED if only its cell knows about it', async () => {
    openstack.instead('GET /servers/detail', { status: 200, body: { servers: [] } });
    openstack.instead(`GET /servers/${VM06}`, {
      status: 404,
      body: { itemNotFound: { code: 404, message: 'Instance could not be found.' } },
    });

    const { servers } = await cloud.occupancy(HV01);

    expect(servers).toContainEqual({ id: VM06, name: '', status: 'ORPHANED', hypervisor: HV01 });
  });

  it('omits servers that moved to another hypervisor during the check', async () => {
    const { id } = openstack.nova.hypervisors.find((row) => row.hypervisor_hostname === HV01) ?? { id: '' };
    const body = { hypervisor: { servers: [{ uuid: 'just-left' }] } };
    openstack.instead(`GET /os-hypervisors/${id}`, { status: 200, body });

    const { servers } = await cloud.occupancy(HV01);

    expect(servers.map((server) => server.id)).not.toContain('just-left');
  });

  it('cannot tell whether a hypervisor is empty if its cell does not respond', async () => {
    const settings = { ...openstack.settings, timing: { retryForMs: 0 } };
    const { id } = openstack.nova.hypervisors.find((row) => row.hypervisor_hostname === HV01) ?? { id: '' };
    openstack.instead(`GET /os-hypervisors/${id}`, { status: 500, body: sample('hypervisors-500') });

    const error = await errorOf(openStackCloud(settings).occupancy(HV01));

    expect(error).toMatchObject({ status: 500, retryable: true });
  });

  it('lists only UNKNOWN servers on an empty hypervisor while another cell is unresponsive', async () => {
    openstack.nova.isSilent = true;
    const unknown = { id: 'lost', tenant_id: 'a', created: '2026-11-21T10:11:10Z', status: 'UNKNOWN' };
    openstack.instead('GET /servers/detail', { status: 200, body: { servers: [unknown, serverOf(VM06)] } });

    const { servers } = await cloud.occupancy('hv02.lab.example');

    expect(servers.map(({ id }) => id)).toEqual(['lost']);
  });

  it('cannot tell whether a hypervisor is empty while Nova omits the servers of an unresponsive cell', async () => {
    openstack.nova.isSilent = true;
    openstack.nova.servers.length = 0;

    const error = await errorOf(cloud.occupancy(HV01));

    expect(error.retryable).toBe(true);
    expect(error.message).toContain('Nova gets no response from a cell with 5 hosts');
  });

  it('cannot tell whether a hypervisor is empty if it has no resource provider in Placement', async () => {
    const { providers } = openstack.placement;
    providers.splice(
      providers.findIndex(({ name }) => name === HV01),
      1,
    );

    const error = await errorOf(cloud.occupancy(HV01));

    expect(error.retryable).toBe(false);
    expect(error.message).toBe(`Placement has no resource provider ${HV01}, so its allocations are unknown`);
  });
});

it('never includes a token or the password in an error', async () => {
  const settings = { ...openstack.settings, timing: { retryForMs: 0 } };
  openstack.instead('GET /servers/detail', { status: 500, body: sample('hypervisors-500') });

  const error = await errorOf(openStackCloud(settings).fleet());

  expect(openstack.keystone.tokens).toContain('token-1');
  expect(`${error.stack} ${JSON.stringify(error)}`).not.toMatch(/token-1|secret/);
});

describe('allocation candidates', () => {
  const shapes = [{ size: { vcpus: 1, ramMb: 2048, diskGb: 0 } }];

  it('treats allocation candidates as unknown if the policy of Placement forbids the request', async () => {
    expect(await cloud.candidates(shapes)).toEqual([undefined]);
  });

  it.each([
    ['1.28', undefined],
    ['1.29', []],
  ])(
    'with Placement microversion %s, reads an empty list of allocation candidates as %j',
    async (version, names) => {
      openstack.placement.maxMicroversion = version;
      openstack.placement.candidates = { status: 200, body: { allocation_requests: [] } };

      expect(await cloud.candidates(shapes)).toEqual([names]);
    },
  );
});
