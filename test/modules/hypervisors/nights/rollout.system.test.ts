/** What holds the rollout of a kernel back, and what does not, at a site that follows its configuration file. */

import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { claim } from '../../../../src/modules/hypervisors/actions/claims.ts';
import { shortRelease } from '../../../../src/modules/hypervisors/names/update.ts';
import { readHypervisorNeeds } from '../../../../src/modules/hypervisors/pages/needs/needs.ts';
import { fleetStatusSections } from '../../../../src/modules/hypervisors/pages/status.ts';
import { crashHost } from '../../../../src/simulation/cloud/crashes.ts';
import { purgeServer } from '../../../../src/simulation/cloud/servers.ts';
import { type ConfiguredSite, openConfiguredSite } from '../../../support/campaigns/configured-site.ts';
import { OLD_KERNEL } from '../../../support/campaigns/fix-site.ts';
import { smallFleet } from '../../../support/campaigns/patch-site.ts';

const RINGS = { rings: [{ hypervisors: 2 }, 'all'] };
const [EARLIER_KERNEL, KERNEL] = ['6.1.0-51-amd64', '6.1.0-52-amd64'];

function install({ hosts }: ConfiguredSite, kernel: string): void {
  for (const host of hosts) host.kernels = [...host.kernels, kernel];
}

function listRunning({ hosts }: ConfiguredSite, kernel: string): string[] {
  return hosts.filter(({ boot }) => boot.kernel === kernel).map(({ name }) => name);
}

/** Three GPU nodes are waiting for their servers when the site gets rings and another kernel. */
async function openWithWaits(hypervisors: number) {
  const fleet = smallFleet({ hypervisors, each: 1, gpus: [1, 1, 1] });
  const site = await openConfiguredSite(
    { options: { rings: [], maxWaiting: 3, waitDays: 7, waitPollSeconds: 1800 } },
    fleet,
  );
  install(site, EARLIER_KERNEL);
  await site.night();
  await site.edit({ options: RINGS });
  install(site, KERNEL);
  const gpuServers = ['gpu1-s1', 'gpu2-s1', 'gpu3-s1'];
  const endServers = () => {
    for (const id of gpuServers.splice(0)) purgeServer(site.world, id);
  };
  return Object.assign(site, { endServers });
}

it('lets only a first ring of waiting hypervisors get a kernel that came during their wait', async () => {
  await using site = await openWithWaits(0);

  site.endServers();
  await site.night();
  expect(listRunning(site, KERNEL)).toHaveLength(2);
  expect(site.hosts.filter(({ disabled }) => disabled)).toHaveLength(1);

  await site.night();
  expect(listRunning(site, KERNEL)).toHaveLength(3);
  expect(site.hosts.filter(({ disabled }) => disabled)).toEqual([]);
});

it('gives the first ring its guests in a parallel campaign too, so that the next night can do the rest', async () => {
  const options = { parallel: { hypervisors: 2, perZone: 2, perRack: 2 } };
  await using site = await openConfiguredSite({ options }, smallFleet({ hypervisors: 5, each: 1 }));
  install(site, KERNEL);

  await site.night();
  const ring = listRunning(site, KERNEL);
  expect(ring).toHaveLength(2);
  expect(ring.flatMap((name) => site.world.listedOn(name))).not.toEqual([]);

  await site.night();
  expect(listRunning(site, KERNEL)).toHaveLength(5);
});

it('gives a waiting hypervisor no place that a running campaign has given away', async () => {
  await using site = await openWithWaits(3);
  await site.edit({ options: { soakMinutes: 60 } });
  site.world.watch(() => {
    if (site.hosts.some(({ name, disabled }) => disabled && name.startsWith('hv'))) site.endServers();
  });

  await site.night();
  await site.pass(3 * HOUR_MS);

  expect(listRunning(site, KERNEL)).toEqual([expect.stringMatching(/^hv/), expect.stringMatching(/^hv/)]);
});

