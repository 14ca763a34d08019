/** Chooses few cells of a table, so that each pair of values that can occur together is in one of them. */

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
  const chosen: Cell[] = [];
  const candidates = cells.map((cell) => ({ cell, missing: 0, repeats: 0 }));
  const byPair = new Map<string, typeof candidates>();
  for (const candidate of candidates)
    for (const pair of listPairs(candidate.cell)) {
      candidate.missing += 1;
      (byPair.get(pair) ?? byPair.set(pair, []).get(pair)!).push(candidate);
    }
  const played = new Set<string>();
  function choose(cell: Cell): void {
    chosen.push(cell);
    for (const pair of listPairs(cell)) {
      for (const candidate of byPair.get(pair) ?? []) {
        candidate.repeats += 1;
        if (!played.has(pair)) candidate.missing -= 1;
      }
      played.add(pair);
    }
  }
  for (const cell of first) choose(cell);
  while (played.size < byPair.size)
    choose(candidates.reduce((a, b) => ((b.missing - a.missing || a.repeats - b.repeats) > 0 ? b : a)).cell);
  return chosen;
}

/** A value that does not apply to the cell is undefined, and forms no pair. */
function listPairs(cell: Values): string[] {
  const values = Object.entries(cell).flatMap(([key, value]) =>
    value === undefined ? [] : `${key}: ${value}`,
  );
  return values.toSorted().flatMap((one, i, all) => all.slice(i + 1).map((other) => `${one}, ${other}`));
}
