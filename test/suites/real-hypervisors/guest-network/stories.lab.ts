/**
 * The daemon reboots two hypervisors again and again, without `monitor`. What it says about their guests is compared with
 * the pings of an observer. Each story begins where the previous one has ended, with all guests on one host.
 */
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import type { RunSummary } from '../../../../src/core/engine/runs/runs.ts';
import { newsKey, OWNER_NEWS } from '../../../../src/modules/hypervisors/tables/owner-notices.ts';
import type { Sign } from '../../../../src/modules/hypervisors/tables/signs-of-life.ts';
import { WATCHED_SERVERS } from '../../../../src/modules/hypervisors/tables/watched-servers.ts';
import type { HiddenFault } from '../../../contract/cloud/guest-signs.ts';
import { sql } from '../../lab/support/cell.ts';
import { act, cloud, disabled } from '../../lab/support/cloud.ts';
import {
  campaignOn,
  hasEnded,
  nextCampaign,
  OPERATORS,
  type Site,
  setUpSite,
} from '../../lab/support/daemon-site.ts';
import { note, waitUntil } from '../../lab/support/diary.ts';
import { isSshDown } from '../../lab/support/lab.ts';
import { type MailKind, ofKind } from '../../lab/support/mail-kinds.ts';
import { ALICE, BOB, createAffinityGroup } from '../../lab/support/owners.ts';
import { deleteGuests, migrationsOf } from '../support/guests.ts';
import { runAsRoot } from '../support/hosts.ts';
import { createGuests, type Guest, hostOf, listSilent, tell, waitForConsole } from './guests.ts';
import { HOSTS, type Host, otherHost, setFault } from './network.ts';

/** A campaign that meets a fault may fail. */
const AMID_FAULTS = { mayFail: true };

let site: Site;
let running: Guest[];
let paused: Guest;
/** At the beginning of a story. */
let [full, empty]: [Host, Host] = [...HOSTS];
let beganAt: number;

beforeAll(async () => {
  const guests = await createGuests(ALICE, ['bare', 'busy', 'idle-1', 'idle-2', 'idle-3', 'paused'], {
    host: full,
  });
  ({ paused } = guests);
  running = Object.values(guests).filter((guest) => guest !== paused);
  await tell(guests.bare, 'remove the balloon');
  await tell(guests.busy, 'work');
  await act(paused.id, 'pause', 'PAUSED');
  site = await setUpSite({
    machines: HOSTS,
    hasNeutron: true,
    edits: {
      'jobs.drain-hypervisor': { armed: true },
      'jobs.reboot-hypervisors.options.waitPollSeconds': 15,
      'jobs.reboot-hypervisors.options.owners': {
        ask: true,
        otherwise: 'restart',
        noticeHours: 0.01,
        gatherMinutes: 0,
      },
    },
  });
});

beforeEach(async ({ task }) => {
  note(`STORY: ${task.name}`);
  beganAt = Date.now();
  full = await hostOf(paused);
  empty = otherHost(full);
});

afterAll(async () => {
  await site?.close();
  for (const host of HOSTS) await setFault(host, 'none');
  await deleteGuests();
});

it('reads all signs with the sudo rules of the manual, and names the rule that is missing', async () => {
  const check = () => site.nightshift('check-config', '--connect', '--hypervisor', full);
  expect(await check()).toMatch(/ok +signs of life +all signs/);

  await runAsRoot(full, 'sed -i /ovs-vsctl/d /etc/sudoers.d/nightshift');
  const [rule] = /nightshift ALL=.*ovs-vsctl.*/.exec(await check()) ?? [];
  await runAsRoot(full, `printf '%s\\n' '${rule}' >>/etc/sudoers.d/nightshift`);

  expect(rule).toContain('NOPASSWD');
  expect(await check()).toMatch(/ok +signs of life +all signs/);
});

it('reboots both hosts with no alarm, and sees the signs of every guest that runs', async () => {
  await Promise.all(HOSTS.map(requireReboot));
  await site.startDaemon();
  for (const host of HOSTS) await waitForReboot(host);

  await waitForMail('report');
  for (const guest of running) expect(await waitForVerdict(guest), guest.name).toBe('alive');
  expect(await waitForVerdict(paused)).not.toBe('alive');
  expect(await listGuestsOn(full)).toEqual([]);
  expect(listAlarms()).toEqual([]);
});

