/** Two runs that change one breaker at the same time must not undo each other's change. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { defineJob, type StepScope } from '../../../../../src/context.ts';
import { BREAKERS } from '../../../../../src/core/breakers/breakers.ts';
import { causedBy } from '../../../../../src/modules/hypervisors/harm/breakers/causes.ts';
import {
  endCause,
  openBreaker,
} from '../../../../../src/modules/hypervisors/harm/breakers/steps/change-breakers.ts';
import { openTestBed, type TestBed } from '../../../../support/engine.ts';

type Change = (scope: StepScope) => Promise<unknown>;

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

const ends =
  (...causes: string[]): Change =>
  async (scope) => {
    for (const cause of causes) await endCause(scope, cause);
  };
const adds =
  (cause: string): Change =>
  (scope) =>
    openBreaker(scope, 'kernel', { why: 'a fault', causes: causedBy([cause]) });
const findsHarm: Change = (scope) => openBreaker(scope, 'kernel', { why: 'a crash' });

it.for<[string, causes: string[], slow: Change, quick: Change, expected: unknown[]]>([
  ['closes if each ends one of its causes', ['a', 'b'], ends('a'), ends('b'), ['closed', undefined]],
  ['closes if one ends several causes', ['a', 'b', 'c'], ends('a', 'c'), ends('b'), ['closed', undefined]],
  ['stays open if the other has found harm', ['a'], ends('a'), findsHarm, ['open', undefined]],
  ['keeps a cause that the other has added', ['a'], ends('a'), adds('b'), ['open', causedBy(['b'])]],
  ['gets the causes of both if it is new', [], adds('a'), adds('b'), ['open', causedBy(['b', 'a'])]],
])('a breaker that two runs change at once %s', async ([, causes, slow, quick, expected]) => {
  const jobThat = (change: Change) =>
    defineJob({
      summary: 'Change a breaker',
      options: z.object({}),
      run: (ctx) =>
        ctx.step('change', { effect: 'read' }, async (scope) => {
          await change(scope);
        }),
    });
  const [hasRead, mayEnd] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const { engine } = await testBed.engine({
    quick: jobThat(quick),
    slow: jobThat(async (scope) => {
      await slow(scope);
      hasRead.resolve();
      await mayEnd.promise;
    }),
  });
  const run = async (job: string) =>
    engine.work(await engine.create({ job, options: {}, trigger: { kind: 'cli' }, acting: true }));
  const value = { state: 'open', since: 0, why: 'a fault', causes: causedBy(causes) } as const;
  await engine.control.setRow(
    { table: BREAKERS, key: 'kernel', ...(causes.length > 0 && { value }) },
    { by: 'kim', why: 'a test' },
  );

  const slowRun = run('slow');
  await hasRead.promise;
  expect(await run('quick')).toBe('succeeded');
  mayEnd.resolve();
  expect(await slowRun).toBe('succeeded');

  const breaker = await engine.control.row(BREAKERS, 'kernel');
  expect([breaker?.state, breaker?.causes]).toEqual(expected);
});
