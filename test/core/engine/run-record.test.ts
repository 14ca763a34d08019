/** A run is never shown as waiting for a child that has ended, even if the child ends during the read. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Runs } from '../../../src/core/engine/runs/runs.ts';
import { openTestBed, type TestBed } from '../../support/engine.ts';
import { CLI, type Context, jobOf } from './support/jobs.ts';

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

it('never shows a run as waiting for a child run that has ended, even if the child ends during the read', async () => {
  const { engine } = await testBed.engine({
    parent: jobOf(async (ctx: Context) => {
      await ctx.call('hv07', 'child', {});
    }),
    child: jobOf(async () => {}),
  });
  await engine.create({ job: 'parent', ...CLI, id: 'p' });
  await engine.work('p');
  const redis = testBed.redis.connect();
  const define = redis.defineCommand.bind(redis);
  const commands = redis as unknown as Record<string, (...args: unknown[]) => Promise<unknown>>;
  // The children are read by a script, after the run itself.
  redis.defineCommand = (name, definition) => {
    define(name, definition);
    const read = commands[name]!.bind(redis);
    commands[name] = async (...args) => {
      await engine.work('p~hv07');
      return read(...args);
    };
  };

  const run = await new Runs(redis, '{nightshift}').get('p');

  redis.disconnect();
  expect(run).toMatchObject({ state: 'queued', children: [{ id: 'p~hv07', state: 'succeeded' }] });
});
