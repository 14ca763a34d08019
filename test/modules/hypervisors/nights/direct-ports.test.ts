/** Servers with an SR-IOV port, which Nova unplugs for a live migration, on the simulated cloud. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import { openHarmSite } from '../../../support/campaigns/harm-site.ts';

const ID = 'web-hv1-0';
const HV1 = { hypervisor: 'hv1', pollMs: 10_000 };

async function openSite(vnicType = 'direct') {
  const site = await openHarmSite({ serversPerHost: 1 });
  const server = site.world.state.servers[ID]!;
  server.vnicType = vnicType;
  const mailsToOwners = async () => (await site.mails()).filter(({ to }) => !to.includes('ops@example.org'));
  return { ...site, server, mailsToOwners, hasMoved: () => server.host !== 'hv1' };
}

it('moves the server only after the notice period, without a restart, and tells its owner both times', async () => {
  const site = await openSite();

  await site.campaign({ rings: [] });
  await site.pass(47 * HOUR_MS);
  await site.campaign({ rings: [] });

  expect([site.hasMoved(), site.disabled()]).toEqual([false, []]);
  const [notice, ...others] = await site.mailsToOwners();
  expect(others).toEqual([]);
  expect(notice?.subject).toContain(`The network of your server ${ID} will be interrupted`);
  expect(notice?.text.replaceAll(/\s+/g, ' ')).toContain('without a restart. Its SR-IOV network card');

  await site.pass(2 * HOUR_MS);
  await site.campaign({ rings: [] });

  expect([site.hasMoved(), site.events('guest stopped')]).toEqual([true, []]);
  expect((await site.mailsToOwners()).at(-1)?.subject).toContain(`${ID} was moved`);
});

it.each([
  ['its own policy is live', 'direct', { 'nightshift:drain': 'live' }, {}],
  ['the site lists the port as movable', 'direct', {}, { movable: ['SR-IOV port'] }],
  ['its port moves with it', 'macvtap', {}, {}],
])('moves the server at once if %s', async (_, vnicType, metadata, options) => {
  const site = await openSite(vnicType);
  Object.assign(site.server.metadata, metadata);

  await site.play('reboot-hypervisor', { ...HV1, ...options });

  expect([site.hasMoved(), await site.mailsToOwners()]).toEqual([true, []]);
});

it('does not take the notice of the move for the notice of a restart', async () => {
  const site = await openSite();
  await site.play('reboot-hypervisor', HV1);
  await site.pass(49 * HOUR_MS);
  site.server.metadata['nightshift:drain'] = 'stop';

  await site.play('reboot-hypervisor', { ...HV1, allow: { stop: true } });

  expect((await site.mailsToOwners()).at(-1)?.subject).toContain(`${ID} will be restarted`);
  expect(site.events('guest stopped')).toEqual([]);
});

it('does not move a server that got its port after the drain was planned', async () => {
  const site = await openSite();
  const hv1 = site.world.named('hv1');
  Object.defineProperty(site.server, 'vnicType', { get: () => (hv1.disabled ? 'direct' : 'normal') });

  const { report } = await site.play('reboot-hypervisor', HV1);

  expect([site.hasMoved(), site.disabled()]).toEqual([false, []]);
  expect(JSON.stringify(report)).toContain('SR-IOV');
});

it('defragments without moving such servers', async () => {
  const site = await openSite();
  site.world.state.servers['web-hv2-0']!.vnicType = 'vdpa';

  await site.play('defragment-hypervisors', { wanted: 'max', keepEmpty: 0 });

  expect(site.events('moved').map(({ from }) => from)).toEqual(['hv3']);
});
