/**
 * A kernel is published, and the daemon patches both machines on its schedule. It is killed once, while the only guest
 * is migrating. The tests then compare what Nightshift has recorded with the machines and the guest.
 */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { WATCHED_SERVERS } from '../../../../src/modules/hypervisors/tables/watched-servers.ts';
import { disabled, standing } from '../../lab/support/cloud.ts';
import {
  campaignOn,
  campaignsOn,
  delayBetween,
  killDaemon,
  lastRunOn,
  RING_DAYS,
  type Site,
  waitForReports,
} from '../../lab/support/daemon-site.ts';
import { note, waitUntil } from '../../lab/support/diary.ts';
import { ALICE } from '../../lab/support/owners.ts';
import { migrationsOf } from '../support/guests.ts';
import { runAsRoot } from '../support/hosts.ts';
import { type Offer, openArchive } from './archive.ts';
import { type Guest, longestSilence, openGuests, TOLERATED_SILENCE_MS } from './guests.ts';
import {
  commission,
  HV1,
  HV2,
  MACHINES,
  type Machine,
  type MachineFacts,
  readFacts,
  setUpCloudSite,
} from './machines.ts';

/** After the reboot, a housekeeping unit has failed, and a device has a driver that it lacked before. */
const HARMLESS_DIFFERENCES = `
printf '[Service]\\nExecStart=/bin/false\\n[Install]\\nWantedBy=multi-user.target\\n' >/etc/systemd/system/motd-news.service
systemctl enable --no-reload motd-news
echo 0000:00:10.0 >/sys/bus/pci/drivers/virtio-pci/unbind`;

let archive: Awaited<ReturnType<typeof openArchive>>;
let guests: Awaited<ReturnType<typeof openGuests>>;
let site: Site;
let web: Guest;
let offer: Offer;
let machines: Record<Machine, MachineFacts>;
let endedAt: number;

beforeAll(async () => {
  archive = await openArchive();
  archive.publish('what is installed');
  guests = await openGuests();
  await Promise.all(MACHINES.map(commission));
  await runAsRoot(HV2, HARMLESS_DIFFERENCES);
  web = await guests.create(ALICE, 'web', HV1);
  site = await setUpCloudSite();
  offer = archive.publish('a new kernel');
  await site.startDaemon();

  // The empty machine goes first.
  await waitUntil('web is migrating', async () => (await migrationsOf(web.id)).length > 0);
  await killDaemon(site);
  await campaignOn(site, HV1);
  await waitForReports(site, MACHINES);

  endedAt = Date.now();
  machines = { [HV1]: await readFacts(HV1), [HV2]: await readFacts(HV2) };
}, 1.5 * HOUR_MS);

afterAll(async () => {
  await site?.close();
  guests?.close();
  archive?.close();
});

it('each machine runs the kernel after one installation and one reboot, although the daemon was killed', async () => {
  for (const machine of MACHINES) {
    expect(machines[machine]).toMatchObject({ kernel: offer.kernel, installations: 1, boots: 2 });
    expect(await site.show(lastRunOn(site, machine))).toMatchObject({ state: 'succeeded' });
  }
  expect((await site.show(lastRunOn(site, HV1))).claims).toBeGreaterThan(1);
});

it('the second machine waits for the first ring', async () => {
  expect(await delayBetween(site, HV2, HV1)).toBeGreaterThan(RING_DAYS * DAY_MS);
});

it('both machines are in service again, although one has harmless differences', async () => {
  expect(await runAsRoot(HV2, 'systemctl --failed')).toContain('motd-news.service');
  expect(await runAsRoot(HV2, 'cat /sys/bus/pci/devices/0000:00:10.0/uevent')).toContain('DRIVER=');
  expect([await disabled(), site.handback()]).toEqual([{}, []]);
});

it('Nova and libvirt agree that the guest has moved once', async () => {
  expect(await migrationsOf(web.id)).toEqual([`completed to ${HV2}`]);
  expect(await standing()).toEqual({ web: `ACTIVE on ${HV2}` });
  expect([machines[HV1].guests, machines[HV2].guests]).toEqual([[], [web.id]]);
});

it('the guest keeps answering, and its owner gets no mail', () => {
  note(`web was silent for at most ${longestSilence(web, endedAt)} ms`);
  expect(longestSilence(web, endedAt)).toBeLessThan(TOLERATED_SILENCE_MS);
  expect([web.boots.length, web.shutdowns.length]).toEqual([1, 0]);
  expect(site.mailsTo(ALICE.email)).toEqual([]);
});

it('Nightshift has pinged the guest, and has read the heartbeat of its balloon before and after the move', async () => {
  const watched = await waitUntil('the signs of web are judged', async () => {
    const row = await site.row(WATCHED_SERVERS, web.id);
    return row?.signs?.state !== 'awaited' && (row ?? {});
  });

  expect(watched).toMatchObject({
    hasResponded: true,
    signs: { state: 'alive', expected: expect.arrayContaining(['heartbeat']), lacking: [] },
  });
});

it('both machines count as patched, nothing needs attention, and operators get one report of each campaign', async () => {
  expect(await site.hypervisors()).toMatchObject(
    MACHINES.map(() => ({ patched: true, kernel: offer.kernel })),
  );
  expect([await site.needs(), await site.openBreakers()]).toEqual([[], []]);
  expect(site.operatorMails()).toEqual(campaignsOn(site, MACHINES).map(() => 'report'));
});

it('the evidence has the kernel of each machine, and does not date it before it was running', async () => {
  const updates = await site.evidence();
  for (const machine of MACHINES) {
    const rows = updates.filter((row) => row.machine === machine);
    expect(rows).toMatchObject([{ state: 'on-time', version: offer.kernelVersion }]);
    expect(Date.parse(rows[0]?.firstSeen ?? '')).toBeGreaterThan(offer.publishedAt);
    expect(Date.parse(rows[0]?.runningSince ?? '')).toBeGreaterThan(machines[machine].bootedAt);
  }
});
