/**
 * Three stories of a site with two hypervisors. Each is played once, and its tests then compare what Nightshift has said
 * with the machines and the guests. Each story begins where the previous one has ended.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { HypervisorStatus } from '../../../../src/modules/hypervisors/outlook/fleet/hypervisor-status.ts';
import type { RuleEvidence } from '../../../../src/modules/hypervisors/outlook/standing-rule/rule-evidence.ts';
import { cloud, disabled, standing } from '../../lab/support/cloud.ts';
import { CLAIMS, flatText } from '../../promises/wording.ts';
import {
  campaignOn,
  lastRunOn,
  NOTICE_HOURS,
  nextCampaign,
  OPERATORS,
  RING_DAYS,
  type Run,
  type Site,
  setUpSite,
} from '../support/daemon-site.ts';
import { note, waitUntil } from '../support/diary.ts';
import { migrationsOf } from '../support/guests.ts';
import { runAsRoot } from '../support/hosts.ts';
import { ALICE, BOB, createAffinityGroup } from '../support/tenants.ts';
import { type Offer, openArchive } from './archive.ts';
import { type Guest, longestSilence, openGuests, readActions } from './guests.ts';
import {
  commission,
  cutManagementNetwork,
  HV1,
  HV2,
  hang,
  MACHINES,
  type Machine,
  type MachineFacts,
  readFacts,
} from './machines.ts';

const STORY_MS = 90 * MINUTE_MS;
/** The default of `monitor.abortAfterSeconds`. */
const TOLERATED_SILENCE_MS = 10_000;
/** After the reboot, a housekeeping unit has failed, and a device has a driver that it lacked before. */
const HARMLESS_DIFFERENCES = `
printf '[Service]\\nExecStart=/bin/false\\n[Install]\\nWantedBy=multi-user.target\\n' >/etc/systemd/system/motd-news.service
systemctl enable --no-reload motd-news
echo 0000:00:10.0 >/sys/bus/pci/drivers/virtio-pci/unbind`;

let archive: Awaited<ReturnType<typeof openArchive>>;
let guests: Awaited<ReturnType<typeof openGuests>>;
let site: Site;
/** It starts on hv1, and can move. */
let web: Guest;
/** They are on hv2, and cannot move. */
let databases: Guest[];

beforeAll(async () => {
  archive = await openArchive();
  archive.publish('what is installed');
  guests = await openGuests();
  await Promise.all(MACHINES.map(commission));
  await runAsRoot(HV2, HARMLESS_DIFFERENCES);
  const group = await createAffinityGroup(BOB);
  [web, ...databases] = await Promise.all([
    guests.create(ALICE, 'web', HV1),
    guests.create(BOB, 'db1', HV2, group),
    guests.create(BOB, 'db2', HV2, group),
  ]);
  site = await setUpSite({
    machines: MACHINES,
    monitor: 'net1',
    hasNeutron: false,
    // The first ring of `init` has two hypervisors, which would be the whole cloud.
    edits: { 'jobs.reboot-hypervisors.options.rings': [{ hypervisors: 1 }, 'all'] },
  });
  await site.startDaemon();
  await nextCampaign(site);
}, STORY_MS);

afterAll(async () => {
  await site?.close();
  guests?.close();
  archive?.close();
});

