/** A kept result is used only for the very same arguments. */
import { expect, it } from 'vitest';
import { memoizeLatest } from '../../src/common/memoize.ts';

it('computes again if an argument is changed, added or left out', () => {
  const first = {};
  const listOthers = memoizeLatest((...args: [object, ...number[]]) => args.slice(1));

  expect(listOthers(first, 1)).toBe(listOthers(first, 1));
  for (const others of [[2], [2, 3], [2], []]) expect(listOthers(first, ...others)).toEqual(others);
});
