/** A repair lets the work go on without a further command. */
import { expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { uncordon } from '../../../../src/simulation/cloud/cordon.ts';
import { powerOn } from '../../../../src/simulation/cloud/power.ts';
import { startServer } from '../../../../src/simulation/cloud/servers.ts';
import { openDaemonSite } from '../../../support/campaigns/daemon-site.ts';

function openSite(options: Record<string, Json>) {
  const campaign = { armed: true, schedule: '30 22 * * *', options: { pollMs: 30_000, ...options } };
  return openDaemonSite({ jobs: { 'reboot-hypervisors': campaign } });
}

it('the breaker closes once no more hosts are broken than maxFailed allows', async () => {
  const site = await openSite({ hosts: ['hv1', 'hv2'], maxFailed: 1 });
  const { world } = site;
  Object.assign(world.state.faults.reboots, { hv1: 'never back', hv2: 'never back' });
  await site.skip(12 * HOUR_MS);
  expect([site.disabled(), await site.openBreakers()]).toEqual([['hv1', 'hv2'], ['reboot-hypervisors']]);

  delete world.state.faults.reboots.hv1;
  powerOn(world, world.named('hv1'));
  await site.pass(10 * MINUTE_MS);
  uncordon(world, world.named('hv1'));
  await site.pass(10 * MINUTE_MS);

  expect([site.disabled(), await site.openBreakers()]).toEqual([['hv2'], []]);
});

it('a host whose drain has left a server in ERROR is enabled by the repair of that server', async () => {
  const site = await openSite({ hosts: ['hv1'] });
  const { world } = site;
  world.state.faults.migrations['web-hv1-0'] = 'left in ERROR';
  await site.pass(2 * HOUR_MS);
  const advice = JSON.stringify([
    (await site.status()).sections,
    site.mailsToOperators().map(({ text }) => text),
  ]);
  expect(advice).toContain('openstack server reboot --hard web-hv1-0');
  expect(advice).not.toContain('nightshift resume');
  expect(site.disabled()).toEqual(['hv1']);

  startServer(world, world.server('web-hv1-0')!);
  await site.pass(20 * MINUTE_MS);

  expect([site.disabled(), await site.openBreakers()]).toEqual([[], ['reboot-hypervisors']]);
});