describe('a new kernel and a new QEMU appear in the archive', () => {
  let offer: Offer;
  let machines: Record<Machine, MachineFacts>;
  let status: string;
  let endedAt: number;

  beforeAll(async () => {
    offer = archive.publish('a new kernel and QEMU');

    await waitUntil('web is migrating', async () => (await migrationsOf(web.id))[0]?.startsWith('running'));
    await killDaemon();
    await waitUntil('hv2 is asked to reboot', () => timeOf(HV2, 'Rebooting.'));
    await waitUntil('hv2 is down', () =>
      runAsRoot(HV2, 'true').then(
        () => false,
        () => true,
      ),
    );
    await killDaemon();
    await campaignOn(site, HV2);
    await waitUntil('the report has arrived', () =>
      site.mailsTo(OPERATORS).some((mail) => /hv2\S+ (is|are) back in service/.test(flatText(mail))),
    );

    endedAt = Date.now();
    status = await site.nightshift('status');
    machines = { [HV1]: await readFacts(HV1), [HV2]: await readFacts(HV2) };
  }, STORY_MS);

  it('each machine runs both after one installation and one reboot, although the daemon was killed twice', async () => {
    const { kernel, qemu } = offer;
    for (const machine of MACHINES) {
      expect(machines[machine]).toMatchObject({
        kernel,
        qemu,
        guestsOnOldQemu: 0,
        installations: 1,
        boots: 2,
      });
      const run = await site.get<Run>(`/runs/${lastRunOn(site, machine)}`);
      expect(run.state).toBe('succeeded');
      expect(run.claims).toBeGreaterThan(1);
    }
  });

  it('both machines are in service again, although one has harmless differences', async () => {
    expect(await runAsRoot(HV2, 'systemctl --failed')).toContain('motd-news.service');
    expect(await runAsRoot(HV2, 'cat /sys/bus/pci/devices/0000:00:10.0/uevent')).toContain('DRIVER=');
    expect(await disabled()).toEqual({});
    expect(site.handback()).toEqual([]);
  });

  it('Nova and libvirt agree on where the servers run', async () => {
    expect(await standing()).toEqual({
      web: `ACTIVE on ${HV1}`,
      db1: `ACTIVE on ${HV2}`,
      db2: `ACTIVE on ${HV2}`,
    });
    expect(machines[HV1].guests).toEqual([web.id]);
    expect(machines[HV2].guests).toEqual(databases.map(({ id }) => id).toSorted());
  });

  it('the second machine waits for the first ring', async () => {
    expect(await delayAfter(HV1, HV2)).toBeGreaterThan(RING_DAYS * DAY_MS);
  });

  it('status says that both are patched, and that nothing needs attention', () => {
    expect(CLAIMS.patchedCount.exec(status)?.slice(1)).toEqual(['2', '2']);
    expect(status).toMatch(CLAIMS.allIsWell);
  });

  it('the evidence has both updates of each machine, and dates none before it was running', async () => {
    const { updates } = await site.get<RuleEvidence>('/security-updates/evidence');
    note(JSON.stringify(updates));
    for (const machine of MACHINES) {
      const rows = updates.filter((row) => row.machine === machine);
      expect(rows.map(({ state, version }) => `${state} ${version}`).toSorted()).toEqual(
        [`on-time ${offer.kernelVersion}`, `on-time ${offer.qemu}`].toSorted(),
      );
      for (const { firstSeen = '', runningSince = '' } of rows) {
        expect(Date.parse(firstSeen)).toBeGreaterThan(offer.publishedAt);
        expect(Date.parse(runningSince)).toBeGreaterThan(machines[machine].bootedAt);
      }
    }
  });

  it('operators get one report of both reboots, and no alarm', () => {
    const mails = site.mailsTo(OPERATORS);
    // A campaign outlasts several starts of this short schedule, and operators are told of that.
    const reports = mails.filter(({ subject }) => !subject.includes('is skipping scheduled runs'));
    // The campaign waits for a ring that ends in its night, so one report covers both.
    expect(reports.map(flatText)).toEqual([
      expect.stringMatching(
        / 2 hypervisors rebooted.* 2 of 2 hypervisors are patched.* hv1\S+ and hv2\S+ are back in service/,
      ),
    ]);
    for (const mail of mails) {
      expect(flatText(mail)).not.toMatch(/needs? attention|cancel/i);
      expect(flatText(mail)).not.toMatch(CLAIMS.deadlineInDanger);
      expect(flatText(mail)).not.toMatch(CLAIMS.harm);
    }
  });

  it('the server that can move is pinged by Nightshift, keeps answering, and its owner gets no mail', async () => {
    expect(await migrationsOf(web.id)).toEqual([
      'completed to hv2.lab.example',
      'completed to hv1.lab.example',
    ]);
    for (const machine of MACHINES) {
      const probe = site
        .logOf(lastRunOn(site, machine))
        .findLast(({ step }) => step?.startsWith('probe before'));
      expect(probe?.message).toBe('done');
    }
    expect([web.boots.length, web.shutdowns.length]).toEqual([1, 0]);
    note(`web was silent for at most ${longestSilence(web, endedAt)} ms`);
    expect(longestSilence(web, endedAt)).toBeLessThan(TOLERATED_SILENCE_MS);
    expect(site.mailsTo(ALICE.email)).toEqual([]);
  });

  it('the other servers shut down in order and once, after the announced time', async () => {
    const [notice] = site.mailsTo(BOB.email);
    expect(notice?.subject).toMatch(/^2 of your servers will be restarted/);
    const [announced = Number.NaN] = instantsIn(notice && flatText(notice));
    for (const guest of databases) {
      await waitUntil(`${guest.name} has booted again`, () => guest.boots.length > 1);
      const [shutdown = Number.NaN] = guest.shutdowns;
      expect([guest.boots.length, guest.shutdowns.length]).toEqual([2, 1]);
      expect(shutdown).toBeGreaterThan(announced);
      expect(shutdown).toBeGreaterThan((notice?.at ?? Number.NaN) + NOTICE_HOURS * HOUR_MS);
      expect(longestSilence(guest, shutdown)).toBeLessThan(TOLERATED_SILENCE_MS);
    }
  });

  it('they are down for at most a minute longer than their shutdown, and the reboot and checks of their host', async () => {
    // From the last checks before the reboot until the host has passed those after it.
    const began = timeOf(HV2, 'begins', `reboot ${HV2}`) ?? Number.NaN;
    const rebootMs = (timeOf(HV2, 'done', `prove ${HV2}`) ?? Number.NaN) - began;
    for (const guest of databases) {
      const { stop, start } = await readRestart(guest);
      const shutdownMs = stop.doneAt - stop.requestedAt;
      // It counts as running once Nova has started it, because its own boot takes minutes under double emulation.
      const downMs = start.doneAt - stop.requestedAt;
      const bootMs = (guest.boots[1] ?? Number.NaN) - start.doneAt;
      note(`${guest.name}: ${JSON.stringify({ downMs, shutdownMs, rebootMs, bootMs })}`);
      expect.soft(downMs).toBeLessThanOrEqual(shutdownMs + rebootMs + MINUTE_MS);
    }
  });

  it('their owner hears when they were down', async () => {
    const [, outcome, ...others] = site.mailsTo(BOB.email);
    expect([outcome?.subject, others]).toEqual(['2 of your servers are running again', []]);
    for (const guest of databases) {
      const { stop, start } = await readRestart(guest);
      const [from = 0, until = 0] = instantsIn(outcome && flatText(outcome).split(`${guest.name} (`)[1]);
      // The mail leaves out the seconds.
      expect(Math.abs(from - stop.requestedAt)).toBeLessThan(2 * MINUTE_MS);
      expect(Math.abs(until - start.doneAt)).toBeLessThan(2 * MINUTE_MS);
    }
  });
});

