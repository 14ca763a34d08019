/** What owners read of a planned outage on the daemon. It begins on Tuesday at 22:00, and hv1 and hv2 are out on Saturday. */
import { expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../../src/common/time/duration.ts';
import { undrain } from '../../../../../src/modules/hypervisors/actions/maintenance.ts';
import { type DrainRequest, startDrain } from '../../../../../src/modules/hypervisors/actions/start-maintenance.ts';
import readOwnerList from '../../../../../src/modules/hypervisors/clients/owner-list.ts';
import { cutPower, powerOn } from '../../../../../src/simulation/cloud/power.ts';
import { newServer, settleOn } from '../../../../../src/simulation/cloud/servers.ts';
import { openDaemonSite } from '../../../../support/campaigns/daemon-site.ts';

const RACK = ['hv1', 'hv2'];
const [STAYS_1, MOVES_1, STAYS_2, MOVES_2] = ['web-hv1-0', 'web-hv1-1', 'web-hv2-0', 'web-hv2-1'] as const;
const january = (time: string): number => Date.parse(`2027-01-${time.replace(' ', 'T')}Z`);

async function openRack(staying: readonly string[] = [STAYS_1, STAYS_2]) {
  const site = await openDaemonSite({
    hosts: 5,
    serversPerHost: 2,
    jobs: {
      'reboot-hypervisors': { window: 'nightly', options: { allow: { stop: true } } },
      'drain-hypervisor': { armed: true },
    },
  });
  const { world } = site;
  for (const id of staying) world.server(id)!.metadata['nightshift:drain'] = 'stop';
  const email = world.state.users.find(({ id }) => id === world.server(STAYS_1)!.userId)!.email!;

  async function drain(name: string, request: Partial<DrainRequest>): Promise<void> {
    await startDrain(name, { reason: 'The power is cut', stopServers: true, go: true, ...request }, site.asOperator(), 'cli');
    await site.pass(15 * MINUTE_MS);
  }

  return {
    site,
    world,
    drain,
    plan: (day = 16) => drain(RACK.join(), { from: `2027-01-${day}T05:00`, until: `2027-01-${day}T18:00` }),
    /** The daemon looks around only on every half hour. */
    async passUntil(time: string): Promise<void> {
      const TURN_MS = 30 * MINUTE_MS;
      while (world.now < january(time)) {
        const next = Math.min(january(time), (Math.floor(world.now / TURN_MS) + 1) * TURN_MS);
        await site.skip(next - world.now - 1);
        await site.pass(1);
      }
    },
    switchOff: (names = RACK) => names.forEach((name) => cutPower(world, world.named(name))),
    switchOn: (names = RACK) => names.forEach((name) => powerOn(world, world.named(name))),
    subjects: () => site.mailsToOwners().map(({ subject }) => subject),
    async page(): Promise<string[]> {
      const { sections } = await readOwnerList(site.engine, email, { now: world.now, zone: 'UTC' });
      return sections.map(({ kind, servers }) => `${kind}: ${servers.map(({ id }) => id).join()}`);
    },
    stopped: () => Object.values(world.state.servers).flatMap(({ id, domain }) => (domain?.running ? [] : id)),
  };
}

const NOTICE = '2 of your servers will be off on Sat 16 Jan 2027';
const END = expect.stringMatching(/^2 of your servers (are running|were started) again$/);

it('sends an owner two mails if nothing changes, even if her hosts return one after the other', async () => {
  const { plan, passUntil, switchOff, switchOn, subjects, page, stopped } = await openRack();
  await plan();
  expect(await page()).toEqual([`outage: ${STAYS_1},${STAYS_2}`]);

  await passUntil('16 05:10');
  expect(stopped()).toEqual([STAYS_1, STAYS_2]);
  expect(await page()).toEqual([`down: ${STAYS_1},${STAYS_2}`]);
  switchOff();
  await passUntil('16 17:45');
  switchOn(['hv1']);
  await passUntil('16 18:15');
  expect(stopped()).toEqual([STAYS_2]);
  switchOn(['hv2']);
  await passUntil('16 21:00');

  expect(stopped()).toEqual([]);
  expect(subjects()).toEqual([NOTICE, END]);
  expect(await page()).toEqual([`running-again: ${STAYS_1},${STAYS_2}`]);
});

it('sends one mail after the daemon was off from the cut until Sunday', async () => {
  const { site, plan, passUntil, switchOff, switchOn, subjects, stopped } = await openRack();
  await plan();
  await passUntil('16 05:00');
  switchOff();
  await site.stayDown(13 * HOUR_MS);
  switchOn();
  await site.stayDown(16 * HOUR_MS);
  await passUntil('17 13:00');

  expect(stopped()).toEqual([]);
  expect(subjects()).toEqual([NOTICE, END]);
});

it('tells owners of the delay an hour after the end, while Nova is away', async () => {
  const { site, world, plan, passUntil, switchOff, switchOn, subjects, stopped } = await openRack();
  await plan();
  await passUntil('16 05:10');
  switchOff();
  world.state.faults.api.push({ service: 'compute', answer: 503 }, { service: 'identity', answer: 503 });
  await passUntil('16 17:45');
  switchOn();
  await passUntil('16 21:00');

  const [, late] = site.mailsToOwners();
  expect(late?.subject).toBe('2 of your servers are still down');
  expect(late!.at - january('16 19:00')).toBeGreaterThanOrEqual(0);
  expect(late!.at - january('16 19:00')).toBeLessThan(10 * MINUTE_MS);
  expect(late!.text).toContain('project ');

  world.state.faults.api.length = 0;
  await passUntil('16 23:00');
  expect(stopped()).toEqual([]);
  expect(subjects()).toEqual([NOTICE, late!.subject, END]);
});

it('tells everybody in time if a migration fails, new servers take the room, and the date moves', async () => {
  const { site, world, plan, passUntil, subjects, stopped } = await openRack([STAYS_1]);
  world.state.faults.migrations[MOVES_1] = 'fail';
  await plan(17);
  expect(subjects()).toEqual([`Your server ${STAYS_1} will be off on Sun 17 Jan 2027`]);

  // This leaves room for two of the three servers that were to move.
  for (const [host, count] of [['hv3', 28], ['hv4', 30], ['hv5', 30]] as const)
    for (let i = 0; i < count; i += 1) {
      const id = `new-${host}-${i}`;
      settleOn(world, newServer(world, { ...world.server(MOVES_2)!, name: id, metadata: {} }, id), host);
    }
  await passUntil('15 04:30');
  const toldInTime = site.mailsToOwners().map(({ text }) => text).join();
  const toOperators = site.mailsToOperators().filter(({ subject }) => subject.includes('cannot leave'));

  await plan(18);
  expect(subjects().at(-1)).toMatch(/^New dates: \d of your servers will be off on Mon 18 Jan 2027/);
  await passUntil('18 04:00');
  expect(stopped()).toEqual([]);
  await passUntil('18 05:00');

  const off = stopped();
  expect(off).toEqual(expect.arrayContaining([STAYS_1, MOVES_1]));
  expect(RACK.flatMap((name) => world.aboard(world.named(name).host).map(({ id }) => id)).toSorted()).toEqual(off);
  expect(off.filter((id) => !toldInTime.includes(id))).toEqual([]);
  expect(off.filter((id) => !toOperators.some(({ text }) => text.includes(id)))).toEqual([STAYS_1]);
  expect(toOperators.length).toBeGreaterThan(1);
});

it('asks the owner of a locked server to shut it down, and tells her when the outage is called off', async () => {
  const { site, world, plan, subjects, page } = await openRack([]);
  world.server(STAYS_1)!.locked = true;
  await plan();
  expect(site.mailsToOwners()[0]?.text).toContain('Please shut down yourself');

  await undrain(RACK.join(), {}, site.asOperator());
  await site.pass(15 * MINUTE_MS);

  expect(subjects().slice(1)).toEqual([`The maintenance for your server ${STAYS_1} is called off`]);
  expect(await page()).toEqual([`outage-over: ${STAYS_1}`]);
});

it('names the end in the notice of a drain without a date, and says when it has passed', async () => {
  const { site, drain, passUntil, switchOff, switchOn, subjects, page, stopped } = await openRack();
  const request = { until: '2027-01-15T18:00', outsideWindow: true };
  await drain('hv1', request);
  expect(site.mailsToOwners()[0]?.text.replaceAll('\n', ' ')).toContain('until about Fri 15 Jan 2027 18:00');

  await passUntil('15 08:00');
  await drain('hv1', request);
  expect(stopped()).toEqual([STAYS_1]);
  expect(await page()).toEqual([`down: ${STAYS_1}`]);
  switchOff(['hv1']);
  await passUntil('15 20:00');
  switchOn(['hv1']);
  await passUntil('15 20:30');
  await undrain('hv1', {}, site.asOperator());
  await passUntil('15 23:00');

  expect(subjects()).toEqual([
    `Your server ${STAYS_1} will be shut down on Thu 14 Jan 2027 or later`,
    `Your server ${STAYS_1} is still down`,
    expect.stringMatching(/(is running|was started) again$/),
  ]);
});
