/** After Redis has lost data, no run acts on its journal, whatever an operator does with it. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { PermanentError } from '../../../src/common/errors.ts';
import { openTestBed, type TestBed } from '../../support/engine.ts';
import { CLI, jobOf } from './support/jobs.ts';

const KIM = { by: 'kim', why: 'a test' };

let testBed: TestBed;
beforeEach(async () => {
  testBed = await openTestBed();
});
afterEach(() => testBed.close());

/** A run that has made two changes and is waiting or has failed, in a Redis that has lost data since. */
async function afterLoss(end: 'waits' | 'fails' = 'waits', job = 'try') {
  const did: string[] = [];
  const { engine } = await testBed.engine({
    parent: jobOf(async (ctx) => {
      await ctx.call('child', 'try', {});
    }),
    other: jobOf((ctx) => ctx.lease('the host', 'it puts things right')),
    try: jobOf(async (ctx) => {
      const step = (key: string, effect: 'read' | 'idempotent' | 'once') =>
        ctx.step(key, { effect }, async () => void did.push(key));
      await ctx.lease('the host', 'it works there');
      await step('look', 'read');
      await step('change', 'idempotent');
      await step('migrate the database', 'once');
      if (end === 'fails')
        await ctx.step('fail', { effect: 'read' }, () => Promise.reject(new PermanentError('no')));
      try {
        await ctx.sleep('wait', 3_600_000);
      } finally {
        await step('clean up', 'idempotent');
      }
    }),
  });
  const id = await engine.create({ job, ...CLI });
  await engine.workRunTree(id);
  const redis = testBed.redis.connect();
  await redis.hincrby('{nightshift}:meta', 'seq', -1);
  await expect(engine.control.wake(id)).rejects.toThrow('Redis');
  await engine.control.acceptRedis(KIM);
  await engine.control.setMode('', KIM);
  did.length = 0;
  const change = (fields: Record<string, string>) => redis.hset(`{nightshift}:run:${id}`, fields);
  return { engine, control: engine.control, id, did, change, [Symbol.dispose]: () => redis.disconnect() };
}

it('cancel ends the run and its children without cleanup', async () => {
  using scene = await afterLoss('waits', 'parent');
  const { engine, control, id, did } = scene;

  expect(await control.cancel(id, KIM)).toBe('cancelled');
  await engine.workRunTree(id);

  expect(await engine.runs.open()).toEqual([]);
  expect(did).toEqual([]);
});

it('its changes are orphans and its leases are free before anybody has decided', async () => {
  using scene = await afterLoss();
  const { engine, id } = scene;

  expect(await engine.runs.isAbandoned(id)).toBe(true);
  expect(await engine.work(await engine.create({ job: 'other', ...CLI }))).toBe('succeeded');
});

it.each(['waits', 'fails'] as const)(
  'resuming a run that %s starts a new one, which looks again and asks before a step that must not be repeated',
  async (end) => {
    using scene = await afterLoss(end);
    const { engine, control, id, did } = scene;

    const successor = (await control.resume(id, KIM))!;

    expect(await engine.work(successor)).toBe('needs-decision');
    await control.decide(successor, { step: 'migrate the database', happened: 'yes', ...KIM });
    expect(await engine.work(successor)).toBe(end === 'waits' ? 'waiting' : 'failed');
    expect(did).toEqual(['look', 'change']);
    expect(await engine.work(id)).toBe('refused');
    await expect(control.resume(id, KIM)).rejects.toThrow(successor);
  },
);

it.each([
  ['the run itself', 'late', ''],
  ['a child run', 'parent', '~child'],
])('a successor asks before a step that %s may have run after the backup', async (_, job, child) => {
  const did: string[] = [];
  const { engine } = await testBed.engine({
    parent: jobOf(async (ctx) => {
      await ctx.call('child', 'late', {});
    }),
    late: jobOf(async (ctx) => {
      const safe = { effect: 'once', isSafeAfterDataLoss: true } as const;
      await ctx.step('reboot', safe, async () => void did.push('reboot'));
      for (const key of ['bill', 'ship'])
        await ctx.step(key, { effect: 'once' }, async () => void did.push(key));
    }),
  });
  const { control } = engine;
  const id = await engine.create({ job, ...CLI });
  await control.acceptRedis(KIM, { isRestored: true });
  await control.setMode('', KIM);
  const successor = (await control.resume(id, KIM))!;

  for (const [step, happened] of [
    ['bill', 'yes'],
    ['ship', 'no'],
  ] as const) {
    await engine.workRunTree(successor);
    expect(did).toEqual(['reboot']);
    await control.decide(successor + child, { step, happened, ...KIM });
  }
  await engine.workRunTree(successor);

  expect([await engine.runs.state(successor), did]).toEqual(['succeeded', ['reboot', 'ship']]);
});

it('a child run gets no successor of its own', async () => {
  using scene = await afterLoss('waits', 'parent');
  const { engine, control, id } = scene;

  expect(await control.resume(`${id}~child`, KIM)).toBeUndefined();

  expect(await engine.runs.open()).toMatchObject([{ id }]);
});

it('a run that is queued again, as by its time limit, ends instead of continuing', async () => {
  using scene = await afterLoss();
  const { engine, id, did, change } = scene;
  await change({ state: 'queued', cancel: 'kim: a test' });

  expect(await engine.work(id)).toBe('refused');

  expect([await engine.runs.state(id), did]).toEqual(['cancelled', []]);
});

it('does not let a decision continue the run', async () => {
  using scene = await afterLoss();

  await expect(scene.control.decide(scene.id, { step: 'change', happened: 'yes', ...KIM })).rejects.toThrow(
    'Redis lost data',
  );
});
