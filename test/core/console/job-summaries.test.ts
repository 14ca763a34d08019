/** `status`, the first page and the morning mail show the same summary of each job, and its needs can be dismissed. */

import { afterEach, beforeEach, expect, it } from 'vitest';
import defragment from '../../../jobs/defragment-hypervisors.ts';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { toIso } from '../../../src/common/time/instant.ts';
import type { Status } from '../../../src/core/actions/status-schema.ts';
import { summarizeInStep } from '../../../src/core/console/job-summaries.ts';
import type { Json, StepScope } from '../../../src/core/engine/job.ts';
import { defineTable } from '../../../src/core/engine/table-name.ts';
import { formatText } from '../../../src/core/reports/text.ts';
import { RELEASES } from '../../../src/modules/ai-factory/releases/release-record.ts';
import { nightOf } from '../../../src/modules/hypervisors/tables/nights.ts';
import {
  PATCH_CASES,
  PATCH_DAILY_COUNTS,
  PATCH_ESCALATED,
  PATCH_FEEDS,
  PATCH_TOTALS,
} from '../../../src/modules/patching/tables.ts';
import { pastNights } from '../../modules/hypervisors/support/past-nights.ts';
import { KIM } from '../engine/support/jobs.ts';
import { OPERATE, openTestServer, READ, type TestServer } from '../http/support/server.ts';
import { ConsoleClient } from './support/client.ts';
import { ASKED_FINDING } from './support/rows.ts';

const HOSTILE = '<img src=x>';
let site: TestServer;

const store = (table: string, key: string, value: Json) =>
  site.engine.control.setRow({ table, key, value }, KIM);
const status = async () => (await site.ask('/api/v1/status')).json as Status;
const headlines = async () => (await status()).needs.map(({ headline }) => headline).join('\n');

function escalate(...names: string[]): Promise<void> {
  const servers = names.map((name) => ({ id: name, name, since: '2026-11-20T09:00:00Z' }));
  return store(PATCH_ESCALATED, 'latest', servers);
}

function announce(version: string, more: object): Promise<void> {
  const flags = { security: false, nodeOs: false, maintenanceWindow: false, components: [], cves: [] };
  const facts = { state: 'verified', why: '', since: '2026-11-20T09:00:00Z', announcements: [], told: [] };
  const release = { product: 'AI Factory', version, level: 'patch', ...flags, ...facts, ...more };
  return store(RELEASES, `AI Factory ${version}`, release);
}

beforeEach(async () => {
  site = await openTestServer({
    jobs: { 'defragment-hypervisors': defragment },
    settings: `
dryRun: false
feeds: { pakiti: { pakiti: { url: "https://pakiti.example" } } }
jobs: { defragment-hypervisors: { schedule: "0 22 * * *" } }`,
  });
  Object.assign(site.config, { announcements: { sources: {} } });
  const now = Date.now();
  for (const [table, rows] of Object.entries(pastNights(24, nightOf(now - DAY_MS / 2))))
    if (table !== PATCH_DAILY_COUNTS)
      await Promise.all(Object.entries(rows).map(([key, value]) => store(table, key, value)));
  const groups = [{ rule: 'critical', day: '2026-11-20', due: toIso(now - DAY_MS), count: 3 }];
  await store(PATCH_TOTALS, 'latest', {
    recordedSince: toIso(now),
    servers: { unknown: 301, vulnerable: 9 },
    groups,
  });
  await store(PATCH_DAILY_COUNTS, '2026-11-24', { open: 9, overdue: 3, servers: { open: 9, overdue: 3 } });
});
afterEach(() => site.close());

