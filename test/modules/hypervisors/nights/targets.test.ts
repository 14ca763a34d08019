/** Where the servers of real drains go, on the simulated cloud. */
// @module-tag slow

import { expect, it } from 'vitest';
import { purgeServer } from '../../../../src/simulation/cloud/servers.ts';
import { openHarmSite } from '../../../support/campaigns/harm-site.ts';

/** Four hypervisors with three servers each, which use three quarters of their memory. Nova would allow twice as many. */
async function openOvercommittingSite() {
  const site = await openHarmSite({ hosts: 4, serversPerHost: 3 });
  for (const host of Object.values(site.world.state.hypervisors))
    host.stock = { ...host.stock, ramMb: 17 * 1024, reservedRamMb: 1024, ramRatio: 1.5 };
  return site;
}

it('does not fill the only patched hypervisor beyond its physical memory', async () => {
  const site = await openOvercommittingSite();

  await site.play('reboot-hypervisor', { hypervisor: 'hv1', avoid: ['hv3', 'hv4'] });

  expect(
    site
      .events('moved')
      .map(({ to }) => to)
      .toSorted(),
  ).toEqual(['hv2', 'hv3', 'hv4']);
});

it('does not let Nova spread the last drain of a round over the empty hypervisors', async () => {
  const site = await openHarmSite({ hosts: 4, serversPerHost: 3 });
  for (const { id, host } of Object.values(site.world.state.servers))
    if (host !== 'hv1') purgeServer(site.world, id);

  await site.campaign();

  expect(site.events('moved').map(({ to }) => to)).toEqual(['hv2', 'hv2', 'hv2']);
});

it('gives the fullest hypervisor before and after, in a dry run and in the report of the night', async () => {
  const site = await openOvercommittingSite();

  const planned = await site.play('reboot-hypervisors', { limit: 1 }, false);
  const done = await site.campaign({ limit: 1 });

  expect(planned.report?.lines?.join(' ')).toContain(
    'physical memory is 75 % (hv1), and would be 100 % (hv2) after these drains.',
  );
  expect(done.report?.lines?.join(' ')).toContain(
    'physical memory was 75 % (hv1) before the drains, and is 100 % (hv2) now.',
  );
  expect(done.report?.lines?.join(' ')).not.toContain('exceed');
});

it('says so if a drain had to exceed physical memory', async () => {
  const site = await openOvercommittingSite();
  site.world.named('hv4').disabled = true;

  const { report } = await site.campaign({ limit: 1 });

  expect(report?.lines?.join(' ')).toContain('Servers now exceed the physical memory of hv2.');
});

/** The first server of each hypervisor is a member. */
async function openSiteWithSoftGroup(hosts: number, members: number) {
  const site = await openHarmSite({ hosts, serversPerHost: 2 });
  const { world } = site;
  for (let i = 1; i <= members; i += 1) {
    const server = world.server(`web-hv${i}-0`)!;
    const { projectId, userId } = server;
    world.join(server, { id: 'g', name: 'etcd', policy: 'soft-anti-affinity', projectId, userId });
  }
  return site;
}

it('keeps a member of a soft anti-affinity group off the only patched hypervisor, which has another', async () => {
  const site = await openSiteWithSoftGroup(3, 2);

  await site.play('reboot-hypervisor', { hypervisor: 'hv1', avoid: ['hv3'] });

  expect(['web-hv1-0', 'web-hv1-1'].map((id) => site.world.server(id)?.host)).toEqual(['hv3', 'hv2']);
});

it('names a soft group whose members have to share, in a dry run and in the report of the night', async () => {
  const site = await openSiteWithSoftGroup(2, 2);

  const planned = await site.play('reboot-hypervisors', { limit: 1 }, false);
  const done = await site.campaign({ limit: 1 });

  expect(planned.report?.lines?.join(' ')).toContain(
    'soft anti-affinity group etcd would share a hypervisor.',
  );
  expect(done.report?.lines?.join(' ')).toContain('soft anti-affinity group etcd now share a hypervisor.');
  expect(site.events('reboot asked')).toHaveLength(1);
  const mails = (await site.mails()).map(({ text }) => text.replaceAll(/\s+/g, ' '));
  expect(mails).toContainEqual(expect.stringContaining('group etcd now share a hypervisor.'));
});

it('does not name a soft group to which its owner has added a member during the night', {
  tags: 'quick',
}, async () => {
  const site = await openHarmSite({ hosts: 3, serversPerHost: 2 });
  const { world } = site;
  const [first, second] = [world.server('web-hv3-0')!, world.server('web-hv3-1')!];
  const { projectId, userId } = first;
  const group = { id: 'g', name: 'etcd', policy: 'soft-anti-affinity', projectId, userId } as const;
  world.join(first, group);
  world.watch(() => {
    if (site.events('moved').length > 0) world.join(second, group);
  });

  const { report } = await site.campaign({ limit: 1 });

  expect(world.membersOf('g').map(({ host }) => host)).toEqual(['hv3', 'hv3']);
  expect(report?.lines?.join(' ')).not.toContain('etcd');
});
