/** A real daemon stays responsive while one job matches a slow pattern and another reads a feed at its size limit. */
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { whyDaemonIsNotReady } from '../../../src/core/installation/daemon-readiness.ts';
import { eventually } from '../../support/engine.ts';
import { openSite } from '../../support/nightshift.ts';
import { wazuhExport } from '../../support/wazuh-export.ts';

const FEED_LIMIT = 128 * 1024 ** 2;
const FINDINGS = 815_000;
const READER = import.meta.resolve('../../../src/modules/patching/feeds/files/feed.ts');

const JOBS = {
  'slow-pattern.yaml': `
summary: Read a version from output that also has one long line
steps:
  - name: install
    effect: read
    local: [sh, -c, "seq -s ' ' 1 100000; echo Version 4 installed"]
    capture: { version: "(.*) installed" }
  - { local: [echo, "{{ steps.install.version }}"], effect: read }`,
  'large-feed.ts': `
import { defineJob, z } from 'nightshift';
import { readSource } from '${READER}';
export default defineJob({
  summary: 'Read a patch list',
  options: z.object({}),
  run: ({ step }) => step('read', { effect: 'read', timeoutMs: 600_000 }, async ({ signal }) =>
    (await readSource({ place: { file: 'feed.json' }, timezone: 'UTC' }, signal)).hosts.length),
});`,
  'bystander.ts': `
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { defineJob, z } from 'nightshift';
export default defineJob({
  summary: 'Stay in a step that must not be interrupted',
  options: z.object({}),
  run: ({ step }) => step('stay', { effect: 'once', timeoutMs: 600_000 }, async ({ signal }) => {
    while (!existsSync('over')) await sleep(100, undefined, { signal });
  }),
});`,
};

it('answers /readyz and keeps the lease of a third run', async () => {
  const site = await openSite();
  onTestFinished(() => site.close());
  mkdirSync(join(site.dir, 'jobs'));
  for (const [name, text] of Object.entries(JOBS)) site.write(`jobs/${name}`, text);
  const settings =
    "dryRun: false\nstateDir: state\njobsDir: jobs\nlocalCommands: { jobs: [slow-pattern] }\nhttp: { listen: '127.0.0.1:0' }\n";
  site.write(
    'nightshift.yaml',
    `${settings}jobs: { bystander: { armed: true }, slow-pattern: { armed: true } }`,
  );
  site.write('feed.json', wazuhExport(FINDINGS).padEnd(FEED_LIMIT));
  expect(readFileSync(join(site.dir, 'feed.json'))).toHaveLength(FEED_LIMIT);
  const daemon = site.start('daemon');
  let log = '';
  daemon.child.stderr?.on('data', (text: string) => (log += text));
  await daemon.says('nightshift is ready');
  const [url = ''] = /http:\/\/127\.0\.0\.1:\d+/.exec(log) ?? [];
  const start = async (job: string) => (await site.json<{ id: string }>('run', job, '--go')).id;
  const field = (run: string, name: string) => site.redis.hget(`{nightshift}:run:${run}`, name);
  const hasEnded = async (run: string) => (await field(run, 'endedAt')) !== null;

  const bystander = await start('bystander');
  await eventually('the bystander', async () => (await field(bystander, 'state')) === 'running');
  const starting = Promise.all([start('slow-pattern'), start('large-feed')]);
  const answersMs: number[] = [];
  let runs: string[] | undefined;
  void starting.then((ids) => (runs = ids));
  await eventually('both jobs', async () => {
    const askedAt = performance.now();
    expect(await whyDaemonIsNotReady(url, { healthKeys: [] })).toBeUndefined();
    answersMs.push(performance.now() - askedAt);
    return runs !== undefined && (await Promise.all(runs.map(hasEnded))).every(Boolean);
  });
  site.write('over', '');
  await eventually('the end of the bystander', () => hasEnded(bystander));

  const [pattern, feed] = await starting;
  console.info(`The slowest of ${answersMs.length} answers took ${Math.round(Math.max(...answersMs))} ms.`);
  expect(await site.json('show', pattern)).toMatchObject({
    state: 'failed',
    steps: expect.arrayContaining([expect.objectContaining({ code: 'slow-pattern' })]),
  });
  expect(await site.json('show', feed)).toMatchObject({ result: FINDINGS / 100, claims: 1 });
  expect(await site.json('show', bystander)).toMatchObject({ state: 'succeeded', claims: 1 });
});
