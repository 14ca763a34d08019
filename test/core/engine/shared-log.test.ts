/** Run logs shared through Redis read the same on every machine, within a size limit. */
import { appendFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { OutputReader } from '../../../src/core/actions/run-output.ts';
import type { Engine } from '../../../src/core/engine/engine.ts';
import { eventually, openTestBed, type TestBed } from '../../support/engine.ts';
import { CLI, jobOf, KIM } from './support/jobs.ts';
import { type RedisServer, redisServer } from './support/redis-server.ts';

let server: RedisServer;
let testBed: TestBed;
let redis: Redis;
let a: Engine;
let b: Engine;
let run: string;

const STDOUT = { stream: 'stdout' };
const job = jobOf(async (ctx) => {
  await ctx.step('one', { effect: 'read' }, async ({ log }) => log.info('before ü', STDOUT));
  await ctx.approval('go', { question: 'Go?', withinMs: 600_000, otherwise: 'no' });
  await ctx.step('two', { effect: 'read' }, async ({ log }) => log.info('after', STDOUT));
});

beforeEach(async () => {
  server = await redisServer('--appendfsync', 'no');
  testBed = await openTestBed({ url: server.socket });
  redis = testBed.redis.connect();
  a = await machine('a');
  b = await machine('b');
  run = await a.create({ job: 'job', ...CLI });
});
afterEach(async () => {
  redis.disconnect();
  await testBed.close();
  await server.remove();
});

async function machine(name: string): Promise<Engine> {
  const stateDir = join(testBed.stateDir, name);
  mkdirSync(join(stateDir, 'logs'), { recursive: true });
  return (await testBed.engine({ job }, { stateDir, timings: { leaseMs: 60_000 } })).engine;
}

/** Writes only to the file, as an earlier version does, or a process that is killed at once. */
function write(machine: string, text: string): void {
  appendFileSync(join(testBed.stateDir, machine, 'logs', `${run}.ndjson`), text);
}

async function logOn(engine: Engine, chunkBytes = 2 ** 24): Promise<string> {
  const chunks: Buffer[] = [];
  for (let at = 0; ;) {
    const { text, next } = await engine.logs.readMerged(run, at, chunkBytes);
    if (text.length === 0) return Buffer.concat(chunks).toString();
    chunks.push(text);
    at = next;
  }
}

it('after a run has moved to another machine, every machine shows the same log, whatever chunk size it is read in', async () => {
  await a.work(run);
  await b.control.approve(run, { key: 'go', answer: 'yes', ...KIM });
  expect(await b.work(run)).toBe('succeeded');

  const both = [a, b].map(({ logs }) => logs.read(run, 0, 100_000).text.toString()).join('');
  expect(both).toMatch(/before ü.*after/s);
  expect([await logOn(a), await logOn(b, 37), await logOn(await machine('c'))]).toEqual([both, both, both]);
});

it('the output has the lines of all machines, and says if the copy in Redis is incomplete', async () => {
  const outputOn = async (engine: Engine) =>
    (await Array.fromAsync(new OutputReader(engine, run, {}).read())).join('');
  await a.work(run);
  await b.control.approve(run, { key: 'go', answer: 'yes', ...KIM });
  await b.work(run);
  await b.logs.share(run);
  expect([await outputOn(a), await outputOn(b)]).toEqual(['before ü\nafter\n', 'before ü\nafter\n']);
  expect((await a.logs.readMerged(run, -10, 10)).text.toString()).toBe((await logOn(a)).slice(-10));

  write('a', `${'x'.repeat(999_999)}\n`.repeat(5));
  await a.logs.share(run);

  await eventually('the notice', async () => /\nnightshift: .* is only in /.test(await outputOn(b)));
});

it('shows log lines on other machines while the run is still writing its log', async () => {
  const open = a.logs.open('job', run);
  open.log.info('working');

  await eventually('the line', async () => (await logOn(b)).includes('working'));
  open.close();
});

it('when the daemon starts, it uploads to Redis the log lines that exist only in a local file', async () => {
  await b.work(run);
  write('a', 'left behind\n');

  await a.start();

  await eventually('the line', async () => (await logOn(b)).includes('left behind\n'));
});

it('copies each complete log line to Redis once, however many processes send it', async () => {
  const processes = [a, await machine('a'), await machine('a')];
  const share = () => Promise.all(processes.map(({ logs }) => logs.share(run)));

  write('a', 'one\ntw');
  await share();
  write('b', 'other\n');
  await b.logs.share(run);
  write('a', 'o\n');
  await share();

  expect(await logOn(b)).toBe('one\nother\ntwo\n');
});

it('keeps only 4 MiB of a long log in Redis, and adds one note that says where the rest is', async () => {
  const line = `${'x'.repeat(999_999)}\n`;
  for (const count of [5, 1]) {
    write('a', line.repeat(count));
    await a.logs.share(run);
  }

  const elsewhere = await eventually('the log', async () => (await logOn(b)) || undefined);
  expect(JSON.parse(elsewhere.slice(4 * line.length))).toMatchObject({
    message: expect.stringMatching(
      /logged more than 4 MiB; the rest of the log is only in \S+\/a\/logs\/job~/,
    ),
  });
  expect(await logOn(a)).toHaveLength(6 * line.length);
});

it('a log can be read while Redis is full, and its copy in Redis catches up afterwards', async () => {
  await redis.config('SET', 'maxmemory', '1');
  write('a', 'one\n');
  expect([await logOn(a), await logOn(b)]).toEqual(['one\n', '']);

  await redis.config('SET', 'maxmemory', '0');

  await eventually('the line', async () => (await logOn(b)) === 'one\n');
});

it('deletes the Redis copy of a log when the last file of that log is deleted', async () => {
  write('a', 'one\n');
  write('b', 'two\n');
  for (const { logs } of [a, b]) await logs.share(run);

  await a.logs.forget(run);
  expect(await logOn(a)).toContain('two\n');
  await b.logs.forget(run);
  expect(await redis.keys('*:log*')).toEqual([]);
});
