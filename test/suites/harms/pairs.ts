/** Chooses few cells of a table, so that each pair of values that can occur together is in one of them. */
import { sum } from '../../../src/common/totals.ts';

type Values = Readonly<Record<string, string | undefined>>;

/** Each combination of one value from each list. */
export function listCombinations<Cell>(
  table: { readonly [Key in keyof Cell]: readonly Cell[Key][] },
): Cell[] {
  return Object.entries<readonly unknown[]>(table).reduce<object[]>(
    (cells, [key, values]) => cells.flatMap((cell) => values.map((value) => ({ ...cell, [key]: value }))),
    [{}],
  ) as Cell[];
}

/** Adds to `first` the cell with the most missing pairs, again and again. Among equals, it takes the least familiar. */
export function coverPairs<Cell extends Values>(cells: readonly Cell[], first: readonly Cell[]): Cell[] {
  const chosen = [...first];
  const candidates = cells.map((cell) => ({ cell, pairs: listPairs(cell) }));
  for (;;) {
    const played = Map.groupBy(chosen.flatMap(listPairs), (pair) => pair);
    const [best] = candidates
      .map(({ cell, pairs }) => ({
        cell,
        missing: pairs.filter((pair) => !played.has(pair)).length,
        repeats: sum(pairs.map((pair) => played.get(pair)?.length ?? 0)),
      }))
      .toSorted((a, b) => b.missing - a.missing || a.repeats - b.repeats);
    if (best === undefined || best.missing === 0) return chosen;
    chosen.push(best.cell);
  }
}

/** A value that does not apply to the cell is undefined, and forms no pair. */
function listPairs(cell: Values): string[] {
  const values = Object.entries(cell).flatMap(([key, value]) =>
    value === undefined ? [] : `${key}: ${value}`,
  );
  return values.toSorted().flatMap((one, i, all) => all.slice(i + 1).map((other) => `${one}, ${other}`));
}
