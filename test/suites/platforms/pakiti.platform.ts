/** Thirty days of `patch-compliance` on a real Pakiti, in which servers change and the feed breaks. */
import { expect, it, onTestFinished } from 'vitest';
import { WEEKDAYS } from '../../../src/common/time/window.ts';
import { openPakiti } from '../../../src/modules/patching/feeds/pakiti/feed.ts';
import { look, mailsAt, PatchedSite } from '../../modules/patching/support/patching.ts';
import { dayAfter } from '../../modules/patching/support/polls.ts';
import { openTestBed } from '../../support/engine.ts';
import { CVE, createMachines } from './pakiti/machines.ts';
import { checkMail, type MonthTruth } from './pakiti/oracle.ts';
import { HAS_PAKITI, type RealPakiti, startRealPakiti } from './pakiti/server.ts';

const OPTIONS = { policy: { timezone: 'UTC', digest: { days: [...WEEKDAYS] } } };

/** What happens on each day, before the machines report. */
function eventsOf(
  { machines, checked, stopped }: MonthTruth,
  pakiti: RealPakiti,
): Record<number, () => unknown> {
  const the = (id: string) => machines.find((one) => one.id === id)!;
  return {
    1: () => {
      for (const one of machines) one.isReporting = !one.id.startsWith('silent');
      the('patched').holes.clear();
      the('relapsed').holes.clear();
    },
    2: () => {
      the('partly-patched').holes.delete(CVE.bash);
      the('kernel').holes.delete(CVE.ssh);
      the('renamed').name = 'shop';
      the('new-address').address = '198.51.100.1';
    },
    3: () => {
      the('moved-then-patched').address = '198.51.100.2';
      the('moved-and-patched').address = '198.51.100.3';
      the('moved-and-patched').holes.clear();
    },
    6: () => {
      checked.delete(CVE.sudo);
      return pakiti.setTags(checked, dayAfter(-10));
    },
    7: () => the('relapsed').holes.add(CVE.bash),
    8: () => the('moved-then-patched').holes.clear(),
    12: () => {
      the('silent-then-back').isReporting = true;
      the('silent-then-patched').isReporting = true;
      the('silent-then-patched').holes.clear();
      stopped.add('silent-then-stopped');
    },
    13: () => {
      checked.delete(CVE.curl);
      return pakiti.except(CVE.curl);
    },
    17: async () => {
      checked.delete(CVE.git);
      await pakiti.sql("delete from Vulnerability where name = 'git'");
      await pakiti.sql("delete PkgCveDef from PkgCveDef join Pkg on pkgId = Pkg.id where name = 'git'");
    },
    18: () => the('kernel').holes.clear(),
    22: async () => {
      the('new-hostname').hostname = 'mail.example.org';
      const id = await pakiti.sql("select id from Host where hostname like 'new-hostname%'");
      await pakiti.cli('hosts', '-c', 'delete', `--id=${id}`);
    },
    28: () => the('zone-3').holes.clear(),
  };
}

interface Outage {
  /** Two polls in a row would resolve a finding. */
  readonly days: readonly number[];
  /** What operators must be told. */
  readonly says: string;
  /** Returns the function that ends it. */
  begin(pakiti: RealPakiti): Promise<() => unknown>;
}

const bySql =
  (breaks: string, repairs: string): Outage['begin'] =>
  async (pakiti) => {
    await pakiti.sql(breaks);
    return () => pakiti.sql(repairs);
  };

const OUTAGES: readonly Outage[] = [
  { days: [4, 5], says: 'the list is cut off', begin: async (pakiti) => pakiti.fault('drop-last-row') },
  {
    days: [10, 11],
    says: 'the list is cut off',
    // PHP ends with a fatal error when it reaches this host.
    begin: bySql(
      `create table Saved select id, lastReportId from Host; update Host set lastReportId = null where hostname like 'zone-1%'`,
      'update Host join Saved using (id) set Host.lastReportId = Saved.lastReportId; drop table Saved',
    ),
  },
  {
    days: [15, 16],
    says: 'no enabled CVE tags',
    begin: bySql(
      'update CveTag set enabled = 0, timestamp = timestamp',
      'update CveTag set enabled = 1, timestamp = timestamp',
    ),
  },
  { days: [20, 21], says: 'display_errors', begin: async (pakiti) => pakiti.fault('display-errors') },
  {
    days: [24, 25],
    says: 'the Pakiti database is down',
    begin: bySql('alter user pakiti@localhost account lock', 'alter user pakiti@localhost account unlock'),
  },
  {
    days: [26, 27],
    says: 'pakiti lists 0 of',
    begin: bySql(
      'create table Saved select * from InstalledPkg; delete from InstalledPkg',
      'insert into InstalledPkg select * from Saved; drop table Saved',
    ),
  },
];