it('does not move the paused guest again until it has run', async () => {
  const answer = await site.nightshift('drain', full, '--reason', 'test', '--exec', 'true').catch(String);

  expect.soft(answer.replaceAll(/\s+/g, ' ')).toContain('paused since its last migration');
  await expectAllWell();
  expect(await cloud.server(paused.id)).not.toHaveProperty('wasMovedWhilePaused');
});

it.for([
  ['tunnels break', 'tunnels'],
  ['guests lose port', 'ports'],
] as const)(
  'stops after one guest if %s, and goes on without a command once that is mended',
  async ([fault, sign]) => {
    const victim = await expectStopAfterOneGuest(fault, sign);

    await setFault(empty, 'none');
    await waitForReboot(full);

    expect(listAlarms()).toEqual(['suspicion', 'end-of-suspicion']);
    expect((await waitForMail('end-of-suspicion')).text).toContain(victim);
    await expectAllWell();
  },
);

it('raises no alarm in thirty further migrations', async () => {
  const before = await countMigrations();

  for (const host of [full, empty, full, empty, full]) await drain(host);
  await nextCampaign(site);

  expect((await countMigrations()) - before).toBe(30);
  expect(listAlarms()).toEqual([]);
  await expectAllWell();
});

it('does not call a guest running that stays in its initramfs, and does not keep its host out of service', async () => {
  const group = await createAffinityGroup(BOB);
  const { sound, stuck } = await createGuests(BOB, ['sound', 'stuck'], { host: empty, group });
  await tell(stuck, 'spoil the next boot');

  await requireReboot(empty);
  // No security update sets a deadline here, so the restart needs consent.
  for (const { name } of [sound, stuck])
    await waitUntil(
      `${name} may be restarted`,
      () => site.nightshift('approve', empty, name, '--answer', 'yes'),
      // The command is refused until the run has asked.
      { isExpected: () => true },
    );
  await waitForConsole(stuck, 'Cannot use the disk');
  await waitUntil(`${empty} is enabled`, async () => !(empty in (await disabled())));
  expect(await listNewsOf(stuck)).not.toContain('not-booted');
  await waitUntil(
    'the owner is told',
    async () => (await listNewsOf(stuck)).includes('not-booted'),
    AMID_FAULTS,
  );

  const command = `openstack console log show ${stuck.id}`;
  await waitUntil('her mail has arrived', () =>
    site.mailsTo(BOB.email).some(({ text }) => text.includes(command)),
  );
  expect(await cloud.server(stuck.id)).toMatchObject({ status: 'ACTIVE' });
  expect(await listSilent([sound, stuck])).toEqual(['stuck']);
  expect(await listNewsOf(stuck)).not.toContain('running-again');
  expect(await listNewsOf(sound)).toEqual(['running-again']);
  await waitForReboot(empty);
});

it('stops after one guest if guests hang, and leaves that guest alone', async () => {
  const victim = await expectStopAfterOneGuest('guests hang', 'heartbeat');

  await site.nightshift('stop', 'reboot-hypervisors');
  expect((await waitForMail('report')).text).toContain(victim);
  await nextCampaign(site, AMID_FAULTS);

  expect([await listGuestsOn(empty), await listSilent(running)]).toEqual([[victim], [victim]]);
  expect(await needsReboot(full)).toBe(true);
});

