/** Hosts die, the power fails again and servers do not start in a planned outage, on the real daemon in simulated time. */

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { startDrain } from '../../../../src/modules/hypervisors/actions/start-maintenance.ts';
import { powerOff } from '../../../../src/simulation/cloud/power.ts';
import { NEW_KERNEL } from '../../../support/campaigns/daemon-site.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';
import { on, openRackSite, RACK } from '../../../support/campaigns/rack-site.ts';

type Site = Awaited<ReturnType<typeof openRackSite>>;

const serverOf = (site: Site, wanted: string) => site.servers().find(({ name }) => name === wanted)!;
const lastMail = (site: Site) => site.mailsToOperators().at(-1)!.text.replaceAll(/\s+/g, ' ');

/** Plays the outage until the hosts have been switched on again. */
async function cut(site: Site, switchOff = () => site.switchOff(), back = RACK): Promise<void> {
  await site.drain();
  await site.passUntil(on(16, '05:05'));
  switchOff();
  await site.passUntil(on(16, '17:50'));
  site.switchOn(back);
}

it('keeps hosts in the outage if the power fails again after their starts', async () => {
  const site = await openRackSite();
  await cut(site);
  site.onEvent('guest started', () => site.after(1000, () => site.switchOff()), 2);
  await site.passUntil(on(16, '18:20'));
  expect([site.running(RACK), await site.stages()]).toEqual([[], ['returning', 'returning']]);
  expect(site.subjects()).not.toContain('rack-a is back');

  site.switchOn();
  await site.pass(35 * MINUTE_MS);

  expect([site.running(RACK), site.disabled(), await site.rows()]).toEqual([['db-1', 'db-2'], [], []]);
  expect(site.subjects().at(-1)).toBe('rack-a is back');
});

it('follows the servers that come up without Nightshift on a late host, and go down with it again', async () => {
  const site = await openRackSite();
  site.world.state.resumesGuests = true;
  const { id, metadata } = serverOf(site, 'db-1');
  metadata['nightshift:drain'] = 'never';
  const endOfServer = async () => (await site.rows())[0]!.servers[id]!.end?.kind;
  await cut(site, undefined, ['hv4']);
  await site.passUntil(on(16, '21:00'));
  expect(lastMail(site)).toContain('db-1 is still off');

  site.switchOn(['hv3']);
  await site.pass(20 * MINUTE_MS);
  expect([site.running(['hv3']), site.disabled(), await endOfServer()]).toEqual([
    ['db-1'],
    ['hv3'],
    'running',
  ]);
  expect(lastMail(site)).toMatch(/undrain hv3/);
  expect(lastMail(site)).not.toContain('still off');

  site.switchOff(['hv3']);
  await site.pass(15 * MINUTE_MS);
  expect(await endOfServer()).toBeUndefined();
});

it('returns a host whose server has failed three starts, and reports the server', async () => {
  const site = await openRackSite();
  const { id } = serverOf(site, 'db-1');
  await cut(site);
  site.world.state.faults.starts = { [id]: 'The disk is corrupt' };

  await site.pass(60 * MINUTE_MS);

  const starts = site.world.state.actions.filter(({ server, action }) => server === id && action === 'start');
  expect([starts.length, site.running(RACK), site.disabled()]).toEqual([3, ['db-2'], []]);
  expect(site.subjects().at(-1)).toBe('rack-a is back, except 1 server');
  expect(lastMail(site)).toContain('The disk is corrupt');
});

it('starts a server that the poweroff of its host has ended, but not one that was paused', async () => {
  const site = await openRackSite();
  for (const name of ['db-1', 'db-2']) serverOf(site, name).metadata['nightshift:drain'] = 'never';
  actAsOwner(site.world, serverOf(site, 'db-2').id, 'pause');
  await cut(site, () => {
    powerOff(site.world, site.world.named('hv3'));
    site.switchOff(['hv4']);
  });

  await site.pass(35 * MINUTE_MS);

  expect([site.running(RACK), site.disabled(), await site.rows()]).toEqual([['db-1'], [], []]);
  expect(lastMail(site)).toContain('db-2 is not running: it did not run before the outage');
  expect(site.subjects()).not.toContain('rack-a is ready to be switched off');
});

it('does not let a host that dies during its starts delay the other, and starts its server after the next boot', async () => {
  const site = await openRackSite();
  await cut(site);
  site.beforeStep(new RegExp(`^start ${serverOf(site, 'db-1').id}`), () => site.switchOff(['hv3']));

  await site.passUntil(on(16, '18:20'));
  expect([site.running(RACK), site.disabled()]).toEqual([['db-2'], ['hv3']]);
  await site.passUntil(on(16, '19:05'));
  expect(site.subjects().at(-1)).toMatch(/^rack-a is back, except hv3/);
  site.switchOn(['hv3']);
  await site.pass(35 * MINUTE_MS);

  expect([site.running(RACK), site.disabled(), await site.rows()]).toEqual([['db-1', 'db-2'], [], []]);
});

