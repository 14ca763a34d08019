/** Hosts die, the power fails again and servers do not start in a planned outage, on the real daemon in simulated time. */
import { expect, it } from 'vitest';
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { powerOff } from '../../../../src/simulation/cloud/power.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';
import { on, openRackSite, RACK } from '../../../support/campaigns/rack-site.ts';

type Site = Awaited<ReturnType<typeof openRackSite>>;

const serverOf = (site: Site, wanted: string) => site.servers().find(({ name }) => name === wanted)!;
const lastMail = (site: Site) => site.mailsToOperators().at(-1)!.text.replaceAll(/\s+/g, ' ');

/** Plays the outage until the hosts have been switched on again. */
async function cut(site: Site, switchOff = () => site.switchOff()): Promise<void> {
  await site.drain();
  await site.passUntil(on(16, '05:05'));
  switchOff();
  await site.passUntil(on(16, '17:50'));
  site.switchOn();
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
