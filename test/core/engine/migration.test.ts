/** The machinery of a migration, with steps that only record that they have run. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Redis } from 'ioredis';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { Engine } from '../../../src/core/engine/engine.ts';
import type { Job } from '../../../src/core/engine/job.ts';
import { OlderFormat } from '../../../src/core/engine/redis/data-format.ts';
import type { DataStep } from '../../../src/core/engine/redis/migration.ts';
import { type DeathPoint, openTestBed, type TestBed } from '../../support/engine.ts';
import { KIM } from './support/jobs.ts';

const META = '{nightshift}:meta';
const LEASE = '{nightshift}:migration:lease';
const JOBS = { idle: { summary: 'Do nothing', options: z.object({}), run: async () => {} } satisfies Job };

let testBed: TestBed;
let redis: Redis;
let ran: string[];

const step = (label: string, act?: DataStep['run']): DataStep => ({
  label,
  toFormat: 2,
  async run(places) {
    ran.push(label);
    await act?.(places);
  },
});
const FILES: DataStep = {
  label: 'files',
  toFormat: 2,
  isPerStateDirectory: true,
  run: async ({ stateDir }) => void ran.push(`files of ${basename(stateDir)}`),
};
const STEPS = [step('rows'), FILES, step('runs')];

/** The state directory of a machine on which an earlier release has run. */
function oldDirectory(name: string, format = 1): string {
  const stateDir = join(testBed.stateDir, name);
  mkdirSync(stateDir, { recursive: true });
  writeFileSync(join(stateDir, 'format'), `${format}\n`);
  return stateDir;
}

const openOn = (machine: string, more: Parameters<TestBed['engine']>[1] = {}) =>
  testBed.engine(JOBS, { stateDir: join(testBed.stateDir, machine), ...more });
const daemonOn = async (machine: string) => (await openOn(machine, { anyFormat: true })).engine;
const migrate = (engine: Engine, steps = STEPS) => engine.migration.run(async () => steps);
const create = (engine: Engine, id: string) =>
  engine.create({ id, job: 'idle', options: {}, acting: true, trigger: { kind: 'cli', by: 'kim' } });

async function marksOn(machine: string) {
  const file = (name: string) => join(testBed.stateDir, machine, name);
  return {
    redis: await redis.hmget(META, 'format', 'migrating'),
    directory: [readFileSync(file('format'), 'utf8').trim(), existsSync(file('migrating'))],
  };
}
const UNTOUCHED = { redis: ['1', null], directory: ['1', false] };
const UNFINISHED = { redis: ['4', '1'], directory: ['4', true] };
const MIGRATED = { redis: ['4', null], directory: ['4', false] };

beforeEach(async () => {
  testBed = await openTestBed();
  redis = testBed.redis.connect();
  ran = [];
});

afterEach(async () => {
  redis.disconnect();
  await testBed.close();
});

it('starts an empty installation with format 4, and loads no step', async () => {
  const engine = await daemonOn('a');
  await engine.migration.run(() => Promise.reject(new Error('the steps were loaded')));

  expect(engine.doubt).toBeUndefined();
  expect(await marksOn('a')).toEqual(MIGRATED);
});

it('needs no migration after a flushed Redis has been accepted', async () => {
  const engine = await daemonOn('a');
  await redis.flushall();
  await engine.control.acceptRedis(KIM);
  await engine.reconcile();

  expect(engine.doubt).toBeUndefined();
  expect(await marksOn('a')).toEqual(MIGRATED);
});

