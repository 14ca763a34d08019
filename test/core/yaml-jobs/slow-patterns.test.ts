/** A job's regular expression can delay or fail only its own step. */
// @module-tag slow
import { setImmediate as nextTurn } from 'node:timers/promises';
import { beforeEach, expect, it } from 'vitest';
import { z } from 'zod';
import { matchBriefly } from '../../../src/core/engine/limited-match.ts';
import { parseAnswerValue } from '../../../src/core/engine/runs/answers.ts';
import { whyUnmet } from '../../../src/core/yaml-jobs/expectation.ts';
import { matchOutput } from '../../../src/core/yaml-jobs/match-output.ts';
import { optionsSchema } from '../../../src/core/yaml-jobs/options.ts';
import { UnusableValue } from '../../../src/core/yaml-jobs/template.ts';

/** Without a limit, these two would take years. */
const NESTED = '(a+)+b';
const MANY_A = 'a'.repeat(80);
const SHARED = { required: true, about: '' };

beforeEach(() => nextTurn());

it('a pattern that never ends fails with a permanent error, while the event loop keeps turning', async () => {
  const matching = matchOutput(NESTED, MANY_A, 200).catch((error: unknown) => error);

  expect(await Promise.race([matching, nextTurn('turned')])).toBe('turned');
  expect(await matching).toMatchObject({ code: 'slow-pattern', retryable: false });
});

it('a match for which the main thread has no time left is completed in another thread', async () => {
  expect(matchBriefly(RegExp(NESTED), MANY_A).kind).toBe('too-slow');
  expect(matchBriefly(RegExp(NESTED), 'aab').kind).toBe('too-slow');

  expect(await Promise.all([matchOutput(NESTED, 'x aab'), matchOutput(NESTED, 'x')])).toEqual([
    ['aab', 'aa'],
    undefined,
  ]);
});

it('a slow pattern does not use up the time of another pattern', () => {
  matchBriefly(RegExp(NESTED), MANY_A);

  expect(matchBriefly(/b/, 'abc')).toEqual({ kind: 'match', groups: ['b'] });
});

it('a condition that cannot be evaluated in time is neither true nor false', () => {
  expect(() => whyUnmet({ value: MANY_A, isNot: { matches: NESTED } }, new Map())).toThrow(UnusableValue);
});

it('refuses options and answers that cannot be checked in time, and accepts a long list that can', () => {
  const schemaOf = (pattern: string) => optionsSchema({ names: { type: 'list', pattern, ...SHARED } });
  const listOf = (name: string) => ({ names: Array.from({ length: 3000 }, () => name) });

  expect(schemaOf(NESTED).safeParse(listOf(MANY_A)).success).toBe(false);
  expect(schemaOf('a+').safeParse(listOf(MANY_A)).success).toBe(true);
  expect(parseAnswerValue({ type: 'string', pattern: '(a*)*c' }, MANY_A)).toBeUndefined();
});

it("the JSON schema of a job's options has their patterns", () => {
  const schema = optionsSchema({ name: { type: 'string', pattern: 'a+', ...SHARED } });

  expect(z.toJSONSchema(schema).properties?.name).toMatchObject({ type: 'string', pattern: '^(?:a+)$' });
});
