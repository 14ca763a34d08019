/** The stories of both tables have every pair of values that can occur together. */
// @module-tag slow
import { expect, it } from 'vitest';
import { BAD_LUCK_CELLS, CHOICE, HARM_CELLS, isChosen, nameOf } from './cells.ts';
import { coverPairs } from './pairs.ts';

function pairsIn(cells: readonly object[]): Set<string> {
  const rows = cells.map((cell) => Object.values(cell).filter(Boolean));
  return new Set(rows.flatMap((row) => row.flatMap((one) => row.map((other) => `${one} with ${other}`))));
}

it.each<[string, Parameters<typeof isChosen>[0][], number]>([
  ['harms', HARM_CELLS, 85],
  ['bad luck', BAD_LUCK_CELLS, 43],
])('plays each pair of the table of %s, in few stories', (_, cells, most) => {
  const stories = coverPairs(cells, cells.filter(isChosen));

  expect(pairsIn(stories)).toEqual(pairsIn(cells));
  expect(stories.length).toBeLessThanOrEqual(most);
});

it('chooses only cells that exist', () => {
  expect([...HARM_CELLS, ...BAD_LUCK_CELLS].filter(isChosen).map(nameOf).toSorted()).toEqual(
    CHOICE.toSorted(),
  );
});
