/** Runs that wait while their job, its daemons or the data format change. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { Engine, Timings } from '../../../src/core/engine/engine.ts';
import type { Job, Json, StepOptions } from '../../../src/core/engine/job.ts';
import { eventually, openTestBed, type TestBed } from '../../support/engine.ts';
import { CLI, type Context, jobOf, KIM } from './support/jobs.ts';

const ID = 'up~1';
const HASH = `{nightshift}:run:${ID}`;
const ONCE = { effect: 'once' } as const;

let testBed: TestBed;
let redis: Redis;
let done: string[];
let definitions = 0;
beforeEach(async () => {
  testBed = await openTestBed();
  redis = testBed.redis.connect();
  done = [];
});
afterEach(async () => {
  redis.disconnect();
  await testBed.close();
});

function act(ctx: Context, key: string, options: StepOptions<string> = ONCE): Promise<string> {
  return ctx.step(key, options, async () => {
    done.push(key);
    return `result of ${key}`;
  });
}

/** A job that prepares, waits for an approval, finishes and always cleans up. It returns what it prepared. */
function preparing(prepare: (ctx: Context) => Promise<Json | void>, more: Partial<Job> = {}): Job {
  const job = jobOf(async (ctx) => {
    const prepared = await prepare(ctx);
    try {
      await ctx.approval('go', { question: 'Continue?', withinMs: 3_600_000, otherwise: 'no' });
      await act(ctx, 'finish', { ...ONCE, disruptive: true });
    } finally {
      await act(ctx, 'clean up');
    }
    return prepared;
  });
  return { ...job, ...more };
}

const ORIGINAL = preparing((ctx) => act(ctx, 'prepare'));
const RENAMED = preparing((ctx) => act(ctx, 'make ready'));
const OTHER_EFFECT = preparing((ctx) => act(ctx, 'prepare', { effect: 'idempotent' }));
const ALL = ['prepare', 'finish', 'clean up'];

/** An engine whose job file differs from that of all others. */
async function engineWith(job: Job | undefined, timings: Partial<Timings> = {}): Promise<Engine> {
  const jobs = new Map(
    job === undefined ? [] : [['up', { name: 'up', job, definition: `sha256:${definitions++}` }]],
  );
  return (await testBed.engine({}, { jobs, timings: { reconcileMs: 100, leaseMs: 60_000, ...timings } }))
    .engine;
}

/** Executes the run up to its approval, and approves it. */
async function begin(job = ORIGINAL, options: Json = {}): Promise<Engine> {
  const engine = await engineWith(job);
  await engine.create({ ...CLI, job: 'up', id: ID, options });
  expect(await engine.work(ID)).toBe('waiting');
  await engine.control.approve(ID, { key: 'go', answer: 'yes', ...KIM });
  return engine;
}

describe('a job that declares its change', () => {
  const after = (first: (ctx: Context) => Promise<unknown>) =>
    preparing((ctx) => first(ctx).then(() => act(ctx, 'prepare')));
  const skipsNewStep = after(async (ctx) => ctx.predates('new', 'prepare') || act(ctx, 'new'));

  it.each([
    [
      'a renamed step',
      preparing((ctx) => act(ctx, 'make ready', { ...ONCE, formerly: { key: 'prepare' } })),
      [],
    ],
    [
      'a changed effect',
      preparing((ctx) => act(ctx, 'prepare', { effect: 'idempotent', formerly: ONCE })),
      [],
    ],
    ['a removed step', preparing(async () => {}, { removedSteps: [/^prep/] }), []],
    ['adding a step for new runs only', skipsNewStep, []],
    ['adding a step for all runs', after((ctx) => act(ctx, 'new', { ...ONCE, added: true })), ['new']],
    ['a new read step', after((ctx) => act(ctx, 'new', { effect: 'read' })), ['new']],
  ])('after %s, an older run continues if its job declares the code change', async (_, job, more) => {
    await begin();

    expect(await (await engineWith(job)).work(ID)).toBe('succeeded');

    expect(done).toEqual(['prepare', ...more, 'finish', 'clean up']);
  });

  it('if a step was added to a job before a run started, every replay of that run includes the step', async () => {
    expect(await (await begin(skipsNewStep)).work(ID)).toBe('succeeded');
    expect(done).toEqual(['new', ...ALL]);
  });
});

