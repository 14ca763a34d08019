/** The files of the prelude are joined into one script, in which a later name would silently hide an earlier one. */
import { expect, it } from 'vitest';
import { PRELUDE } from '../../../../src/core/engine/redis/scripts.ts';

it('defines each name of the prelude once', () => {
  const names = [...PRELUDE.matchAll(/^local (?:function )?(\w+)/gm)].map(([, name]) => name);

  expect(names.length).toBeGreaterThan(50);
  expect(names.filter((name, i) => names.indexOf(name) !== i)).toEqual([]);
});
