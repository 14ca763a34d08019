/** Two months of weekly kernels and a critical CVE, with the options that `init` writes. `OWNERS=500` plays a large site. */
import { expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import type { Json } from '../../../../src/core/engine/job.ts';
import { formatStarterConfig } from '../../../../src/modules/hypervisors/setup/starter.ts';
import { readPatchReport } from '../../../../src/modules/patching/actions/read-patch-report.ts';
import { PATCH_ESCALATED, TOTALS_ROW } from '../../../../src/modules/patching/tables.ts';
import { openTestBed } from '../../../support/engine.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { look, mailsAt, PatchedSite } from '../support/patching.ts';
import { CRITICAL, pakitiOver, prometheusOver, timeOn, UpdatingServer } from '../support/updating-servers.ts';
import { openWeeklyReports } from '../support/weekly-reports.ts';

const OWNERS = Number(process.env.OWNERS ?? 60);
const WORKING_DAYS = Array.from({ length: 61 }, (_, day) => day).filter((day) => day % 7 < 5);
const MONDAY_AFTER_CVE = timeOn(21, 9);

function optionsOfInit(): Record<string, Json> {
  const starter = { reference: '', timezone: 'UTC', stateDir: '', cloud: undefined, tokenHash: '' };
  const text = formatStarterConfig({ ...starter, ssh: { user: '', key: '' } });
  return parse(/#patch-compliance: (.*)/.exec(text)![1]!).options;
}

async function play(openFeed: typeof pakitiOver) {
  const servers = Array.from({ length: OWNERS }, (_, n) => new UpdatingServer(n));
  const testBed = await openTestBed();
  onTestFinished(() => testBed.close());
  const site = new PatchedSite('months', ...servers.map(({ name }) => name));
  for (const { name, owner, contact } of servers) {
    site.give(name, name, name);
    site.cloud.users.set(name, owner);
    site.cloud.contacts.set(name, { email: contact, by: 'project' });
  }
  site.source = await openFeed(servers, () => site.now);
  const daemon = await site.process(testBed, { jobs: REBOOT_JOBS });
  const { control } = daemon.engine;
  const notices: { server: UpdatingServer; at: number; text: string }[] = [];
  const blames: { server: UpdatingServer; at: number; to: 'owner' | 'contact' | 'operators' }[] = [];
  const context = () => ({ control, config: { jobs: {}, timezone: 'UTC' }, now: site.now });
  site.now = new Date(timeOn(0, 9));
  const weeks = openWeeklyReports(site, daemon.engine, context);

  for (const at of WORKING_DAYS.map((day) => timeOn(day, 9))) {
    site.now = new Date(at);
    expect(await look(daemon, { options: optionsOfInit() })).toMatchObject({ state: 'succeeded' });
    for (const { to, subject, text } of mailsAt(testBed, site.place).owners) {
      const server = servers.find(({ owner, contact }) => to.includes(owner) || to.includes(contact))!;
      if (to.includes(server.contact)) {
        blames.push({ server, at, to: 'contact' });
        continue;
      }
      if (subject.startsWith('Overdue')) blames.push({ server, at, to: 'owner' });
      notices.push({ server, at, text });
      server.read(text, at);
    }
    for (const { id } of (await control.row(PATCH_ESCALATED, TOTALS_ROW)) ?? [])
      blames.push({ server: servers.find(({ name }) => name === id)!, at, to: 'operators' });
    testBed.sent.length = 0;
    await weeks.save();
  }
  const late = await weeks.expectUnchanged();
  expect(late.servers).toBeGreaterThan(0);
  expect(late.hypervisors).toBeGreaterThan(5);
  return { servers, notices, blames, audit: await readPatchReport({ period: '90d' }, context()) };
}

// Prometheus knows no CVEs, so there an owner hears of the reboot that fixes it.
it.each([
  ['Pakiti', pakitiOver, CRITICAL.cve],
  ['Prometheus', prometheusOver, 'only after a reboot'],
])(
  'tells everybody in time with %s, and blames exactly those who neglect their servers',
  { timeout: 1_200_000 },
  async (_, openFeed, warning) => {
    const { servers, notices, blames, audit } = await play(openFeed);
    const namesOf = (some: readonly { name: string }[]) => new Set(some.map(({ name }) => name));
    const neglected = namesOf(servers.filter(({ habit }) => habit === 'never'));
    const vulnerable = servers.filter((server) => server.lacks(MONDAY_AFTER_CVE).includes(CRITICAL));
    const warnings = notices.filter(
      ({ server, at, text }) =>
        server.bootedAt(MONDAY_AFTER_CVE) < at && at <= MONDAY_AFTER_CVE && text.includes(warning),
    );

    expect(vulnerable.length).toBeGreaterThan(0.9 * OWNERS);
    expect(namesOf(warnings.map(({ server }) => server))).toEqual(namesOf(vulnerable));
    expect(blames.filter(({ server, at }) => !server.isLate(at))).toEqual([]);
    for (const reader of ['owner', 'contact', 'operators'])
      expect(namesOf(blames.flatMap(({ server, to }) => (to === reader ? server : [])))).toEqual(neglected);
    expect(audit.total).toMatchObject({ patchedLate: 0, closedOtherwise: 0 });
    expect(namesOf(audit.overdue.map(({ server }) => server))).toEqual(neglected);
    expect(audit.projects.find(({ id }) => id === 'vm0')?.patched).toBeGreaterThanOrEqual(8);
  },
);
