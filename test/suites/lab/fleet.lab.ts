/**
 * What the client makes of things that a real Nova shows incompletely. The lab has neither Ironic nor Manila, so their
 * rows are written to Nova's database.
 */
import { randomUUID } from 'node:crypto';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { openStackCloud } from '../../../src/modules/openstack/api/cloud.ts';
import { openImageProperties } from '../../../src/modules/openstack/api/image-properties.ts';
import { readServerRow } from '../../../src/modules/openstack/api/servers.ts';
import type { ServiceCall } from '../../../src/modules/openstack/api/session.ts';
import { itemsAbout, runCampaign } from './support/campaign.ts';
import { sql } from './support/cell.ts';
import { cloud, createServers, session, settings } from './support/cloud.ts';
import { HYPERVISORS, RELEASE, resetLab, restartCompute } from './support/lab.ts';
import { Site } from './support/site.ts';

const [HV01, HV02, HV03, HV04, HV05] = HYPERVISORS;

beforeAll(resetLab);

function send(
  service: ServiceCall['service'],
  method: ServiceCall['method'],
  path: string,
  body?: object,
): Promise<unknown> {
  return session({ service, method, path, ...(body && { body }) }, z.unknown());
}

/** Runs an SQL statement, and another one that undoes it when the test ends. */
function change(statement: string, undo: string): void {
  sql(statement);
  onTestFinished(() => void sql(undo));
}

/** Adds nodes at the beginning of Nova's list. */
function addNodes(count: number, { host, type }: { host: string; type: string }): void {
  change(
    `insert into nova.compute_nodes (id, uuid, host, hypervisor_hostname, hypervisor_type, hypervisor_version,
      cpu_info, host_ip, vcpus, memory_mb, local_gb, vcpus_used, memory_mb_used, local_gb_used, deleted, mapped,
      cpu_allocation_ratio, ram_allocation_ratio, disk_allocation_ratio)
    select -seq, uuid(), '${host}', concat('node', seq), '${type}', 1, '', '127.0.0.1', 0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 1
    from nova.seq_1_to_${count};`,
    'delete from nova.compute_nodes where id < 0;',
  );
}

async function hypervisorNames(): Promise<string[]> {
  return (await cloud.fleet()).hypervisors.map(({ name }) => name);
}

it.each([98, 100])(
  'finds every hypervisor even if %i nodes in a page of 100 results have no compute service',
  async (count) => {
    addNodes(count, { host: 'retired', type: 'QEMU' });

    const firstPage = await send('compute', 'GET', '/os-hypervisors/detail');

    expect(firstPage).toEqual({ hypervisors: Array(100 - count).fill(expect.anything()) });
    expect(await hypervisorNames()).toEqual(HYPERVISORS);
  },
);

it('does not mistake bare-metal nodes for hypervisors', async () => {
  addNodes(2, { host: 'ironic', type: 'ironic' });
  change(
    `insert into nova.services (uuid, host, \`binary\`, topic, report_count, disabled, forced_down, deleted, version, created_at)
    select uuid(), 'ironic', \`binary\`, topic, 0, 0, 0, 0, version, created_at from nova.services where host = 'hv01';
    insert into nova_api.host_mappings (cell_id, host) select cell_id, 'ironic' from nova_api.host_mappings limit 1;`,
    "delete from nova.services where host = 'ironic'; delete from nova_api.host_mappings where host = 'ironic';",
  );

  expect(await hypervisorNames()).toEqual(HYPERVISORS);
  await expect(cloud.cordon('node1', 'test')).rejects.toThrow('node1 is a bare-metal node');
});

it('detects a vTPM that is requested only by the image', async () => {
  const { windows } = await createServers({ windows: { on: HV01, image: 'vtpm' } });

  expect(await cloud.server(windows)).toMatchObject({ pinned: 'vTPM' });
  await expect(cloud.liveMigrate(windows)).rejects.toThrow('vTPM');
  // The older microversion shows no properties, so Glance is asked in every release.
  const row = (await readServerRow(session, windows))!;
  const images = await openImageProperties(session)([
    { ...row, id: 'orphan', image: { id: randomUUID() } },
    row,
  ]);
  expect(Object.fromEntries(images)).toEqual({ orphan: {}, [windows]: { hw_tpm_version: '2.0' } });
});

