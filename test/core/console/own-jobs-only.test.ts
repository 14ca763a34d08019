/** What the console shows to a site that runs only its own jobs, and what it hides until somebody asks. */
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import type { Job } from '../../../src/core/engine/job.ts';
import { OPERATE, openTestServer } from '../http/support/server.ts';
import { ConsoleClient } from './support/client.ts';

const job = (summary: string): Job => ({
  summary,
  options: z.strictObject({ onlyHosts: z.array(z.string()).optional() }),
  run: async (ctx) => ctx.report({ headline: ctx.acting ? 'It is deployed.' : 'It would be deployed.' }),
});
const JOBS = { deploy: job('Deploys the shop'), 'reboot-hypervisors': job('Reboots the cloud') };

async function openConsole(settings: string) {
  const site = await openTestServer({ jobs: JOBS, settings, limits: { pollMs: 10, recheckMs: 60_000 } });
  onTestFinished(() => site.close());
  await site.engine.start();
  return { site, kim: await ConsoleClient.signedIn(site.url, OPERATE) };
}

const ARMED = 'dryRun: false\njobs: { deploy: { armed: true } }';

it('shows neither the pages nor the jobs of a cloud, until somebody asks for them', async () => {
  const { site, kim } = await openConsole(ARMED);

  for (const path of ['/', '/jobs', '/runs'])
    expect((await kim.open(path)).text, path).not.toMatch(/hypervisor|Reboots the cloud/i);
  expect((await site.ask('/api/v1/status')).json).toMatchObject({ facts: [] });
  expect((await (await kim.open('/jobs')).follow('Show them')).text).toContain('Reboots the cloud');
  expect((await kim.open('/hypervisors')).status).toBe(200);
});

it.for(['clouds: { main: { cloud: lab } }', 'jobs: { reboot-hypervisors: { armed: true } }'])(
  'shows them with the setting %s',
  async (settings) => {
    const { kim } = await openConsole(settings);

    expect((await (await kim.open('/jobs')).follow('Hypervisors')).status).toBe(200);
    expect((await kim.open('/jobs')).text).toContain('Reboots the cloud');
  },
);

it('hides the previews before a confirmation, but no other dry run, and leaves the exports whole', async () => {
  const { site, kim } = await openConsole(ARMED);
  const form = await kim.open('/jobs/deploy');
  const preview = await form.press('Preview', { 'options.onlyHosts': 'web01, web02' });
  const started = await (await preview.press('Start…')).press('Deploy');
  expect(started.text).toContain('The run has started.');
  await site.post('/api/v1/jobs/deploy/runs', {});
  const count = async (path: string, text: RegExp) => (await kim.open(path)).text.match(text)?.length ?? 0;

  expect((await kim.open('/activity')).text).toMatch(
    /kim started a run of deploy on web01 and web02.*?Console/,
  );
  expect([
    await count('/activity', /started a dry run/g),
    await count('/activity?previews=shown', /started a dry run/g),
    await count('/activity.csv', /started a dry run/g),
    (await site.ask('/api/v1/activity')).text.match(/started a dry run/g)?.length,
  ]).toEqual([1, 3, 3, 3]);
  expect([
    await count('/runs', /Dry run started/g),
    await count('/runs?mode=all', /Dry run started/g),
    await count('/runs?mode=dry', /Dry run started/g),
    await count('/runs.csv', /,dry run,/g),
  ]).toEqual([1, 3, 3, 3]);
});
