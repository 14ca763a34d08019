/**
 * The daemon reboots two hypervisors, without `monitor`. What it says about their guests is compared with the pings of an
 * observer. Each story has a new installation and new guests, which begin on one host.
 */
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import type { Connection } from '../../../../src/core/connections/check.ts';
import type { RunSummary } from '../../../../src/core/engine/runs/runs.ts';
import { targetBreaker } from '../../../../src/modules/hypervisors/names/breakers.ts';
import { newsKey, OWNER_NEWS } from '../../../../src/modules/hypervisors/tables/owner-notices.ts';
import type { Sign, SignCheck } from '../../../../src/modules/hypervisors/tables/signs-of-life.ts';
import {
  WATCHED_SERVERS,
  type WatchedServer,
} from '../../../../src/modules/hypervisors/tables/watched-servers.ts';
import type { HiddenFault } from '../../../contract/cloud/guest-signs.ts';
import { sql } from '../../lab/support/cell.ts';
import { act, cloud, disabled } from '../../lab/support/cloud.ts';
import {
  campaignOn,
  hasEnded,
  nextCampaign,
  OPERATORS,
  OPTIONS,
  type Site,
  setUpSite,
  waitForReports,
} from '../../lab/support/daemon-site.ts';
import { note, waitUntil } from '../../lab/support/diary.ts';
import { isSshDown } from '../../lab/support/lab.ts';
import { type MailKind, ofKind } from '../../lab/support/mail-kinds.ts';
import { ALICE, BOB, createAffinityGroup } from '../../lab/support/owners.ts';
import { deleteGuests, migrationsOf } from '../support/guests.ts';
import { runAsRoot } from '../support/hosts.ts';
import { createGuests, type Guest, listSilent, tell, waitForConsole } from './guests.ts';
import { HOSTS, type Host, otherHost, setFault } from './network.ts';

/** A campaign that meets a fault may fail. */
const AMID_FAULTS = { mayFail: true };
/** `bare` has no balloon driver, and `busy` pings and writes to its disk. */
const ALL_GUESTS = ['bare', 'busy', 'idle-1', 'idle-2', 'idle-3', 'paused'] as const;
const ONE_OF_EACH = ['bare', 'busy', 'idle-1', 'paused'] as const;

let site: Site;
/** Alice's guests. */
let guests: Partial<Record<(typeof ALL_GUESTS)[number], Guest>>;
/** Only later mails count. */
let mailsSince: number;

beforeEach(({ task }) => {
  note(`STORY: ${task.name}`);
  guests = {};
  mailsSince = 0;
  onTestFinished(resetCloud);
});

it('reads the signs with the sudo rules of the manual, and names the rule that is missing', async () => {
  await begin(['idle-1'], 'kv1');
  const check = async () => {
    const { connections }: { connections: Connection[] } = JSON.parse(
      await site.nightshift('check-config', '--connect', '--hypervisor', 'kv1', '--json'),
    );
    return connections.find(({ name }) => name === 'signs of life');
  };
  const withRule = await check();
  expect([withRule?.result, withRule?.fix]).toEqual(['ok', undefined]);

  await runAsRoot('kv1', 'sed -i /ovs-vsctl/d /etc/sudoers.d/nightshift');
  const [rule] = /nightshift ALL=.*ovs-vsctl.*/.exec((await check())?.fix ?? '') ?? [];
  await runAsRoot('kv1', `printf '%s\\n' '${rule}' >>/etc/sudoers.d/nightshift`);

  expect(rule).toContain('NOPASSWD');
  expect(await check()).toEqual(withRule);
});

it('reboots both hosts with no alarm, and sees the signs of every guest that runs', async () => {
  await begin(ALL_GUESTS, 'kv1');

  await Promise.all(HOSTS.map(requireReboot));
  await site.startDaemon();
  for (const host of HOSTS) await waitForReboot(host);

  await waitForMail('report');
  for (const guest of listRunning())
    expect(await waitForVerdict(guest), guest.name).toMatchObject({
      state: 'alive',
      expected: [...(guest === guests.bare ? [] : ['heartbeat']), 'ports', 'tunnels'],
    });
  expect((await waitForVerdict(guests.paused!))?.state).not.toBe('alive');
  expect(await listGuestsOn('kv1')).toEqual([]);
  expect(listAlarms()).toEqual([]);
  await expectAllWell();
});

