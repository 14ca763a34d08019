/** Reloads of one real daemon, whose jobs lie outside the repository. */

import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { createToken } from '../../../src/core/cli/commands/token-command.ts';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { eventually } from '../../support/engine.ts';
import { maintenanceRow } from '../../support/maintenance-row.ts';
import { openSite, type Running, type Site } from '../../support/nightshift.ts';
import { startSmtp } from '../../support/smtp.ts';

const GREET = `import { defineJob, z } from 'nightshift';
import { greeting } from './lib/greeting.ts';
export default defineJob({ summary: 'Greet', options: z.object({}), run: async (ctx) => ctx.report({ headline: greeting }) });`;

const SLOW = `import { appendFileSync, existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { defineJob, z } from 'nightshift';
export default defineJob({ summary: 'Slow', options: z.object({}), async run(ctx) {
  await ctx.step('act', { effect: 'once' }, async ({ signal }) => {
    appendFileSync('acted', 'once');
    while (!existsSync('finish')) await sleep(20, undefined, { signal });
  });
  ctx.report({ headline: await ctx.step('read zone', { effect: 'read' }, async () => ctx.zone) });
} });`;

const [first, second] = [createToken(), createToken()];
let site: Site;
let daemon: Running;
let port: number;

function configure({ sha256 = first.sha256, listen = port, ...more }: Record<string, unknown> = {}): void {
  const http = { listen: `127.0.0.1:${String(listen)}`, tokens: [{ name: 'ops', may: 'read', sha256 }] };
  const usual = {
    dryRun: false,
    stateDir: 'state',
    jobsDir: 'jobs',
    jobs: { slow: { armed: true } },
    engine: { drainMs: 0 },
  };
  site.write('nightshift.yaml', JSON.stringify({ ...usual, http, ...more }));
}

async function accepts({ token }: { token: string }): Promise<boolean> {
  const headers = { authorization: `Bearer ${token}`, connection: 'close' };
  const response = await fetch(`http://127.0.0.1:${port}/api/v1/runs`, { headers });
  await response.text();
  return response.ok;
}

async function reload(): Promise<void> {
  expect(await site.nightshift('reload')).toMatchObject({ exit: 0, err: '' });
}

beforeAll(async () => {
  site = await openSite();
  mkdirSync(join(site.dir, 'jobs/lib'), { recursive: true });
  site.write('package.json', '{ "type": "commonjs" }');
  site.write('jobs/slow.ts', SLOW);
  configure({ listen: 0 });
  daemon = site.start('daemon');
  let log = '';
  daemon.child.stderr?.on('data', (text: string) => (log += text));
  await daemon.says('nightshift is ready');
  port = Number(/127\.0\.0\.1:(\d+)/.exec(log)?.[1]);
});

afterAll(() => site.close());

it('warns that the daemon uses outdated settings until SIGHUP reloads the configuration', async () => {
  configure({ sha256: second.sha256 });
  expect((await site.nightshift('jobs')).err).toMatch(
    /old settings: \S+nightshift\.yaml changed.*nightshift reload/,
  );

  daemon.child.kill('SIGHUP');
  await daemon.says('settings reloaded');

  expect([await accepts(first), await accepts(second)]).toEqual([false, true]);
  expect((await site.nightshift('jobs')).err).toBe('');
  expect((await site.nightshift('activity')).out).toMatch(/configuration +changed the token ops/);
});

it('a configuration reload applies no changes if a job file is broken', async () => {
  configure();
  site.write('jobs/broken.ts', '\nthrow new Error("typo");');

  const { exit, err } = await site.nightshift('reload');
  rmSync(join(site.dir, 'jobs/broken.ts'));

  expect(exit).toBe(78);
  expect(err).toMatch(/broken\.ts:2 cannot be loaded: typo.*keeps running with its old settings/s);
  expect(await accepts(second)).toBe(true);
});

it('a configuration reload applies no changes if the new port is in use', async () => {
  const other = await startSmtp({ disabledCommands: ['STARTTLS'] });
  configure({ listen: other.port });

  const ended = await site.nightshift('reload');
  await other.close();

  expect(ended).toMatchObject({ exit: 78, err: expect.stringContaining('EADDRINUSE') });
  expect(await accepts(second)).toBe(true);
});

it('refuses to reload a configuration that names a different state directory, and does not create that directory', async () => {
  configure({ stateDir: 'elsewhere' });

  daemon.child.kill('SIGHUP');
  await daemon.says(/stateDir has changed.*needs a restart/);

  expect(existsSync(join(site.dir, 'elsewhere'))).toBe(false);
});

it('refuses to reload a changed environment file, because that needs a restart', async () => {
  configure();
  site.write('environment', 'TOKEN=new');

  const ended = await site.nightshift('reload');
  rmSync(join(site.dir, 'environment'));

  expect(ended).toMatchObject({ exit: 78, err: expect.stringContaining('`environment` has changed') });
});

it("a configuration reload picks up a new job, and a later reload picks up a change to the job's helper file", async () => {
  site.write('jobs/greet.ts', GREET);
  for (const greeting of ['Good evening', 'Good morning']) {
    site.write('jobs/lib/greeting.ts', `export const greeting: string = '${greeting}';`);
    await reload();

    expect((await site.nightshift('run', 'greet')).out).toContain(greeting);
  }
});

it('a configuration reload waits for a step that must not be repeated, and then continues the run with the new settings', async () => {
  const { id } = await site.json<RunRecord>('run', 'slow', '--go');
  await eventually('the step to begin', async () => existsSync(join(site.dir, 'acted')));
  configure({ timezone: 'Asia/Tokyo' });
  await reload();

  site.write('finish', '');
  await site.nightshift('log', '--follow', id);

  expect(await site.json('show', id)).toMatchObject({
    state: 'succeeded',
    report: { headline: 'Asia/Tokyo' },
  });
  expect(readFileSync(join(site.dir, 'acted'), 'utf8')).toBe('once');
});

it('warns of a planned outage that the new configuration endangers', async () => {
  const from = Date.now() + 30 * DAY_MS;
  const times = { from, closeAt: from - DAY_MS, lastCallAt: from, noticeBy: from, stopAt: from };
  const outage = { ...times, stopServers: true, ignoreLimits: false, outsideWindow: false, commands: [] };
  const row = maintenanceRow(
    'hv1',
    { stage: 'planned' },
    { outage, until: from + DAY_MS, advancedAt: Date.now() },
  );
  const [anyKey = ''] = await site.redis.keys('*:nodes');
  const table = anyKey.replace(/nodes$/, 'table:maintenances');
  await site.redis.hset(table, row.run, JSON.stringify(row));
  configure({ dryRun: true });

  const { exit, err } = await site.nightshift('reload');

  await site.redis.del(table);
  expect([exit, err.replaceAll(/\s+/g, ' ')]).toEqual([
    0,
    expect.stringMatching(/The outage of hv1 .* is at risk.*dryRun: true/),
  ]);
});

it('reports that there is no daemon to reload after the daemon was killed', async () => {
  daemon.child.kill('SIGKILL');
  await daemon.ended;

  expect(await site.nightshift('reload')).toMatchObject({
    exit: 2,
    err: expect.stringContaining('No daemon was found'),
  });
});
