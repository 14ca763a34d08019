/** An update of QEMU without a new kernel has its own stop, with the daemon in simulated time. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { uncordon } from '../../../../src/simulation/cloud/cordon.ts';
import { afflictGuest } from '../../../../src/simulation/cloud/guest-life.ts';
import { powerOn } from '../../../../src/simulation/cloud/power.ts';
import { openDaemonSite } from '../../../support/campaigns/daemon-site.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';

const [BAD, CORRECTED] = ['1:7.2+dfsg-7+deb12u19', '1:7.2+dfsg-7+deb12u20'];
const STOP = `update qemu ${BAD}`;

/** All hosts have had a good kernel, and the bad QEMU is on offer at noon. */
async function openSite() {
  const options = { install: 'needed', pollMs: 30_000 };
  const site = await openDaemonSite({
    hosts: 3,
    jobs: { 'reboot-hypervisors': { armed: true, schedule: '30 22 * * *', options } },
  });
  const publish = (version: string): void => {
    for (const host of Object.values(site.world.state.hypervisors))
      host.packages = { ...host.packages, mirror: { 'qemu-system-x86': version } };
  };
  await site.skip(DAY_MS + 14 * HOUR_MS);
  expect(site.patched()).toHaveLength(3);
  publish(BAD);
  return Object.assign(site, { publish, reboots: () => site.events('reboot asked').slice(3) });
}

it.for([
  ['stays if the update was removed', true],
  ['ends if the hardware was repaired', false],
] as const)('the stop for a host that did not boot %s', async ([, isRemoved]) => {
  const site = await openSite();
  const { world } = site;
  const { reboots } = world.state.faults;
  Object.assign(reboots, { hv1: 'never back', hv2: 'never back', hv3: 'never back' });
  await site.skip(DAY_MS);
  expect(await site.openBreakers()).toEqual([STOP]);

  const host = world.named(site.disabled()[0]!);
  for (const name of Object.keys(reboots)) delete reboots[name];
  if (isRemoved) host.packages = { ...host.packages, updated: {} };
  powerOn(world, host);
  await site.pass(10 * MINUTE_MS);
  uncordon(world, host);
  await site.pass(15 * MINUTE_MS);
  await site.skip(DAY_MS);

  expect([site.disabled(), await site.openBreakers(), site.reboots().length]).toEqual(
    isRemoved ? [[], [STOP], 1] : [[], [], 2],
  );
});

it('a corrected QEMU takes its own rings, and ends the stop without a command', async () => {
  const site = await openSite();
  const { world } = site;
  site.onEvent('booted', () =>
    site.onEvent('moved', ({ server }) =>
      afflictGuest(world, world.server(server)!, { what: 'guests hang' }),
    ),
  );
  await site.skip(DAY_MS);
  actAsOwner(world, site.events('moved').at(-1)!.server, 'delete');
  await site.skip(DAY_MS);
  expect([await site.openBreakers(), site.reboots().length]).toEqual([[STOP], 1]);

  site.publish(CORRECTED);
  await site.skip(DAY_MS);
  expect([await site.openBreakers(), site.reboots().length]).toEqual([[], 3]);

  await site.skip(2 * DAY_MS);
  expect([await site.openBreakers(), site.reboots().length]).toEqual([[], 4]);
});
