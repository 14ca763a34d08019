/**
 * Suggests a known word for a misspelt one. leven counts two swapped letters as two mistakes, so it would miss that
 * common typo in short words such as `limti`.
 */

/** The nearest of `known`, if it is close enough to be a typo; the first of equals. */
export function didYouMean(word: string, known: Iterable<string>): string | undefined {
  const maxDistance = Math.max(1, Math.floor(word.length / 3));
  const [nearest] = [...known]
    // The distance is at least the difference in length, so a very long word costs nothing.
    .filter((candidate) => Math.abs(candidate.length - word.length) <= maxDistance)
    .map((candidate) => ({ candidate, distance: distanceOf(word.toLowerCase(), candidate.toLowerCase()) }))
    .filter(({ distance }) => distance <= maxDistance)
    .toSorted((a, b) => a.distance - b.distance);
  return nearest?.candidate;
}

/**
 * Number of characters to insert, delete, replace or swap with their neighbour (optimal string alignment
 * distance).
 */
function distanceOf(a: string, b: string): number {
  let [before, row]: number[][] = [[], Array.from({ length: b.length + 1 }, (_, j) => j)];
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const replaced = row![j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1);
      const swapped = a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1] ? before![j - 2]! + 1 : replaced;
      next.push(Math.min(row![j]! + 1, next[j - 1]! + 1, replaced, swapped));
    }
    [before, row] = [row, next];
  }
  return row![b.length]!;
}
