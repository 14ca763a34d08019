/** Validation errors suggest the intended key, and give advice only where it helps. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { issuesOf, zodMessage } from '../../src/common/validation-messages.ts';

it.each([
  ['an object', z.strictObject({ manager: z.string(), agent: z.string().optional() })],
  ['a record with known keys', z.partialRecord(z.enum(['manager', 'agent']), z.string())],
])('the error for an unknown key in %s suggests a similar key or lists the known keys', (_, schema) => {
  const { error } = schema.safeParse({ manager: 'm1', agents: 'a1', web: 'm1' }, { error: zodMessage });

  expect(issuesOf(error)).toEqual([
    { path: ['agents'], message: 'unknown key, did you mean `agent`?' },
    { path: ['web'], message: 'unknown key; expected one of: manager, agent' },
  ]);
});

it.each([
  ['50', '"50" is not a number: remove the quotes'],
  ['fifty', '"fifty" is not a number'],
])('advises removing the quotes from the setting %j only if that would make it a number', (text, message) => {
  expect(issuesOf(z.number().safeParse(text, { error: zodMessage }).error)).toEqual([{ path: [], message }]);
});