/** Updates the cloud, and lets the machines report three hours before the run. */
async function beginDay(
  { machines, stopped }: MonthTruth,
  site: PatchedSite,
  pakiti: RealPakiti,
): Promise<void> {
  const at = dayAfter(-3 / 24, site.now);
  for (const machine of machines) {
    const { id, name, hostname, address, owner, holes } = machine;
    const status = stopped.has(id) ? 'SHUTOFF' : 'ACTIVE';
    site.cloud.users.set(owner, owner);
    Object.assign(site.cloud.servers.get(id)!, { name, status, addresses: [address], userId: owner });
    if (!machine.isReporting) continue;
    await pakiti.report(machine, at);
    machine.reports.push({ at, hostname, address, holes: new Set(holes) });
  }
}

it.skipIf(!HAS_PAKITI)(
  'the mails to server owners contain no incorrect statement over 30 simulated days (needs PAKITI_SERVER, PHP and MariaDB)',
  { timeout: 900_000 },
  async () => {
    await using pakiti = await startRealPakiti();
    const testBed = await openTestBed();
    onTestFinished(() => testBed.close());
    const truth: MonthTruth = {
      machines: createMachines(),
      checked: new Map(Object.values(CVE).map((cve) => [cve, cve === CVE.ssh ? 'EGI-Critical' : 'High'])),
      stopped: new Set(),
      contact: 'lead@alpha.example',
      deadlines: new Map(),
    };
    await pakiti.setTags(truth.checked, dayAfter(-10));
    const site = new PatchedSite('month', ...truth.machines.map(({ id }) => id));
    site.cloud.contacts.set('alpha', { email: truth.contact, by: 'project' });
    site.source = openPakiti('pakiti', { url: pakiti.url, timezone: 'UTC', now: () => site.now });
    const daemon = await site.process(testBed, { speed: 20 });
    const events = eventsOf(truth, pakiti);
    const statements: { day: number; sentence: string; isTrue: boolean }[] = [];
    let read = 0;

    for (let day = 0; day < 30; day += 1) {
      site.now = dayAfter(day);
      await events[day]?.();
      await beginDay(truth, site, pakiti);
      const outage = OUTAGES.find(({ days }) => days.includes(day));
      const endOutage = await outage?.begin(pakiti);
      const { state, error, report } = await look(daemon, { options: OPTIONS });
      await endOutage?.();

      const said = error ?? report?.lines?.join('\n');
      if (outage === undefined) expect.soft(state, `day ${day}: ${said}`).toBe('succeeded');
      else expect.soft(said, `day ${day}`).toContain(outage.says);
      const mails = mailsAt(testBed, site.place).owners.slice(read);
      read += mails.length;
      statements.push(
        ...mails.flatMap((mail) => checkMail(mail, truth, site.now)).map((one) => ({ day, ...one })),
      );
    }

    console.log(`${read} mails, ${statements.length} statements`);
    expect
      .soft(statements.filter(({ isTrue }) => !isTrue).map(({ day, sentence }) => `day ${day}: ${sentence}`))
      .toEqual([]);
    // The checker does reject an all-clear for a vulnerable server, and a sentence that it does not know.
    const forged = {
      to: [],
      subject: 'Done',
      text: `- untagged, ${CVE.sudo}: no longer listed by our checks.`,
    };
    expect.soft(checkMail(forged, truth, site.now).map(({ isTrue }) => isTrue)).toEqual([false, false]);
    // Saying nothing would be true as well, so every owner must have been asked, and told of every end.
    expect
      .soft(truth.machines.filter(({ id }) => !truth.deadlines.has(id)).map(({ id }) => id))
      .toEqual(['up-to-date']);
    const closed = statements.flatMap(
      ({ sentence }) =>
        /^- (\S+, .+: (?:fixed|no longer listed|no longer requested))/.exec(sentence)?.[1] ?? [],
    );
    expect(closed.toSorted()).toEqual([
      `definition-lost, ${CVE.git}: no longer requested`,
      `excepted, ${CVE.curl}: no longer requested`,
      `kernel, ${CVE.ssh}: fixed`,
      `kernel, ${CVE.kernel}: no longer listed`,
      `moved-then-patched, ${CVE.openssl}: no longer listed`,
      `partly-patched, ${CVE.bash}: fixed`,
      `patched, ${CVE.openssl}: no longer listed`,
      `relapsed, ${CVE.bash}: no longer listed`,
      'silent-then-back, missing reports: fixed',
      `silent-then-patched, ${CVE.openssl}, missing reports: no longer listed`,
      'silent-then-stopped, missing reports: no longer requested',
      `untagged, ${CVE.sudo}: no longer requested`,
      `untagged-too, ${CVE.sudo}: no longer requested`,
      `zone-3, ${CVE.openssl}: no longer listed`,
    ]);
  },
);
