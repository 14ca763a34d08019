/** Where defragmentation puts servers, and what it reports about that, on the simulated cloud. */

import { expect, it } from 'vitest';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import { Verdict } from '../../../../src/modules/hypervisors/names/verdict.ts';
import { REBOOTS } from '../../../../src/modules/hypervisors/tables/reboots.ts';
import { purgeServer } from '../../../../src/simulation/cloud/servers.ts';
import { NEW_KERNEL, openHarmSite } from '../../../support/campaigns/harm-site.ts';

/** Each hypervisor has this many servers of 4 GiB, and physical memory for four. Nova would allow six. */
async function openSite(...counts: number[]) {
  const site = await openHarmSite({ hosts: counts.length, serversPerHost: 4 });
  for (const [index, count] of counts.entries()) {
    const host = site.world.named(`hv${index + 1}`);
    host.stock = { ...host.stock, ramMb: 16 * 1024, reservedRamMb: 0, ramRatio: 1.5 };
    for (let n = count; n < 4; n += 1) purgeServer(site.world, `web-${host.name}-${n}`);
  }
  return site;
}

it('keeps within physical memory for a campaign, and says how many servers will move again', async () => {
  const site = await openSite(2, 2, 2);

  const { report } = await site.play('defragment-hypervisors', {});

  expect(site.events('moved')).toHaveLength(2);
  expect(report?.lines?.join(' ')).toContain(
    '2 servers will have to move again, because their targets also need a reboot.',
  );
});

it.each(['max', 2])('keeps within physical memory if the site wants %s empty hypervisors', async (wanted) => {
  const site = await openSite(2, 2, 2);

  await site.play('defragment-hypervisors', { wanted });

  const hosts = Object.groupBy(Object.values(site.world.state.servers), ({ host }) => String(host));
  expect(site.events('moved')).toHaveLength(2);
  expect(Math.max(...Object.values(hosts).map((servers) => servers!.length))).toBeLessThanOrEqual(4);
});

it('prefers a patched target to one that fits more tightly', async () => {
  const site = await openSite(1, 3, 1);
  const patched = site.world.named('hv3');
  patched.boot = { ...patched.boot, kernel: NEW_KERNEL };
  site.world.state.servers['web-hv2-0']!.locked = true;

  await site.play('defragment-hypervisors', {});

  expect(site.events('moved').map(({ to }) => to)).toEqual(['hv3']);
});

it('plans no move to a host whose breaker for migrations is open', async () => {
  const site = await openSite(1, 3, 1);
  for (const id of ['web-hv2-0', 'web-hv3-0']) site.world.state.servers[id]!.locked = true;
  const since = new Date(site.world.now).toISOString();
  const value = { state: 'open', since, why: 'a guest died' };
  await site.control.setRow(
    { table: BREAKERS.name, key: 'migrations to hv2', value },
    { by: 'kim', why: 'test' },
  );

  await site.play('defragment-hypervisors', { wanted: 'max' });

  expect(site.events('moved').map(({ to }) => to)).toEqual(['hv3']);
});

it('plans no move to a failed host that somebody has enabled', async () => {
  const site = await openSite(1, 3);
  site.world.state.servers['web-hv2-0']!.locked = true;
  const preview = async () =>
    (await site.play('defragment-hypervisors', { wanted: 'max' }, false)).report?.headline;
  expect(await preview()).toContain('with 1 migration');

  const value = { verdict: Verdict.failed, at: 1, why: '', kernel: '6.1', run: 'gone', took: [] };
  await site.control.setRow({ table: REBOOTS, key: 'hv2', value }, { by: 'kim', why: 'test' });

  expect(await preview()).not.toContain('with 1 migration');
});

function keepApart({ world }: Awaited<ReturnType<typeof openSite>>, ...ids: string[]): void {
  for (const id of ids) {
    const server = world.state.servers[id]!;
    const { projectId, userId } = server;
    world.join(server, { id: 'g', name: 'etcd', policy: 'soft-anti-affinity', projectId, userId });
  }
}

it.for([
  ['campaign', []],
  ['max', ['hv2']],
] as const)(
  'where a soft anti-affinity group has a pair already, and wanted is %s, further pairs arise on %j',
  async ([wanted, targets]) => {
    const site = await openSite(1, 1, 2);
    keepApart(site, 'web-hv1-0', 'web-hv2-0', 'web-hv3-0', 'web-hv3-1');
    for (const id of ['web-hv2-0', 'web-hv3-0']) site.world.state.servers[id]!.locked = true;

    const { report } = await site.play('defragment-hypervisors', { wanted });
    const preview = await site.play('defragment-hypervisors', { wanted }, false);

    expect(site.events('moved').map(({ to }) => to)).toEqual(targets);
    expect(JSON.stringify([report, preview.report])).not.toContain('violated');
  },
);

it('for a campaign, does not move a server off a GPU node in order to put another there', async () => {
  const site = await openSite(1, 2, 1);
  const { state } = site.world;
  const gpuNode = site.world.named('hv2');
  gpuNode.stock = { ...gpuNode.stock, gpus: 1 };
  state.countsDevices = true;
  keepApart(site, 'web-hv1-0', 'web-hv3-0');
  for (const id of ['web-hv2-0', 'web-hv3-0']) state.servers[id]!.locked = true;

  await site.play('defragment-hypervisors', {});

  expect(site.events('moved')).toEqual([]);
});

it.each([
  ['another CPU model', 'max'],
  ['a GPU', 'max'],
  ['a GPU', 'campaign'],
])('passes over the tightest fit if that has %s (wanted: %s)', async (difference, wanted) => {
  const site = await openSite(1, 3, 1);
  const { hypervisors, servers } = site.world.state;
  for (const host of Object.values(hypervisors)) host.cpuInfo = { model: 'EPYC', features: [] };
  const unlike = site.world.named('hv2');
  if (difference === 'a GPU') unlike.stock = { ...unlike.stock, gpus: 1 };
  else unlike.cpuInfo = { model: 'EPYC-Rome', features: [] };
  site.world.state.countsDevices = true;
  for (const id of ['web-hv2-0', 'web-hv3-0']) servers[id]!.locked = true;

  await site.play('defragment-hypervisors', { wanted });

  expect(site.events('moved').map(({ to }) => to)).toEqual(['hv3']);
});