it('does not move a paused guest again until it has run', async () => {
  await begin(['paused'], 'kv1');
  const { id } = guests.paused!;
  await act(id, 'os-migrateLive', 'PAUSED', { host: 'kv2', block_migration: 'auto' });

  await requireReboot('kv2');
  await site.startDaemon();
  await nextCampaign(site);

  expect(await site.obstaclesOf('kv2')).toEqual(['moved-while-paused']);
  expect(await migrationsOf(id)).toEqual(['completed to kv2']);

  await expectPausedGuestWell();
  await waitForReboot('kv2');

  expect(await migrationsOf(id)).toEqual(['completed to kv2', 'completed to kv1']);
  await expectPausedGuestWell();
});

// The tunnels break on the host that is no gateway, because the contract breaks those of the other.
it.for([
  ['tunnels break', 'tunnels', 'kv2'],
  ['guests lose port', 'ports', 'kv1'],
] as const)(
  'stops after one guest if %s, and goes on without a command once that is mended',
  async ([fault, sign, full]) => {
    const victim = await expectStopAfterOneGuest(full, fault, sign);

    await setFault(otherHost(full), 'none');
    await waitForReboot(full);

    expect(listAlarms()).toEqual(['suspicion', 'end-of-suspicion']);
    expect((await waitForMail('end-of-suspicion')).text).toContain(victim);
    await expectAllWell();
  },
);

it('stops after one guest if guests hang, and leaves that guest alone', async () => {
  const victim = await expectStopAfterOneGuest('kv1', 'guests hang', 'heartbeat');

  await site.nightshift('stop', 'reboot-hypervisors');
  expect((await waitForMail('report')).text).toContain(victim);
  await nextCampaign(site, AMID_FAULTS);

  expect([await listGuestsOn('kv2'), await listSilent(listRunning())]).toEqual([[victim], [victim]]);
  expect(await needsReboot('kv1')).toBe(true);
});

it('raises no alarm in thirty migrations', async () => {
  await begin(ALL_GUESTS, 'kv1');
  await site.startDaemon();

  for (const host of ['kv1', 'kv2', 'kv1', 'kv2', 'kv1'] as const) await drain(host);
  await nextCampaign(site);

  expect(await countMigrations()).toBe(30);
  expect(listAlarms()).toEqual([]);
  await expectAllWell();
});

it('does not call a guest running that stays in its initramfs, and does not keep its host out of service', async () => {
  const host = 'kv1';
  const group = await createAffinityGroup(BOB);
  const { sound, stuck } = await createGuests(BOB, ['sound', 'stuck'], { host, group });
  await tell(stuck, 'spoil the next boot');
  await install();

  await requireReboot(host);
  await site.startDaemon();
  // No security update sets a deadline here, so the restart needs consent.
  for (const { name } of [sound, stuck])
    await waitUntil(
      `${name} may be restarted`,
      () => site.nightshift('approve', host, name, '--answer', 'yes'),
      // The command is refused until the run has asked.
      { isExpected: () => true },
    );
  await waitForConsole(stuck, 'Cannot use the disk');
  await waitUntil(`${host} is enabled`, async () => !(host in (await disabled())));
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
  await waitForReboot(host);
});

async function begin(names: readonly (keyof typeof guests)[], host: Host): Promise<void> {
  guests = await createGuests(ALICE, names, { host });
  if (guests.bare) await tell(guests.bare, 'remove the balloon');
  if (guests.busy) await tell(guests.busy, 'work');
  if (guests.paused) await act(guests.paused.id, 'pause', 'PAUSED');
  await install();
}

async function install(): Promise<void> {
  site = await setUpSite({
    machines: HOSTS,
    hasNeutron: true,
    edits: {
      'jobs.drain-hypervisor': { armed: true },
      [`${OPTIONS}.waitPollSeconds`]: 15,
      [`${OPTIONS}.owners`]: { ask: true, otherwise: 'restart', noticeHours: 0.01, gatherMinutes: 0 },
    },
  });
  // This hook runs first, so the daemon has ended when the cloud is reset.
  onTestFinished(site.close);
}

async function resetCloud(): Promise<void> {
  for (const host of HOSTS) {
    await waitUntil(`${host} answers`, () => runAsRoot(host, 'rm -f /run/reboot-required'), {
      isExpected: isSshDown,
    });
    await setFault(host, 'none');
    await cloud.uncordon(host);
  }
  await deleteGuests();
}

