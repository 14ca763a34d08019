/** With the options of `nightshift init`, a bad kernel stops at the first ring, and a good one reaches every hypervisor. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import { claim } from '../../../../src/modules/hypervisors/actions/claims.ts';
import { crashHost } from '../../../../src/simulation/cloud/crashes.ts';
import { installMasakari } from '../../../../src/simulation/cloud/masakari.ts';
import { stopAgent } from '../../../../src/simulation/cloud/power.ts';
import { purgeServer } from '../../../../src/simulation/cloud/servers.ts';
import {
  countOnNewKernel,
  playNight,
  playRoundWithHardwareFailure,
} from '../../../support/campaigns/bad-kernels.ts';
import { NEW_KERNEL, openHarmSite } from '../../../support/campaigns/harm-site.ts';

/** hv1 and hv2 are empty, so they would go first. hv3, which has the shortest name of the others, is in another zone. */
async function openSite() {
  const site = await openHarmSite({ hosts: 6, serversPerHost: 1, zones: ['a', 'a', 'b', 'a', 'b', 'a'] });
  for (const id of ['web-hv1-0', 'web-hv2-0']) purgeServer(site.world, id);
  return site;
}

it.for([
  ['host freezes', 0.03, 'nothing'],
  ['host freezes', 2, 'Masakari'],
  ['host freezes', 20, 'nothing'],
  ['host reboots', 2, 'nothing'],
  ['host reboots', 20, 'Nova'],
  ['guests die', 0.5, 'Masakari'],
] as const)(
  'keeps a kernel in the first ring if its %s after %d hours, and %s repairs the servers',
  async ([what, hours, repairer]) => {
    const site = await openSite();
    site.world.state.faults.kernels = { [NEW_KERNEL]: { what, seconds: hours * 3600 } };
    site.world.state.resumesGuests = repairer === 'Nova';
    if (repairer === 'Masakari') installMasakari(site.world, 'all');

    for (const _ of [1, 2, 3]) await playNight(site);

    expect(countOnNewKernel(site)).toBeLessThanOrEqual(2);
    expect(await site.openBreakers()).toContain(`kernel ${NEW_KERNEL}`);
    expect((await site.mails()).map(({ subject }) => subject)).toContainEqual(
      expect.stringMatching(/is stopped: .*(crashed|not answer)|went down on/),
    );
  },
);

it('gives a good kernel to the other hypervisors in the second night', async () => {
  const site = await openSite();

  expect([await playNight(site), countOnNewKernel(site)]).toEqual(['succeeded', 2]);
  expect([await playNight(site), countOnNewKernel(site)]).toEqual(['succeeded', 6]);
});

it('drains no hypervisor for a kernel that lacks its network driver', async () => {
  const site = await openHarmSite({ hosts: 2, serversPerHost: 1 });
  site.world.named('hv1').setup = { drivers: ['igc'] };
  site.world.state.faults.kernels = { [NEW_KERNEL]: { what: 'lacks driver', driver: 'igc' } };

  const { report } = await site.campaign();

  expect(site.events('cordoned').map(({ hypervisor }) => hypervisor)).toEqual(['hv2']);
  expect(report?.lines?.join(' ')).toContain('lacks drivers that the host is using: igc');
});

it("does not take yesterday's dead compute service as its baseline, unless the host is claimed", async () => {
  const site = await openHarmSite({ hosts: 4, serversPerHost: 1 });
  await site.campaign({ limit: 1 });
  stopAgent(site.world, site.world.named('hv1'));
  await site.pass(24 * HOUR_MS);

  const { report } = await site.campaign({ limit: 1 });
  expect(countOnNewKernel(site)).toBe(1);
  expect(report?.lines?.join(' ')).toMatch(/nova-compute on hv1 has failed since a reboot.*or claim it/);

  const [now, until] = [new Date(site.world.now), new Date(site.world.now + HOUR_MS)];
  await claim(site.control, { hypervisor: 'hv1', by: 'kim', reason: 'full disk', until }, now);
  await site.campaign({ limit: 1 });
  expect(countOnNewKernel(site)).toBe(2);
});

it.for([
  ['goes on if a hypervisor that it has not touched dies', 'hv4', 3],
  ['ends if the compute service of the hypervisor that it has just rebooted dies', 'hv1', 2],
] as const)('a night %s', async ([, name, rebooted]) => {
  const site = await openHarmSite({ hosts: 4, serversPerHost: 1 });
  const { world } = site;
  let hasDied = false;
  world.watch(() => {
    if (hasDied || site.events('uncordoned').length === 0) return;
    hasDied = true;
    stopAgent(world, world.named(name));
  });

  await playNight(site, { rings: [] });

  expect(countOnNewKernel(site)).toBe(rebooted);
});

it('tells operators of a moved server that dies with a hypervisor that was not rebooted, and stops nothing', async () => {
  const site = await openHarmSite({ hosts: 4, serversPerHost: 1 });
  installMasakari(site.world, 'all');
  await site.campaign({ limit: 1 });
  const { server, to } = site.events('moved')[0]!;

  crashHost(site.world, site.world.named(to), 'freezes');
  await site.watchFor(HOUR_MS);

  const alarms = (await site.mails()).filter(({ subject }) => subject.includes(`went down on ${to}`));
  expect(alarms.map(({ text }) => text)).toEqual([expect.stringContaining(server)]);
  expect(alarms[0]?.subject).toContain('2 servers went down');
  expect(alarms[0]?.text).not.toContain('stopped migrating');
  expect(await site.openBreakers()).toEqual([]);
});

it('reports one hardware failure late in a round, and finishes that very night', async () => {
  const { site, states, before, dead } = await playRoundWithHardwareFailure(27, [2, 10, 12, 0]);

  expect([before, countOnNewKernel(site), await site.openBreakers()]).toEqual([24, 27, []]);
  expect(new Set(states)).toEqual(new Set(['succeeded']));
  expect((await site.mails()).map(({ subject }) => subject)).toContain(
    `[nightshift] ${dead.name} does not answer`,
  );
});
