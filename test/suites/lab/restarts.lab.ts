/**
 * The daemon patches two hypervisors on its schedule. One server moves twice, and two are restarted in place after a
 * notice. The daemon is killed during a migration and during a boot.
 */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import { newsKey, OWNER_NEWS, OWNER_NOTICES } from '../../../src/modules/hypervisors/tables/owner-notices.ts';
import { WATCHED_SERVERS } from '../../../src/modules/hypervisors/tables/watched-servers.ts';
import { factsOf } from './support/archive.ts';
import {
  cloud,
  complete,
  createServers,
  disabled,
  migrationOf,
  readOnlyAction,
  standing,
} from './support/cloud.ts';
import {
  campaignOn,
  campaignsOn,
  delayBetween,
  killDaemon,
  lastRunOn,
  NOTICE_HOURS,
  RING_DAYS,
  type Site,
  timeOf,
  waitForReports,
} from './support/daemon-site.ts';
import { waitUntil } from './support/diary.ts';
import { fileOf, NEW_KERNEL, setMigrations } from './support/lab.ts';
import { ALICE, BOB, createAffinityGroup } from './support/owners.ts';
import { createWeb, FIRST, PAIR, SECOND, setUpPair } from './support/pair.ts';

let site: Site;
let web: string;
/** They cannot move. */
let databases: string[];
let announcedFor: number;

beforeAll(async () => {
  const pair = await setUpPair();
  ({ site } = pair);
  const database = { on: SECOND, by: BOB, group: await createAffinityGroup(BOB) };
  const servers = await createServers({ db1: database, db2: database });
  databases = Object.values(servers);
  web = await createWeb(FIRST);
  setMigrations({ [web]: 'stuck' });
  writeFileSync(fileOf(SECOND, 'reboot_seconds'), '20\n');
  pair.archive.publish(NEW_KERNEL);
  await site.startDaemon();

  const migration = await migrationOf(web);
  await killDaemon(site);
  setMigrations({});
  await complete(web, migration);
  const notice = await waitUntil(
    'a restart is announced',
    async () => (await site.row(OWNER_NOTICES, servers.db1))?.restart,
  );
  announcedFor = notice.from;
  await waitUntil(`${SECOND} is rebooting`, () => timeOf(site, SECOND, 'reboot', 'done') > 0);
  await killDaemon(site);
  await campaignOn(site, SECOND);
  await waitUntil('the owner has the outcome', () => site.mailsTo(BOB.email).length > 1);
  await waitForReports(site, PAIR);
});
afterAll(() => site?.close());

it('each machine runs the kernel after one installation and one reboot, although the daemon was killed twice', async () => {
  for (const machine of PAIR) {
    expect(factsOf(machine)).toMatchObject({ kernel: NEW_KERNEL, installations: 1, boots: 1 });
    const run = await site.show(lastRunOn(site, machine));
    expect(run.state).toBe('succeeded');
    expect(run.claims).toBeGreaterThan(1);
  }
  expect([await disabled(), site.handback(), await site.needs()]).toEqual([{}, [], []]);
});

it('the second machine waits for the first ring, and operators get one report of each campaign and no alarm', async () => {
  expect(await delayBetween(site, FIRST, SECOND)).toBeGreaterThan(RING_DAYS * DAY_MS);
  expect(site.operatorMails()).toEqual(campaignsOn(site, PAIR).map(() => 'report'));
});

it('the server that can move does so twice, is probed by Nightshift, and its owner gets no mail', async () => {
  expect(await cloud.migrations(web)).toMatchObject(PAIR.map((to) => ({ status: 'completed', to })));
  expect(await site.row(WATCHED_SERVERS, web)).toMatchObject({ hasResponded: true });
  expect(site.mailsTo(ALICE.email)).toEqual([]);
  expect(await standing()).toEqual({
    web: `ACTIVE on ${FIRST}`,
    db1: `ACTIVE on ${SECOND}`,
    db2: `ACTIVE on ${SECOND}`,
  });
});

it('the other servers are stopped once, after one notice and after the announced time', async () => {
  const [notice] = site.mailsTo(BOB.email);
  for (const id of databases) {
    const { requestedAt } = await readOnlyAction(id, 'stop');
    expect(notice?.text).toContain(id);
    expect(requestedAt).toBeGreaterThan(announcedFor);
    expect(requestedAt).toBeGreaterThan((notice?.at ?? Number.NaN) + NOTICE_HOURS * HOUR_MS);
  }
});

it('they are down for at most a minute longer than their shutdown, and the reboot and checks of their host', async () => {
  const rebootMs = timeOf(site, SECOND, 'prove', 'done') - timeOf(site, SECOND, 'reboot', 'begins');
  for (const id of databases) {
    const [stop, start] = [await readOnlyAction(id, 'stop'), await readOnlyAction(id, 'start')];
    expect(start.doneAt - stop.doneAt).toBeLessThanOrEqual(rebootMs + MINUTE_MS);
  }
});

it('their owner hears once when they were down', async () => {
  const [, outcome, ...others] = site.mailsTo(BOB.email);
  expect(others).toEqual([]);
  for (const id of databases) {
    const [stop, start] = [await readOnlyAction(id, 'stop'), await readOnlyAction(id, 'start')];
    const near = (instant: number) => expect.toSatisfy((at: number) => Math.abs(at - instant) < MINUTE_MS);
    expect(outcome?.text).toContain(id);
    expect(await site.row(OWNER_NEWS, newsKey('outcome', id))).toMatchObject({
      entry: { kind: 'running-again', downFrom: near(stop.requestedAt), downUntil: near(start.doneAt) },
    });
  }
});
