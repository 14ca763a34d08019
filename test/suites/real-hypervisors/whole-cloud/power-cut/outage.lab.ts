/**
 * A machine with two guests is powered off and on in a planned outage. The story needs one further boot of that machine
 * and of each guest. The lab's `outage.lab.ts` has what needs no real guest, such as the return at the planned end.
 */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { cloud, disabled, standing } from '../../../lab/support/cloud.ts';
import type { Site } from '../../../lab/support/daemon-site.ts';
import { waitUntil } from '../../../lab/support/diary.ts';
import { until } from '../../../lab/support/lab.ts';
import { BOB } from '../../../lab/support/owners.ts';
import { openArchive } from '../archive.ts';
import { type Guest, longestSilence, openGuests, TOLERATED_SILENCE_MS } from '../guests.ts';
import {
  commission,
  HV2,
  MACHINES,
  type MachineFacts,
  powerOff,
  powerOn,
  readFacts,
  setUpCloudSite,
} from '../machines.ts';

/** Nobody knows how long an emulated machine takes, so the story ends the outage early. */
const DATES = ['--from', '2m', '--until', '1h'];
const FLAGS = ['--stop-servers', '--ignore-limits', '--outside-window', '--go'];

let archive: Awaited<ReturnType<typeof openArchive>>;
let guests: Awaited<ReturnType<typeof openGuests>>;
let site: Site;
let databases: Guest[];
let whenReady: MachineFacts;
let poweredAt: number;

beforeAll(async () => {
  archive = await openArchive();
  archive.publish('what is installed');
  guests = await openGuests();
  await Promise.all(MACHINES.map(commission));
  databases = await Promise.all(['db1', 'db2'].map((name) => guests.create(BOB, name, HV2)));
  site = await setUpCloudSite({
    'jobs.reboot-hypervisors.schedule': undefined,
    'jobs.drain-hypervisor': { armed: true },
  });
  await site.startDaemon();

  await site.nightshift('drain', HV2, ...DATES, '--reason', 'The power is cut', ...FLAGS);
  await until(async () => expect(await site.stages()).toEqual({ [HV2]: 'ready' }));
  whenReady = await readFacts(HV2);
  await powerOff(HV2);
  await waitUntil(
    `Nova misses ${HV2}`,
    async () => (await cloud.serviceStates([HV2])).get(HV2)?.up === false,
  );

  poweredAt = Date.now();
  powerOn(HV2);
  await site.nightshift('undrain', HV2);
  await until(async () => expect(await site.stages()).toEqual({}));
  await waitUntil('the guests answer again', () =>
    databases.every(({ boots, replies }) => boots.length > 1 && (replies.at(-1) ?? 0) > poweredAt),
  );
  await waitUntil('the owner has heard of the end', () => site.mailsTo(BOB.email).length > 1);
}, 1.5 * HOUR_MS);

afterAll(async () => {
  await site?.close();
  guests?.close();
  archive?.close();
});

it('the guests answer until they shut down in order, and the machine is empty when it is called ready', () => {
  for (const guest of databases) {
    expect(guest.shutdowns).toHaveLength(1);
    expect(longestSilence(guest, guest.shutdowns[0] ?? Number.NaN)).toBeLessThan(TOLERATED_SILENCE_MS);
  }
  expect(whenReady).toMatchObject({ guests: [], boots: 1 });
});

it('the guests run again on their machine, after one boot each', async () => {
  const running = databases.map(({ id }) => id).toSorted();

  expect(await readFacts(HV2)).toMatchObject({ guests: running, boots: 2, installations: 0 });
  expect(await standing()).toEqual({ db1: `ACTIVE on ${HV2}`, db2: `ACTIVE on ${HV2}` });
  expect(databases.map(({ boots }) => boots.length)).toEqual([2, 2]);
});

it('the machine is in service again, nothing is stopped, and the owner has two mails', async () => {
  expect([await disabled(), await site.openBreakers(), site.handback()]).toEqual([{}, [], []]);
  expect(site.mailsTo(BOB.email)).toHaveLength(2);
});
