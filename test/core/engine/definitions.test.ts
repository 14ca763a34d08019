/** A run finishes with the job definition that it started with, while new runs use the current one. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Job } from '../../../src/core/engine/job.ts';
import type { RegisteredJob } from '../../../src/core/engine/registry.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../support/engine.ts';
import { CLI, jobOf } from './support/jobs.ts';

let testBed: TestBed;
let said: string[];
beforeEach(async () => {
  testBed = await openTestBed();
  said = [];
});
afterEach(() => testBed.close());

/** A job whose definition is a single word, which it reports twice. */
function saying(word: string): Job {
  return jobOf(async (ctx) => {
    await ctx.step('first', { effect: 'idempotent' }, async () => void said.push(`first ${word}`));
    await ctx.step('second', { effect: 'idempotent' }, async () => void said.push(`second ${word}`));
  });
}

function stored(word: string): RegisteredJob {
  return { name: 'say', job: saying(word), definition: `sha256:${word}`, source: word };
}

/** A process whose job reports `word`, or that has no job. */
async function processWith(
  word: string | undefined,
  more: { deathAt?: (point: DeathPoint) => boolean } = {},
) {
  const jobs = new Map(word === undefined ? [] : [['say', stored(word)]]);
  return testBed.engine({}, { jobs, revive: saying, ...more });
}

/** A run that began with `word` and whose first owner died between its two steps. */
async function halfDone(word: string): Promise<string> {
  const deathAt = ({ when, script, key }: DeathPoint): boolean =>
    when === 'before' && script === 'begin-step' && key === 'second';
  const { engine, died } = await processWith(word, { deathAt });
  const id = await engine.create({ job: 'say', ...CLI });
  void engine.work(id);
  await died;
  return id;
}

it.each([
  ['has a different definition', 'new'],
  ['does not have the job', undefined],
])('a run finishes with its original job definition even if the next process %s', async (_, now) => {
  const id = await halfDone('old');
  const { engine } = await processWith(now);

  await eventually('the end', async () => (await engine.work(id)) === 'succeeded');

  expect(said).toEqual(['first old', 'second old']);
  expect((await engine.runs.get(id))?.definition).toBe('sha256:old');
});

it('new runs use the new job definition, and each definition is stored once', async () => {
  await halfDone('old');
  await halfDone('old');
  const { engine } = await processWith('new');
  const id = await engine.create({ job: 'say', ...CLI });

  expect(await engine.work(id)).toBe('succeeded');

  expect(said.slice(2)).toEqual(['first new', 'second new']);
  const redis = testBed.redis.connect();
  expect(await redis.hgetall('{nightshift}:definitions')).toEqual({
    'sha256:old': 'old',
    'sha256:new': 'new',
  });
  redis.disconnect();
});

it.each([
  {
    what: 'is lost',
    lose: async () => {
      const redis = testBed.redis.connect();
      await redis.del('{nightshift}:definitions');
      redis.disconnect();
    },
    revive: saying,
    says: 'the definition of "say" that the run started with (sha256:old), which is missing from Redis',
  },
  {
    what: 'cannot be read by this version',
    lose: async () => {},
    revive: () => {
      throw new Error('it speaks of a kind that there is not');
    },
    says: 'a version of Nightshift that can read the job definition that the run started with. It speaks of a kind that there is not',
  },
])('a run waits for an operator if its job definition $what', async ({ lose, revive, says }) => {
  const id = await halfDone('old');
  await lose();
  const { engine } = await testBed.engine(
    {},
    { jobs: new Map([['say', stored('new')]]), revive, timings: { renewMs: 75, declineMs: 0 } },
  );

  await eventually('parking', async () => (await engine.work(id)) === 'needs-decision');

  expect((await engine.runs.get(id))?.waiting?.for).toBe(says);
  expect(said).toEqual(['first old']);
});

it('a run whose job definition was never stored uses the current definition', async () => {
  const first = await testBed.engine({ say: saying('old') });
  const id = await first.engine.create({ job: 'say', ...CLI });
  const changed = { name: 'say', job: saying('new'), definition: 'sha256:new' };
  const { engine } = await testBed.engine({}, { jobs: new Map([['say', changed]]) });

  expect(await engine.work(id)).toBe('succeeded');

  expect(said).toEqual(['first new', 'second new']);
});

it('stores the job definition for scheduled runs and child runs too', async () => {
  const parent = jobOf(async (ctx) => {
    await ctx.call('child', 'say', {});
  });
  const jobs = new Map([
    ['say', stored('old')],
    ['parent', { name: 'parent', job: parent, definition: 'sha256:test' }],
  ]);
  const schedule = { cron: '* * * * *', zone: 'UTC', overlap: 'queue', catchUp: 'none' } as const;
  const { engine } = await testBed.engine(
    {},
    {
      jobs,
      revive: saying,
      schedules: [{ job: 'say', options: {}, acting: true, ...schedule }],
    },
  );
  await engine.cron.tick(new Date(0));
  await engine.cron.tick(new Date(60_000));
  const id = await engine.create({ job: 'parent', ...CLI });
  await engine.work(id);

  const { runs } = await engine.runs.page({ job: 'say', limit: 10 });
  expect(runs.map(({ definition }) => definition)).toEqual(['sha256:old', 'sha256:old']);
  const redis = testBed.redis.connect();
  expect(await redis.hkeys('{nightshift}:definitions')).toEqual(['sha256:old']);
  redis.disconnect();
});

it.each([
  ['has another effect', 'read', '"first" have changed since it ran'],
  ['is no longer called', undefined, '"first" was run by another version of this job'],
] as const)(
  'a run without a stored job definition waits for an operator if a recorded step %s',
  async (_, effect, why) => {
    const deathAt = ({ when, script, key }: DeathPoint): boolean =>
      when === 'before' && script === 'begin-step' && key === 'second';
    const { engine: first, died } = await testBed.engine({ say: saying('old') }, { deathAt });
    const id = await first.create({ job: 'say', ...CLI });
    void first.work(id);
    await died;
    const changed = jobOf(async (ctx) => {
      if (effect !== undefined) await ctx.step('first', { effect }, () => Promise.resolve());
      await ctx.step('third', { effect: 'read' }, () => Promise.resolve());
    });
    const { engine } = await testBed.engine(
      {},
      {
        jobs: new Map([['say', { name: 'say', job: changed, definition: 'sha256:new' }]]),
      },
    );

    await eventually('parking', async () => (await engine.work(id)) === 'needs-decision');

    expect((await engine.runs.get(id))?.waiting?.for).toContain(why);
  },
);
