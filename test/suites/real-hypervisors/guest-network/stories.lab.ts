/**
 * The daemon reboots two hypervisors again and again, without `monitor`. What it says about their guests is compared with
 * the pings of an observer. Each story begins where the previous one has ended, with all guests on one host.
 */
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import type { HiddenFault } from '../../../contract/cloud/guest-signs.ts';
import { sql } from '../../lab/support/cell.ts';
import { act, cloud, disabled } from '../../lab/support/cloud.ts';
import { CLAIMS, flatText } from '../../promises/wording.ts';
import { hasEnded, nextCampaign, OPERATORS, type Run, type Site, setUpSite } from '../support/daemon-site.ts';
import { note, waitUntil } from '../support/diary.ts';
import { deleteGuests, migrationsOf } from '../support/guests.ts';
import { runAsRoot } from '../support/hosts.ts';
import { ALICE, BOB, createAffinityGroup } from '../support/tenants.ts';
import { createGuests, type Guest, hostOf, listSilent, tell, waitForConsole } from './guests.ts';
import { HOSTS, type Host, otherHost, setFault } from './network.ts';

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

it('reboots both hosts with no alarm, and counts the guests whose signs it has seen', async () => {
  await Promise.all(HOSTS.map(requireReboot));
  await site.startDaemon();
  for (const host of HOSTS) await waitForReboot(host);

  const report = await waitForMail(OPERATORS, /showed signs of life/);
  expect(report).toMatch(/5 of 6 servers .* showed signs of life; 1 has none/);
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
  ['tunnels break', 'seems to be cut off'],
  ['guests lose port', 'has a port that is down'],
] as const)(
  'stops after one guest if %s, and goes on without a command once that is mended',
  async ([fault, finding]) => {
    const victim = await expectStopAfterOneGuest(fault, finding);

    await setFault(empty, 'none');
    await waitForReboot(full);

    // Each campaign that the stop holds back may also send its report.
    expect(listAlarms().filter((subject) => !subject.includes('(night of'))).toEqual([
      expect.stringContaining(`${victim} ${finding}`),
      expect.stringContaining(`${victim} is showing signs of life again`),
    ]);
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
    await waitUntil(`${name} may be restarted`, () =>
      site.nightshift('approve', empty, name, '--answer', 'yes'),
    );
  await waitForConsole(stuck, 'Cannot use the disk');
  await waitUntil(`${empty} is enabled`, async () => !(empty in (await disabled())));
  expect(site.mailsTo(BOB.email).map(flatText).join()).not.toContain('not to have booted');
  const outcome = await waitForMail(BOB.email, /seems not to have booted/);

  expect(outcome).toContain(`openstack console log show ${stuck.id}`);
  expect(await cloud.server(stuck.id)).toMatchObject({ status: 'ACTIVE' });
  expect(await listSilent([sound, stuck])).toEqual(['stuck']);
  const subjects = site.mailsTo(BOB.email).map(({ subject }) => subject);
  expect(subjects.join('\n').match(/\w+ \w+ running again/g)).toEqual(['sound is running again']);
  await waitForReboot(empty);
});

it('stops after one guest if guests hang, and leaves that guest alone', async () => {
  const victim = await expectStopAfterOneGuest('guests hang', 'seems to hang');

  await site.nightshift('stop', 'reboot-hypervisors');
  await waitForMail(OPERATORS, /1 server missing signs of life/);
  await nextCampaign(site);

  expect([await listGuestsOn(empty), await listSilent(running)]).toEqual([[victim], [victim]]);
  expect(await needsReboot(full)).toBe(true);
});

/** The empty host has the fault when the other one is drained. Returns the name of the guest that it has harmed. */
async function expectStopAfterOneGuest(fault: HiddenFault, finding: string): Promise<string | undefined> {
  await setFault(empty, fault);
  await requireReboot(full);
  const alarm = await waitForMail(OPERATORS, new RegExp(finding));
  // The campaign then waits for the signs to return, and reports only afterwards.
  await waitUntil(`${full} is enabled again`, async () => !(full in (await disabled())));

  const [victim, ...others] = await listGuestsOn(empty);
  expect([others, await listSilent(running)]).toEqual([[], [victim]]);
  expect(alarm).toContain(`${victim} ${finding} after its migration to ${empty}`);
  expect([await needsReboot(full), await disabled()]).toEqual([true, {}]);
  expect(await site.nightshift('status')).toContain(`${victim} ${finding}`);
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
  expect(await site.nightshift('status')).toMatch(CLAIMS.allIsWell);
}

/** The command ends once the host is empty, but its run goes on until the host is back in service. */
async function drain(host: Host): Promise<void> {
  await site.nightshift('drain', host, '--reason', 'test', '--exec', 'true', '--go');
  const { state } = await waitUntil(`the maintenance of ${host} is over`, async () => {
    const [latest] = (await site.get<{ runs: Run[] }>('/runs?job=drain-hypervisor')).runs;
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
  await waitForMail(
    OPERATORS,
    new RegExp(`${host} (is|was rebooted and is|are|and \\w+ are) back in service`),
  );
  expect(await needsReboot(host)).toBe(false);
}

function mailsOfStory(address: string) {
  return site.mailsTo(address).filter(({ at }) => at > beganAt);
}

async function waitForMail(address: string, pattern: RegExp): Promise<string> {
  const find = () =>
    mailsOfStory(address)
      .map(flatText)
      .find((text) => pattern.test(text));
  return await waitUntil(`${address} has a mail with ${pattern}`, find);
}

/** The subjects of all mails to operators but plain reports. A campaign also outlasts several starts of this schedule. */
function listAlarms(): string[] {
  const harmless = /\] \d hypervisors? rebooted \(|is skipping scheduled runs/;
  return mailsOfStory(OPERATORS)
    .map(({ subject }) => subject)
    .filter((subject) => !harmless.test(subject));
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
