/** The lines of an output that a page shows. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { excerptOf, parseLineRange, withContext } from '../../../src/core/console/output/excerpts.ts';

it.each<readonly [string, object | undefined]>([
  ['12', { first: 12, last: 12 }],
  ['20-12', { first: 12, last: 20 }],
  ...['', '0', '-3', '3-', '1e3', '1-2-3', '9'.repeat(30)].map((text) => [text, undefined] as const),
])('reads the lines "%s" in an address', (text, range) => {
  expect(parseLineRange(text)).toEqual(range);
});

it.each([
  ['the end', {}, undefined, [901, 1000]],
  ['the lines around a failure', {}, 500, [451, 550]],
  ['a full page for a failure at the start', {}, 3, [1, 100]],
  ['later lines', { from: '950' }, 3, [950, 1000]],
  ['earlier lines', { to: '30' }, 500, [1, 30]],
  ['the end for lines beyond it', { from: '5000' }, undefined, [901, 1000]],
])('shows %s', (_, query, focus, [first, last]) => {
  expect(excerptOf(1000, query, focus, 100)).toMatchObject({ first, last });
});

it('gives every match two lines on each side, and shows no line twice', async () => {
  await fc.assert(
    fc.property(fc.uniqueArray(fc.integer({ min: 1, max: 40 })), (drawn) => {
      const all = Array.from({ length: 40 }, (_, i) => i + 1);
      const ranges = withContext(
        drawn.toSorted((a, b) => a - b),
        { first: 1, last: 40 },
      );

      expect(ranges.flatMap(({ first, last }) => all.slice(first - 1, last))).toEqual(
        all.filter((line) => drawn.some((match) => Math.abs(match - line) <= 2)),
      );
    }),
  );
});