it.for([
  ['can be moved', { hypervisors: 2, each: 1 }],
  ['are restarted', { hypervisors: 0, gpus: [1] }],
] as const)(
  'installs a corrected kernel over one that lacks a driver, on a host whose servers %s',
  async ([, layout]) => {
    const options = { install: 'needed', owners: { otherwise: 'restart' } };
    await using site = await openConfiguredSite({ top: { patchWithin: '7d' }, options }, smallFleet(layout));
    const host = site.hosts[0]!;
    Object.assign(host, { setup: { drivers: ['igc'] }, kernels: [OLD_KERNEL, EARLIER_KERNEL] });
    site.world.state.faults.kernels = { [EARLIER_KERNEL]: { what: 'lacks driver', driver: 'igc' } };
    await site.night();
    expect(host.boots).toBe(0);

    host.packages = { mirror: { kernel: KERNEL } };
    for (const _ of [1, 2, 3, 4]) await site.night();

    expect([host.boot.kernel, host.boots]).toEqual([KERNEL, 1]);
  },
);

it.for([
  [40, false],
  [600, true],
] as const)(
  'does not blame the kernel if Nova is away for %d minutes after a reboot',
  async ([minutes, staysDisabled]) => {
    const fleet = smallFleet({ hypervisors: 2, each: 0 });
    await using site = await openConfiguredSite({ options: { limit: 1 } }, fleet);
    const { world, hosts } = site;
    install(site, KERNEL);
    let backAt: number | undefined;
    world.watch(() => {
      if (backAt !== undefined || hosts[0]!.boots === 0) return;
      const until = world.now + minutes * MINUTE_MS;
      backAt = until;
      world.state.faults.api.push({ service: 'compute', answer: 503 });
      void world.until(() => world.now >= until, until).then(() => world.state.faults.api.splice(0));
    });

    await site.night();
    await site.pass(DAY_MS / 2);

    expect(hosts[0]!.disabled).toBe(staysDisabled);
    const { observed } = await site.view();
    expect(observed.get('hv2')?.breakers).not.toHaveProperty([`kernel ${KERNEL}`]);
  },
);

it('lists a frozen hypervisor under "Needs attention" until it is claimed', async () => {
  await using site = await openConfiguredSite({}, smallFleet({ hypervisors: 2, each: 1 }));
  const { control } = site.engine;
  const listNeeds = async () =>
    (await readHypervisorNeeds(site.engine, await site.view()))
      .filter(({ isInHand }) => !isInHand)
      .map(({ headline }) => headline);
  install(site, KERNEL);
  await site.night();
  crashHost(site.world, site.hosts[0]!, 'freezes');
  await site.pass(HOUR_MS);

  await site.play('check-moved-servers', {});
  expect(await listNeeds()).toEqual([`Kernel ${shortRelease(KERNEL)} is stopped: hv1 does not answer`]);
  expect((await site.view()).hypervisors[0]).toMatchObject({ name: 'hv1', label: 'down' });

  const { now } = site.context();
  const until = new Date(now.getTime() + DAY_MS);
  await claim(control, { hypervisor: 'hv1', by: 'kim', reason: 'mainboard', until }, now);
  expect(await listNeeds()).toEqual([]);
});

it('does not promise in status the restarts on a hypervisor that has been claimed since', async () => {
  const options = { owners: { otherwise: 'restart' } };
  await using site = await openConfiguredSite(
    { top: { patchWithin: '7d' }, options },
    smallFleet({ hypervisors: 0, gpus: [1, 2] }),
  );
  install(site, KERNEL);
  await site.night();
  const { now } = site.context();
  const until = new Date(now.getTime() + 5 * DAY_MS);

  await claim(site.engine.control, { hypervisor: 'gpu2', by: 'kim', reason: 'benchmark', until }, now);

  expect(JSON.stringify(await fleetStatusSections(site.context(), await site.view()))).toMatch(
    /1 server will be restarted, starting.*The restart of 2 servers is postponed by a claim/,
  );
});

it('names an aggregate of the rings that does not exist in the report of an audit', async () => {
  await using site = await openConfiguredSite({ options: { rings: [{ aggregate: 'canary' }, 'all'] } });

  const { report } = await site.play('audit-cloud', { askHosts: false });

  expect(report?.sections?.find(({ key }) => key === 'settings')?.items).toMatchObject([
    { text: expect.stringContaining('names the aggregate "canary"') },
  ]);
});
