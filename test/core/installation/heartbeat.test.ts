/** A daemon sends its heartbeat only while it can do its work, and logs each interruption once. */
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Secret } from '../../../src/core/config/secret.ts';
import type { Clock } from '../../../src/core/engine/clock.ts';
import type { CronJob } from '../../../src/core/engine/cron.ts';
import type { Engine, EngineOptions } from '../../../src/core/engine/engine.ts';
import { HealthWatch } from '../../../src/core/health/health-watch.ts';
import { heartbeatTasks } from '../../../src/core/installation/heartbeat.ts';
import { eventually, openTestBed, type TestBed } from '../../support/engine.ts';
import { CLI, jobOf } from '../engine/support/jobs.ts';
import { privatePid } from '../engine/support/redis-server.ts';

// On a busy machine, loading this at the first heartbeat takes so long that the daemon counts as stuck.
await import('../../../src/core/channels/webhook.ts');

const JOBS = { try: jobOf(async () => {}) };
const HOURLY: CronJob = {
  job: 'try',
  cron: '0 * * * *',
  zone: 'UTC',
  overlap: 'skip',
  catchUp: 'none',
  options: {},
  acting: false,
};

let testBed: TestBed;
let file: string;
let server: Server;
let status: number;
let pings: string[];
let watch: HealthWatch;

beforeEach(async () => {
  testBed = await openTestBed();
  file = join(testBed.stateDir, 'monitor', 'heartbeat');
  [status, pings] = [200, []];
  server = createServer((request, response) => {
    pings.push(`${request.method} ${request.url}`);
    response.writeHead(status).end();
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
});
afterEach(async () => {
  await testBed.close();
  await new Promise((done) => server.close(done));
});

/** A daemon with fifty heartbeats per second. */
async function daemon(options: Partial<EngineOptions<object>> = {}): Promise<Engine> {
  const url = new Secret(`http://127.0.0.1:${(server.address() as AddressInfo).port}/ping/s3cret`);
  const living = { unhealthyReason: () => own.unhealthyReason(), node: () => engine.node };
  const log = Object.fromEntries(
    (['info', 'warn', 'error'] as const).map((level) => [
      level,
      (message: string, fields?: object) =>
        void testBed.logged.push(`${level} ${message} ${JSON.stringify(fields ?? {})}`),
    ]),
  ) as Record<'info' | 'warn' | 'error', () => void>;
  const config = {
    stateDir: testBed.stateDir,
    operators: { mail: [] },
    notifications: {},
    timezone: 'UTC',
    http: {},
  };
  const deliver = async () => {};
  const own = new HealthWatch({
    config,
    engine: () => engine,
    expiries: () => [],
    mailHost: '',
    deliver,
    log,
  });
  watch = own;
  const periodicTasks = heartbeatTasks({ heartbeat: { file, url, everySeconds: 0.02 } }, living, log);
  const { engine }: { engine: Engine } = await testBed.engine(JOBS, {
    periodicTasks,
    schedules: [HOURLY],
    ...options,
  });
  return engine;
}

/** Log lines about the heartbeat, without variable parts. */
function said(): string[] {
  return testBed.logged
    .filter((line) => line.includes('heartbeat'))
    .map((line) => line.replace(/127[\d.:]+/, 'HOST'));
}

/** Resolves after `count` more heartbeats. */
async function beats(count = 2): Promise<void> {
  const before = pings.length;
  await eventually('the heart to beat', async () => pings.length >= before + count);
}

describe('the heartbeat', () => {
  it('the heartbeat starts with the daemon, and writes the time and the daemon’s name to its file', async () => {
    const engine = await daemon();
    expect(existsSync(file)).toBe(false);
    await engine.start();
    await beats();

    const [time = '', node] = readFileSync(file, 'utf8').trimEnd().split(' ');
    expect(new Date(time).toISOString()).toBe(time);
    expect(node).toBe(engine.node);
    expect(new Set(pings)).toEqual(new Set(['GET /ping/s3cret']));
    await eventually('a later time', async () => !readFileSync(file, 'utf8').startsWith(time));
    expect(said()).toEqual([]);
  });

  it('the heartbeat stops while Redis is not responding, and the interruption is logged once', async () => {
    const engine = await daemon({ timings: { leaseMs: 3000, reconcileMs: 100 } });
    await engine.start();
    await beats();
    process.kill(privatePid(testBed.stateDir), 'SIGSTOP');
    await eventually('it to stop', async () => said().length > 0);
    const before = pings.length;
    const last = readFileSync(file, 'utf8');
    process.kill(privatePid(testBed.stateDir), 'SIGCONT');
    expect(readFileSync(file, 'utf8')).toBe(last);
    expect(pings).toHaveLength(before);
    await beats();

    expect(said()).toEqual([
      'warn the heartbeat failed {"why":"Redis is not responding"}',
      'info the heartbeat works again {}',
    ]);
  });

  it('the heartbeat stops if Redis has lost data', async () => {
    const engine = await daemon();
    await engine.start();
    await beats();
    const redis = testBed.redis.connect();
    await redis.flushall();
    redis.disconnect();
    await eventually('it to stop', async () => said().length > 0);

    expect(said()).toEqual([expect.stringContaining('has lost') as string]);
  });

  it('the heartbeat stops if a due run is not started although a worker is free', async () => {
    const engine = await daemon();
    const run = await engine.create({ job: 'try', ...CLI });
    await engine.work(run);
    await engine.start();
    await beats();
    const redis = testBed.redis.connect();
    await redis.zadd('{nightshift}:open', Date.now() - 240_000, run);
    await eventually('it to stop', async () => said().length > 0);
    redis.disconnect();

    expect(said()).toEqual([
      expect.stringContaining(`${run} has been waiting for a worker for 4 min`) as string,
    ]);
  });

  it('sends no heartbeat while clock skew pauses the schedules, unless there are no schedules', async () => {
    const clock: Clock = { now: () => new Date(Date.now() + 90_000), realMs: (ms) => ms, isReal: true };
    const held = await daemon({ clock });
    await held.start();
    await eventually('the word', async () => said().length > 0);
    expect(said()).toEqual([expect.stringContaining('is not starting scheduled runs') as string]);
    expect(pings).toEqual([]);

    await (await daemon({ clock, schedules: [] })).start();
    await beats();
  });

  it('the heartbeat stops when the daemon shuts down', async () => {
    const engine = await daemon();
    await engine.start();
    await engine.handOver();

    expect(await watch.unhealthyReason()).toBe('The daemon is shutting down');
  });

  it('if one kind of heartbeat fails, keeps sending the other kind, and logs the failure and the recovery once each', async () => {
    status = 500;
    const engine = await daemon();
    await engine.start();
    await beats(5);
    const then = readFileSync(file, 'utf8');
    await eventually('the file to be written', async () => readFileSync(file, 'utf8') !== then);
    status = 200;
    await eventually('it to be over', async () => said().length > 1);
    await beats();

    expect(said()).toEqual([
      'warn the heartbeat url failed {"why":"HOST returned 500"}',
      'info the heartbeat url works again {}',
    ]);
  });
});

describe('without a configured heartbeat', () => {
  it('creates no periodic task if no heartbeat is configured', () => {
    const living = { unhealthyReason: async () => undefined, node: () => '' };
    const log = { info: () => {}, warn: () => {}, error: () => {} };

    expect(heartbeatTasks({ heartbeat: undefined }, living, log)).toEqual([]);
  });
});
