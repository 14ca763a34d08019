/** Drills find the faults of incorrect jobs and none in correct ones, and the shipped job tests pass. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import type { Context } from '../../../src/context.ts';
import { formatRequest, RUN_REQUEST } from '../../../src/core/steps/detached-script.ts';
import { drill } from '../../../src/simulation/job-testing/drill.ts';
import { unmetExpectations } from '../../../src/simulation/job-testing/expectations.ts';
import { findTests } from '../../../src/simulation/job-testing/find-tests.ts';
import { openSandbox } from '../../../src/simulation/job-testing/sandbox.ts';
import { SimulatedDetached } from '../../../src/simulation/job-testing/simulated-detached.ts';
import { defaultTest, JobTestSchema } from '../../../src/simulation/job-testing/test-file.ts';
import { verdictOfDrill } from '../../../src/simulation/job-testing/verdicts.ts';
import { thisMachine } from '../../support/this-machine.ts';
import { FAULTY_JOBS, post, ssh } from './faulty-jobs.ts';

const folder = join(import.meta.dirname, '../../../config/jobs');
const { jobs } = await findTests([], { folder });
const { suites } = await findTests([...jobs.keys()], { folder });

let body: (ctx: Context<unknown>) => Promise<number | void>;
const own = { summary: 'Run the body', options: z.object({}), run: (ctx: Context<unknown>) => body(ctx) };
const sandbox = await openSandbox(new Map([...jobs, ['own', { name: 'own', job: own, definition: 'test' }]]));
afterAll(() => sandbox.close());

describe('a drill', () => {
  // The platform test `drill` has all of them.
  const onePerKind = [...new Map(FAULTY_JOBS.map((job) => [job[1], job])).values()];

  it.each(onePerKind)('the crash test for jobs reports a job that %s: %s', async (_, kind, run) => {
    body = run;
    const result = await drill(sandbox, 'own', defaultTest({}));
    expect(verdictOfDrill(result, { strict: true, verbose: false }).failures.join('\n')).toContain(
      `${kind}: `,
    );
  });

  it('the crash test finds no problem in a correct job, and reports how many kills it tried', async () => {
    const [test] = suites.find(({ job }) => job === 'grow-volume')!.tests;
    const { steps, ...result } = await drill(sandbox, 'grow-volume', test!);
    // Three for each step, and one each for the effect, the wait and the end.
    const boundaries = 3 * steps + 3;
    expect(result).toMatchObject({
      unmet: [],
      findings: [],
      effects: 1,
      mails: 1,
      boundaries,
      killed: boundaries,
    });
  });

  it("a job cannot catch the crash test's simulated kill as if it were an error", async () => {
    body = (ctx) =>
      ctx.step('touch', { effect: 'idempotent' }, () => ssh(ctx, 'touch', 'x').catch(() => post(ctx)));
    const { findings } = await drill(sandbox, 'own', defaultTest({}));
    expect(findings).toMatchObject([{ kind: 'repeated, but idempotent', what: 'hv01: touch x' }]);
  });

  it('the crash test fails if the job fails before it has done anything', async () => {
    body = () => Promise.reject(new Error('no licence'));
    expect(await drill(sandbox, 'own', defaultTest({}))).toMatchObject({
      killed: 0,
      unmet: ['state: expected succeeded, got failed (no licence)'],
    });
  });
});

describe('a test', () => {
  it.each(suites)('the job $job passes the tests that come with it', async ({ job, tests }) => {
    expect(tests).not.toEqual([]);
    for (const test of tests)
      expect(unmetExpectations(test.expect, await sandbox.run(job, test))).toEqual([]);
  });

  it.each([
    [{ effects: ['POST *', '*/a'] }, []],
    [{ effects: ['*/a', '*/a'] }, ['missing effect: */a', 'unexpected effect: POST https://api.example/b']],
    [{ inOrder: ['*/b', '*/a'] }, ['missing effect after "*/b": */a']],
    [{ never: ['*/b'] }, ['forbidden effect: POST https://api.example/b']],
    [
      { mails: [{ to: 'kim@*' }] },
      ['missing mail to kim@*: *', 'unexpected mail to operators@example.org: Done'],
    ],
    [{ error: '*' }, ['error: expected "*", got none']],
  ])('a job test that expects %j reports the difference %j', async (expected, unmet) => {
    body = async (ctx) => {
      await post(ctx, 'a');
      await post(ctx, 'b');
      await ctx.mail('done', { to: ctx.operators, subject: 'Done', text: 'Both.' });
    };
    const test = JobTestSchema.parse({ name: 'posts', expect: expected });
    expect(unmetExpectations(test.expect, await sandbox.run('own', test))).toEqual(unmet);
  });

  it('a job test lists the stubs and answers that were never used', async () => {
    const test = JobTestSchema.parse({
      name: 'has typing errors',
      commands: [{ command: '* lvs *' }, { command: '* lvxetend *', exit: 1 }],
      answers: { 'sise-*': 'no', 'size-*': 'yes' },
    });
    expect((await sandbox.run('grow-volume', test)).unused).toEqual([
      'the stub "* lvxetend *"',
      'the answer to "sise-*"',
    ]);
  });
});

it('simulates detached commands as a real shell runs them', async () => {
  const HOME = mkdtempSync(join(tmpdir(), 'ns-'));
  onTestFinished(() => rmSync(HOME, { recursive: true, maxRetries: 10 }));
  const command = ['sh', '-c', 'echo >>~/starts; wc -l <~/starts; echo failed >&2; exit 3'];
  const simulated = new SimulatedDetached({ now: 0 });
  let starts = 0;
  const start = async () => ({ result: { exit: 3, stdout: `${++starts}\n`, stderr: 'failed\n' }, endsAt: 0 });

  for (const [action = '', begun = '', apart = '', once = ''] of [
    ['look'],
    ['begin', '1 10 10', 'apart'],
    ['begin', '1 10 10', 'apart'],
    ['begin', '2 10 20', '', 'once'],
    ['begin', '2 10 20'],
    ['begin', '3 30 30', '', 'once'],
    ['look'],
    ['stop'],
    ['follow'],
    ['stop', '3 30 40'],
    ['stop', '1 50 50'],
    ['look'],
    ['begin', '2 50 60', 'apart'],
    ['stop', '3 50 70'],
  ]) {
    const args = [action, 'step', begun, apart, once, '1000000', ...command];
    const real = await thisMachine({ HOME }).run(RUN_REQUEST, {
      input: formatRequest(args),
      timeoutMs: 60_000,
    });
    expect((await simulated.call('host', args, start)).result).toEqual(real);
  }
});