describe('with data of format 1', () => {
  beforeEach(async () => {
    const { engine } = await openOn('earlier');
    for (const id of ['idle~1', 'idle~2', 'idle~3']) await create(engine, id);
    await redis.hset(META, 'format', '1');
    oldDirectory('a');
  });

  it('marks the new format as unfinished before the first step, and clears that after the last', async () => {
    const seen: unknown[] = [];
    const look = (label: string) => step(label, async () => void seen.push(await marksOn('a')));
    const engine = await daemonOn('a');
    expect(await marksOn('a')).toEqual(UNTOUCHED);

    await migrate(engine, [look('first'), look('last')]);

    expect(seen).toEqual([UNFINISHED, UNFINISHED]);
    expect(await marksOn('a')).toEqual(MIGRATED);
    expect(testBed.logged).toContain('migrating the data, step 2 of 2: last {}');
    expect(await redis.keys('{nightshift}:migration:*')).toEqual([]);
    expect(await engine.work('idle~1')).toBe('succeeded');
  });

  it('refuses any other process, which then stamps nothing', async () => {
    await redis.hdel(META, 'format');
    const before = await redis.hgetall(META);

    await expect(openOn('a')).rejects.toThrow(OlderFormat);
    await expect(openOn('new')).rejects.toThrow(OlderFormat);

    expect(await redis.hgetall(META)).toEqual(before);
    expect((await marksOn('a')).directory).toEqual(UNTOUCHED.directory);
    expect(existsSync(join(testBed.stateDir, 'new', 'format'))).toBe(false);
  });

  it('takes a halt, a cancel and a kill during the migration, and does no other work', async () => {
    const command = await daemonOn('a');
    const act = step('act', async () => {
      await expect(openOn('new')).rejects.toThrow(OlderFormat);
      await command.control.setMode('halt', KIM);
      await command.control.cancel('idle~1', KIM);
      await command.control.kill('idle~2', KIM);
      await expect(create(command, 'idle~4')).rejects.toThrow('has not been migrated');
      expect(await command.work('idle~3')).toBe('refused');
      await command.reconcile();
      expect(await command.daemons()).toEqual([]);
    });

    await migrate(await daemonOn('a'), [act]);

    expect((await command.control.mode()).mode).toBe('halt');
    const states = await Promise.all([1, 2, 3].map((n) => command.runs.state(`idle~${n}`)));
    expect(states).toEqual(['cancelled', 'cancelled', 'queued']);
  });

  it.for([
    ['a daemon', '{nightshift}:nodes', 'old1.42.ab12'],
    ['a command that is executing a run', '{nightshift}:open', 'idle~1'],
  ] as const)('waits while %s of that release is alive, and names it', async ([, key, member]) => {
    if (member === 'idle~1')
      await redis.hset('{nightshift}:run:idle~1', { state: 'running', owner: 'old1.42.ab12' });
    await redis.zadd(key, Date.now() + 600_000, member);
    const engine = await daemonOn('a');

    const migrating = migrate(engine);
    await expect.poll(() => engine.migration.status).toMatch(/stopped the older Nightshift .* old1:42$/);
    expect([ran, await marksOn('a')]).toEqual([[], UNTOUCHED]);

    await redis.zadd(key, Date.now() - 1000, member);
    await migrating;
    expect(await marksOn('a')).toEqual(MIGRATED);
  });

  it('stops waiting when the daemon is stopped', async () => {
    await redis.zadd('{nightshift}:nodes', Date.now() + 600_000, 'old1.42.ab12');
    const engine = await daemonOn('a');
    const migrating = migrate(engine);
    await expect.poll(() => engine.migration.status).toBeDefined();

    await engine.migration.end();
    await migrating;

    expect(await marksOn('a')).toEqual(UNTOUCHED);
  });

  it('lets one of two daemons convert Redis, and each its own state directory', async () => {
    oldDirectory('b');
    const [first, second] = [await daemonOn('a'), await daemonOn('b')];
    let waiting!: Promise<void>;
    const slow = step('slow', async () => {
      waiting = migrate(second, steps);
      await expect.poll(() => second.migration.status).toContain('which is migrating the data');
    });
    const steps = [slow, ...STEPS];

    await migrate(first, steps);
    await waiting;

    expect(ran).toEqual(['slow', 'rows', 'files of a', 'runs', 'files of b']);
    expect([await marksOn('a'), await marksOn('b')]).toEqual([MIGRATED, MIGRATED]);
  });

  it('converts a state directory that joins later, while the first daemon is working', async () => {
    const first = await daemonOn('a');
    await migrate(first);
    await first.reconcile();
    oldDirectory('b');
    await expect(openOn('b')).rejects.toThrow(OlderFormat);

    await migrate(await daemonOn('b'));

    expect(ran).toEqual(['rows', 'files of a', 'runs', 'files of b']);
    expect(await marksOn('b')).toEqual(MIGRATED);
  });

  // The calls are the beginning, the end of each step, the end of all, and the release of the lease.
  const DEATHS = [1, 2, 3, 4, 5, 6].flatMap((call) =>
    (['before', 'after'] as const).map((when) => ({ when, call })),
  );
  it.for(DEATHS)(
    'finishes after a kill $when call $call, and repeats only the interrupted step',
    async ({ when, call }) => {
      let calls = 0;
      const deathAt = (point: DeathPoint) => point.when === when && ++calls === call;
      const { engine, died } = await openOn('a', { anyFormat: true, deathAt });
      void migrate(engine);
      await died;
      await redis.del(LEASE);

      await migrate(await daemonOn('a'));

      const repeated = when === 'before' ? { 2: ['rows'], 4: ['runs'] }[call] : undefined;
      expect(ran.filter((label) => label !== 'files of a')).toEqual(['rows', ...(repeated ?? []), 'runs']);
      expect(ran).toContain('files of a');
      expect(await marksOn('a')).toEqual(MIGRATED);
    },
  );

  it('stays unfinished after a step has failed, says why, and goes on from that step', async () => {
    const engine = await daemonOn('a');
    const broken = step('runs', () => Promise.reject(new Error('the disk is full')));

    await expect(migrate(engine, [step('rows'), broken])).rejects.toThrow('the disk is full');
    expect(engine.migration.status).toBe('the migration has failed: the disk is full');
    expect(await marksOn('a')).toEqual(UNFINISHED);

    await migrate(engine, [step('rows'), step('runs')]);
    expect(ran).toEqual(['rows', 'runs', 'runs']);
  });

  it('begins no further step after another daemon has taken the lease', async () => {
    const stalled = step('stalled', async () => {
      await redis.set(LEASE, 'other');
    });

    await expect(migrate(await daemonOn('a'), [stalled, ...STEPS])).rejects.toThrow('lost the lease');

    expect([ran, await redis.get(LEASE)]).toEqual([['stalled'], 'other']);
  });

  it('migrates a restored backup again, but only once a person has accepted it', async () => {
    const backup = await redis.hgetall(META);
    const engine = await daemonOn('a');
    await migrate(engine);
    await redis.hset(META, backup);
    ran = [];

    await engine.reconcile();
    await migrate(engine);
    expect([ran, engine.doubt]).toEqual([[], expect.stringContaining('rolled back')]);

    await engine.control.acceptRedis(KIM);
    await expect(create(engine, 'idle~4')).rejects.toThrow('has not been migrated');
    await migrate(engine);
    expect([ran, engine.doubt]).toEqual([['rows', 'files of a', 'runs'], undefined]);
  });

  it('takes a used state directory without a number for format 1', async () => {
    await migrate(await daemonOn('a'));
    const stateDir = oldDirectory('b');
    rmSync(join(stateDir, 'format'));
    mkdirSync(join(stateDir, 'logs'));
    writeFileSync(
      join(stateDir, 'redis-mark.json'),
      JSON.stringify({ epoch: await redis.hget(META, 'epoch'), seq: 1 }),
    );

    await migrate(await daemonOn('b'));

    expect(ran.at(-1)).toBe('files of b');
  });
});