describe('a machine loses its management network for eight minutes, while the other needs a reboot', () => {
  let before: Record<Machine, MachineFacts>;
  let cutAt: number;
  let status: string;
  const mailsSinceCut = () => site.mailsTo(OPERATORS).filter(({ at }) => at > cutAt);
  const findMail = (subject: string) => mailsSinceCut().find((mail) => mail.subject.includes(subject));

  beforeAll(async () => {
    for (const { id } of databases) await cloud.deleteServer(id);
    await waitUntil('only web is left', async () => (await cloud.fleet()).servers.length === 1);
    before = { [HV1]: await readFacts(HV1), [HV2]: await readFacts(HV2) };
    cutAt = Date.now();
    await cutManagementNetwork(HV1, 8 * 60);

    await waitUntil('operators hear of the silence', () => findMail(`${HV1} does not answer`));
    await runAsRoot(HV2, 'touch /run/reboot-required');
    await waitUntil('operators get the all-clear', () => findMail(`${HV1} is answering again`));
    await waitUntil('hv2 is asked to reboot', () => (timeOf(HV2, 'Rebooting.') ?? 0) > cutAt);
    await campaignOn(site, HV2);
    await nextCampaign(site);
    status = await site.nightshift('status');
  }, STORY_MS);

  it('the other machine is rebooted only after the silence, and without a command', async () => {
    expect(timeOf(HV2, 'Rebooting.')).toBeGreaterThan(cutAt + 8 * MINUTE_MS);
    expect((await readFacts(HV2)).boots).toBe(before[HV2].boots + 1);
    expect(await disabled()).toEqual({});
    expect(status).toMatch(CLAIMS.allIsWell);
  });

  it('the silent machine and its guest keep running, and nobody hears of harm', async () => {
    expect(await readFacts(HV1)).toMatchObject({ boots: before[HV1].boots, guests: [web.id] });
    expect([web.boots.length, site.mailsTo(ALICE.email)]).toEqual([1, []]);
    for (const mail of mailsSinceCut())
      expect(flatText(mail).replace('If the host has not crashed', '')).not.toMatch(CLAIMS.harm);
  });
});

