/** What a resume repeats in a TypeScript job that works on several hosts. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { PermanentError } from '../../../src/common/errors.ts';
import { RESUME_RUN } from '../../../src/core/actions/run-control.ts';
import type { StepOptions } from '../../../src/core/engine/job.ts';
import { openTestBed, type TestBed } from '../../support/engine.ts';
import { CLI, type Context, gate, jobOf } from './support/jobs.ts';

let testBed: TestBed;
beforeEach(async () => {
  testBed = await openTestBed();
});
afterEach(() => testBed.close());

type Step = (key: string, options?: Partial<StepOptions<void>>) => Promise<void>;

/** Lets "one a" fail, after "one b" has begun if the job is parallel. Resolves with a function that resumes the run. */
async function fail(run: (step: Step) => Promise<unknown>, { isParallel = false, name = 'job' } = {}) {
  let [isBroken, did, nowMs] = [true, [] as string[], Date.now()];
  const besideIt = gate();
  const stepOf =
    (ctx: Context): Step =>
    (key, options) =>
      ctx.step(key, { effect: 'idempotent', ...options }, async () => {
        if (key === 'one b') besideIt.open();
        if (key === 'one a' && isBroken && isParallel) await besideIt.passed;
        if (key === 'one a' && isBroken) throw new PermanentError('broken');
        did.push(key);
      });
  const clock = { now: () => new Date(++nowMs), realMs: (ms: number) => ms };
  const job = jobOf(async (ctx) => {
    await run(stepOf(ctx));
  });
  const { engine } = await testBed.engine({ [name]: job }, { clock });
  const id = await engine.create({ job: name, ...CLI });
  expect(await engine.work(id)).toBe('failed');
  return async (force = false) => {
    [isBroken, did] = [false, []];
    await RESUME_RUN.run({ id, force, why: '' }, { engine, control: engine.control, by: 'kim' } as never);
    expect(await engine.work(id)).toBe('succeeded');
    return did;
  };
}

const onBoth = (namesTarget: boolean) => async (step: Step) => {
  const branches = ['a', 'b'].map(async (host) => {
    for (const name of ['one', 'two']) await step(`${name} ${host}`, namesTarget ? { target: host } : {});
  });
  await Promise.allSettled(branches);
  await Promise.all(branches);
};

it('leaves a parallel branch alone if the steps name their target', async () => {
  const resume = await fail(onBoth(true), { isParallel: true });

  expect(await resume()).toEqual(['one a', 'two a']);
});

it('names the finished steps of a branch without a target, and repeats them only if it is forced', async () => {
  const resume = await fail(onBoth(false), { isParallel: true });

  await expect(resume()).rejects.toThrow(/would repeat "one b" and "two b".*--force/);
  expect((await resume(true)).toSorted()).toEqual(['one a', 'one b', 'two a', 'two b']);
});

it.each<[string, Partial<StepOptions<void>>, Partial<StepOptions<void>>]>([
  ['an idempotent step without a target', {}, {}],
  ['an idempotent step on another host', { target: 'a' }, { target: 'b' }],
  [
    'a `once` step that is marked as cleanup',
    { target: 'a' },
    { target: 'b', effect: 'once', cleanup: true },
  ],
])('cleans up again with %s', async (_, first, last) => {
  const resume = await fail(async (step) => {
    try {
      await step('one a', first);
      await step('stop b', { target: last.target });
    } finally {
      await step('start b', last);
    }
  });

  expect(await resume()).toEqual(['one a', 'stop b', 'start b']);
});

it('refuses to overwrite a later run on a host that a step names as its target', async () => {
  const job = jobOf((ctx) =>
    ctx.step('install', { effect: 'idempotent', target: 'a' }, async () => {
      if (ctx.options.name === 'old') throw new PermanentError('broken');
    }),
  );
  const { engine } = await testBed.engine({ job });
  const start = (name: string) =>
    engine.create({ job: 'job', ...CLI, options: { name }, ownOptions: { name } });
  const id = await start('old');
  await engine.work(id);
  await engine.work(await start('new'));

  const resumed = RESUME_RUN.run({ id, why: '' }, { engine, control: engine.control, by: 'kim' } as never);

  await expect(resumed).rejects.toThrow(
    'has changed a with name=new, which this run would overwrite with name=old',
  );
});
