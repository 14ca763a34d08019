/** What operators see over several days when hosts have lost a kernel argument, have a full /boot, or are evacuated. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { ACCEPTED_DIFFERENCES } from '../../../../src/modules/hypervisors/tables/accepted-differences.ts';
import { cordon } from '../../../../src/simulation/cloud/cordon.ts';
import { crashHost } from '../../../../src/simulation/cloud/crashes.ts';
import { newServer, settleOn } from '../../../../src/simulation/cloud/servers.ts';
import { NEW_KERNEL, openDaemonSite } from '../../../support/campaigns/daemon-site.ts';
import { STARTER_OPTIONS } from '../../../support/starter-options.ts';

const LATER_KERNEL = '6.1.0-50-amd64';

function nightly(options: object, schedule = '30 22 * * *') {
  return { 'reboot-hypervisors': { armed: true, schedule, options: { pollMs: 30_000, ...options } } };
}

it('shows a lost kernel argument, also after the next reboot, until it is back or accepted', async () => {
  const site = await openDaemonSite({ hosts: 2, serversPerHost: 0, jobs: nightly({ limit: 2 }) });
  const { world } = site;
  const bootWith = (name: string, kernelArguments: string) => {
    world.named(name).setup = { kernelArguments };
    world.changed();
  };
  const listNeeds = async () => (await site.status()).needs.map(({ headline }) => headline);
  const lostOn = (names: string) => [`${names} booted without the earlier kernel argument intel_iommu=on`];
  for (const name of ['hv1', 'hv2']) bootWith(name, 'ro intel_iommu=on');
  for (const nth of [1, 2]) site.onEvent('booted', ({ hypervisor }) => bootWith(hypervisor, 'ro'), nth);

  await site.skip(3 * HOUR_MS);
  expect([site.patched(), await listNeeds()]).toEqual([['hv1', 'hv2'], lostOn('hv1 and hv2')]);

  world.named('hv1').kernels = [NEW_KERNEL, LATER_KERNEL];
  bootWith('hv2', 'ro intel_iommu=on');
  await site.skip(DAY_MS);
  expect([world.named('hv1').boot.kernel, await listNeeds()]).toEqual([LATER_KERNEL, lostOn('hv1')]);

  const value = {
    differences: ['argument:intel_iommu=on'],
    by: 'kim',
    since: new Date(world.now).toISOString(),
  };
  await site.engine.control.setRow(
    { table: ACCEPTED_DIFFERENCES, key: 'hv1', value },
    { by: 'kim', why: 'intended' },
  );
  expect(await listNeeds()).toEqual([]);

  // That reboot ends the acceptance.
  world.named('hv1').kernels = [LATER_KERNEL, '6.1.0-51-amd64'];
  world.changed();
  await site.skip(DAY_MS);
  expect([world.named('hv1').boots, await listNeeds()]).toEqual([3, []]);
});

it('tells of a full /boot in the first night, and promises no date for 16 days', async () => {
  const site = await openDaemonSite({ jobs: nightly(STARTER_OPTIONS, '30 22 * * mon-thu') });
  await site.reload({ patchWithin: '14d' });
  for (const host of Object.values(site.world.state.hypervisors))
    Object.assign(host, {
      kernels: [host.boot.kernel],
      packages: { mirror: { kernel: LATER_KERNEL }, fault: 'boot full' },
    });
  site.world.changed();
  await site.pass(HOUR_MS);
  expect(site.mailsToOperators().at(0)?.text).toContain('/boot has 35 MiB free');

  for (let day = 1; day <= 16; day += 1) {
    const status = JSON.stringify(await site.status());
    expect(status).toContain('/boot has 35 MiB free');
    expect(status).not.toMatch(/should be (met|done)/);
    await site.skip(DAY_MS - 5 * MINUTE_MS);
    await site.pass(5 * MINUTE_MS);
  }

  const mailed = site.mailsToOperators().map(({ text }) => text);
  expect(mailed.join()).not.toMatch(/should be (met|done)|every day/);
  expect(site.events('cordoned')).toEqual([]);
});

it('takes a host that Instance HA has disabled and evacuated for crashed', async () => {
  const site = await openDaemonSite({ jobs: nightly({ limit: 1 }) });
  const { world } = site;
  await site.skip(9 * HOUR_MS);
  const host = world.named(site.patched()[0]!);
  // Nightshift has moved no server to this host.
  const { projectId, userId, flavor } = Object.values(world.state.servers)[0]!;
  settleOn(world, newServer(world, { name: 'new', projectId, userId, flavor, metadata: {} }), host.host);

  crashHost(world, host, 'freezes');
  await site.skip(90_000);
  host.forcedDown = true;
  cordon(world, host, 'instanceha evacuation complete: 2027-01-13T07:01:30');
  world.plan(0, 'masakari evacuate', '', host.host);
  await site.pass(15 * MINUTE_MS);

  expect(site.events('evacuated')).toHaveLength(1);
  expect(site.mailsToOperators().at(-1)?.subject).toContain(`${host.name} crashed`);
  expect(await site.openBreakers()).toContain(`kernel ${NEW_KERNEL}`);
});
