import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../src/common/time/duration.ts';
import { within } from '../../../src/core/engine/within.ts';

it('returns the result or error of an operation that finishes before its timeout', async () => {
  expect(await within(HOUR_MS, Promise.resolve('answer'), 'late')).toBe('answer');
  await expect(within(HOUR_MS, Promise.reject(new Error('refused')))).rejects.toThrow('refused');
});

it('returns the fallback value if an operation times out, and ignores an error that the operation throws later', async () => {
  const { promise, reject } = Promise.withResolvers<string>();
  expect(await within(1, promise, 'late')).toBe('late');
  expect(await within(1, promise)).toBeUndefined();
  reject(new Error('nobody waits for this'));
});
