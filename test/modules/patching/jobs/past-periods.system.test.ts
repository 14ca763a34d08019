/** Two months in which something happens to every server: no finished week changes. `PROPERTY_SEED` draws other days. */
import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { formatInstant } from '../../../../src/common/format.ts';
import type { ActionContext } from '../../../../src/core/actions/action.ts';
import { RefusedError } from '../../../../src/core/engine/errors.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { RECONSTRUCTED } from '../../../../src/core/installation/reconstructed.ts';
import { OWNER_REPLIES } from '../../../../src/modules/openstack/owners/tables.ts';
import { exempt, UNEXEMPT } from '../../../../src/modules/patching/actions/exemptions.ts';
import { listFindings } from '../../../../src/modules/patching/actions/findings.ts';
import { reportCsv, summarizeReport } from '../../../../src/modules/patching/actions/format-patch-report.ts';
import { readOpenFindings } from '../../../../src/modules/patching/actions/open-findings.ts';
import { listOwners } from '../../../../src/modules/patching/actions/owners.ts';
import { erasePerson } from '../../../../src/modules/patching/actions/person.ts';
import { readPatchReport } from '../../../../src/modules/patching/actions/read-patch-report.ts';
import { ACCEPT_REPLY } from '../../../../src/modules/patching/actions/replies.ts';
import readOwnerList from '../../../../src/modules/patching/clients/owner-list.ts';
import { daysOverdue } from '../../../../src/modules/patching/findings/finding-dates.ts';
import { exemptionKey, isEnded } from '../../../../src/modules/patching/policy/exempting.ts';
import { EXEMPTIONS, PATCH_CASES } from '../../../../src/modules/patching/tables.ts';
import { openTestBed } from '../../../support/engine.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { look, PatchedSite } from '../support/patching.ts';
import { dayAfter, finding, host } from '../support/polls.ts';
import { openWeeklyReports } from '../support/weekly-reports.ts';

const CVE = 'CVE-2026-1';
/** Day 0 is a Friday, and a finding of that day is due at 17:00 on day 14. */
const DUE = '2026-12-04T17:00:00Z';
const CISO = 'ciso@example.org';
const ACTOR = { by: 'kim', why: 'a test' };

type Listed = Record<'reason' | 'approvedBy' | 'until', string> & { server?: string; image?: string };

/** Each server is alone in its project, and has one CVE. */
async function openSite(names: readonly string[]) {
  const testBed = await openTestBed();
  onTestFinished(() => testBed.close());
  const site = new PatchedSite('past', ...names);
  for (const name of names) {
    site.give(name, name, name);
    site.cloud.users.set(name, `${name}@example.org`);
  }
  const daemon = await site.process(testBed, { jobs: REBOOT_JOBS });
  const { control } = daemon.engine;
  const tags = new Map(names.map((name) => [name, 'High']));
  const grace: Record<string, string> = { High: '14d', Longer: '14d', Shorter: '60d', Critical: '7d' };
  const listed = new Map<string, Listed>();
  const options = (): Record<string, Json> => ({
    policy: {
      timezone: 'UTC',
      preset: 'none',
      rules: Object.entries(grace).map(([tag, days]) => ({
        match: { tags: [tag] },
        grace: days,
        critical: tag === 'Critical',
      })),
      exemptions: [...listed.values()],
    },
  });
  const context = () => {
    const config = { jobs: { 'patch-compliance': { options: options() } }, timezone: 'UTC' };
    return {
      engine: daemon.engine,
      control,
      config,
      now: site.now,
      by: 'kim',
      zone: 'UTC',
    } as unknown as ActionContext;
  };
  const inDays = (days: number) => dayAfter(days, site.now);
  return {
    site,
    daemon,
    control,
    tags,
    grace,
    listed,
    context,
    options,
    async runOn(day: number, more: Record<string, Json> = {}) {
      site.now = dayAfter(day);
      site.feed = [...site.cloud.servers.keys()].map((serverId) => {
        const tag = tags.get(serverId);
        const findings = tag === undefined ? [] : [finding(CVE, { tags: [tag], package: 'openssl' })];
        const isRunning = site.cloud.servers.get(serverId)!.status !== 'SHUTOFF';
        return host(serverId, findings, {
          serverId,
          lastReport: dayAfter(isRunning ? day : 0).toISOString(),
        });
      });
      expect(await look(daemon, { options: { ...options(), ...more } })).toMatchObject({
        state: 'succeeded',
      });
    },
    exempt: (server: string, days: number) =>
      exempt(control, { subject: { server }, until: inDays(days), reason: 'vendor', by: 'kim' }, site.now),
    list(server: string, days: number, approvedBy = 'kim') {
      listed.set(server, { server, until: inDays(days).toISOString(), reason: 'vendor', approvedBy });
    },
    async grantTime(id: string, days: number) {
      const at = site.now.getTime();
      const server = { id, name: id, deadline: DUE, findings: [CVE] };
      const asked = { id, server, from: `${id}@example.org`, at, askedAt: at, time: inDays(days).getTime() };
      const value = { ...asked, topic: 'patch', answer: 'more-time', comment: '' } as const;
      await control.setRow({ table: OWNER_REPLIES, key: id, value }, ACTOR);
      await ACCEPT_REPLY.run({ id }, context());
    },
    async daysLate(period = '90d') {
      const { late } = await readPatchReport({ period }, context());
      return Object.fromEntries(late.map(({ server, daysLate }) => [server.id, daysLate]));
    },
  };
}

