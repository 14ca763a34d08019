/** An outage of 24 hosts, on the real daemon in simulated time. */
import { expect, it } from 'vitest';
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { startDrain } from '../../../../src/modules/hypervisors/actions/start-maintenance.ts';
import { cutPower, powerOn } from '../../../../src/simulation/cloud/power.ts';
import { openDaemonSite } from '../../../support/campaigns/daemon-site.ts';
import { on } from '../../../support/campaigns/rack-site.ts';

it('mails on time with one dead host among 24, and lets no other host wait for it', async () => {
  const rack = Array.from({ length: 24 }, (_, i) => `hv${i + 1}`);
  const options = { pollMs: 10_000, headroom: { hypervisors: 0 }, owners: false };
  const jobs = { 'drain-hypervisor': { armed: true }, 'reboot-hypervisors': { window: 'nightly', options } };
  const site = await openDaemonSite({ hosts: 24, serversPerHost: 2, jobs });
  const { world } = site;
  const watchUntil = async (end: number) => {
    while (world.now < end) await site.pass(MINUTE_MS);
  };
  const mailsSince = (at: number) =>
    site.mailsToOperators().flatMap((mail) => (mail.at >= at ? mail.subject : []));
  const request = {
    from: '2027-01-12T22:40',
    until: '2027-01-12T23:00',
    reason: 'No power',
    stopServers: true,
    go: true,
  };
  await startDrain(rack.join(), request, site.asOperator());
  site.beforeStep(/^stop .* off hv1$/, () => cutPower(world, world.named('hv1')));

  await watchUntil(on(12, '22:45'));
  expect(mailsSince(on(12, '22:40'))).toHaveLength(1);
  for (const name of rack.slice(1)) cutPower(world, world.named(name));
  for (const name of rack.slice(1)) powerOn(world, world.named(name));
  await watchUntil(on(12, '23:15'));
  expect([site.disabled(), site.events('guest started').length]).toEqual([['hv1'], 46]);
  await site.skip(40 * MINUTE_MS);
  await watchUntil(on(13, '00:05'));
  expect(mailsSince(on(13, '00:00'))).toEqual([expect.stringContaining('are back, but not hv1')]);
});