it('shows each number alike in status, on the pages and in the morning mail', async () => {
  await announce('2.4.0', {});
  for (let n = 0; n < 9; n += 1) {
    const due = toIso(Date.now() + (n < 3 ? -DAY_MS : DAY_MS));
    await store(PATCH_CASES, `web-${n}`, { cases: ASKED_FINDING.cases.map((one) => ({ ...one, due })) });
  }
  const kim = await ConsoleClient.signedIn(site.url, OPERATE);
  const facts = Object.fromEntries((await status()).facts.map(({ label, text }) => [label, text]));
  const scope = {
    now: () => new Date(),
    table: (name: typeof RELEASES) => ({ all: () => site.engine.control.rows(name) }),
  } as unknown as StepScope;
  const inMail = await summarizeInStep(site.config, scope);
  const first = await kim.open('/');
  const [, patched] = /^(\d+) of 24 are patched/.exec(facts.Hypervisors!)!;
  const [, rebooted] = /rebooted (\d+) hypervisors/.exec(facts['Last night']!)!;

  expect(inMail.map(({ subject, text }) => [subject, formatText(text, 'UTC')])).toEqual(
    ['Defragmentation', 'Servers', 'Releases'].map((title) => [title, facts[title]]),
  );
  expect(first.text).toMatch(new RegExp(`Hypervisors ?${patched} of 24 patched`));
  expect((await kim.open('/hypervisors')).text).toContain(`${patched} of 24 hypervisors are patched`);
  expect(facts.Servers).toBe('9 servers need patching. 3 are overdue.');
  expect(first.text).toMatch(/Servers ?9 need patching ?3 are overdue/);
  expect((await kim.open('/compliance')).text).toContain(facts.Servers);
  expect(facts.Defragmentation).toMatch(/emptied 2 hypervisors .* with 18 migrations/);
  expect(first.text).toMatch(/Defragmentation ?2 emptied ?In the night .{5,20} with 18 migrations/);
  expect(facts.Releases).toBe('AI Factory 2.4.0 is verified, and not installed yet.');
  expect(first.text).toMatch(/Releases ?2.4.0 verified/);
  const night = await first.follow('View the night');
  const [, migrations] = /Live migrations ?(\d+)/.exec(night.text)!;
  expect(night.text).toMatch(new RegExp(`Hypervisors rebooted ?${rebooted} of`));
  expect(first.text).toMatch(
    new RegExp(`Hypervisors rebooted ?${rebooted} of.*Live migrations ?${migrations}`),
  );
});

it.each([true, false])(
  'shows the share of unknown servers only if the feed lists clean ones: %s',
  async (listsClean) => {
    await store(PATCH_FEEDS, 'pakiti', { hosts: 9, listsClean, tail: [], unmatched: [], renamed: {} });
    const kim = await ConsoleClient.signedIn(site.url, OPERATE);

    expect((await kim.open('/compliance')).text.includes('301 unknown')).toBe(listsClean);
  },
);

it('has one item for escalated servers, which stays dismissed until another server is escalated', async () => {
  await escalate('web', HOSTILE);
  const kim = await ConsoleClient.signedIn(site.url, OPERATE);
  const first = await kim.open('/');
  const form = await kim.open('/do/dismiss-need?key=escalated+servers');
  expect(await headlines()).toContain('2 unpatched servers were escalated to you');
  expect(first.text + form.text).toContain(HOSTILE);
  expect(first.html + form.html).not.toContain(HOSTILE);
  expect((await (await ConsoleClient.signedIn(site.url, READ)).open(form.path)).status).toBe(403);

  await form.press('Dismiss this item');
  await escalate('web');
  expect(await headlines()).not.toContain('escalated');
  expect((await kim.open('/activity')).text).toMatch(/kim dismissed the item "[^"]*servers?\b/);

  await escalate('web', 'db');
  expect(await headlines()).toContain('2 unpatched servers were escalated to you');
});

it.each([
  ['is waiting', { security: true }, undefined, '2.4.0'],
  ['is superseded', { security: true }, {}, '2.4.1'],
  [
    'is installed',
    { security: true, acted: { at: '2026-11-21T09:00:00Z', installed: '2.4.0' } },
    {},
    undefined,
  ],
  ['was withdrawn', { security: true, state: 'withdrawn' }, undefined, undefined],
])('decides what needs attention if a security release %s', async (_, release, next, version) => {
  await announce('2.4.0', release);
  if (next !== undefined) await announce('2.4.1', next);

  expect(/AI Factory (\S+) has security fixes/.exec(await headlines())?.[1]).toBe(version);
});

it('does not say "Nothing needs attention" above a tile that warns', async () => {
  const { control } = site.engine;
  for (const table of Object.keys(pastNights(24, nightOf(Date.now()))))
    for (const key of (await control.rows(defineTable(table))).keys())
      if (table !== PATCH_DAILY_COUNTS) await control.setRow({ table, key }, KIM);

  const { text } = await (await ConsoleClient.signedIn(site.url, READ)).open('/');

  expect(text).toContain('Nothing is urgent, but see the warning about servers.');
});
