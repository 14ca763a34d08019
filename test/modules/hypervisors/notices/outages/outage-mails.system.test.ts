/** What the owner of a rack's servers reads of a planned outage, on the daemon. */

import { expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../../src/common/time/duration.ts';
import readOwnerList from '../../../../../src/modules/hypervisors/clients/owner-list.ts';
import {
  NOTICE_RECEIPTS,
  OWNER_NOTICES,
} from '../../../../../src/modules/hypervisors/tables/owner-notices.ts';
import { ADDRESSES } from '../../../../../src/modules/openstack/owners/delivery-problems.ts';
import { newServer, settleOn } from '../../../../../src/simulation/cloud/servers.ts';
import { actAsOwner } from '../../../../support/campaigns/owner-actions.ts';
import { on, openRackSite, RACK } from '../../../../support/campaigns/rack-site.ts';

async function openRack(rules = {}, relay?: () => void) {
  const site = await openRackSite({ rules: { owners: {}, ...rules }, relay });
  const { world } = site;
  const email = world.state.users.find(({ id }) => id === world.server('db-1')!.userId)!.email!;
  return Object.assign(site, {
    email,
    ownersSubjects: () => site.mailsToOwners().map(({ subject }) => subject),
    async page(): Promise<string[]> {
      const { sections } = await readOwnerList(site.engine, email, { now: world.now, zone: 'UTC' });
      return sections.map(({ kind, servers }) => `${kind}: ${servers.map(({ id }) => id).join()}`);
    },
  });
}

const NOTICE = '2 of your servers will be off on Sat 16 Jan 2027';
const END = '2 of your servers are running again';

it('sends an owner two mails if nothing changes, even if her hosts return one after the other', async () => {
  const site = await openRack();
  await site.drain();
  await site.passUntil(on(16, '04:00'));
  expect(await site.page()).toEqual(['outage: db-1,db-2']);

  await site.passUntil(on(16, '05:10'));
  expect(await site.page()).toEqual(['down: db-1,db-2']);
  site.switchOff();
  await site.passUntil(on(16, '17:45'));
  site.switchOn(['hv3']);
  await site.passUntil(on(16, '18:15'));
  expect(site.running(RACK)).toEqual(['db-1']);
  site.switchOn(['hv4']);
  await site.pass(HOUR_MS);

  expect(site.ownersSubjects()).toEqual([NOTICE, END]);
  expect(site.mailsToOwners()[1]?.text).toContain('The reason for the outage: The power is cut.');
  expect(await site.page()).toEqual(['running-again: db-1,db-2']);
});

it('shows an owner both outages of her server', async () => {
  const site = await openRack();
  await site.drain();
  await site.drain('hv4', { from: '2027-01-23T05:00', until: '2027-01-23T18:00' });
  await site.pass(10 * MINUTE_MS);

  expect(await site.page()).toEqual(['outage: db-1,db-2', 'outage: db-2']);
});

it('sends one mail after the daemon was off from the cut until Sunday', async () => {
  const site = await openRack();
  await site.drain();
  await site.passUntil(on(16, '05:00'));
  site.switchOff();
  await site.stayDown(13 * HOUR_MS);
  site.switchOn();
  await site.stayDown(16 * HOUR_MS);
  await site.pass(HOUR_MS);

  expect(site.running(RACK)).toEqual(['db-1', 'db-2']);
  expect(site.ownersSubjects()).toEqual([NOTICE, END]);
});

it('tells owners of the delay an hour after the end, while Nova is away', async () => {
  const site = await openRack();
  const { api } = site.world.state.faults;
  await site.drain();
  await site.passUntil(on(16, '05:10'));
  site.switchOff();
  api.push({ service: 'compute', answer: 503 }, { service: 'identity', answer: 503 });
  await site.passUntil(on(16, '17:45'));
  site.switchOn();
  await site.passUntil(on(16, '21:00'));

  const [, late] = site.mailsToOwners();
  expect(late?.subject).toBe('2 of your servers are still down');
  expect(late!.at).toBeGreaterThanOrEqual(on(16, '19:00'));
  expect(late!.at).toBeLessThan(on(16, '19:10'));
  expect(late!.text).toContain('project ');

  api.length = 0;
  await site.pass(HOUR_MS);
  expect(site.ownersSubjects()).toEqual([NOTICE, late!.subject, END]);
});

it('tells everybody in time if new servers take the room, a migration fails, and the date moves', async () => {
  const site = await openRack();
  const { world } = site;
  const plan = (day: number) =>
    site.drain('rack-a', { from: `2027-01-${day}T05:00`, until: `2027-01-${day}T18:00` });
  await plan(17);
  settleOn(world, newServer(world, { ...world.server('web-1')!, name: 'new' }, 'new'), 'hv1');
  Object.assign(world.state.faults.migrations, { 'web-1': 'fail', 'web-2': 'fail' });

  await site.passUntil(on(15, '04:30'));
  const toOwners = site.mailsToOwners().map(({ text }) => text);
  expect(['db-1', 'db-2', 'web-1', 'web-2'].filter((id) => !toOwners.join().includes(id))).toEqual([]);
  await site.passUntil(on(16, '12:00'));
  const toOperators = site.mailsToOperators().filter(({ subject }) => subject.includes('cannot leave'));
  expect(['web-1', 'web-2'].filter((id) => !toOperators.some(({ text }) => text.includes(id)))).toEqual([]);

  // This is less than a notice period ahead, so only the earlier mails allow the stops.
  await plan(18);
  await site.passUntil(on(18, '04:00'));
  expect(site.ownersSubjects().at(-1)).toBe('New dates: 4 of your servers will be off on Mon 18 Jan 2027');
  expect(site.running(RACK)).toHaveLength(4);
  await site.passUntil(on(18, '05:10'));

  expect(site.running(RACK)).toEqual([]);
  expect(site.subjects().at(-1)).toBe('rack-a is ready to be switched off');
});

it('says that servers are running again when the outage is put off after their shutdown', async () => {
  const site = await openRack();
  await site.drain();
  await site.passUntil(on(16, '05:10'));

  await site.drain('rack-a', { from: '2027-01-23T05:00', until: '2027-01-23T18:00' });
  await site.pass(20 * MINUTE_MS);

  const [, ...news] = site.mailsToOwners();
  expect(site.running(RACK)).toEqual(['db-1', 'db-2']);
  expect(news.map(({ text }) => text)).toEqual([
    expect.stringMatching(/^(?=.*Running again\s+db-1[^\n]*\s+db-2)(?=.*Off from Sat 23 Jan)/s),
  ]);
});

it('stops no server whose notice has come back', async () => {
  const site = await openRack();
  await site.drain();
  await site.passUntil(on(16, '04:00'));
  const [to = ''] = site.mailsToOwners()[0]!.to;
  const since = new Date(site.world.now).toISOString();
  const value = { state: 'bounced', since, why: 'no such user', source: 'bounce' } as const;
  await site.engine.control.setRow(
    { table: ADDRESSES, key: to, value },
    { by: 'kim', why: 'it has bounced' },
  );
  await site.passUntil(on(16, '05:10'));

  expect(site.running(RACK)).toEqual(['db-1', 'db-2']);
  expect(site.subjects()).toContain('rack-a is not ready to be switched off');
});

/** The outage is planned while the relay is down. */
async function openRackWithoutRelay() {
  let isDown = true;
  const site = await openRack({}, () => {
    if (isDown) throw Object.assign(new Error('421 4.3.2 Not available'), { retryable: true, forAll: true });
  });
  await site.drain();
  return Object.assign(site, {
    /** The outbox pauses in real time, so the pause is ended here. */
    async repairRelay(): Promise<void> {
      isDown = false;
      const redis = site.redis.connect();
      await redis.del('{nightshift}:outbox:closed').finally(() => redis.disconnect());
    },
  });
}

it('sends a second notice in place of one that has outlasted its date, and stops nothing without one', async () => {
  const site = await openRackWithoutRelay();
  await site.passUntil(on(16, '04:40'));

  await site.repairRelay();
  await site.pass(HOUR_MS);

  expect(site.mailsToOwners().map(({ text }) => text)).toEqual([
    expect.stringContaining('Please shut down yourself'),
  ]);
  expect(site.running(RACK)).toEqual(['db-1', 'db-2']);
});

it('counts the notice period from the mail with the new date, if the first one is outdated when the relay returns', async () => {
  const site = await openRackWithoutRelay();
  await site.drain('rack-a', { from: '2027-01-19T05:00', until: '2027-01-19T18:00' });
  await site.passUntil(on(16, '12:00'));

  await site.repairRelay();
  await site.pass(HOUR_MS / 3);
  await site.passUntil(on(19, '05:10'));

  expect(site.ownersSubjects()).toEqual([expect.stringContaining('will be off on Tue 19 Jan 2027')]);
  expect(site.running(RACK)).toEqual([]);
});

it('asks the owner of a locked server to shut it down, and tells her when the outage is called off', async () => {
  const site = await openRack();
  site.world.server('db-1')!.locked = true;
  await site.drain();
  await site.pass(10 * MINUTE_MS);
  expect(site.mailsToOwners()[0]?.text).toContain('Please shut down yourself');

  await site.undrain();

  expect(site.ownersSubjects()).toEqual([
    NOTICE,
    'The maintenance for 2 of your servers on Sat 16 Jan 2027 is called off',
  ]);
  expect(site.mailsToOwners()[1]?.text.replaceAll(/\s+/g, ' ')).toContain(
    'announced for Sat 16 Jan 2027 ("The power is cut")',
  );
  expect(await site.page()).toEqual(['outage-over: db-1,db-2']);
});

it('names the end in the notice of a drain without a date, and says when it has passed', async () => {
  const site = await openRack({ allow: { stop: true } });
  site.world.server('db-2')!.metadata['nightshift:drain'] = 'stop';
  const request = { from: undefined, until: '2027-01-15T18:00', outsideWindow: true };
  await site.drain('hv4', request);
  expect(site.mailsToOwners()[0]?.text.replaceAll('\n', ' ')).toContain('until about Fri 15 Jan 2027 18:00');

  await site.passUntil(on(15, '08:00'));
  await site.drain('hv4', request);
  await site.pass(20 * MINUTE_MS);
  expect(await site.page()).toEqual(['down: db-2']);
  site.switchOff(['hv4']);
  await site.passUntil(on(15, '20:00'));
  site.switchOn(['hv4']);
  await site.pass(20 * MINUTE_MS);
  await site.undrain('hv4');
  await site.pass(HOUR_MS);

  expect(site.ownersSubjects()).toEqual([
    'Your server db-2 will be shut down on Thu 14 Jan 2027 or later',
    'Your server db-2 is still down',
    'Your server db-2 is running again',
  ]);
});

it('takes back an announced restart whose notice the shutdown has used up, unless it was postponed before', async () => {
  const site = await openRack();
  const { control } = site.engine;
  const [at, kim] = [site.world.now, { by: 'kim', why: 'a test' }];
  await control.setRow(
    { table: NOTICE_RECEIPTS, key: 'mail', value: { state: 'accepted', postedAt: at, at } },
    kim,
  );
  for (const [id, hypervisor, day] of [
    ['db-1', 'hv3', 17],
    ['db-2', 'hv4', 13],
  ] as const) {
    const nights = { from: on(day, '22:30'), until: on(day + 2, '04:00') };
    const entry = { kind: 'restart', cause: 'device', server: { id, name: id }, ...nights } as const;
    const mail = { email: site.email, by: 'user', at, run: 'campaign', receipt: 'mail', entry } as const;
    const value = {
      ...mail,
      work: { kind: 'reboot', hypervisor },
      restart: { hypervisor, receipt: 'mail', ...nights },
    } as const;
    await control.setRow({ table: OWNER_NOTICES, key: id, value }, kim);
  }

  await site.drain();
  await site.passUntil(on(16, '05:10'));

  expect(site.ownersSubjects()).toEqual([
    NOTICE,
    'The restart of your server db-2 is postponed',
    'Your server db-1 has been shut down for maintenance',
  ]);
  expect(site.mailsToOwners()[2]?.text.replaceAll(/\s+/g, ' ')).toContain(
    'announced for Sun 17 Jan 2027 22:30',
  );
  expect([(await control.rows(OWNER_NOTICES)).size, await site.page()]).toEqual([0, ['down: db-1,db-2']]);
});

it('does not ask for the shutdown of a server whose host has died before the outage', async () => {
  const site = await openRack();
  await site.drain();
  site.switchOff(['hv4']);

  await site.passUntil(site.world.now + 26 * HOUR_MS);

  const [owner, operators] = [site.mailsToOwners(), site.mailsToOperators()].map((mails) =>
    mails.map(({ text }) => text.replaceAll(/\s+/g, ' ')).join(' '),
  );
  expect(owner).toContain('may already be down');
  expect(operators).toContain('If the hypervisor is dead, power it off and evacuate them.');
  expect(`${owner} ${operators}`).not.toMatch(/shut down yourself|will crash,|Unless somebody stops/);
});

it('ends the downtime of a server when its owner starts it, and names no time in the past', async () => {
  const site = await openRack();
  await site.drain();
  const movedAt = site.world.now;
  const from = new Date(movedAt + 15 * 60_000).toISOString();
  const until = new Date(movedAt + 3 * HOUR_MS).toISOString();
  await site.drain('rack-a', { from, until, ignoreLimits: true, outsideWindow: true });
  await site.passUntil(movedAt + 30 * 60_000);
  const [, hour, minute] = /Off from \w+ \d+ Jan 2027 (\d+):(\d+)/.exec(site.mailsToOwners()[1]!.text)!;
  expect(`${hour}:${minute}` >= new Date(movedAt).toISOString().slice(11, 16)).toBe(true);

  actAsOwner(site.world, site.servers().find(({ name }) => name === 'db-1')!.id, 'start');
  await site.passUntil(movedAt + 4 * HOUR_MS);

  const last = site.mailsToOwners().at(-1)!.text.replaceAll(/\s+/g, ' ');
  expect(last).toMatch(/db-1[^:]*: It was down for [23]\d minutes/);
});
