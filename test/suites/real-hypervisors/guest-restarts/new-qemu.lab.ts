/**
 * A kernel and a QEMU are published, and two guests cannot move. This has only what needs real guests. The lab's
 * `restarts.lab.ts` has the notices and the times.
 */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import { campaignOn, type Site } from '../../lab/support/daemon-site.ts';
import { waitUntil } from '../../lab/support/diary.ts';
import { BOB, createAffinityGroup } from '../../lab/support/owners.ts';
import { type Offer, openArchive } from '../whole-cloud/archive.ts';
import { type Guest, longestSilence, openGuests, TOLERATED_SILENCE_MS } from '../whole-cloud/guests.ts';
import { commission, HV2, MACHINES, readFacts, setUpCloudSite } from '../whole-cloud/machines.ts';

let archive: Awaited<ReturnType<typeof openArchive>>;
let guests: Awaited<ReturnType<typeof openGuests>>;
let site: Site;
let databases: Guest[];
let offer: Offer;

beforeAll(async () => {
  archive = await openArchive();
  archive.publish('what is installed');
  guests = await openGuests();
  await Promise.all(MACHINES.map(commission));
  const group = await createAffinityGroup(BOB);
  databases = await Promise.all(['db1', 'db2'].map((name) => guests.create(BOB, name, HV2, group)));
  site = await setUpCloudSite();
  offer = archive.publish('a new kernel and QEMU');
  await site.startDaemon();

  await waitUntil('the guests have shut down', () =>
    databases.every(({ shutdowns }) => shutdowns.length > 0),
  );
  await campaignOn(site, HV2);
  await waitUntil('the guests have booted again', () => databases.every(({ boots }) => boots.length > 1));
}, 1.5 * HOUR_MS);

afterAll(async () => {
  await site?.close();
  guests?.close();
  archive?.close();
});

it('the guests answer until they shut down, which they do in order and once', () => {
  for (const guest of databases) {
    expect([guest.boots.length, guest.shutdowns.length]).toEqual([2, 1]);
    expect(longestSilence(guest, guest.shutdowns[0] ?? Number.NaN)).toBeLessThan(TOLERATED_SILENCE_MS);
  }
});

it('each machine runs both updates after one installation and one reboot, and no guest runs the old QEMU', async () => {
  const { kernel, qemu } = offer;
  for (const machine of MACHINES) {
    const running = machine === HV2 ? databases.map(({ id }) => id).toSorted() : [];
    const expected = { kernel, qemu, guests: running, guestsOnOldQemu: 0, installations: 1, boots: 2 };
    expect(await readFacts(machine)).toMatchObject(expected);
  }
});

it('the evidence has both updates of each machine, and dates none before it was running', async () => {
  const updates = await site.evidence();
  for (const machine of MACHINES) {
    const { bootedAt } = await readFacts(machine);
    const rows = updates.filter((row) => row.machine === machine);
    expect(rows.map(({ state, version }) => `${state} ${version}`).toSorted()).toEqual(
      [`on-time ${offer.kernelVersion}`, `on-time ${offer.qemu}`].toSorted(),
    );
    for (const { firstSeen = '', runningSince = '' } of rows) {
      expect(Date.parse(firstSeen)).toBeGreaterThan(offer.publishedAt);
      expect(Date.parse(runningSince)).toBeGreaterThan(bootedAt);
    }
  }
});
