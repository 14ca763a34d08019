/** With 700 hypervisors, text for people grows with the number of causes, while JSON keeps every item. */
// @module-tag slow

import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { defineJob } from '../../../../src/context.ts';
import type { Status } from '../../../../src/core/actions/status-schema.ts';
import { describeRun } from '../../../../src/core/cli/output/run-report.ts';
import { renderReport } from '../../../../src/core/reports/render-text.ts';
import type { Report } from '../../../../src/core/reports/report.ts';
import { summarized } from '../../../../src/core/reports/summarize.ts';
import { readView } from '../../../../src/modules/hypervisors/actions/read-view.ts';
import { forecastSections } from '../../../../src/modules/hypervisors/campaign/planning/steps/preview-forecast.ts';
import { listProgress } from '../../../../src/modules/hypervisors/campaign/reports/fleet-progress.ts';
import { nightMail } from '../../../../src/modules/hypervisors/campaign/reports/night-mail.ts';
import { describePlan } from '../../../../src/modules/hypervisors/campaign/reports/plan-report.ts';
import { findDeadlineNews } from '../../../../src/modules/hypervisors/outlook/deadlines/deadline-news.ts';
import type { FleetView } from '../../../../src/modules/hypervisors/outlook/fleet/fleet-view.ts';
import { groupObstructed, namesIn } from '../../../../src/modules/hypervisors/outlook/fleet/obstructed.ts';
import { LAST_SEEN } from '../../../../src/modules/hypervisors/tables/last-seen.ts';
import { ConsoleClient } from '../../../core/console/support/client.ts';
import { OPERATE, openTestServer, type TestServer } from '../../../core/http/support/server.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import {
  DATED,
  GPU_NODES,
  LARGE_SITE,
  PATCHED,
  storeLargeRound,
  WHY_REBOOT,
} from '../support/large-round.ts';

function textOf(...parts: readonly (string | Report)[]): string {
  return parts
    .flatMap((part) => (typeof part === 'string' ? part : renderReport(summarized(part), { zone: 'UTC' })))
    .join('\n');
}

function expectAtMost(words: number, text: string): void {
  expect(text.trim().split(/\s+/).length, text).toBeLessThanOrEqual(words);
}

