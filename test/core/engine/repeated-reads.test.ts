/** What the console reads again and again shows every change. */

import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { PermanentError } from '../../../src/common/errors.ts';
import { readHashes } from '../../../src/core/engine/redis/read-hashes.ts';
import { openTestBed, type TestBed } from '../../support/engine.ts';
import { CLI, gate, jobOf, KIM } from './support/jobs.ts';

const FOR_AN_HOUR = { withinMs: 3_600_000, otherwise: 'no' } as const;

let testBed: TestBed;
beforeEach(async () => {
  testBed = await openTestBed();
});
afterEach(() => testBed.close());

describe('the open runs', () => {
  const asksTwice = jobOf(async (ctx) => {
    await ctx.approval('first', { question: 'Drain?', ...FOR_AN_HOUR });
    await ctx.approval('second', { question: 'Reboot?', ...FOR_AN_HOUR });
  });

  it('the list of unfinished runs shows every change that another process makes, even between two waits of a run', async () => {
    const { engine: reader } = await testBed.engine({ try: asksTwice });
    const { engine } = await testBed.engine({ try: asksTwice });
    const seen = async () =>
      (await reader.runs.open()).map(
        ({ state, questions, cancel }) => questions?.[0]?.question ?? cancel ?? state,
      );
    const id = await engine.create({ job: 'try', ...CLI });
    expect(await seen()).toEqual(['queued']);

    await engine.work(id);
    expect(await seen()).toEqual(['Drain?']);

    await engine.control.approve(id, { key: 'first', answer: 'yes', ...KIM });
    await engine.work(id);
    expect(await seen()).toEqual(['Reboot?']);

    await engine.control.cancel(id, KIM);
    expect(await seen()).toEqual(['kim: looked at it']);

    await engine.work(id);
    expect(await seen()).toEqual([]);
  });

  it('the list of unfinished runs shows the progress of a run that is being executed', async () => {
    const [first, end] = [gate(), gate()];
    const counts = jobOf(async (ctx) => {
      ctx.progress(1, 2, 'hypervisors');
      await first.passed;
      ctx.progress(2, 2, 'hypervisors');
      await end.passed;
    });
    const { engine } = await testBed.engine({ try: counts });
    const done = async () => (await engine.runs.open())[0]?.progress?.done;
    const worked = engine.work(await engine.create({ job: 'try', ...CLI }));

    await expect.poll(done).toBe(1);
    first.open();
    await expect.poll(done).toBe(2);

    end.open();
    await worked;
  });
});

it('reloads a finished run after it was resumed, even if it ends in the same state again', async () => {
  let tries = 0;
  const fails = jobOf((ctx) =>
    ctx.step('check', { effect: 'read' }, () => Promise.reject(new PermanentError(`try ${(tries += 1)}`))),
  );
  const { engine } = await testBed.engine({ try: fails });
  const id = await engine.create({ job: 'try', ...CLI });
  const seen = async () => [
    (await engine.runs.getWithoutChildren(id))?.error,
    (await engine.runs.latest('try', 1))[0]?.error,
  ];

  for (const error of ['try 1', 'try 2']) {
    await engine.work(id);
    expect(await seen()).toEqual(Array(2).fill(expect.stringContaining(error)));
    await engine.control.resume(id, KIM);
  }

  await engine.control.kill(id, KIM);
  expect(await seen()).toEqual(Array(2).fill(expect.stringContaining('killed by kim')));
});

it('a frequently read table reflects rows that were added, changed and deleted', async () => {
  const { control } = (await testBed.engine({})).engine;
  for (const key of ['same', 'changed', 'deleted'])
    await control.setRow({ table: 't', key, value: [1] }, KIM);
  const before = await control.rows('t');

  await control.setRow({ table: 't', key: 'changed', value: [2] }, KIM);
  await control.setRow({ table: 't', key: 'deleted' }, KIM);
  await control.setRow({ table: 't', key: 'added', value: null }, KIM);
  const after = await control.rows('t');

  expect(Object.fromEntries(after)).toEqual({ same: [1], changed: [2], added: null });
  expect([...before.values()]).toEqual([[1], [1], [1]]);
});

it('reads many Redis hashes in order, omits unset fields, and throws if a read fails', async () => {
  const redis = testBed.redis.connect();
  onTestFinished(() => redis.disconnect());
  await redis
    .multi()
    .hset('one', { a: 'é 🌙', b: '' })
    .hset('two', { b: '2', c: '3' })
    .set('text', '')
    .exec();

  expect(await readHashes(redis, [], ['a'])).toEqual([]);
  expect(await readHashes(redis, ['two', 'none', 'one'], ['a', 'b'])).toEqual([
    { b: '2' },
    {},
    { a: 'é 🌙', b: '' },
  ]);
  await expect(readHashes(redis, ['one', 'text'], ['a'])).rejects.toThrow('WRONGTYPE');
});