describe('a job with an undeclared change', () => {
  it.each([
    ['renamed a step', 'yes', RENAMED, 'make ready', [], 'result of prepare'],
    ['replaced a step', 'no', RENAMED, 'make ready', ['make ready'], 'result of make ready'],
    ['changed an effect', 'yes', OTHER_EFFECT, 'prepare', [], 'result of prepare'],
    ['changed an effect', 'no', OTHER_EFFECT, 'prepare', ['prepare'], 'result of prepare'],
    ['removed a step', 'no', preparing(async () => 'nothing'), 'finish', [], 'nothing'],
  ] as const)(
    'if a job %s without declaring the change, its run stops before making changes, and continues after the answer %s',
    async (_, happened, job, step, more, result) => {
      await begin();
      const engine = await engineWith(job);

      expect(await engine.work(ID)).toBe('needs-decision');
      expect(done).toEqual(['prepare']);
      expect((await engine.runs.get(ID))?.steps.at(-1)).toMatchObject({ key: step, state: 'unknown' });

      await engine.control.decide(ID, { step, happened, ...KIM });
      expect(await engine.work(ID)).toBe('succeeded');
      expect(done).toEqual(['prepare', ...more, 'finish', 'clean up']);
      expect((await engine.runs.get(ID))?.result).toBe(result);
    },
  );

  it('asks an operator about a renamed step, even if a newly added step before it was already approved', async () => {
    await begin();
    const engine = await engineWith(preparing((ctx) => act(ctx, 'new').then(() => act(ctx, 'make ready'))));
    await engine.work(ID);
    await engine.control.decide(ID, { step: 'new', happened: 'no', ...KIM });

    expect(await engine.work(ID)).toBe('needs-decision');
    expect(done).toEqual(['prepare', 'new']);
  });

  it("a run that stopped because of an undeclared job change can be resumed after the job's code is restored", async () => {
    const original = await begin();
    await (await engineWith(RENAMED)).work(ID);
    await original.control.resume(ID, KIM);

    expect(await original.work(ID)).toBe('succeeded');
    expect(done).toEqual(ALL);
  });

  it('a cancelled run whose job has changed cleans up after an operator has decided about the changed step', async () => {
    await begin();
    const engine = await engineWith(RENAMED);
    await engine.control.cancel(ID, KIM);
    await engine.work(ID);
    await engine.control.decide(ID, { step: 'make ready', happened: 'yes', ...KIM });

    expect(await engine.work(ID)).toBe('cancelled');
    expect(done).toEqual(['prepare', 'clean up']);
  });

  it('still detects changes to a job when the job is reverted to the version that the run started with', async () => {
    const original = await engineWith(ORIGINAL);
    await original.create({ ...CLI, job: 'up', id: ID });
    await (await engineWith(RENAMED)).work(ID);
    await original.control.wake(ID);

    expect(await original.work(ID)).toBe('needs-decision');
    expect(done).toEqual(['make ready']);
  });

  it.each([
    ['succeeded', async () => {}],
    ['failed', () => Promise.reject(new Error('broken'))],
  ])(
    'asks an operator once if a changed job would end its run as %s without reaching a previously recorded step',
    async (state, run) => {
      await begin();
      const engine = await engineWith(jobOf(run));

      expect(await engine.work(ID)).toBe('needs-decision');
      await engine.control.resume(ID, KIM);
      expect(await engine.work(ID)).toBe(state);
    },
  );

  it('does not ask for a decision when one parallel branch merely replays faster than another', async () => {
    const job = jobOf(async (ctx) => {
      const slow = async () => {
        for (const name of ['a', 'b', 'c', 'd', 'e', 'f']) await ctx.lease(name, '');
        await act(ctx, 'beside');
      };
      await Promise.all([ORIGINAL.run(ctx), slow()]);
    });
    await begin(job);

    expect(await (await engineWith(job)).work(ID)).toBe('succeeded');
    expect(done).toEqual(['prepare', 'beside', 'finish', 'clean up']);
  });
});

describe('the options of a waiting run', () => {
  const taking = (shape: z.ZodRawShape, more: Partial<Job> = {}) =>
    preparing(async (ctx) => ctx.options, { options: z.object(shape), ...more });
  const text = z
    .string()
    .transform((value) => `${value}!`)
    .prefault('a');
  const nested = (n: number) => z.object({ n: z.int().default(n) }).prefault({});

  it("when a job's options change, a waiting run keeps its old defaults, gains the new options and drops the removed ones", async () => {
    await begin(taking({ n: z.int().default(1), inner: nested(1), gone: z.int().default(1), text }));
    const engine = await engineWith(
      taking({ n: z.int().default(2), inner: nested(2), added: z.int().default(2), text }),
    );

    await engine.work(ID);

    expect((await engine.runs.get(ID))?.result).toEqual({ n: 1, inner: { n: 1 }, added: 2, text: 'a!' });
  });

  it('a waiting run stops if one of its options was renamed, until the job converts the option', async () => {
    await begin(taking({ minutes: z.int() }), { minutes: 120 });
    const hours = { hours: z.int().default(1) };
    const renamed = await engineWith(taking(hours), { declineMs: 0 });
    expect(await renamed.work(ID)).toBe('needs-decision');
    expect((await renamed.runs.get(ID))?.waiting?.for).toContain('(minutes: no such option)');

    const engine = await engineWith(
      taking(hours, { upgradeOptions: ({ minutes }) => ({ hours: Number(minutes) / 60 }) }),
    );
    await engine.control.resume(ID, KIM);
    await engine.work(ID);

    expect((await engine.runs.get(ID))?.result).toEqual({ hours: 2 });
  });
});