/** The empty host has the fault when the other one is drained. Returns the name of the guest that it has harmed. */
async function expectStopAfterOneGuest(fault: HiddenFault, sign: Sign): Promise<string> {
  await setFault(empty, fault);
  await requireReboot(full);
  const alarm = await waitForMail('suspicion');
  // The campaign then waits for the signs to return, and reports only afterwards.
  await waitUntil(`${full} is enabled again`, async () => !(full in (await disabled())), AMID_FAULTS);

  const [victim = '', ...others] = await listGuestsOn(empty);
  expect([others, await listSilent(running)]).toEqual([[], [victim]]);
  for (const name of [victim, empty]) expect(alarm.text).toContain(name);
  expect(
    await site.row(WATCHED_SERVERS, running.find(({ name }) => name === victim)?.id ?? ''),
  ).toMatchObject({
    hypervisor: empty,
    suspicion: { kind: 'not-back', missing: expect.arrayContaining([sign]) },
  });
  expect([await needsReboot(full), await disabled()]).toEqual([true, {}]);
  expect(JSON.stringify(await site.needs())).toContain(victim);
  return victim;
}

/** Its owner lets the paused guest run for a moment, which Nightshift asks for before it moves that guest again. */
async function expectPausedGuestWell(): Promise<void> {
  expect(sql(`select message from nova.instance_faults where instance_uuid = '${paused.id}';`)).toBe('');
  await act(paused.id, 'unpause', 'ACTIVE');
  expect(await listSilent([paused])).toEqual([]);
  await act(paused.id, 'pause', 'PAUSED');
}

async function expectAllWell(): Promise<void> {
  await expectPausedGuestWell();
  expect([await listSilent(running), await disabled(), site.mailsTo(ALICE.email)]).toEqual([[], {}, []]);
  expect(await site.needs()).toEqual([]);
}

/** The command ends once the host is empty, but its run goes on until the host is back in service. */
async function drain(host: Host): Promise<void> {
  await site.nightshift('drain', host, '--reason', 'test', '--exec', 'true', '--go');
  const { state } = await waitUntil(`the maintenance of ${host} is over`, async () => {
    const [latest] = (await site.get<{ runs: RunSummary[] }>('/runs?job=drain-hypervisor')).runs;
    return latest !== undefined && hasEnded(latest) && latest;
  });
  expect(state).toBe('succeeded');
  await expectPausedGuestWell();
}

async function requireReboot(host: Host): Promise<void> {
  await runAsRoot(host, 'touch /run/reboot-required');
}

async function needsReboot(host: Host): Promise<boolean> {
  return (await runAsRoot(host, 'ls /run')).includes('reboot-required');
}

async function waitForReboot(host: Host): Promise<void> {
  const patience = { ...AMID_FAULTS, isExpected: isSshDown };
  await waitUntil(`${host} has rebooted`, async () => !(await needsReboot(host)), patience);
  await waitUntil(`${host} is in service`, async () => !(host in (await disabled())));
  await campaignOn(site, host);
}

/** Waits for the story's first mail of this kind to operators. */
async function waitForMail(kind: MailKind) {
  const find = () => ofKind(kind, site.mailsTo(OPERATORS)).find(({ at }) => at > beganAt);
  return await waitUntil(`operators have a mail of the kind ${kind}`, find, AMID_FAULTS);
}

async function waitForVerdict({ id, name }: Guest): Promise<string> {
  return await waitUntil(`the signs of ${name} are judged`, async () => {
    const state = (await site.row(WATCHED_SERVERS, id))?.signs?.state ?? 'none';
    return state !== 'awaited' && state;
  });
}

/** The kinds of what the owner was last told about the restart of this guest, and about harm to it. */
async function listNewsOf({ id }: Guest): Promise<string[]> {
  const rows = await Promise.all(
    (['outcome', 'harm'] as const).map((topic) => site.row(OWNER_NEWS, newsKey(topic, id))),
  );
  return rows.flatMap((row) => row?.entry.kind ?? []);
}

function listAlarms(): string[] {
  return site.operatorMails(beganAt).filter((kind) => kind !== 'report');
}

/** Alice's guests that libvirt has on the host. */
async function listGuestsOn(host: Host): Promise<string[]> {
  const ids = await runAsRoot(host, 'virsh list --uuid');
  return [...running, paused].filter(({ id }) => ids.includes(id)).map(({ name }) => name);
}

async function countMigrations(): Promise<number> {
  const migrations = await Promise.all([...running, paused].map(({ id }) => migrationsOf(id)));
  return migrations.flat().filter((migration) => migration.startsWith('completed')).length;
}
