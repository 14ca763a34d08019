/** The output of a run as text: its selection, its order and its end. */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { NumberedOutput } from '../../../src/core/actions/numbered-output.ts';
import { outputIndexReader } from '../../../src/core/actions/output-index.ts';
import { OutputReader, type OutputSelection } from '../../../src/core/actions/run-output.ts';
import type { Engine } from '../../../src/core/engine/engine.ts';
import type { Log } from '../../../src/core/engine/job.ts';
import { RunLogs } from '../../../src/core/engine/runs/run-log.ts';
import { OutputLog } from '../../../src/core/steps/output-log.ts';
import { eventually } from '../../support/engine.ts';
import { CLI, jobOf } from '../engine/support/jobs.ts';
import { openTestServer, READ, type TestServer } from '../http/support/server.ts';

const LONG = 'ü🙂'.repeat(60_000);
const NUMBERS = Array.from({ length: 2000 }, (_, n) => `${n}`);
const textOf = (lines: readonly string[]) => lines.map((line) => `${line}\n`).join('');
const on = (target: string, name: string) => ({ effect: 'read', target, name }) as const;

function print(log: Log, ...lines: readonly string[]): void {
  for (const line of lines) log.info(line, { stream: 'stdout' });
}

const jobs = {
  release: jobOf(async (ctx) => {
    await ctx.step('prepare', { effect: 'read' }, async ({ log }) => print(log, 'prepared'));
    const check = (host: string, item: number) =>
      ctx.step(`check ${host} #${item}`, on(host, 'check'), async ({ log }) => {
        print(log, `  ${item}\tof ${host} `);
        log.info('an event that quotes ,"stream":"stdout"');
        await Promise.resolve();
        print(log, '');
      });
    for (const item of [1, 2]) await Promise.all(['web10', 'web2'].map((host) => check(host, item)));
    await ctx.call('deploy web2', 'deploy', {});
    await Promise.all(
      ['web10', 'web2'].map((host) =>
        ctx.step(`search ${host}`, on(host, 'search'), async ({ log }) => {
          if (host === 'web2') print(log, 'found');
        }),
      ),
    );
    await ctx.step('finish', { effect: 'read' }, async ({ log }) => print(log, 'finished'));
  }),
  deploy: jobOf(async (ctx) => {
    await ctx.step('copy', { effect: 'read', retry: { tries: 2, firstMs: 1 } }, async ({ log, attempt }) => {
      print(log, `attempt ${attempt}`);
      if (attempt === 1) throw Object.assign(new Error('not yet'), { retryable: true });
    });
  }),
  long: jobOf(async (ctx) => {
    await ctx.step('first a', on('a', 'first'), async ({ log }) => print(log, LONG, 'end'));
    await ctx.step('short a', on('a', 'short'), async ({ log }) => print(log, 'one line'));
    await ctx.step('count a', on('a', 'count'), async ({ log }) => print(log, ...NUMBERS));
  }),
  fails: jobOf(async (ctx) => {
    await ctx.step('failed copy', { effect: 'read' }, async ({ log }) =>
      print(log, 'copying', '\terror: "a"', LONG, LONG, LONG, 'E: Broken packages'),
    );
  }),
  controls: jobOf(async (ctx) => {
    await ctx.step('print', { effect: 'read' }, async ({ log }) =>
      print(log, '\u001b[2J\rb: one\nb: two\u202e'),
    );
  }),
  floods: jobOf(async (ctx) => {
    await ctx.step('flood', { effect: 'read' }, async (scope) => {
      await using output = new OutputLog(scope, 600);
      for (const line of 'abcdef') output.onLine('stdout', line);
    });
  }),
};

let server: TestServer;
let engine: Engine;
const runs: Record<string, string> = {};

async function finish(job: string): Promise<string> {
  const id = await engine.create({ job, ...CLI });
  await eventually('it to end', async () => (await engine.runs.state(id)) === 'succeeded');
  return id;
}

beforeAll(async () => {
  server = await openTestServer({ jobs });
  engine = server.engine;
  await engine.start();
  for (const job of ['release', 'long', 'controls', 'floods']) runs[job] = await finish(job);
});
afterAll(() => server.close());

const readAll = async (reader: OutputReader) => (await Array.fromAsync(reader.read())).join('');
const outputOf = (job: string, selection: OutputSelection = {}) =>
  readAll(new OutputReader(engine, runs[job]!, selection));
const fileOf = (run: string) => join(server.testBed.stateDir, 'logs', `${run}.ndjson`);
const checked = (host: string) => [`  1\tof ${host} `, '', `  2\tof ${host} `, ''];
const ATTEMPTS = ['attempt 1', 'attempt 2'];

