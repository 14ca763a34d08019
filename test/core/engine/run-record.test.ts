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
  const open = redis.pipeline.bind(redis);
  // The children are read by a pipeline, after the run itself.
  redis.pipeline = (...commands) => {
    const pipeline = open(...commands);
    const execute = pipeline.exec.bind(pipeline);
    pipeline.exec = async () => {
      await engine.work('p~hv07');
      return execute();
    };
    return pipeline;
  };

  const run = await new Runs(redis, '{nightshift}').get('p');

  redis.disconnect();
  expect(run).toMatchObject({ state: 'queued', children: [{ id: 'p~hv07', state: 'succeeded' }] });
});
