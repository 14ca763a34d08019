/** Contract of the narrow questions: each must agree with a complete reading of the cloud. */
import { randomUUID } from 'node:crypto';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { shortName } from '../../../src/common/names.ts';
import { openStackCloud } from '../../../src/modules/openstack/api/cloud.ts';
import { type HypervisorResources, readResources } from '../../../src/modules/openstack/api/placement.ts';
import { listServerRows } from '../../../src/modules/openstack/api/servers.ts';
import { openSession } from '../../../src/modules/openstack/api/session.ts';
import type { ListedServer, Server, TrackedServer } from '../../../src/modules/openstack/fleet/cloud.ts';
import type { Bench } from './bench.ts';

const byName = (servers: readonly Server[]) => servers.toSorted((a, b) => a.name.localeCompare(b.name));

export function narrowQuestionsContract(open: () => Bench): void {
  let bench: Bench;
  let ids: Record<'moving' | 'doomed' | 'sleepy' | 'gpu', string>;
  let group: string;
  /** A client that remembers nothing. */
  const newClient = () => openStackCloud(bench.side.settings, bench.side.inProcess?.exchange);

  beforeAll(async () => {
    bench = open();
    const { hv } = bench;
    group = await bench.group('narrow');
    const doomedGroup = await bench.group('doomed');
    const [moving, doomed, sleepy, gpu] = await Promise.all([
      bench.create('moving', { on: hv[0] }),
      bench.create('doomed', { on: hv[0], group: doomedGroup }),
      bench.create('sleepy', { on: hv[1], group }),
      bench.create('gpu', { on: hv[4], flavor: 'g1.gpu' }),
    ]);
    ids = { moving, doomed, sleepy, gpu };
  });

  async function providerOf(hypervisor: string): Promise<string> {
    return (await bench.cloud.service(hypervisor)).hypervisorId;
  }

  /** Allocates all that is left of these classes, in pieces that Placement accepts. */
  async function fill(hypervisor: string, classes: readonly ('VCPU' | 'MEMORY_MB' | 'DISK_GB')[]) {
    const provider = await providerOf(hypervisor);
    const { capacity, used } = (await newClient().hypervisors()).find(({ name }) => name === hypervisor)!;
    const fields = { VCPU: 'vcpus', MEMORY_MB: 'ramMb', DISK_GB: 'diskGb' } as const;
    for (const name of classes) {
      const piece = name === 'VCPU' ? 32 : Infinity;
      for (let left = capacity[fields[name]] - used[fields[name]]; left > 0; left -= piece) {
        const consumer = randomUUID();
        const { status } = await bench.placement('PUT', `/allocations/${consumer}`, {
          allocations: { [provider]: { resources: { [name]: Math.min(left, piece) } } },
          project_id: 'f'.repeat(32),
          user_id: 'e'.repeat(32),
          consumer_generation: null,
          consumer_type: 'UNKNOWN',
        });
        expect(status).toBe(204);
        onTestFinished(async () => {
          await bench.dropAllocations(consumer);
        });
      }
    }
  }

  it('lists the servers of one hypervisor, all servers and the groups as the whole fleet has them', async () => {
    const { cloud, hv } = bench;
    const fleet = await newClient().fleet();

    for (const name of [hv[0], hv[3], hv[4]])
      expect(await cloud.serversOn(name)).toEqual(
        fleet.servers.filter(({ hypervisor }) => hypervisor === name),
      );
    expect(await cloud.allServers()).toEqual(fleet.servers);
    expect(await cloud.serverGroups()).toContainEqual(
      expect.objectContaining({ id: group, members: [ids.sleepy] }),
    );
  });

  it('reads the capacity of disabled, full and nested hypervisors as their own providers report it', async () => {
    const { cloud, hv } = bench;
    await cloud.cordon(hv[1], 'disk swap');
    onTestFinished(() => cloud.uncordon(hv[1]));
    await bench.until(async () =>
      expect((await cloud.hypervisors())[1]?.traits).toContain('COMPUTE_STATUS_DISABLED'),
    );
    await fill(hv[2], ['MEMORY_MB']);
    await fill(hv[3], ['MEMORY_MB', 'VCPU', 'DISK_GB']);
    const child = {
      name: `child_${randomUUID()}`,
      uuid: randomUUID(),
      parent_provider_uuid: await providerOf(hv[0]),
    };
    const { body } = await bench.placement('POST', '/resource_providers', child);
    onTestFinished(async () => {
      await bench.placement('DELETE', `/resource_providers/${child.uuid}`);
    });
    await bench.placement('PUT', `/resource_providers/${child.uuid}/inventories`, {
      resource_provider_generation: body.generation,
      inventories: { VGPU: { total: 4 } },
    });

    const hypervisors = await cloud.hypervisors();

    const session = openSession(bench.side.settings, bench.side.inProcess?.exchange);
    const oneByOne = await Promise.all(
      hv.map(async (name) => readResources(session, await providerOf(name))),
    );
    const comparable = ({ capacity, used, traits }: HypervisorResources) => ({
      capacity,
      used,
      traits: traits.toSorted(),
    });
    expect(hypervisors.map(comparable)).toEqual(oneByOne.map(comparable));
    expect(hypervisors[3]?.used).toEqual(hypervisors[3]?.capacity);
    expect(hypervisors[1]?.disabled).toBe('disk swap');

    const [tracked, whole] = [await cloud.trackedFleet([hv[0], hv[1]]), await newClient().fleet()];
    expect(tracked.hypervisors.map(comparable)).toEqual(oneByOne.map(comparable));
    expect(byName(tracked.servers)).toEqual(byName(whole.servers));
    expect(await cloud.allServers()).toEqual(whole.servers);
    expect((await cloud.hypervisorNames()).toSorted()).toEqual(hv);
    expect(await cloud.hypervisorNames('nowhere')).toEqual([]);
    for (const name of hv) expect(await cloud.hypervisorNames(shortName(name))).toEqual([name]);
    expect(byName(withoutTimeOfChange(await cloud.trackedServers()))).toEqual(byName(whole.servers));
    const services = await newClient().serviceStates([...hv, 'nowhere']);
    expect([...services].map(([name, { up }]) => [name, up])).toEqual(hv.map((name) => [name, true]));
    for (const name of hv)
      expect(await cloud.serversOn(name)).toEqual(
        whole.servers.filter(({ hypervisor }) => hypervisor === name),
      );
  });

  it('reads the service of one hypervisor as the list of all services has it, also when it is disabled', async () => {
    const { hv } = bench;
    const informed = newClient();
    await informed.hypervisors();
    await informed.cordon(hv[1], 'disk swap');
    onTestFinished(() => informed.uncordon(hv[1]));

    for (const name of [hv[0], hv[1]])
      expect(await informed.service(name)).toEqual({
        ...(await newClient().service(name)),
        heardAt: expect.any(String),
      });
    const { body } = await bench.nova('GET', `/os-services?binary=nova-compute&host=${bench.hostOf(hv[1])}`);
    expect(body.services).toMatchObject([{ host: bench.hostOf(hv[1]), disabled_reason: 'disk swap' }]);
  });

  it('filters changed servers by the clock that the client takes for the clock of Nova', async () => {
    const session = openSession(bench.side.settings, bench.side.inProcess?.exchange);
    const rows = await listServerRows(session);
    const minuteFromNow = (minutes: number) => new Date(session.novaTime() + minutes * 60_000).toISOString();

    expect(rows.filter(({ updated }) => Date.parse(updated) > session.novaTime() + 1000)).toEqual([]);
    expect(await listServerRows(session, { 'changes-since': minuteFromNow(1) })).toEqual([]);
  });

  it('keeps up with servers that are created, migrated, stopped, locked and deleted', async () => {
    const { cloud, hv } = bench;
    const follower = newClient();
    await follower.fleet();

    await bench.create('new', { on: hv[2] });
    await cloud.liveMigrate(ids.moving, hv[1]);
    await bench.ended(ids.moving);
    await bench.stop(ids.sleepy);
    await bench.act(ids.gpu, { lock: null });
    onTestFinished(async () => {
      await bench.act(ids.gpu, { unlock: null });
    });
    await cloud.deleteServer(ids.doomed);
    await bench.until(async () => expect(await cloud.server(ids.doomed)).toBeUndefined());

    const changed = await newClient().changedServers(10 * 60_000);
    expect(changed.deleted).toContain(ids.doomed);
    expect(changed.servers.map(({ name, hypervisor, status }) => [name, hypervisor, status])).toEqual(
      expect.arrayContaining([
        ['moving', hv[1], 'ACTIVE'],
        ['new', hv[2], 'ACTIVE'],
        ['sleepy', hv[1], 'SHUTOFF'],
      ]),
    );
    const onlyServers = await follower.trackedServers();
    const tracked = byName((await follower.trackedFleet()).servers);
    expect(tracked.map(({ name, hypervisor, status, locked }) => [name, hypervisor, status, locked])).toEqual(
      [
        ['gpu', hv[4], 'ACTIVE', true],
        ['moving', hv[1], 'ACTIVE', false],
        ['new', hv[2], 'ACTIVE', false],
        ['sleepy', hv[1], 'SHUTOFF', false],
      ],
    );
    const fleet = await newClient().fleet();
    expect(tracked).toEqual(byName(fleet.servers));
    expect(byName(withoutTimeOfChange(onlyServers))).toEqual(tracked);
    for (const { createdAt, updatedAt = '' } of onlyServers)
      expect(Date.parse(updatedAt)).toBeGreaterThanOrEqual(Date.parse(createdAt));
    expect(await follower.serversOn(hv[0])).toEqual([]);
    expect((await follower.serverGroups()).flatMap(({ members }) => members)).toEqual([ids.sleepy]);
    expect(await follower.allServers()).toEqual(fleet.servers);
  });
}

function withoutTimeOfChange(servers: readonly TrackedServer[]): ListedServer[] {
  return servers.map((server) => ({ ...server, updatedAt: undefined }));
}