// After a week, the GPU nodes no longer wait for their owners, but need the attention of operators.
describe.each([1, 8])('on day %i of a round', (days) => {
  let site: TestServer;
  let view: FleetView;

  function plan() {
    const drain = {
      guests: 16,
      ramMb: 256_000,
      diskGb: 320,
      drainSeconds: 900,
      needSeconds: 1500,
      domains: [],
    };
    const order = DATED.map((name) => ({ name, why: WHY_REBOOT, ...drain }));
    return { order, waits: [], held: [], later: [], obstructed: groupObstructed(view.hypervisors) };
  }

  const dryRun = defineJob({
    summary: 'Report the plan and its forecast',
    options: z.object({}),
    async run(ctx) {
      const report = describePlan(plan(), { limit: 1000, acting: false, now: view.now });
      for (const name of namesIn(plan().obstructed))
        ctx.note({ subject: `hypervisor ${name}`, verdict: 'held', why: `${name} has to wait` });
      ctx.report({ ...report, sections: [...forecastSections(view.forecast!), ...report.sections] });
    },
  });

  beforeAll(async () => {
    site = await openTestServer({ jobs: { ...REBOOT_JOBS, 'dry-run': dryRun }, settings: LARGE_SITE });
    const now = new Date();
    await storeLargeRound(site.engine, now.getTime(), days);
    view = await readView(site.engine, { config: site.config, now });
  });
  afterAll(() => site.close());

  it('status has at most 300 words, and one entry for all GPU nodes', async () => {
    const { sections, needs } = (await site.ask('/api/v1/status')).json as Status;
    const text = textOf({ headline: '', sections });

    expectAtMost(300, text);
    expect(text).toMatch(
      /gpu630, gpu631, gpu632 and 67 more\s+280 servers on 70 hypervisors each have a GPU/,
    );
    expect(text).toContain('nightshift hypervisors --state skipped');
    for (const name of GPU_NODES) expect(JSON.stringify({ sections, needs })).toContain(`${name}-vm3`);
  });

  it('the first page has one card for each cause, and says who must act', async () => {
    const { html, text } = await (await ConsoleClient.signedIn(site.url, OPERATE)).open('/');

    expect(html.match(/<article class="need/g)?.length).toBeLessThanOrEqual(4);
    expect(text).toMatch(/280 servers on 70 hypervisors each have a GPU[^.]*\. ?The owner can clear this/);
    expect(text).toMatch(/1\d\d more are planned for later nights/);
    expect(text.includes('Waiting for others')).toBe(days === 1);
  });

  it('the forecast has at most 900 words, begins with its advice, and keeps every item in its lines', () => {
    const forecast = view.forecast!;

    expectAtMost(900, textOf({ headline: forecast.headline, sections: forecast.sections }));
    expect(forecast.sections?.[0]?.key).toBe('suggestions');
    for (const name of GPU_NODES) expect(forecast.lines.join()).toContain(`${name}-vm3 on ${name}`);
  });

  it('the dry run has at most 900 words, unless it is shown with --verbose', async () => {
    const id = await site.engine.create({
      job: 'dry-run',
      options: {},
      trigger: { kind: 'cli' },
      acting: false,
    });
    await site.engine.workRunTree(id);
    const run = (await site.engine.runs.get(id))!;
    const show = (verbose: boolean) =>
      textOf(...describeRun(run, { now: new Date(), labelOf: String, verbose }));

    expectAtMost(900, show(false));
    expect(show(false)).toContain(`nightshift show ${id} --verbose`);
    for (const name of [DATED.at(-1)!, 'openstack server stop gpu699-vm0'])
      expect(show(true)).toContain(name);
    expect(run.report?.lines?.join()).toContain('openstack server stop gpu699-vm0');
  });

  it('the morning mail has at most 400 words', () => {
    const date = '2027-01-04';
    const outcomes = PATCHED.map((name) => ({
      name,
      verdict: 'done' as const,
      why: '',
      run: name,
      drainMs: 9e5,
    }));
    const progress = listProgress(view, { troubled: [], held: [] });
    const { mail } = nightMail(
      { plan: plan(), limit: 1000, outcomes, zone: 'UTC', at: view.now, stopped: 'the window has closed' },
      {
        date,
        moves: { migrated: 32 },
        operators: ['ops@example.org'],
        runId: 'reboot-hypervisors~20270104T223000Z',
        deadlines: findDeadlineNews(view, new Map(), date),
        fleet: { progress, gains: {}, replies: [], replyIds: [], mailed: {} },
      },
    )!;

    expectAtMost(400, mail.text);
    expect(mail.html).not.toContain('gpu650');
  });
});

it('each page has one count of patched hypervisors, also if a patched hypervisor is disabled', async () => {
  const site = await openTestServer({ jobs: REBOOT_JOBS, settings: LARGE_SITE });
  onTestFinished(() => site.close());
  const { control } = site.engine;
  await storeLargeRound(site.engine, Date.now(), 1);
  const value = { ...(await control.row(LAST_SEEN, 'hv0'))!, disabled: 'disk swap' };
  await control.setRow({ table: LAST_SEEN, key: 'hv0', value }, { by: 'kim', why: 'a test' });

  const operator = await ConsoleClient.signedIn(site.url, OPERATE);
  const { text } = await operator.open('/');

  expect(text).toContain('2 of 700 patched');
  expect(text).toContain('2 are patched, including 1 disabled.');
  expect(text).not.toContain(' 1 patched');
  expect((await operator.open('/hypervisors')).text).toMatch(/2 of 700 hypervisors are patched.*Patched 2/);
});
