/** A warning about a deadline comes when an operator should act, and no sooner. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import {
  installNetwork,
  networkAgents,
  startNetworkAgent,
} from '../../../../../src/simulation/cloud/api/network-agents.ts';
import { confirm } from '../../../../../src/simulation/cloud/cold-migration.ts';
import { leaveResizeUnconfirmed } from '../../../../../src/simulation/cloud/untidy.ts';
import { openDaemonSite } from '../../../../support/campaigns/daemon-site.ts';
import { STARTER_OPTIONS } from '../../../../support/starter-options.ts';

const KERNEL = '6.1.0-30-amd64';
const NEXT_KERNEL = '6.1.0-31-amd64';

/** The daemon looks at the deadlines at 08:00. */
async function passUntilMorningOf(
  site: Awaited<ReturnType<typeof openDaemonSite>>,
  day: number,
): Promise<void> {
  for (let today = new Date(site.world.now).getUTCDate() + 1; today <= day; today += 1) {
    await site.skip(Date.UTC(2027, 0, today, 8) - site.world.now);
    await site.pass(HOUR_MS / 3);
  }
}

/** The first campaign is on Tuesday 12 January. */
async function openSite(patchWithin: string) {
  const options = {
    ...STARTER_OPTIONS,
    pollMs: 30_000,
    rings: ['all'],
    owners: { ask: true, otherwise: 'restart' },
  };
  const campaign = { armed: true, window: 'nightly', schedule: '30 22 * * mon-thu', options };
  const site = await openDaemonSite({ hosts: 3, jobs: { 'reboot-hypervisors': campaign } });
  await site.reload({ patchWithin });
  function offer(kernel: string): void {
    for (const host of Object.values(site.world.state.hypervisors))
      host.packages = { ...host.packages, mirror: { kernel } };
  }
  offer(KERNEL);
  return Object.assign(site, {
    offer,
    passUntilMorningOf: (day: number) => passUntilMorningOf(site, day),
    warnings: () => site.mailsToOperators().filter(({ subject }) => /(will|may) miss|overdue/.test(subject)),
  });
}

it('waits for the owner of an unconfirmed resize, and warns while an operator can still meet the deadline', async () => {
  const site = await openSite('11d');
  const { world } = site;
  const server = world.server('web-hv1-0')!;
  leaveResizeUnconfirmed(world, server, 'hv1');

  await site.passUntilMorningOf(16);

  expect(site.mailsToOwners()).toMatchObject([{ subject: expect.stringContaining('by Sat 16 Jan') }]);
  expect(site.warnings()).toEqual([]);
  const { needs, facts } = await site.status();
  expect(needs).toEqual([]);
  expect(facts[0]?.text).toContain(
    'hv1 is waiting for owners. If that lasts, it will be late after Sat 23 Jan.',
  );

  await site.passUntilMorningOf(17);

  const [warning, ...more] = site.warnings();
  expect([warning?.subject, more]).toEqual([
    '[nightshift] Security updates will miss the Sat 23 Jan deadline',
    [],
  ]);
  expect(warning?.text).toMatch(
    /^Action needed\. The deadline of Sat 23 Jan will be missed for hv1\sunless\ssomebody acts\.\n/,
  );
  expect(warning?.text).toContain('openstack server resize confirm web-hv1-0');
  expect(warning?.text.match(/will be missed/g)).toHaveLength(1);
  expect((await site.status()).needs).toMatchObject([{ command: 'nightshift why hv1' }]);

  confirm(world, world.state.migrations.find((migration) => migration.server === server.id)!);
  await site.passUntilMorningOf(19);

  expect(world.named('hv1').boot.kernel).toBe(KERNEL);
});

