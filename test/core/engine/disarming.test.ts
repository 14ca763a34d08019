/** What the engine does with a run whose job is disarmed after the run has begun. */
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { codeOf } from '../../../src/common/errors.ts';
import type { EngineContext, Job, StepOptions } from '../../../src/core/engine/job.ts';
import { eventually, openTestBed } from '../../support/engine.ts';

type Ctx = EngineContext<unknown>;
type Definition = Pick<Job<z.ZodType, object>, 'run' | 'holdsIfDisarmed'>;

const WHY = 'job is not armed';
const DISRUPTIVE = { effect: 'idempotent', disruptive: true } as const;
const RUN = 'job~1';

/** `armed` and `disarmed` are daemons before and after a reload. */
async function open(definitions: Record<string, Definition>, acting = true) {
  const testBed = await openTestBed();
  onTestFinished(() => testBed.close());
  const jobs = Object.fromEntries(
    Object.entries(definitions).map(([name, job]) => [
      name,
      { summary: name, options: z.object({}), ...job },
    ]),
  );
  const { engine: armed } = await testBed.engine(jobs);
  const { engine: disarmed } = await testBed.engine(jobs, { whyDisarmed: () => WHY });
  await armed.create({ id: RUN, job: 'job', options: {}, trigger: { kind: 'cli', by: 'kim' }, acting });
  async function dieAfterPoint(): Promise<void> {
    const mortal = await testBed.engine(jobs, {
      deathAt: ({ when, script }) => when === 'after' && script === 'pass-point',
    });
    void mortal.engine.work(RUN);
    await mortal.died;
  }
  return { armed, disarmed, dieAfterPoint };
}

function openOneStep(step: StepOptions<void>, job: Partial<Definition> = {}, acting = true) {
  const done: unknown[] = [];
  async function run(ctx: Ctx): Promise<void> {
    try {
      await ctx.step('work', step, async () => void done.push('work'));
    } catch (error) {
      if (codeOf(error) !== 'frozen') throw error;
      done.push((error as Error).message);
    } finally {
      await ctx.step('clean up', { effect: 'read' }, async () => void done.push('cleanup'));
    }
  }
  return open({ job: { run, ...job } }, acting).then((site) => ({ ...site, done }));
}

it.for([
  ['a disruptive step', DISRUPTIVE, 'cancelled', ['cleanup']],
  ['a step that begins new work', { effect: 'read', ifDisarmed: 'stop' }, 'cancelled', ['cleanup']],
  ['a step that must not wait', { ...DISRUPTIVE, failsIfFrozen: true }, 'succeeded', [WHY, 'cleanup']],
  ['a step that must not end its run', { ...DISRUPTIVE, ifDisarmed: 'fail' }, 'succeeded', [WHY, 'cleanup']],
  ['any other step', { effect: 'idempotent' }, 'succeeded', ['work', 'cleanup']],
] as const)('a disarmed run meets %s', async ([, step, outcome, expected]) => {
  const { disarmed, done } = await openOneStep(step);

  expect([await disarmed.work(RUN), done]).toEqual([outcome, expected]);
});

it('a dry run needs no arming', async () => {
  const { disarmed, done } = await openOneStep({ effect: 'read', disruptive: true }, {}, false);

  expect([await disarmed.work(RUN), done]).toEqual(['succeeded', ['work', 'cleanup']]);
});

it.for([DISRUPTIVE, { effect: 'read', ifDisarmed: 'stop' }] as const)(
  'a run that has begun to clean up does not go back to %j when it is armed again',
  async (step) => {
    const done: string[] = [];
    let isClean = false;
    const { armed, disarmed } = await open({
      job: {
        async run(ctx) {
          try {
            await ctx.step('work', step, async () => void done.push('work'));
          } finally {
            const wait = { why: 'the cleanup', withinMs: Infinity, everyMs: 1, throughCancel: true } as const;
            await ctx.waitUntil('clean up', wait, async () => isClean || undefined);
          }
        },
      },
    });
    expect(await disarmed.work(RUN)).toBe('waiting');
    isClean = true;

    await eventually('the end', async () => (await armed.work(RUN)) !== 'refused');

    expect([await armed.runs.get(RUN), done]).toMatchObject([
      { state: 'cancelled', error: `cancelled by Nightshift: ${WHY}` },
      [],
    ]);
  },
);

it.for([DISRUPTIVE, { ...DISRUPTIVE, ifDisarmed: 'fail' }] as const)(
  'a job that holds waits before %j, and a person can still cancel it',
  async (step) => {
    const { disarmed, done } = await openOneStep(step, { holdsIfDisarmed: true });

    await disarmed.work(RUN);
    expect([await disarmed.runs.get(RUN), done]).toMatchObject([{ waiting: { code: 'disarmed' } }, []]);

    await disarmed.control.cancel(RUN, { by: 'kim', why: 'not this month' });
    expect([await disarmed.work(RUN), done]).toEqual(['cancelled', ['cleanup']]);
  },
);

it.for([
  ['the child holds', false, true],
  ['its caller holds', true, false],
] as const)('a child run is not cancelled if %s', async ([, callerHolds, childHolds]) => {
  const { armed, disarmed } = await open({
    job: {
      holdsIfDisarmed: callerHolds,
      async run(ctx) {
        const child = await ctx.fork('child', 'child', {});
        const wait = { why: 'its turn', withinMs: Infinity, everyMs: 1 };
        await ctx.waitUntil('turn', wait, async ({ whyDisarmed }) => whyDisarmed);
        await ctx.step('work', DISRUPTIVE, async () => {}).finally(() => child.end());
      },
    },
    child: { holdsIfDisarmed: childHolds, run: (ctx) => ctx.step('work', DISRUPTIVE, async () => {}) },
  });
  await armed.work(RUN);
  await eventually('the caller', async () => (await disarmed.work(RUN)) !== 'refused');

  expect(await disarmed.work(`${RUN}~child`)).toBe('waiting');
});

it('a step that is under way sees its request to the end, and makes no new one', async () => {
  const done: string[] = [];
  const { disarmed, dieAfterPoint } = await open({
    job: {
      run: (ctx) =>
        ctx.step('move', { ...DISRUPTIVE, hasPointOfNoReturn: true }, async (scope) => {
          if (scope.attempt > 1) done.push('followed');
          await scope.pointOfNoReturn();
          done.push('asked again');
        }),
    },
  });
  await dieAfterPoint();

  await eventually('the takeover', async () => (await disarmed.work(RUN)) !== 'refused');

  expect([await disarmed.runs.state(RUN), done]).toEqual(['cancelled', ['followed']]);
});