describe('with data of format 2', () => {
  const LATER = { ...step('later'), toFormat: 4 };

  beforeEach(async () => {
    await create((await openOn('earlier')).engine, 'idle~1');
    await redis.hset(META, 'format', '2');
    oldDirectory('a', 2);
  });

  it('raises the number once the older daemon has stopped, and runs no step of format 2', async () => {
    await expect(openOn('a')).rejects.toThrow(OlderFormat);
    await redis.zadd('{nightshift}:nodes', Date.now() + 600_000, 'old1.42.ab12');
    const engine = await daemonOn('a');
    const migrating = migrate(engine);
    await expect.poll(() => engine.migration.status).toContain('old1:42');
    expect(await marksOn('a')).toEqual({ redis: ['2', null], directory: ['2', false] });

    await redis.del('{nightshift}:nodes');
    await migrating;

    expect([ran, await marksOn('a')]).toEqual([[], MIGRATED]);
    expect(await engine.work('idle~1')).toBe('succeeded');
  });

  // The calls are the beginning, the end of the later step, the end of all, and the release of the lease.
  it.for([1, 2, 3, 4].flatMap((call) => (['before', 'after'] as const).map((when) => ({ when, call }))))(
    'runs only the steps of later formats after a kill $when call $call, on either machine',
    async ({ when, call }) => {
      let calls = 0;
      const deathAt = (point: DeathPoint) => point.when === when && ++calls === call;
      const { engine, died } = await openOn('a', { anyFormat: true, deathAt });
      void migrate(engine, [...STEPS, LATER]);
      await died;
      await redis.del(LEASE);
      oldDirectory('b', 2);

      for (const machine of ['b', 'a']) await migrate(await daemonOn(machine), [...STEPS, LATER]);

      expect(new Set(ran)).toEqual(new Set(['later']));
      expect([await marksOn('a'), await marksOn('b')]).toEqual([MIGRATED, MIGRATED]);
    },
  );

  it('finishes the migration from format 1 that the previous release has left, also after a failure', async () => {
    await redis.hset(META, 'migrating', '1');
    await redis.sadd('{nightshift}:migration:done', 'rows');
    writeFileSync(join(testBed.stateDir, 'a', 'migrating'), '');
    const broken = { ...FILES, run: () => Promise.reject(new Error('the disk is full')) };
    await expect(migrate(await daemonOn('a'), [step('rows'), broken])).rejects.toThrow('the disk is full');

    await migrate(await daemonOn('a'));

    expect([ran, await marksOn('a')]).toEqual([['files of a', 'runs'], MIGRATED]);
  });

  it.for([
    { has: 'format 2', format: 2, steps: [] },
    { has: 'format 1', format: 1, steps: ['files of b'] },
    { has: 'an unfinished migration to format 2', format: 2, mark: '', steps: ['files of b'] },
    { has: 'an unfinished migration from format 2', format: 4, mark: '2\n', steps: [] },
  ])('gives a state directory with $has its own steps, before or after the first', async (given) => {
    for (const machines of ['ab', 'ba']) {
      await redis.hset(META, 'format', '2');
      oldDirectory('a', 2);
      const stateDir = oldDirectory('b', given.format);
      if (given.mark !== undefined) writeFileSync(join(stateDir, 'migrating'), given.mark);
      ran = [];

      for (const machine of machines) await migrate(await daemonOn(machine));

      expect([ran, await marksOn('a'), await marksOn('b')]).toEqual([given.steps, MIGRATED, MIGRATED]);
    }
  });

  it('runs no step for a new machine', async () => {
    await migrate(await daemonOn('new'));

    expect([ran, await marksOn('new')]).toEqual([[], MIGRATED]);
  });

  it.for(['Redis', 'Redis and the files'])('runs no step after a restore of %s', async (restored) => {
    const backup = await redis.hgetall(META);
    await migrate(await daemonOn('a'));
    await redis.hset(META, backup);
    if (restored !== 'Redis') oldDirectory('a', 2);
    const engine = await daemonOn('a');

    await engine.control.acceptRedis(KIM, { isRestored: true });
    await expect(create(engine, 'idle~2')).rejects.toThrow('has not been migrated');
    await migrate(engine);

    expect([ran, engine.doubt, await marksOn('a')]).toEqual([[], undefined, MIGRATED]);
  });
});