type Site = Awaited<ReturnType<typeof openSite>>;
type Act = (site: Site, server: string) => unknown;
const change = (site: Site, server: string, fields: object) =>
  Object.assign(site.site.cloud.servers.get(server)!, fields);

/** By server: what holds from the first day, what happens on a day that is drawn, and what happens four days later. */
const EVENTS: Readonly<Record<string, { first?: Act; later: Act; last?: Act }>> = {
  exempted: { later: (site, id) => site.exempt(id, 1) },
  'asks-for-time': { later: (site, id) => site.grantTime(id, 3) },
  'exempted-again': { first: (site, id) => site.exempt(id, 20), later: (site, id) => site.exempt(id, 1) },
  unexempted: {
    first: (site, id) => site.exempt(id, 80),
    later: (site, id) => UNEXEMPT.run({ key: `server ${id}`, why: 'over' }, site.context()),
  },
  'config-tidied': { first: (site, id) => site.list(id, 22), later: (site, id) => site.listed.delete(id) },
  'config-removed': { first: (site, id) => site.list(id, 80), later: (site, id) => site.listed.delete(id) },
  'config-added': { later: (site, id) => site.list(id, 60) },
  'longer-rule': {
    first: (site, id) => site.tags.set(id, 'Longer'),
    later: (site) => (site.grace.Longer = '50d'),
  },
  'shorter-rule': {
    first: (site, id) => site.tags.set(id, 'Shorter'),
    later: (site) => (site.grace.Shorter = '7d'),
  },
  'rated-lower': {
    first: (site, id) => site.tags.set(id, 'Critical'),
    later: (site, id) => site.tags.set(id, 'High'),
  },
  'rated-higher': {
    later: (site, id) => site.grantTime(id, 40),
    last: (site, id) => site.tags.set(id, 'Critical'),
  },
  withdrawn: {
    later: (site, id) => site.tags.set(id, 'Medium'),
    last: (site, id) => site.tags.set(id, 'High'),
  },
  'comes-back': { later: (site, id) => site.tags.delete(id), last: (site, id) => site.tags.set(id, 'High') },
  patched: { later: (site, id) => site.tags.delete(id) },
  rebuilt: {
    first(site, id) {
      change(site, id, { image: 'appliance' });
      site.listed.set(id, { image: 'appliance', until: '2027-06-01', reason: 'vendor', approvedBy: 'kim' });
    },
    later: (site, id) => change(site, id, { image: 'debian' }),
  },
  renamed: { later: (site, id) => change(site, id, { name: 'other-name' }) },
  'project-renamed': { later: (site, id) => site.site.cloud.namesOfProjects.set(id, 'other-project') },
  'new-owner': { later: (site, id) => change(site, id, { userId: 'bob' }) },
  deleted: { later: (site, id) => site.site.cloud.servers.delete(id) },
  stopped: { later: (site, id) => change(site, id, { status: 'SHUTOFF' }) },
  'owner-erased': { later: (site, id) => erasePerson(site.control, `${id}@example.org`, ACTOR) },
  'approver-erased': {
    first: (site, id) => site.list(id, 40, CISO),
    later: (site) => erasePerson(site.control, CISO, ACTOR),
  },
};

