/** Image properties from Glance and Cinder, behind a Nova that is too old to show them. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openStackCloud } from '../../../../src/modules/openstack/api/cloud.ts';
import { readOpenStackSettings } from '../../../../src/modules/openstack/api/settings/settings.ts';
import { openInProcessSimulator } from '../../../../src/simulation/cloud/simulator.ts';
import type { SimulatedServer } from '../../../../src/simulation/cloud/state.ts';
import { openTestSimulator, type TestSimulator } from '../../../support/simulator.ts';

const TPM = { hw_tpm_version: '2.0' };

let site: TestSimulator;
let servers: SimulatedServer[];
beforeAll(async () => {
  site = await openTestSimulator({ hypervisors: 8, servers: 60 });
  const { state } = site.simulator.world;
  Object.assign(state, { rowsPerPage: 40 });
  servers = Object.values(state.servers).map((server) => Object.assign(server, { flavor: 'm1.small' }));
});
afterAll(() => site.close());

/** A new client for a cloud whose servers all boot in the same way. `calls` are those to Glance and Cinder. */
function bootAll(kind: 'image' | 'volume', properties: Record<string, string>) {
  for (const server of servers)
    server.source = { kind, id: kind === 'image' ? 'windows' : `root-${server.id}`, properties };
  return { ...openClient(site.settings, site.simulator.inProcess), id: servers[0]!.id };
}

function openClient(settings: TestSimulator['settings'], inProcess: TestSimulator['simulator']['inProcess']) {
  const calls: string[] = [];
  const cloud = openStackCloud(settings, (request) => {
    if (/^\/(image|volume)\//.test(request.url.pathname)) calls.push(request.url.pathname);
    const headers = { ...request.headers };
    if (headers['openstack-api-version'] === 'compute 2.98')
      headers['openstack-api-version'] = 'compute 2.93';
    return inProcess.exchange({ ...request, headers });
  });
  return { cloud, calls };
}

it.for<{ properties: Record<string, string>; seen: object }>([
  { properties: TPM, seen: { pinned: 'vTPM' } },
  { properties: { hw_mem_encryption: 'True' }, seen: { pinned: 'SEV memory encryption' } },
  { properties: { hw_cpu_policy: 'dedicated' }, seen: { size: { vcpus: 0, pcpus: 1 } } },
])(
  'finds the image properties $properties on an image and on a boot volume',
  async ({ properties, seen }) => {
    for (const kind of ['image', 'volume'] as const) {
      const { cloud, calls, id } = bootAll(kind, properties);

      expect(await cloud.server(id)).toMatchObject(seen);
      expect(calls).toHaveLength(1);
    }
  },
);

it.each([
  ['image', 1],
  ['volume', 2],
] as const)(
  'reads the properties of the boot %s for 60 servers in %i request(s), and caches them',
  async (kind, count) => {
    const { cloud, calls, id } = bootAll(kind, TPM);

    const fleet = await cloud.fleet();
    await cloud.server(id);

    expect(fleet.servers.filter(({ pinned }) => pinned === 'vTPM')).toHaveLength(60);
    expect(calls).toHaveLength(count);
  },
);

it.each([
  ['image', 1],
  ['volume', 2],
] as const)(
  'asks about each boot %s once, although it reads 1,100 servers in batches',
  async (kind, count) => {
    const { world, inProcess, env } = openInProcessSimulator({
      hypervisors: 60,
      servers: 1100,
      seed: 7,
      at: Date.now(),
    });
    for (const server of Object.values(world.state.servers))
      server.source = { kind, id: kind === 'image' ? 'windows' : `root-${server.id}`, properties: TPM };
    const { cloud, calls } = openClient(readOpenStackSettings({ env, cwd: '/', home: '/' }), inProcess);

    const fleet = await cloud.fleet();

    expect(fleet.servers.filter(({ pinned }) => pinned?.includes('vTPM'))).toHaveLength(1100);
    expect(calls).toHaveLength(count);
  },
);

it('reads the image properties again after a server is rebuilt', async () => {
  const { cloud, id } = bootAll('volume', {});
  expect(await cloud.server(id)).not.toHaveProperty('pinned');

  bootAll('volume', TPM);
  servers[0]!.launchedAt! += 60_000;

  expect(await cloud.server(id)).toMatchObject({ pinned: 'vTPM' });
});

it.each([404, 501])(
  'still returns the server if Glance responds with %i, and does not repeat the request',
  async (answer) => {
    const { cloud, calls, id } = bootAll('image', TPM);
    site.simulator.faults.api.push({ service: 'image', answer, times: 1 });

    await cloud.server(id);

    expect(await cloud.server(id)).toMatchObject({ id });
    expect(calls).toHaveLength(1);
  },
);

it.each([true, false])('asks Cinder whether a volume is encrypted (%s)', async (encrypted) => {
  const { cloud, id } = bootAll('volume', {});
  Object.assign(servers[0]!.source!, { encrypted });
  expect(await cloud.mayHaveEncryptedVolume(id)).toBe(encrypted);
});

it('counts a volume that Cinder does not show as encrypted', async () => {
  const { id } = bootAll('volume', {});
  const cloud = openStackCloud(site.settings, (request) =>
    site.simulator.inProcess.exchange({
      ...request,
      url: new URL(request.url.href.replace('root-', 'hidden-')),
    }),
  );
  expect(await cloud.mayHaveEncryptedVolume(id)).toBe(true);
});

it('finds the unencrypted ones among many volumes in the list of all', async () => {
  const { cloud, calls } = bootAll('volume', {});
  Object.assign(servers[0]!.source!, { encrypted: true });
  const ids = (await cloud.fleet()).servers.flatMap(({ volumes = [] }) => volumes);
  calls.length = 0;

  const unencrypted = await cloud.unencryptedVolumes([...ids, 'unknown']);

  expect(unencrypted).toEqual(ids.filter((id) => id !== servers[0]!.source!.id));
  expect([unencrypted.length, calls.length]).toEqual([servers.length - 1, 2]);
});

it('calls no volume unencrypted while Cinder is failing', async () => {
  const { cloud, id } = bootAll('volume', {});
  site.simulator.faults.api.push({ service: 'volume', answer: 501, times: 1 });

  expect(await cloud.unencryptedVolumes([`root-${id}`])).toEqual([]);
});