it('counts dedicated CPUs that are requested only by the image', async () => {
  const { nfv } = await createServers({ nfv: { on: HV01, image: 'dedicated' } });

  const { servers } = await cloud.fleet();

  expect(servers.find(({ id }) => id === nfv)?.size).toEqual({ vcpus: 0, pcpus: 1, ramMb: 2048, diskGb: 10 });
});

it.each([
  { name: 'CUSTOM_MDEV', on: HV04, pinned: 'device of class CUSTOM_MDEV' },
  { name: 'CUSTOM_RESERVATION_1', on: HV05, pinned: undefined },
])(
  'decides whether a server with $name from a child provider can migrate (reason: $pinned)',
  async ({ name, on, pinned }) => {
    const id = randomUUID();
    const provider = `/resource_providers/${id}`;
    const { hypervisorId } = await cloud.service(on);
    await send('placement', 'PUT', `/resource_classes/${name}`);
    await send('placement', 'POST', '/resource_providers', {
      uuid: id,
      name: id,
      parent_provider_uuid: hypervisorId,
    });
    onTestFinished(async () => {
      resetLab();
      await send('placement', 'DELETE', provider);
      // nova-compute may have cached the provider, and would then fail every build for five minutes.
      await restartCompute(on);
      resetLab();
    });
    await send('placement', 'PUT', `${provider}/inventories`, {
      resource_provider_generation: 0,
      inventories: { [name]: { total: 1 } },
    });
    await send('compute', 'POST', '/flavors', { flavor: { id, name: id, vcpus: 1, ram: 512, disk: 1 } });
    await send('compute', 'POST', `/flavors/${id}/os-extra_specs`, {
      extra_specs: { [`resources:${name}`]: '1' },
    });

    const { guest } = await createServers({ guest: { on, flavor: id } });

    expect((await cloud.server(guest))?.pinned).toBe(pinned);
  },
);

it('in OpenStack releases that support Manila shares, marks a server with a share as unable to migrate', async () => {
  const { files } = await createServers({ files: { on: HV02 } });
  const call = {
    service: 'identity',
    method: 'POST',
    path: '/services',
    body: { service: { type: 'sharev2' } },
  } as const;
  const { service } = await session(call, z.object({ service: z.object({ id: z.string() }) }));
  onTestFinished(async () => {
    await send('identity', 'DELETE', `/services/${service.id}`);
  });
  expect(await openStackCloud(settings).server(files)).not.toHaveProperty('pinned');
  if (RELEASE === 'zed') return;

  change(
    `insert into nova.share_mapping (uuid, instance_uuid, share_id, status, tag, export_location, share_proto)
    values (uuid(), '${files}', uuid(), 'active', 'data', 'nfs.example:/data', 'NFS');`,
    'delete from nova.share_mapping;',
  );

  const { servers } = await openStackCloud(settings).fleet();
  expect(servers.find(({ id }) => id === files)).toMatchObject({
    pinned: 'Manila share',
    coldMigration: 'refused',
  });
  await expect(cloud.liveMigrate(files)).rejects.toMatchObject({ status: 409, retryable: false });
  await expect(cloud.coldMigrate(files)).rejects.toMatchObject({ status: 409, retryable: false });
});

it('reports a server whose cell mapping is missing', async () => {
  const { orphan } = await createServers({ orphan: { on: HV03 } });
  const remap = (from: string, to: string): string =>
    `update nova_api.instance_mappings set instance_uuid = '${to}' where instance_uuid = '${from}';`;
  const other = randomUUID();
  change(remap(orphan, other), remap(other, orphan));
  const site = new Site();
  onTestFinished(() => site.close());

  const { run } = await runCampaign(site, '--go', '--option', `hosts=${HV03}`);

  // Only the drain finds this out, and its outcome has no code for the cause.
  expect(itemsAbout(HV03, run)).toMatchObject([
    { text: expect.stringMatching(/orphan.*Nova does not find it by id/) },
  ]);
});