/** The empty host is rebooted, and has the fault when the full one is drained. Returns the name of the harmed guest. */
async function expectStopAfterOneGuest(full: Host, fault: HiddenFault, sign: Sign): Promise<string> {
  const empty = otherHost(full);
  await begin(ONE_OF_EACH, full);
  await requireReboot(empty);
  await site.startDaemon();
  await waitForReboot(empty);
  await waitForReports(site, [empty]);
  expect(listAlarms()).toEqual([]);
  mailsSince = Date.now();

  await setFault(empty, fault);
  await requireReboot(full);
  const alarm = await waitForMail('suspicion');
  // The campaign then waits for the signs to return, and reports only afterwards.
  await waitUntil(`${full} is enabled again`, async () => !(full in (await disabled())), AMID_FAULTS);

  const [victim = '', ...others] = await listGuestsOn(empty);
  expect([others, await listSilent(listRunning())]).toEqual([[], [victim]]);
  for (const name of [victim, empty]) expect(alarm.text).toContain(name);
  expect(
    await site.row(WATCHED_SERVERS, listRunning().find(({ name }) => name === victim)?.id ?? ''),
  ).toMatchObject({
    hypervisor: empty,
    suspicion: { kind: 'not-back', missing: expect.arrayContaining([sign]) },
  });
  expect(await site.openBreakers()).toContain(targetBreaker(empty));
  expect([await needsReboot(full), await disabled()]).toEqual([true, {}]);
  expect(JSON.stringify(await site.needs())).toContain(victim);
  return victim;
}

/** Its owner lets the paused guest run for a moment, which Nightshift asks for before it moves that guest again. */
async function expectPausedGuestWell(): Promise<void> {
  const paused = guests.paused!;
  expect(sql(`select message from nova.instance_faults where instance_uuid = '${paused.id}';`)).toBe('');
  await act(paused.id, 'unpause', 'ACTIVE');
  expect(await listSilent([paused])).toEqual([]);
  await act(paused.id, 'pause', 'PAUSED');
}

async function expectAllWell(): Promise<void> {
  await expectPausedGuestWell();
  expect(await listSilent(listRunning())).toEqual([]);
  expect([await disabled(), site.mailsTo(ALICE.email)]).toEqual([{}, []]);
  expect(await site.needs()).toEqual([]);
}

/** Without an end, the run of the drain itself returns the host to service. */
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
  const find = () => ofKind(kind, site.mailsTo(OPERATORS)).find(({ at }) => at > mailsSince);
  return await waitUntil(`operators have a mail of the kind ${kind}`, find, AMID_FAULTS);
}

/** Undefined if the guest had no sign that could be read. */
async function waitForVerdict({ id, name }: Guest): Promise<SignCheck | undefined> {
  const { signs } = await waitUntil(`the signs of ${name} are judged`, async () => {
    const row: Partial<WatchedServer> = (await site.row(WATCHED_SERVERS, id)) ?? {};
    return row.signs?.state !== 'awaited' && row;
  });
  return signs;
}

/** The kinds of what the owner was last told about the restart of this guest, and about harm to it. */
async function listNewsOf({ id }: Guest): Promise<string[]> {
  const rows = await Promise.all(
    (['outcome', 'harm'] as const).map((topic) => site.row(OWNER_NEWS, newsKey(topic, id))),
  );
  return rows.flatMap((row) => row?.entry.kind ?? []);
}

function listAlarms(): string[] {
  return site.operatorMails(mailsSince).filter((kind) => kind !== 'report');
}

function listRunning(): Guest[] {
  return Object.values(guests).filter((guest) => guest !== guests.paused);
}

/** Alice's guests that libvirt has on the host. */
async function listGuestsOn(host: Host): Promise<string[]> {
  const ids = await runAsRoot(host, 'virsh list --uuid');
  return Object.values(guests)
    .filter(({ id }) => ids.includes(id))
    .map(({ name }) => name);
}

async function countMigrations(): Promise<number> {
  const migrations = await Promise.all(Object.values(guests).map(({ id }) => migrationsOf(id)));
  return migrations.flat().filter((migration) => migration.startsWith('completed')).length;
}