describe('an older daemon', () => {
  const NEWER = { ...ORIGINAL, version: 2 };
  const reaches = (engine: Engine, state: string) =>
    eventually(state, async () => (await engine.runs.state(ID)) === state);

  it.each([
    [undefined, 'a daemon that has the job "up"'],
    [ORIGINAL, 'a daemon with version 2 of the job "up"'],
  ])('an older daemon leaves a run to a newer daemon without asking an operator (%#)', async (job, why) => {
    const newer = await begin(NEWER);
    const older = await engineWith(job);

    expect([await older.work(ID), await older.work(ID)]).toEqual(['waiting', 'refused']);
    expect((await older.runs.get(ID))?.waiting?.for).toBe(why);
    expect(await redis.hlen('{nightshift}:alerts')).toBe(0);

    await older.start();
    await newer.start();
    await reaches(newer, 'succeeded');
    expect(done).toEqual(ALL);
  });

  it('an older daemon asks an operator if no newer daemon takes the run', async () => {
    await begin(NEWER);
    const older = await engineWith(ORIGINAL, { declineMs: 50 });
    await older.start();

    await reaches(older, 'needs-decision');
    expect(done).toEqual(['prepare']);
  });

  it('an older daemon ends a cancelled run of an unknown job if the run has done nothing', async () => {
    await (await engineWith(NEWER)).create({ ...CLI, job: 'up', id: ID });
    const older = await engineWith(undefined);
    await older.work(ID);
    await older.control.cancel(ID, KIM);

    expect(await older.work(ID)).toBe('cancelled');
  });

  it.each(['state', 'effect'])(
    'an older daemon stops a run at a step whose %s it does not recognize',
    async (field) => {
      const engine = await begin();
      const record = JSON.parse((await redis.hget(`${HASH}:journal`, 'prepare')) ?? '') as object;
      await redis.hset(`${HASH}:journal`, 'prepare', JSON.stringify({ ...record, [field]: 'undone' }));

      expect(await engine.work(ID)).toBe('waiting');
      expect((await engine.runs.get(ID))?.waiting?.for).toBe(
        `a newer version of Nightshift that supports the ${field} "undone" of step "prepare"`,
      );
      expect(done).toEqual(['prepare']);
    },
  );

  it('an older daemon does not touch a run with an unknown state', async () => {
    const engine = await begin();
    await redis.hset(HASH, 'state', 'undoing');

    expect(await engine.work(ID)).toBe('refused');
    expect((await engine.runs.get(ID))?.waiting?.for).toBe(
      'a newer version of Nightshift that supports the state "undoing"',
    );
  });

  it('an older daemon writes nothing to a Redis with a newer data format, and says why', async () => {
    const engine = await begin();
    expect(await redis.hincrby('{nightshift}:meta', 'format', 1)).toBe(5);
    const before = await redis.hgetall('{nightshift}:meta');

    expect(await engine.work(ID)).toBe('refused');
    expect(engine.doubt).toContain('Redis has data format 5, written by a newer Nightshift');
    await expect(engine.control.acceptRedis(KIM)).rejects.toThrow('data format 5');
    await expect(engineWith(ORIGINAL)).rejects.toThrow('data format 5');
    expect(await redis.hgetall('{nightshift}:meta')).toEqual(before);
  });

  it.each([
    ['5\r\n', 'has data format 5'],
    ['', 'format is damaged'],
  ])('an older daemon rejects a state directory with the data format %j', async (format, message) => {
    await engineWith(ORIGINAL);
    const file = join(testBed.stateDir, 'format');
    expect(readFileSync(file, 'utf8')).toBe('4\n');
    writeFileSync(file, format);

    await expect(engineWith(ORIGINAL)).rejects.toThrow(message);
  });
});