it('asks for no action while a hypervisor has time to wait for a GPU server to end, like status', async () => {
  const campaign = {
    armed: true,
    window: 'nightly',
    schedule: '30 22 * * *',
    options: { rings: [], pollMs: 30_000, owners: { otherwise: 'wait' } },
  };
  const site = await openDaemonSite({
    hosts: 3,
    gpuNodes: ['hv1'],
    jobs: { 'reboot-hypervisors': campaign },
    more: { patchWithin: '14d' },
  });

  await site.pass(2 * HOUR_MS);

  expect((await site.status()).needs).toEqual([]);
  const [warning, ...more] = site.mailsToOperators();
  expect([warning?.subject, more]).toEqual([expect.stringContaining('may miss'), []]);
  expect(warning?.text).toMatch(/^There is nothing to do yet\. hv1 is waiting for 1 server to end\./);
  expect(warning?.text).not.toMatch(/needs attention/i);
});

/** The restart is announced for Thursday 14 January, and the server is locked as that work begins. */
async function lockAtLastMoment(patchWithin: string) {
  const options = { rings: [], pollMs: 30_000, owners: { ask: true, otherwise: 'restart' } };
  const campaign = { armed: true, window: 'nightly', schedule: '30 22 * * *', options };
  const site = await openDaemonSite({
    hosts: 2,
    gpuNodes: ['hv1'],
    jobs: { 'reboot-hypervisors': campaign },
    more: { patchWithin },
  });
  const server = site.world.server('web-hv1-0')!;
  // The simulator has planned the end of the server.
  site.world.forget(server.id);
  await passUntilMorningOf(site, 14);
  site.onEvent('cordoned', () => Object.assign(server, { locked: true }));
  await passUntilMorningOf(site, 15);
  return Object.assign(site, { server });
}

it('keeps the notice of a server that is locked at the last moment, if a new one would miss the deadline', async () => {
  const site = await lockAtLastMoment('5d');
  expect(site.mailsToOwners().at(-1)?.text).toContain('Restart postponed until Sat 16 Jan');

  await passUntilMorningOf(site, 16);
  site.server.locked = false;
  await passUntilMorningOf(site, 17);

  expect(site.patched()).toEqual(['hv1', 'hv2']);
});

it('withdraws that notice if there is time for a new one', async () => {
  const site = await lockAtLastMoment('14d');

  expect(site.mailsToOwners().at(-1)?.text).toContain('We will send you a new date');
});

it('does not take a GPU server that has to be unlocked for one that will end by itself', async () => {
  const site = await lockAtLastMoment('5d');

  await passUntilMorningOf(site, 16);

  expect(site.mailsToOwners().at(-1)?.text).toContain('Please unlock');
  const warnings = site.mailsToOperators().filter(({ subject }) => subject.includes(' miss '));
  expect(warnings).not.toEqual([]);
  for (const { text } of warnings) expect(text).toMatch(/^Action needed\..*openstack server unlock/s);
  expect((await site.status()).facts[0]?.text).toContain('will be missed for hv1 unless somebody acts');
});

it('sends no warning when a repaired hypervisor is resumed after its deadline, and the next night patches it', async () => {
  const site = await openSite('3d');
  const { world } = site;
  installNetwork(world, 'OVN');
  world.state.faults.reboots.hv3 = 'no network agent';
  await site.passUntilMorningOf(13);
  site.offer(NEXT_KERNEL);
  await site.passUntilMorningOf(18);
  const { length } = site.warnings();

  delete world.state.faults.reboots.hv3;
  startNetworkAgent(world, networkAgents(world.named('hv3'))[0]!);
  await site.engine.control.resume('reboot-hypervisors~20270112T223000Z~hv3', { by: 'kim', why: 'repaired' });
  await site.pass(HOUR_MS);

  expect(site.disabled()).toEqual([]);
  expect((await site.status()).facts[0]?.text).toContain('1 is overdue');
  await site.passUntilMorningOf(19);
  expect([world.named('hv3').boot.kernel, site.warnings().slice(length)]).toEqual([NEXT_KERNEL, []]);
});
