/**
 * Thirty days with weekly Nessus scans, an outage of the scanner, and owners of every kind. An independent checker reads
 * the mails. `PROPERTY_SEED` chooses another month.
 */
import { utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { pickIndex, randomFrom } from '../../../../src/common/random.ts';
import { readPatchReport } from '../../../../src/modules/patching/actions/read-patch-report.ts';
import { openFileFeed } from '../../../../src/modules/patching/feeds/files/feed.ts';
import { openTestBed } from '../../../support/engine.ts';
import { NoticeChecker } from '../support/notice-checker.ts';
import { look, mailsAt, PatchedSite } from '../support/patching.ts';
import { dayAfter } from '../support/polls.ts';
import { createMachines, DAY_MS, followNotice, nessusExport } from '../support/scanned-cloud.ts';

const SEED = Number(process.env.PROPERTY_SEED ?? 1);
const HOUR_MS = DAY_MS / 24;
/** The policy that the manual recommends. */
const OPTIONS = { policy: { timezone: 'UTC', waitForAutoUpdates: '3d' } };

async function playMonth(seed: number, scanDays: readonly number[]) {
  const random = randomFrom(seed);
  // The scans are on a day from Monday to Friday, so that the last one is followed by a digest.
  const start = dayAfter(3 + pickIndex(random, 5)).getTime();
  const machines = createMachines(random, start - DAY_MS);
  const checker = new NoticeChecker(machines);
  const testBed = await openTestBed();
  onTestFinished(() => testBed.close());
  const site = new PatchedSite('fair', ...machines.map(({ name }) => name));
  for (const { name, address, owner } of machines) {
    Object.assign(site.cloud.servers.get(name)!, { userId: name, addresses: [address] });
    site.cloud.users.set(name, owner);
  }
  site.cloud.contacts.set('alpha', { email: 'lead@alpha.example', by: 'project' });
  const file = join(testBed.stateDir, 'weekly.nessus');
  const settings = { place: { file }, timezone: 'UTC', complete: true, staleMs: 16 * DAY_MS };
  site.source = openFileFeed('pakiti', { ...settings, now: () => site.now });
  const daemon = await site.process(testBed);
  const planned: { readonly at: number; readonly act: () => void }[] = [];

  for (let day = 0; day < 30; day += 1) {
    const now = start + day * DAY_MS;
    site.now = new Date(now);
    for (const { at, act } of planned) if (now - DAY_MS < at && at <= now) act();
    if (scanDays.includes(day)) {
      const scannedAt = now - 3 * HOUR_MS;
      writeFileSync(file, nessusExport(machines, scannedAt));
      utimesSync(file, new Date(scannedAt), new Date(scannedAt));
      checker.scans.push(scannedAt);
    }
    const { state, report } = await look(daemon, { options: OPTIONS });
    expect(state).toBe('succeeded');
    const { owners, reports } = mailsAt(testBed, site.place);
    testBed.sent.length = 0;
    for (const mail of owners) {
      checker.readNotice(mail, now);
      const warning = checker.warnings.findLast(({ machine }) => mail.to.includes(machine.owner));
      if (warning?.machine.behaviour !== 'patches on the last day') continue;
      const at = warning.deadline - HOUR_MS;
      planned.push({ at, act: () => followNotice(warning.machine, mail.text, at) });
    }
    for (const mail of reports) checker.readOperatorMail(mail, now);
    checker.readReport([report!.headline, ...report!.lines!].join('\n'), now);
  }
  const context = { control: daemon.engine.control, config: { jobs: {}, timezone: 'UTC' }, now: site.now };
  return { checker, statistics: await readPatchReport({ period: '60d' }, context) };
}

it.each([
  ['before the deadline', [0, 7, 21, 28]],
  ['after the deadline', [0, 7, 14, 28]],
])('claims and escalates only what was observed if a weekly scan fails %s', async (_, scanDays) => {
  const { checker, statistics } = await playMonth(SEED, scanDays);
  const { claims, warnings, scans } = checker;
  const behaviours = (...whats: string[]) =>
    new Set(
      claims.flatMap(({ what, machine }) => (machine && whats.includes(what) ? machine.behaviour : [])),
    );
  const isClaimed = (what: string, name: string) =>
    claims.some((one) => one.what === what && one.machine?.name === name);
  const missed = warnings.filter((warning) => scans.some((scan) => checker.isMissed(warning, scan)));
  const ignored = new Set(
    missed
      .filter(({ machine }) => machine.behaviour === 'ignores notices')
      .map(({ machine }) => machine.name),
  );
  const automatic = claims.filter(({ machine }) => machine?.behaviour === 'has automatic updates');
  const scanAge = (at: number) => at - scans.findLast((scan) => scan <= at)!;

  expect(claims.filter(({ isTrue }) => !isTrue)).toEqual([]);
  expect(ignored.size).toBe(3);
  for (const name of ignored)
    expect([isClaimed('mailed to operators', name), isClaimed('reported to the contact', name)]).toEqual([
      true,
      true,
    ]);
  expect(
    behaviours('overdue', 'reported to the contact', 'reported to operators', 'mailed to operators'),
  ).not.toContain('patches on the last day');
  // Only the missing scan may keep Nightshift from seeing that automatic updates have worked.
  expect(automatic.filter(({ what, at }) => what === 'has a problem' && scanAge(at) < 7 * DAY_MS)).toEqual(
    [],
  );
  expect(behaviours('has a problem')).toContain('patches on the last day');
  expect(statistics.total).toMatchObject({ patchedLate: 0, closedOtherwise: 0 });
});

it('has a checker that rejects an escalation without a warning, and a fix without a scan', () => {
  const machines = createMachines(randomFrom(1), 0);
  const checker = new NoticeChecker(machines);
  checker.scans.push(DAY_MS);

  const text = 'Server vm0\nWe have closed our requests about CVE-2026-10000 on vm0 (fixed, thank you).';
  checker.readNotice({ to: [machines[0]!.owner], subject: 'Overdue', text }, 2 * DAY_MS);

  expect(checker.claims.map(({ isTrue }) => isTrue)).toEqual([false, false]);
});
