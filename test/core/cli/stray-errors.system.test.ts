/** Errors that a site's job does not handle, and a log that cannot be written, with a real daemon. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { RunRecord } from '../../../src/core/engine/runs/records.ts';
import { COMPILE_CACHE } from '../../support/compile-cache.ts';
import { eventually } from '../../support/engine.ts';
import { BINARY, openSite, type Running, type Site } from '../../support/nightshift.ts';

const JOBS = {
  careless: `try {
    await ctx.step('read', { effect: 'read' }, async () => {
      let read;
      ['missing'].forEach(async (name) => await (read = readFile(name)));
      await read.catch(() => {});
      await sleep(0);
    });
    await ctx.step('change', { effect: 'once', disruptive: true }, async () => {});
  } finally {
    await ctx.step('tidy', { effect: 'once', cleanup: true }, async () => {});
  }`,
  late: `void untilFile('go').then(() => { throw new Error('too late'); });`,
  throwing: `await ctx.step('work', { effect: 'read' }, async () => {
    if (!existsSync('go')) setTimeout(() => { throw new Error('from a timer'); });
    await untilFile('go');
  });`,
  innocent: `await ctx.step('work', { effect: 'idempotent' }, async () => { console.log('working'); await untilFile('go'); });`,
};

let site: Site;
beforeEach(async () => {
  site = await openSite();
  mkdirSync(join(site.dir, 'jobs'));
  for (const [name, body] of Object.entries(JOBS))
    site.write(
      `jobs/${name}.ts`,
      `import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { defineJob } from 'nightshift';
const untilFile = async (name) => { while (!existsSync(name)) await sleep(50); };
process.removeAllListeners('SIGUSR2').on('SIGUSR2', () => { throw new Error('of no run'); });
export default defineJob({ summary: 'Try', async run(ctx) { ${body} } });`,
    );
  const settings = {
    dryRun: false,
    stateDir: 'state',
    jobsDir: 'jobs',
    http: { listen: '127.0.0.1:0' },
    operators: { mail: ['ops@example.org'] },
    mail: { folder: 'mail' },
    jobs: Object.fromEntries(Object.keys(JOBS).map((name) => [name, { armed: true }])),
  };
  site.write('nightshift.yaml', JSON.stringify(settings));
});
afterEach(() => site.close());

async function startDaemon(): Promise<Running> {
  const daemon = site.start('daemon');
  await daemon.says('nightshift is ready');
  return daemon;
}

const start = async (job: string) => (await site.json<RunRecord>('run', job, '--go')).id;
const fieldOf = (id: string, name: string) => site.redis.hget(`{nightshift}:run:${id}`, name);
const reaches = (id: string, state: string) =>
  eventually(`${id} to be ${state}`, async () => (await fieldOf(id, 'state')) === state);

function mailAbout(words: string): Promise<unknown> {
  const folder = join(site.dir, 'mail');
  const read = (file: string) => readFileSync(join(folder, file), 'utf8').replaceAll(/=?\r?\n/g, '');
  return eventually(
    `a mail about "${words}"`,
    async () => existsSync(folder) && readdirSync(folder).some((file) => read(file).includes(words)),
  );
}

it('fails only the run that lacks an await, after its cleanup, and reports a rejection after the end of a run', async () => {
  const daemon = await startDaemon();
  const [innocent, late, careless] = [await start('innocent'), await start('late'), await start('careless')];
  await reaches(careless, 'failed');
  await reaches(late, 'succeeded');

  expect(await site.json<RunRecord>('show', careless)).toMatchObject({
    error: expect.stringMatching(/`await` is missing.*ENOENT/),
    steps: [{ key: 'read' }, { key: 'tidy', state: 'done' }],
  });
  site.write('go', '');
  await reaches(innocent, 'succeeded');
  await mailAbout('oo late');
  expect([daemon.child.exitCode, await fieldOf(innocent, 'claims')]).toEqual([null, '1']);
});

it('fails such a run in a command, too', async () => {
  const { exit, out } = await site.start('run', 'careless', '--go').ended;

  expect({ exit, out }).toEqual({ exit: 1, out: expect.stringContaining('ENOENT') });
  expect(out).not.toMatch(/was\s+cancelled/);
});

it('hands the other runs over if an exception of one run ends the daemon, but not if its run is unknown', async () => {
  const first = await startDaemon();
  const innocent = await start('innocent');
  await first.says('working');
  const throwing = await start('throwing');
  expect((await first.ended).exit).toBe(1);
  expect([await fieldOf(innocent, 'state'), await fieldOf(throwing, 'state')]).toEqual(['queued', 'running']);

  const second = await startDaemon();
  await second.says('working');
  second.child.kill('SIGUSR2');
  expect((await second.ended).exit).toBe(1);
  expect(await fieldOf(innocent, 'state')).toBe('running');

  site.write('go', '');
  await startDaemon();
  await reaches(throwing, 'failed');
  await reaches(innocent, 'succeeded');
  await mailAbout('rom a timer');
  await mailAbout('f no run');
});

it('goes on if its log and its output cannot be written', async () => {
  const full = openSync('/dev/full', 'w');
  const env = { PATH: process.env.PATH, HOME: site.dir, ...COMPILE_CACHE };
  const daemon = spawn(process.execPath, [BINARY, '-c', 'nightshift.yaml', 'daemon'], {
    cwd: site.dir,
    env,
    stdio: ['ignore', full, full],
  });
  closeSync(full);
  const ended = once(daemon, 'exit');
  try {
    await eventually('the daemon', async () => (await site.redis.zcard('{nightshift}:nodes')) > 0);
    site.write('go', '');
    await reaches(await start('innocent'), 'succeeded');
  } finally {
    daemon.kill();
  }

  expect(await ended).toEqual([0, null]);
});