it('changes the reports of no finished week, whatever happens to a server or a hypervisor later', {
  timeout: 300_000,
}, async () => {
  const events = Object.entries(EVENTS);
  const seed = Number(process.env.PROPERTY_SEED ?? 1);
  const days = await fc.sample(fc.noBias(fc.integer({ min: 25, max: 38 })), { seed, numRuns: events.length });
  const site = await openSite(Object.keys(EVENTS));
  site.site.now = dayAfter(0);
  const weeks = openWeeklyReports(site.site, site.daemon.engine, site.context);
  for (const [id, { first }] of events) await first?.(site, id);

  for (let day = 0; day <= 52; day += 1) {
    await site.runOn(day);
    await weeks.save();
    site.site.now = dayAfter(day + 0.1);
    for (const [n, [id, { later, last }]] of events.entries()) {
      if (day === days[n]) await later(site, id);
      if (day === days[n]! + 4) await last?.(site, id);
    }
    if (days.includes(day)) await weeks.expectUnchanged();
  }

  const late = await weeks.expectUnchanged();
  expect(late.servers).toBeGreaterThan(60);
  expect(late.hypervisors).toBeGreaterThan(5);
  const { findings } = await listFindings({ state: 'overdue', limit: 100 }, site.context());
  const { overdue } = await readPatchReport({ period: '1d' }, site.context());
  const dueDates = (rows: readonly { server: { id: string }; due: string }[]) =>
    Object.fromEntries(rows.map(({ server, due }) => [server.id, due]));
  expect(dueDates(overdue)).toEqual(dueDates(findings));
  expect(dueDates(findings)).toMatchObject({ withdrawn: DUE, 'comes-back': DUE });
});

it('counts no exempt time as late, keeps earlier lateness, and lets no exemption shorten another', async () => {
  const site = await openSite(['plain', 'brief', 'twice', 'listed']);
  for (const day of [0, 20]) await site.runOn(day);
  await site.exempt('brief', 30);
  await site.exempt('twice', 4);
  site.list('listed', 30);
  await site.runOn(20);
  site.site.now = dayAfter(20.0001);
  await UNEXEMPT.run({ key: 'server brief', why: 'a mistake' }, site.context());
  await site.exempt('twice', 1);
  site.listed.clear();
  for (const day of [22, 30]) await site.runOn(day);

  const report = await readPatchReport({ period: '90d' }, site.context());
  expect(await site.daysLate()).toEqual({ plain: 15.7, brief: 15.7, twice: 11.7, listed: 13.7 });
  expect(report.overdue.map(({ daysOverdue }) => daysOverdue).toSorted((a, b) => a - b)).toEqual([
    11.7, 13.7, 15.7, 15.7,
  ]);
  expect(report.exemptions).toHaveLength(4);
});

it('makes nobody late by the early end of an exemption before the deadline in the notice of it', async () => {
  const site = await openSite(['web']);
  const listed = async () => (await listFindings({}, site.context())).findings[0];
  await site.runOn(0);
  await site.exempt('web', 60);
  await site.runOn(20);
  site.site.now = dayAfter(20.1);
  await UNEXEMPT.run({ key: 'server web', why: 'a mistake' }, site.context());

  site.site.now = dayAfter(20.9);
  expect([(await listed())?.state, await site.daysLate()]).toEqual(['open', {}]);

  // The notice of Friday gives her until the end of the next working day.
  await site.runOn(21);
  expect(await listed()).toMatchObject({ state: 'open', due: '2026-12-14T17:00:00Z' });
  await site.runOn(26);
  expect([(await listed())?.state, await site.daysLate()]).toEqual(['overdue', { web: 1.7 }]);

  site.tags.clear();
  for (const day of [27, 28]) await site.runOn(day);
  expect(await site.daysLate()).toEqual({ web: 2.7 });
});

const STEPS = fc.array(
  fc.record({
    server: fc.constantFrom('a', 'b', 'c'),
    act: fc.constantFrom('exempt', 'grant time', 'end', 'end'),
    days: fc.integer({ min: 1, max: 20 }),
    hasRun: fc.boolean(),
  }),
  { minLength: 12, maxLength: 12 },
);

