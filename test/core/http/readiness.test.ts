/** A daemon that cannot do its work stops, and says so in `/readyz` and `status`. */
// @module-tag slow

import { hash } from 'node:crypto';
import { cpSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { CronJob } from '../../../src/core/engine/cron.ts';
import { LIMITS } from '../../../src/core/http/limits.ts';
import { HEALTH_KEY, HEALTH_KEY_HEADER } from '../../../src/core/installation/daemon-status.ts';
import { eventually } from '../../support/engine.ts';
import { CLI, gate, jobOf } from '../engine/support/jobs.ts';
import { openTestServer, READ, type TestServerOptions, TOKENS } from './support/server.ts';

const MINUTE_MS = 60_000;
const MINUTELY: CronJob = {
  job: 'try',
  cron: '* * * * *',
  zone: 'UTC',
  overlap: 'queue',
  catchUp: 'last',
  options: {},
  acting: true,
};
const idle = { try: jobOf(async () => {}) };

async function open(options: TestServerOptions) {
  const server = await openTestServer({ limits: LIMITS, ...options });
  onTestFinished(async () => {
    vi.useRealTimers();
    vi.restoreAllMocks();
    await server.close();
  });
  const needs = async () => (await server.ask('/api/v1/status')).json.needs;
  return { ...server, needs, readiness: async () => (await server.ask('/readyz')).status };
}

const LOSSES: Record<string, (dir: string) => void> = {
  'its folder': (dir) => rmSync(dir, { recursive: true }),
  'its socket': (dir) => rmSync(join(dir, 'redis.sock')),
  'its data': (dir) => {
    for (const name of ['appendonlydir', 'appendonly.aof'])
      rmSync(join(dir, name), { recursive: true, force: true });
  },
  'its folder to a copy': (dir) => {
    const old = join(mkdtempSync(`${dir}-`), 'redis');
    renameSync(dir, old);
    cpSync(old, dir, { recursive: true, filter: (path) => !statSync(path).isSocket() });
  },
};

it.each(Object.entries(LOSSES))(
  'begins no further step and is not ready when the private Redis has lost %s',
  async (_, lose) => {
    const [entered, proceed] = [gate(), gate()];
    const changes: string[] = [];
    const job = jobOf(async (ctx) => {
      await ctx.step('first', { effect: 'read' }, async () => {
        entered.open();
        await proceed.passed;
      });
      await ctx.step('change', { effect: 'idempotent' }, async () => void changes.push('made'));
    });
    // The engine is not started, so no periodic check can be what stops the run.
    const { engine, testBed, post, needs, readiness } = await open({ jobs: { try: job }, durable: true });
    const working = engine.work(await engine.create({ job: 'try', ...CLI }));
    await entered.passed;
    expect(await readiness()).toBe(200);

    lose(join(testBed.stateDir, 'redis'));
    proceed.open();

    expect(await working).toBe('lost');
    expect(changes).toEqual([]);
    expect(await readiness()).toBe(503);
    expect((await post('/api/v1/jobs/try/runs', {})).status).toBe(503);
    expect(await needs()).toMatchObject([{ lines: [engine.storageFault] }]);
    await expect(engine.control.acceptRedis({ by: 'kim' })).rejects.toThrow(engine.storageFault);
  },
);

it('is ready if the private Redis has started on a full disk, and so could not record its pid', async () => {
  const { testBed, readiness } = await open({ jobs: idle, durable: true });
  const file = join(testBed.stateDir, 'redis/redis.pid');
  const pid = readFileSync(file);

  writeFileSync(file, '');
  const status = await readiness();
  writeFileSync(file, pid);

  expect(status).toBe(200);
});

it('is not ready while its schedules are stuck, and shows that in the status', async () => {
  const { engine, needs, readiness } = await open({ jobs: idle, engine: { schedules: [MINUTELY] } });
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const tick = vi.spyOn(engine.cron, 'tick').mockResolvedValue();
  await engine.start();
  expect(await readiness()).toBe(200);
  const hanging = gate();
  tick.mockReturnValue(hanging.passed);
  const steadyNow = performance.now.bind(performance);
  vi.spyOn(performance, 'now').mockImplementation(() => steadyNow() + 2 * MINUTE_MS);
  const untilHeld = (count: number) =>
    eventually('the next check', async () => {
      vi.advanceTimersByTime(10_000);
      return (await engine.heldSchedules()).length === count;
    });

  await untilHeld(1);
  expect(await readiness()).toBe(503);
  expect(await needs()).toMatchObject([{ command: 'nightshift schedule' }]);

  hanging.open();
  await untilHeld(0);
  expect(await readiness()).toBe(200);
});

it.each([10, 120, 24 * 60])(
  'starts scheduled runs again after a clock that was %i minutes ahead has been corrected',
  async (minutes) => {
    const start = Date.parse('2031-06-01T12:00:30Z');
    let now = start;
    // Only the interval can notice these steps in time: node-cron follows the clock of the machine.
    const clock = { now: () => new Date(now), realMs: (ms: number) => ms };
    const { engine } = await open({ jobs: idle, engine: { schedules: [MINUTELY], clock } });
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    await engine.start();
    const untilRunAt = (ms: number, run: string) => {
      now = ms;
      return eventually(
        run,
        async () => {
          vi.advanceTimersByTime(10_000);
          return engine.runs.state(run);
        },
        20_000,
      );
    };
    const ahead = new Date(start + minutes * MINUTE_MS - 30_000).toISOString().replaceAll(/[-:]|\.000/g, '');

    await untilRunAt(start + minutes * MINUTE_MS, `try~${ahead}`);

    expect(await untilRunAt(start + MINUTE_MS, 'try~20310601T120100Z')).toBeDefined();
  },
);

it('gives its reasons only to a token that reads everything, and to the local command', {
  tags: 'quick',
}, async () => {
  const narrow = `{ name: team, may: { operate: [try] }, sha256: ${hash('sha256', 'narrow')} }`;
  const server = await open({ jobs: idle, durable: true, http: TOKENS.replace('[', `[${narrow}, `) });
  LOSSES['its socket']!(join(server.testBed.stateDir, 'redis'));
  await expect(server.engine.create({ job: 'try', ...CLI })).rejects.toThrow();
  const withKey = (key: string) => ({ token: null, headers: { [HEALTH_KEY_HEADER]: `other,${key}` } });

  const requests = [
    { token: null },
    { token: 'narrow' },
    withKey('wrong'),
    { token: READ },
    withKey(HEALTH_KEY),
  ];
  const answers = await Promise.all(requests.map((request) => server.ask('/readyz', request)));

  expect(answers.map(({ status }) => status)).toEqual([503, 503, 503, 503, 503]);
  expect(answers.map(({ text }) => text.includes('must be restarted'))).toEqual([
    false,
    false,
    false,
    true,
    true,
  ]);
});
