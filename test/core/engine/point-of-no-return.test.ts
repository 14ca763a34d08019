/** A `once` step with a point of no return, and a person's decision while the daemon looks at it again. */
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { CallError } from '../../../src/common/errors.ts';
import type { Job, StepOptions, StepScope } from '../../../src/core/engine/job.ts';
import { eventually, openTestBed } from '../../support/engine.ts';

const KIM = { by: 'kim', why: 'looked at it' };

async function openRun() {
  const testBed = await openTestBed();
  onTestFinished(() => testBed.close());
  const options: StepOptions<void> = {
    effect: 'once',
    disruptive: true,
    hasPointOfNoReturn: true,
    retry: { firstMs: 1 },
  };
  const step = { options, check: async (_scope: StepScope): Promise<unknown> => undefined };
  /** The number of each try that has acted. */
  const acts: number[] = [];
  const job: Job<z.ZodType, object> = {
    summary: 'Reboot',
    options: z.object({}),
    run: (ctx) =>
      ctx.step('reboot', step.options, async (scope) => {
        await step.check(scope);
        await scope.pointOfNoReturn();
        acts.push(scope.attempt);
      }),
  };
  const { engine } = await testBed.engine({ job });
  const id = await engine.create({
    job: 'job',
    options: {},
    trigger: { kind: 'cli', by: 'kim' },
    acting: true,
  });
  const work = () =>
    eventually('the takeover', () => engine.work(id).then((outcome) => outcome !== 'refused' && outcome));
  async function dieAt(point: string): Promise<void> {
    const mortal = await testBed.engine(
      { job },
      { deathAt: ({ when, script }) => `${when} ${script}` === point },
    );
    void mortal.engine.work(id);
    await mortal.died;
  }
  return { id, control: engine.control, step, acts, work, dieAt };
}

it.each([
  ['after begin-step', 'succeeded', [1]],
  ['before pass-point', 'succeeded', [1]],
  ['after pass-point', 'needs-decision', []],
  ['before finish-step', 'needs-decision', [1]],
])('a crash %s leads to the outcome %s', async (point, outcome, expected) => {
  const { dieAt, work, acts } = await openRun();

  await dieAt(point);

  expect([await work(), acts]).toEqual([outcome, expected]);
});

it.each([
  ['before pass-point', [1, 2]],
  ['after pass-point', [1, 1]],
])('after a crash %s, the two tries have the baselines %j', async (point, expected) => {
  const { dieAt, work, step } = await openRun();
  const seen: number[] = [];
  step.options = { ...step.options, effect: 'idempotent' };
  step.check = async (scope) => seen.push(await scope.baseline(async () => seen.length + 1));
  await dieAt(point);

  expect([await work(), seen]).toEqual(['succeeded', expected]);
});

it('asks about a step that began before it had a point of no return', async () => {
  const { dieAt, work, step } = await openRun();
  const { options } = step;
  step.options = { ...options, hasPointOfNoReturn: false };
  await dieAt('after begin-step');

  step.options = options;

  expect(await work()).toBe('needs-decision');
});

it('repeats a check that got no answer', async () => {
  const { work, step, acts } = await openRun();
  step.check = async ({ attempt }) => {
    if (attempt === 1) throw new CallError('no answer', { retryable: true, sent: true });
  };

  expect([await work(), acts]).toEqual(['succeeded', [2]]);
});

it('waits for the end of a freeze that began during the checks, and then checks again', async () => {
  const { work, step, acts, control } = await openRun();
  let checks = 0;
  step.check = async () => ++checks === 1 && control.setMode('freeze', KIM);
  expect([await work(), acts]).toEqual(['waiting', []]);

  await control.setMode('', KIM);

  expect([await work(), acts, checks]).toEqual(['succeeded', [1], 2]);
});

it.each(['before', 'during', 'after'])(
  "follows a person's decision %s the daemon's second look",
  async (when) => {
    const { id, dieAt, work, step, acts, control } = await openRun();
    await dieAt('after pass-point');
    await work();
    const decide = () => control.decide(id, { step: 'reboot', happened: 'no', ...KIM });
    step.options = {
      ...step.options,
      async verify() {
        if (when === 'during') await decide();
        return { happened: 'unclear', evidence: 'it has its old boot ID' };
      },
    };

    await control.retry(id, { key: 'it answers', step: 'reboot' }, KIM);
    if (when !== 'before') await work();
    if (when !== 'during') await decide();

    expect([await work(), acts]).toEqual(['succeeded', [2]]);
  },
);
