/** Contract of the fleet snapshot. */
import { beforeAll, expect, it } from 'vitest';
import type { Fleet } from '../../../src/modules/openstack/fleet/cloud.ts';
import type { Bench } from './bench.ts';
import type { CloudBench } from './cloud-bench.ts';

export function fleetContract(open: () => CloudBench, api?: () => Bench): void {
  let bench: CloudBench;
  let fleet: Fleet;
  let groupId: string;
  let ids: Record<'web' | 'large' | 'gpu' | 'asleep' | 'a' | 'b', string>;
  beforeAll(async () => {
    bench = open();
    const { hv } = bench;
    groupId = await bench.group('spread-out');
    const [web, large, gpu, asleep, a, b] = await Promise.all([
      bench.create('web', { on: hv[0], migrates: '1' }),
      bench.create('large', { on: hv[1], flavor: 'm1.large' }),
      bench.create('gpu', { on: hv[4], flavor: 'g1.gpu' }),
      bench.create('asleep', { on: hv[2] }),
      bench.create('a', { on: hv[0], group: groupId }),
      bench.create('b', { on: hv[1], group: groupId }),
    ]);
    ids = { web, large, gpu, asleep, a, b };
    await bench.stop(asleep);
    await api?.().nova('PUT', `/servers/${large}/tags`, { body: { tags: ['etcd', 'prod'] } });
    await bench.cloud.cordon(hv[3], 'disk swap, ask Kim');
    fleet = await bench.cloud.fleet();
  });

  it('lists every hypervisor by its hypervisor hostname, with the state "up"', () => {
    expect(fleet.hypervisors.map(({ name, up }) => [name, up])).toEqual(bench.hv.map((name) => [name, true]));
  });

  it('calculates capacity as Placement does: (total - reserved) × ratio', () => {
    const shared = { vcpus: 128, ramMb: 126_976, diskGb: 2000 };
    const both = { ...shared, pcpus: 8 };

    expect(fleet.hypervisors.map(({ capacity }) => capacity)).toEqual([both, both, shared, shared, shared]);
  });

  it('counts the resource usage of all servers, including stopped ones', () => {
    for (const { name, used } of fleet.hypervisors) {
      const here = fleet.servers.filter(({ hypervisor }) => hypervisor === name);
      const sum = (what: 'vcpus' | 'ramMb' | 'diskGb') => here.reduce((all, { size }) => all + size[what], 0);
      expect(used).toEqual({ vcpus: sum('vcpus'), ramMb: sum('ramMb'), diskGb: sum('diskGb') });
    }
    expect(fleet.hypervisors[2]?.used).toEqual({ vcpus: 1, ramMb: 2048, diskGb: 10 });
  });

  it("finds each server's allocation on the hypervisor where that server runs", async () => {
    const { servers, hypervisors } = fleet;
    const mine = new Set(hypervisors.map(({ name }) => name));

    const booked = (await bench.cloud.bookings()).filter(({ hypervisor }) => mine.has(hypervisor));

    expect(booked.map(({ consumer, hypervisor }) => `${consumer} on ${hypervisor}`).toSorted()).toEqual(
      servers.map(({ id, hypervisor }) => `${id} on ${hypervisor}`).toSorted(),
    );
    const web = booked.find(({ consumer }) => consumer === ids.web)?.resources.split(', ');
    expect(web?.toSorted()).toEqual(['1 VCPU', '10 DISK_GB', '2048 MEMORY_MB']);
  });

  it('reads the zones and aggregates of hypervisors', () => {
    expect(fleet.hypervisors.map(({ zone, aggregates }) => [zone, ...aggregates.toSorted()])).toEqual([
      ['az1', 'rack-a'],
      ['az1', 'rack-a'],
      ['az1', 'rack-a'],
      ['az2', 'gpu', 'rack-b'],
      ['az2', 'gpu', 'rack-b'],
    ]);
  });

  it('reads the traits of hypervisors', () => {
    const traits = fleet.hypervisors.map((hypervisor) => hypervisor.traits);

    expect(traits[0]).toEqual(expect.arrayContaining(['COMPUTE_NODE', 'CUSTOM_GENERAL']));
    expect(traits[4]).toEqual(expect.arrayContaining(['COMPUTE_NODE', 'CUSTOM_GPU_A100']));
  });

  it('reads the reason why a hypervisor is disabled', () => {
    expect(fleet.hypervisors.map(({ disabled }) => disabled)).toEqual([
      undefined,
      undefined,
      undefined,
      'disk swap, ask Kim',
      undefined,
    ]);
  });

  it('marks only servers with a GPU as unable to migrate', () => {
    const pinned = fleet.servers.flatMap((each) =>
      each.pinned === undefined ? [] : [[each.id, each.pinned]],
    );

    expect(pinned).toEqual([[ids.gpu, 'PCI device of class gpu']]);
  });

  it('reads the server groups of every project, with their members', () => {
    const group = fleet.groups.find(({ id }) => id === groupId);

    expect(group).toMatchObject({ name: 'spread-out', policy: 'anti-affinity', maxPerHost: 1 });
    expect(group?.members.toSorted()).toEqual([ids.a, ids.b].toSorted());
  });

  it('omits deleted servers and their migrations when reading the cloud', async () => {
    const doomed = await bench.create('doomed', { on: bench.hv[0] });
    await bench.cloud.liveMigrate(doomed, bench.hv[1]);
    await bench.ended(doomed);

    await bench.cloud.deleteServer(doomed);

    await bench.until(async () => expect(await bench.cloud.server(doomed)).toBeUndefined());
    expect(await bench.cloud.migrations(doomed)).toEqual([]);
    expect(await bench.cloud.allocatedOn(doomed)).toEqual([]);
    expect((await bench.cloud.fleet()).servers.map(({ id }) => id)).not.toContain(doomed);
  });

  it('lists only the servers of the requested hypervisor', async () => {
    await expect(bench.cloud.service('hv99.example')).rejects.toMatchObject({
      retryable: false,
      message: expect.stringContaining('Nova has no hypervisor hv99.example'),
    });
  });

  if (api === undefined) return;

  it('lists each server with its state and hypervisor', () => {
    const row = (id: string) => fleet.servers.find((server) => server.id === id);

    expect(fleet.servers).toHaveLength(6);
    expect(row(ids.web)).toEqual({
      id: ids.web,
      name: 'web',
      projectId: expect.stringMatching(/^[0-9a-f]{32}$/),
      userId: expect.stringMatching(/^[0-9a-f]{32}$/),
      hypervisor: bench.hv[0],
      status: 'ACTIVE',
      size: { vcpus: 1, ramMb: 2048, diskGb: 10 },
      flavor: { name: 'm1.small', vcpus: 1 },
      ...(bench.side.newestMinor >= 96 && { zone: null }),
      locked: false,
      metadata: { 'lab:migrate': '1' },
      image: expect.stringMatching(/^[0-9a-f-]{36}$/),
      createdAt: expect.stringMatching(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/),
    });
    expect(row(ids.asleep)).toMatchObject({ status: 'SHUTOFF', hypervisor: bench.hv[2] });
    expect(row(ids.large)).toMatchObject({
      size: { vcpus: 8, ramMb: 16_384, diskGb: 80 },
      tags: ['etcd', 'prod'],
    });
  });

  it('reads all pages of an OpenStack list by following the pagination links', async () => {
    const seen: string[] = [];
    let path = '/servers/detail?all_tenants=1&limit=4';
    while (path !== '') {
      const { body } = await api().nova('GET', path);
      seen.push(...body.servers.map(({ id }: { id: string }) => id));
      const next = body.servers_links?.[0].href as string | undefined;
      path = next?.replace(/^.*\/v2\.1/, '') ?? '';
    }

    expect(seen).toHaveLength(6);
    expect(new Set(seen)).toEqual(new Set(Object.values(ids)));
  });

  it('rejects an unknown pagination marker', async () => {
    const { status, body } = await api().nova('GET', '/servers/detail?all_tenants=1&marker=nope');

    expect([status, body.badRequest.message]).toEqual([400, 'marker [nope] not found']);
  });

  it('lets only an administrator list the servers of all projects', async () => {
    const token = await api().signIn(api().side.tenant);

    const { status, body } = await api().nova('GET', '/servers/detail?all_tenants=1', { token });

    expect(status).toBe(403);
    expect(body.forbidden.message).toContain('servers:detail:get_all_tenants');
    expect((await api().nova('GET', '/servers/detail', { token })).body).toEqual({ servers: [] });
  });
}