it.each([
  [{ host: 'web10', step: 'check' }, checked('web10')],
  [{ step: 'check web10 #2' }, checked('web10').slice(2)],
  [{ host: 'web2' }, [...checked('web2'), ...ATTEMPTS, 'found']],
  [{ step: 'deploy' }, ATTEMPTS],
  [{ step: 'copy' }, ATTEMPTS],
  [{ step: 'search' }, ['web2: found']],
  [{ step: 'prepare' }, ['prepared']],
  [{ host: 'web1' }, []],
  [
    {},
    [
      'prepared',
      ...[...checked('web2'), ...ATTEMPTS, 'found'].map((line) => `web2: ${line}`),
      ...checked('web10').map((line) => `web10: ${line}`),
      'finished',
    ],
  ],
])('selects %j from all items, attempts and child runs', async (selection, lines) => {
  expect(await outputOf('release', selection)).toBe(textOf(lines));
});

it('keeps a line that is longer than a piece of the log', async () => {
  expect(await outputOf('long')).toBe(textOf([LONG, 'end', 'one line', ...NUMBERS]));
});

it('keeps the output of steps that are no longer in the journal', async () => {
  const run = await finish('long');
  const redis = server.testBed.redis.connect();
  expect(await redis.hdel(`{nightshift}:run:${run}:journal`, 'short a')).toBe(1);
  redis.disconnect();

  expect(await readAll(new OutputReader(engine, run, { host: 'a', step: 'short' }))).toBe('one line\n');
});

it('cannot control a terminal, or pass a line off as that of another host', async () => {
  expect(await outputOf('controls')).toBe('�[2J�b: one�b: two�\n');
});

it('says where output was omitted', async () => {
  expect(await outputOf('floods')).toMatch(/^a\nb\nnightshift: At least 3 lines [^\n]*\nf\n$/);
});

async function numbered(run: string, ...keys: string[]): Promise<NumberedOutput> {
  const index = await outputIndexReader(engine.logs)(run);
  return new NumberedOutput(
    engine.logs,
    run,
    keys.map((key) => index.steps.get(key)!),
  );
}

it('numbers the lines of each step by itself, and reads any range of them', async () => {
  const [short, count] = [await numbered(runs.long!, 'short a'), await numbered(runs.long!, 'count a')];

  expect(await short.read({ first: 1, last: 400 })).toMatchObject([{ number: 1, text: 'one line' }]);
  expect(count.count).toBe(NUMBERS.length);
  await fc.assert(
    fc.asyncProperty(fc.integer({ min: 1, max: 2100 }), fc.nat(500), async (first, more) => {
      const lines = await count.read({ first, last: first + more });
      const expected = NUMBERS.slice(first - 1, first + more).map((text, i) => ({ number: first + i, text }));
      expect(lines).toMatchObject(expected);
    }),
    { numRuns: 30 },
  );
});

it('numbers on through the items of a step, between the lines of other hosts', async () => {
  const output = await numbered(runs.release!, 'check web2 #1', 'check web2 #2');

  expect((await output.read({ first: 2, last: 9 })).map(({ text }) => text)).toEqual(
    checked('web2').slice(1),
  );
  expect(await output.find('\tOF WEB')).toEqual([1, 3]);
  expect(await output.find('stdout')).toEqual([]);
});

it('marks the lines that look like errors, and reads only the nearest of very long lines', async () => {
  const output = await numbered(await finish('fails'), 'failed copy');
  const near = async (line: number) =>
    (await output.read({ first: 1, last: 6 }, line)).map(({ number }) => number);

  expect(output.errors).toEqual([2, 6]);
  expect([await near(1), await near(6)]).toEqual([
    [1, 2, 3],
    [5, 6],
  ]);
});

it('continues where it has stopped, waits for the rest of a line, and starts again if the log is another', async () => {
  const run = await finish('deploy');
  const reader = new OutputReader({ runs: engine.runs, logs: new RunLogs(join(fileOf(run), '..')) }, run, {});
  const log = engine.logs.read(run, 0, 1e6).text.toString();
  const later = `${log.split('\n').find((line) => line.includes('attempt 2'))}\n`.replace(
    'attempt 2',
    'later',
  );
  expect(await readAll(reader)).toBe(textOf(ATTEMPTS));

  appendFileSync(fileOf(run), later.slice(0, -5));
  expect(await readAll(reader)).toBe('');
  appendFileSync(fileOf(run), later.slice(-5));
  expect(await readAll(reader)).toBe('later\n');

  writeFileSync(fileOf(run), later + readFileSync(fileOf(run), 'utf8'));
  expect(await readAll(reader)).toBe(textOf(['later', ...ATTEMPTS, 'later']));
});

it('the API returns the text to those who may read and prefer text', async () => {
  const ask = (accept: string, token: string | null = READ) =>
    server.ask(`/api/v1/runs/${runs.release}/log?host=web10&step=check`, { token, headers: { accept } });

  const { text, headers } = await ask('text/plain');

  expect(text).toBe(textOf(checked('web10')));
  expect(headers.get('content-type')).toBe('text/plain; charset=utf-8');
  expect(headers.get('x-content-type-options')).toBe('nosniff');
  expect((await ask('application/json, text/plain, */*')).headers.get('content-type')).toContain('ndjson');
  expect((await ask('text/plain', null)).status).toBe(401);
});
