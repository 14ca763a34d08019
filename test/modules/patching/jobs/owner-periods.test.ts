/** An owner's period begins when the relay accepts her first notice, and a notice that has waited is written again. */
// @module-tag slow
import { expect, it, onTestFinished } from 'vitest';
import { listFindings } from '../../../../src/modules/patching/actions/findings.ts';
import { listOwners } from '../../../../src/modules/patching/actions/owners.ts';
import { readPatchReport } from '../../../../src/modules/patching/actions/read-patch-report.ts';
import { openTestBed } from '../../../support/engine.ts';
import { itemIn, look, PatchedSite } from '../support/patching.ts';
import { dayAfter, host } from '../support/polls.ts';

/** The first poll is on Friday 20 November, so 14 days from then end on 4 December. */
async function openSite() {
  const testBed = await openTestBed();
  const redis = testBed.redis.connect();
  onTestFinished(async () => {
    redis.disconnect();
    await testBed.close();
  });
  const site = new PatchedSite('periods', 'web');
  site.give('web', 'alice');
  site.feed = [host('web', ['CVE-1'])];
  const relay = { exists: true, subjects: [] as string[] };
  const daemon = await site.process(testBed, {
    async deliver({ to, subject }) {
      if (!relay.exists) return 'no-relay';
      if (to.includes('alice@alpha.example')) relay.subjects.push(subject);
      return undefined;
    },
  });
  const { control } = daemon.engine;
  const viewOn = (day: number) => ({ control, config: { timezone: 'UTC', jobs: {} }, now: dayAfter(day) });
  return {
    site,
    relay,
    run(this: void, day: number, { acting = true, policy = {} } = {}) {
      site.now = dayAfter(day);
      return look(daemon, { acting, options: { policy } });
    },
    async retryMails(this: void, day: number) {
      site.now = dayAfter(day);
      for (const id of await redis.zrange('{periods}:outbox:due', '0', '-1'))
        await redis.zadd('{periods}:outbox:due', 0, id);
      await daemon.engine.sendMails();
    },
    finding: async (day: number) => (await listFindings({}, viewOn(day))).findings[0],
    owner: async (day: number) => (await listOwners({}, viewOn(day))).owners[0],
    report: (period: string, day: number) => readPatchReport({ period }, viewOn(day)),
  };
}

it('gives an owner her whole period after three weeks of dry runs', { tags: 'quick' }, async () => {
  const { run, relay, finding, owner, report } = await openSite();
  await run(0, { acting: false });
  const dryRun = await run(21, { acting: false });
  const before = await report('2026-11-20..2026-12-10', 21);

  expect(await finding(21)).toMatchObject({ state: 'open', notNotified: true });
  expect(await owner(21)).toMatchObject({ notNotified: true });
  expect(itemIn(dryRun, 'not-warned')).toBeDefined();
  expect(before).toMatchObject({
    late: [],
    overdue: [],
    notNotified: [{ server: { name: 'web' }, findings: ['CVE-1'], daysExposed: 20.6 }],
  });

  await run(24);

  expect(relay.subjects).toEqual([expect.stringContaining('Mon 28 Dec')]);
  // No poll has stored the period yet.
  expect(await finding(30)).toMatchObject({ state: 'open', due: '2026-12-28T17:00:00Z' });
  expect(await finding(30)).not.toHaveProperty('notNotified');
  expect(await owner(30)).not.toHaveProperty('notNotified');
  const unstored = await report('2026-12', 43);
  expect(unstored.late).toMatchObject([{ due: '2026-12-28T17:00:00Z', daysLate: 3.3 }]);

  await run(45);

  expect(await report('2026-12', 46)).toEqual(unstored);
  expect(await report('2026-11-20..2026-12-10', 46)).toEqual(before);
});

it('writes a notice again that has waited for a relay', { tags: 'quick' }, async () => {
  const { run, relay, retryMails, finding } = await openSite();
  relay.exists = false;
  await run(0);
  relay.exists = true;
  await retryMails(2.9);

  expect(relay.subjects).toEqual([]);
  expect(await finding(2.9)).toMatchObject({ notNotified: true });

  await run(3);

  expect(relay.subjects).toEqual([expect.stringContaining('Mon 7 Dec')]);
  expect(await finding(3)).toMatchObject({ due: '2026-12-07T17:00:00Z' });
});

it('counts a period of hours from when the relay has accepted the notice', async () => {
  const { run, relay, retryMails, finding } = await openSite();
  relay.exists = false;
  await run(0, { policy: { preset: 'none', rules: [{ match: {}, grace: '36h' }] } });
  relay.exists = true;
  await retryMails(0.25);

  expect(await finding(1)).toMatchObject({ due: '2026-11-22T03:00:00Z' });
});

it.each([
  ['the policy', { clockStart: 'firstSeen' }],
  ['a rule', { preset: 'none', rules: [{ match: {}, grace: '14d', clockStart: 'firstSeen' }] }],
])('keeps the due date if %s has a clockStart, and still leaves time to act', async (_, policy) => {
  const { run, relay, finding } = await openSite();
  await run(0, { acting: false, policy });
  await run(24, { policy });

  expect(await finding(24)).toMatchObject({ state: 'overdue', due: '2026-12-04T17:00:00Z' });
  expect(relay.subjects).toEqual([expect.stringContaining('Tue 15 Dec')]);
});

it('keeps a date that an owner was given when the site changes to the default', async () => {
  const { run, finding } = await openSite();
  await run(0, { acting: false, policy: { clockStart: 'firstSeen' } });
  await run(3, { policy: { clockStart: 'firstSeen' } });
  await run(4);

  expect(await finding(20)).toMatchObject({ state: 'overdue', due: '2026-12-04T17:00:00Z' });
});

it('keeps a finished period when a finding that was overdue begins to wait for its notice', async () => {
  const { run, finding, report } = await openSite();
  await run(0, { acting: false, policy: { clockStart: 'firstSeen' } });
  const before = await report('2026-11-20..2026-12-10', 21);
  await run(21, { acting: false });
  await run(24);
  await run(25);

  expect(before.late).toHaveLength(1);
  expect(await report('2026-11-20..2026-12-10', 25)).toEqual(before);
  expect(await finding(25)).toMatchObject({ state: 'open', due: '2026-12-28T17:00:00Z' });
});