it.for([1, 2, 3, 4])(
  'gives one state, date and delay in all views after the drawn exemptions %i',
  async (seed) => {
    const site = await openSite(['a', 'b', 'c']);
    const [steps = []] = await fc.sample(fc.noBias(STEPS), { seed, numRuns: 1 });
    await site.runOn(0);
    let overdueSeen = 0;

    for (const [n, { server, act, days, hasRun }] of steps.entries()) {
      if (hasRun) await site.runOn(4 * n + 3);
      site.site.now = dayAfter(4 * n + 4.2);
      if (act === 'exempt') await site.exempt(server, days);
      if (act === 'grant time' && n > 3) await site.grantTime(server, days);
      for (const row of act === 'end' ? (await site.control.rows(EXEMPTIONS)).values() : [])
        if (row.exemption.server === server && !isEnded(row, site.site.now))
          await UNEXEMPT.run({ key: exemptionKey(row.exemption), why: 'a test' }, site.context()).catch(
            ignoreRefusal,
          );
      site.site.now = dayAfter(4 * n + 4.3);

      const context = site.context();
      const { findings } = await listFindings({}, context);
      const { owners } = await listOwners({}, context);
      const report = await readPatchReport({ period: '90d' }, context);
      const csv = reportCsv(report, 'overdue');
      for (const {
        id,
        findings: [evaluated],
      } of (await readOpenFindings(context)).servers) {
        const { state, due, missedDue = due, askedBy = due } = findings.find((one) => one.server.id === id)!;
        const row = report.overdue.find((one) => one.server.id === id);
        const [owner, asked] = [
          owners.find(({ email }) => email.startsWith(`${id}@`))!,
          { id, name: id, deadline: DUE },
        ];
        expect(owner).toMatchObject({ firstDue: missedDue, [state]: 1 });
        expect(row !== undefined).toBe(state === 'overdue');
        if (row === undefined) continue;

        overdueSeen += 1;
        expect([row.due, row.missedDue ?? row.due]).toEqual([due, missedDue]);
        expect(csv.split('\n').find((line) => line.startsWith(`${id},`))).toContain(missedDue.slice(0, 10));
        expect(Math.abs(row.daysOverdue - daysOverdue(evaluated!, context.now) - 0.5)).toBeLessThanOrEqual(
          0.5,
        );
        const mail = {
          at: dayAfter(0).toISOString(),
          question: { topic: 'patch', servers: [asked] },
        } as const;
        const request = { ...context, now: context.now.getTime(), mail };
        const { summary } = await readOwnerList(site.daemon.engine, owner.email, request);
        expect(summary.join(' ')).toContain(formatInstant(new Date(askedBy), 'UTC'));
      }
    }
    expect(overdueSeen).toBeGreaterThan(0);
  },
);

/** Several rows with one subject are ended together. */
function ignoreRefusal(error: unknown): void {
  if (!(error instanceof RefusedError)) throw error;
}

it('does not make a server late when retention deletes its exemption', async () => {
  const site = await openSite(['web']);
  await site.runOn(0);
  await site.exempt('web', 30);
  for (const day of [60, 80]) await site.runOn(day, { keepDays: 30 });

  expect((await site.control.rows(EXEMPTIONS)).size).toBe(0);
  expect(await site.daysLate()).toEqual({ web: 50 });
});

it('does not count a stopped server as late between two runs that postpone its due date', async () => {
  const site = await openSite(['web']);
  await site.runOn(0);
  change(site, 'web', { status: 'SHUTOFF' });
  for (const day of [13, 20]) await site.runOn(day);

  expect(await site.daysLate()).toEqual({});
});

it('does not put an exemption in force that a dry run by hand only tries', async () => {
  const site = await openSite(['web']);
  await site.runOn(0);
  site.list('web', 30);
  await look(site.daemon, { options: site.options(), acting: false, trigger: { kind: 'cli', by: 'kim' } });

  expect((await site.control.rows(EXEMPTIONS)).size).toBe(0);
});

it('counts the days overdue and the days late of a finding from when it was found, if it was due before', async () => {
  const site = await openSite(['web']);
  await site.runOn(0);
  // The second run stores the period that the notice has begun.
  await site.runOn(0);
  const { cases } = (await site.control.row(PATCH_CASES, 'web'))!;
  const value = { cases: [{ ...cases[0]!, due: '2026-10-20T17:00:00Z' }] };
  await site.control.setRow({ table: PATCH_CASES, key: 'web', value }, ACTOR);
  await site.runOn(2);

  expect(await readPatchReport({ period: '90d' }, site.context())).toMatchObject({
    overdue: [{ daysOverdue: 2 }],
    late: [{ daysLate: 2 }],
  });
});

it('says in words that a patch took no time, and which records were reconstructed', async () => {
  const site = await openSite(['web']);
  await site.runOn(0);
  site.tags.clear();
  for (const day of [0.01, 2]) await site.runOn(day);
  const value = { until: dayAfter(1).getTime() };
  await site.control.setRow({ table: RECONSTRUCTED, key: 'findings', value }, ACTOR);
  const summaryOf = async (period: string) =>
    summarizeReport(await readPatchReport({ period }, site.context()), 'UTC').join(' ');

  expect(await summaryOf('30d')).toMatch(/time to patch was about an hour or less.* were reconstructed/);
  expect(await summaryOf('1d')).not.toContain('reconstructed');
});