describe('the first machine with the next kernel hangs after it has received a guest', () => {
  let offer: Offer;
  let before: MachineFacts;
  let after: MachineFacts;
  let hungOn: MachineFacts;
  let hungAt: number;
  let status: string;

  beforeAll(async () => {
    // hv2 is empty and goes first, and hv1 has no server that could hold it back.
    before = await readFacts(HV1);
    await nextCampaign(site);
    offer = archive.publish('another kernel');

    await waitUntil('web has arrived on hv2', async () => {
      const server = await cloud.server(web.id);
      return server?.status === 'ACTIVE' && server.hypervisor === HV2;
    });
    hungOn = await readFacts(HV2);
    hang(HV2);
    hungAt = Date.now();
    await campaignOn(site, HV1);
    await nextCampaign(site);

    status = await site.nightshift('status');
    await site.nightshift('why', HV1);
    after = await readFacts(HV1);
  }, STORY_MS);

  it('the other machine neither installs nor boots that kernel, not even in the next campaign', async () => {
    expect(hungOn).toMatchObject({ kernel: offer.kernel, guests: [web.id] });
    const { kernel, installedKernels, installations, boots } = before;
    expect(after).toMatchObject({ kernel, installedKernels, installations, boots });
    expect(await disabled()).not.toHaveProperty('hv1');
  });

  it('its ring had begun, and it has no server that needs room', async () => {
    expect(await delayAfter(HV2, HV1)).toBeGreaterThan(RING_DAYS * DAY_MS);
    expect(after.guests).toEqual([]);
  });

  // Unlike in the second story, the guest has stopped answering the pings of `monitor`, so this is more than silence.
  it('operators get one alarm, which names the machine, the kernel and the server', () => {
    const mails = site.mailsTo(OPERATORS).filter(({ at }) => at > hungAt);
    const alarms = mails.filter(({ subject }) => subject.includes(`${HV2} crashed`)).map(flatText);
    expect(alarms).toEqual([expect.stringContaining(`the rollout of kernel ${offer.kernel} is stopped`)]);
    expect(alarms[0]).toContain(web.name);
  });

  it('the owner hears that her server has failed, although Nova still calls it active', async () => {
    expect(web.replies.at(-1)).toBeLessThanOrEqual(hungAt);
    expect(await cloud.server(web.id)).toMatchObject({ status: 'ACTIVE', hypervisor: HV2 });
    expect(site.mailsTo(ALICE.email)).toMatchObject([
      { subject: 'Your server web failed after our maintenance' },
    ]);
  });

  it('status shows the crash, and the evidence that the other machine is still due', async () => {
    expect(status).not.toMatch(CLAIMS.allIsWell);
    expect(status.replaceAll(/\s+/g, ' ')).toContain(`${HV2} It went down`);
    const { updates } = await site.get<RuleEvidence>('/security-updates/evidence');
    note(JSON.stringify(updates));
    expect(updates).toContainEqual(
      expect.objectContaining({ machine: HV1, version: offer.kernelVersion, state: 'due' }),
    );
  });

  it('the breaker of the kernel is its only obstacle, so that it is planned again once that is reset', async () => {
    const { hypervisors } = await site.get<{ hypervisors: HypervisorStatus[] }>('/hypervisors');
    note(JSON.stringify(hypervisors));
    const { obstacles = [] } = hypervisors.find(({ name }) => name === HV1) ?? {};
    expect.soft(obstacles.map(({ code }) => code)).toEqual(['breaker-open']);

    await nextCampaign(site);
    await site.stopDaemon('SIGTERM');
    await site.nightshift('reset-breaker', `kernel ${offer.kernel}`, '--reason', 'test');

    const plan = await site.nightshift('run', 'reboot-hypervisors', '--hosts', HV1);
    expect(plan).toMatch(/^ *1 +hv1\.lab\.example /m);
    expect(plan).not.toMatch(/skipped|blocked|postponed|breaker/i);
  });
});

async function killDaemon(): Promise<void> {
  await site.stopDaemon('SIGKILL');
  await site.startDaemon();
}

/** When the latest run on the machine has logged this message. */
function timeOf(machine: Machine, message: string, step?: string): number | undefined {
  const lines = site.runsOn(machine).length === 0 ? [] : site.logOf(lastRunOn(site, machine));
  const line = lines.find((one) => one.message === message && (step === undefined || one.step === step));
  return line && Date.parse(line.time);
}

/** From the moment at which one machine had passed its checks until the work on the other began. */
async function delayAfter(first: Machine, second: Machine): Promise<number> {
  const { createdAt } = await site.get<Run>(`/runs/${lastRunOn(site, second)}`);
  return Date.parse(createdAt) - (timeOf(first, 'done', `prove ${first}`) ?? Number.NaN);
}

/** Nova's record of the server's only stop and start. */
async function readRestart(guest: Guest) {
  const [stop, ...otherStops] = await readActions(guest, 'stop');
  const [start, ...otherStarts] = await readActions(guest, 'start');
  if (stop === undefined || start === undefined || otherStops.length + otherStarts.length > 0)
    throw new Error(`Nova has not stopped and started ${guest.name} exactly once.`);
  return { stop, start };
}

function instantsIn(text = ''): number[] {
  return (text.match(/\d+ \w{3} \d{4} \d\d:\d\d/g) ?? []).map((time) => Date.parse(`${time} UTC`));
}