it('takes a host back that goes dark after it was enabled, and starts its server again', async () => {
  const site = await openRackSite();
  // A host that went dark on a new kernel would stop that kernel.
  for (const name of RACK) Object.assign(site.world.named(name).boot, { kernel: NEW_KERNEL });
  await cut(site, undefined, ['hv3']);
  await site.passUntil(on(16, '18:20'));
  expect([site.running(RACK), site.disabled()]).toEqual([['db-1'], ['hv4']]);

  site.switchOff(['hv3']);
  site.switchOn(['hv4']);
  await site.pass(25 * MINUTE_MS);
  expect(site.subjects()).not.toContain('rack-a is back');
  site.switchOn(['hv3']);
  await site.pass(35 * MINUTE_MS);

  expect([site.running(RACK), site.disabled(), await site.rows()]).toEqual([['db-1', 'db-2'], [], []]);
});

it('returns the host of a server with a vTPM, and leaves the start to its owner', async () => {
  const site = await openRackSite({ rules: { owners: {} } });
  const server = serverOf(site, 'db-1');
  server.source = { kind: 'image', id: 'tpm', properties: { hw_tpm_version: '2.0' } };
  await cut(site);

  await site.pass(45 * MINUTE_MS);

  const starts = site.world.state.actions.filter((one) => one.server === server.id && one.action === 'start');
  expect([starts, site.running(RACK), site.disabled(), await site.rows()]).toEqual([[], ['db-2'], [], []]);
  expect(lastMail(site)).toContain('only its owner has the secret');
  expect(site.mailsToOwners().findLast(({ text }) => text.includes('db-1'))?.text).toContain(
    'Please start it if it is not running',
  );
  expect(site.subjects().at(-1)).toBe('rack-a is back, except 1 server');
});

it('returns the host of a server that Nova has failed to resume, and names the command that it needs', async () => {
  const site = await openRackSite();
  const server = serverOf(site, 'db-1');
  server.metadata['nightshift:drain'] = 'never';
  await cut(site);
  server.vmState = 'error';

  await site.pass(35 * MINUTE_MS);

  expect([site.running(RACK), site.disabled(), await site.rows()]).toEqual([['db-2'], [], []]);
  expect(site.subjects().at(-1)).toBe('rack-a is back, except 1 server');
  expect(lastMail(site)).toContain(`openstack server reboot --hard ${server.id}`);
});

it('does not call a server running that Nova lists as ACTIVE without its guest', async () => {
  const site = await openRackSite();
  const server = serverOf(site, 'db-1');
  server.metadata['nightshift:drain'] = 'never';
  site.world.state.skipsPowerSync = true;
  await cut(site);

  await site.passUntil(on(16, '19:10'));
  expect([site.running(RACK), site.disabled()]).toEqual([['db-2'], ['hv3']]);
  expect(lastMail(site)).toContain(`openstack server reboot --hard ${server.id}`);

  server.domain!.running = true;
  await site.pass(25 * MINUTE_MS);
  expect([site.disabled(), await site.rows()]).toEqual([[], []]);
});

it('calls an urgent outage ready in its only mail, although the shutdown ends after its start', async () => {
  const site = await openRackSite();

  const dates = { from: '1m', until: '2h', ignoreLimits: true, outsideWindow: true };

  await startDrain('rack-a', { ...dates, reason: 'Smoke', stopServers: true, go: true }, site.asOperator());
  for (let minutes = 0; minutes < 10; minutes += 1) await site.pass(MINUTE_MS);

  expect([site.running(RACK), site.subjects()]).toEqual([[], ['rack-a is ready to be switched off']]);
});

it('stops and starts a server whose name has 255 characters', async () => {
  const site = await openRackSite();
  const server = Object.assign(serverOf(site, 'db-1'), { name: 'x'.repeat(255) });
  await cut(site);
  expect(readdirSync(join(site.stateDir, 'handback'))).toContain(`server-${server.id}.txt`);

  await site.pass(35 * MINUTE_MS);

  expect([site.running(RACK), site.disabled(), site.events('guest died')]).toEqual([
    ['db-2', server.name],
    [],
    [],
  ]);
});

it('moves servers off both hosts at once if parallel allows it', async () => {
  const parallel = { hypervisors: 2, perZone: 2, perRack: 2 };
  const site = await openRackSite({ rules: { parallel } });
  await site.drain();

  await site.passUntil(on(16, '04:00'));

  const [began, moved] = [site.events('migration began'), site.events('moved')];
  expect([began.length, moved.length]).toEqual([2, 2]);
  expect(began[1]!.at).toBeLessThan(moved[0]!.at);
});
