/** Whoever frees a run wakes it. The periodic check of these daemons comes long after the timeout of any test. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import type { Engine, EngineOptions } from '../../../../src/core/engine/engine.ts';
import type { Job } from '../../../../src/core/engine/job.ts';
import { eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { CLI, type Context, gate, jobOf, KIM } from '../support/jobs.ts';

let testBed: TestBed;
beforeEach(async () => {
  testBed = await openTestBed();
});
afterEach(() => testBed.close());

/** `operator` is another process, which executes nothing. */
async function startDaemon(jobs: Record<string, Job>, options: Partial<EngineOptions<object>> = {}) {
  const { engine } = await testBed.engine(jobs, { timings: { reconcileMs: HOUR_MS }, ...options });
  await engine.start();
  const { engine: operator } = await testBed.engine(jobs);
  const start = (job: string) => operator.create({ job, ...CLI });
  const reaches = (run: string, state: string) =>
    eventually(`${run} to be ${state}`, async () => (await operator.runs.state(run)) === state);
  return { operator, start, reaches };
}

const takeLease = (ctx: Context) => ctx.lease('web01', 'it is being updated');
const question = { question: 'Go on?', withinMs: HOUR_MS, otherwise: 'no' } as const;

it.each<[string, Partial<Job>, (ctx: Context) => Promise<unknown>]>([
  ['the turn of their job', { overlap: 'queue' }, async () => {}],
  ['a lease', {}, takeLease],
  ['a slot', {}, (ctx) => ctx.slot('uplink', 1, 'it is copying')],
])('runs that wait for %s follow each other', async (_, settings, take) => {
  const [taken, free] = [gate(), gate()];
  const job = jobOf(async (ctx) => {
    await take(ctx);
    taken.open();
    await free.passed;
  });
  const { start, reaches } = await startDaemon({ work: { ...job, ...settings } });
  await start('work');
  await taken.passed;
  const others = [await start('work'), await start('work')];
  for (const run of others) await reaches(run, 'waiting');

  free.open();

  for (const run of others) await expect(reaches(run, 'succeeded')).resolves.toBe(true);
});

it.each<[string, (operator: Engine, holder: string) => Promise<unknown>]>([
  [
    'releases it and goes on',
    ({ control }, run) => control.approve(run, { key: 'first', answer: 'yes', ...KIM }),
  ],
  ['is cancelled', ({ control }, run) => control.cancel(run, KIM)],
  ['is killed', ({ control }, run) => control.kill(run, KIM)],
])('a run gets a lease when its holder %s', async (_, free) => {
  const { operator, start, reaches } = await startDaemon({
    hold: jobOf(async (ctx) => {
      await takeLease(ctx);
      await ctx.approval('first', question);
      await ctx.release('web01');
      await ctx.approval('second', question);
    }),
    next: jobOf(takeLease),
  });
  const holder = await start('hold');
  await reaches(holder, 'waiting');
  const next = await start('next');
  await reaches(next, 'waiting');

  await free(operator, holder);

  await expect(reaches(next, 'succeeded')).resolves.toBe(true);
});

it.each<[string, (ctx: Context) => Promise<unknown>]>([
  ['the job that it has called has ended', (ctx) => ctx.call('child', 'child', {})],
  ['its pause is over', (ctx) => ctx.sleep('pause', 100)],
])('a run continues when %s', async (_, wait) => {
  const { start, reaches } = await startDaemon({
    parent: jobOf(async (ctx) => {
      await wait(ctx);
    }),
    child: jobOf(async () => {}),
  });

  await expect(reaches(await start('parent'), 'succeeded')).resolves.toBe(true);
});

it('a run continues at the end of a freeze', async () => {
  const change = jobOf((ctx) =>
    ctx.step('change', { effect: 'idempotent', disruptive: true }, async () => {}),
  );
  const { operator, start, reaches } = await startDaemon({ change });
  await operator.control.setMode('freeze', KIM);
  const run = await start('change');
  await reaches(run, 'waiting');

  await operator.control.setMode('', KIM);

  await expect(reaches(run, 'succeeded')).resolves.toBe(true);
});

it('a run continues if it is woken before its daemon has learnt that it is parked', async () => {
  const replied = gate();
  const { operator, start, reaches } = await startDaemon(
    {
      ask: jobOf(async (ctx) => {
        await ctx.approval('go', question);
      }),
    },
    {
      around: (call) => async (name, args, blob) => {
        const result = await call(name, args, blob);
        if (name === 'park-run') await replied.passed;
        return result;
      },
    },
  );
  const run = await start('ask');
  await reaches(run, 'waiting');
  await operator.control.approve(run, { key: 'go', answer: 'yes', ...KIM });
  const redis = testBed.redis.connect();
  await eventually('the end of the second delivery', async () =>
    (await redis.xrange('{nightshift}:bell:runs:events', '-', '+')).some(
      ([, [, event]]) => event === 'completed',
    ),
  );
  redis.disconnect();

  replied.open();

  await expect(reaches(run, 'succeeded')).resolves.toBe(true);
});
