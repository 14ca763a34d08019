/** Ranks sections for a question, from what a search for each of its words has found. */

/** A section that has a word, or another name for it. */
export interface WordMatch {
  readonly id: number;
  readonly score: number;
  readonly terms: readonly string[];
}

interface RankedSection extends WordMatch {
  readonly hasAllWords: boolean;
}

/** Beside sections with all the words, another one is listed only if it has this share of the best score. */
const CLOSE_SHARE = 1 / 3;

/**
 * A question often has a word that its answer lacks, and a long section has many words by chance. So a missing word lowers
 * a section's score, but does not rule it out.
 */
export function rankSections(
  matchesByWord: readonly (readonly WordMatch[])[],
  sections: number,
): RankedSection[] {
  const bestOfEachWord = matchesByWord.flatMap((matches) => {
    const bySection = Map.groupBy(matches, ({ id }) => id);
    // The index judges each field alone, so a common word such as "use" looks rare among the headings.
    const rarity = Math.log(1 + sections / bySection.size);
    return bySection
      .values()
      .map((names) => names.reduce((best, one) => (one.score > best.score ? one : best)))
      .map((best) => ({ ...best, score: best.score * rarity }))
      .toArray();
  });
  const ranked = [...Map.groupBy(bestOfEachWord, ({ id }) => id)]
    .map(([id, words]) => ({
      id,
      score: words.length * words.reduce((sum, { score }) => sum + score, 0),
      terms: words.flatMap(({ terms }) => terms),
      hasAllWords: words.length === matchesByWord.length,
    }))
    .toSorted((a, b) => b.score - a.score);
  if (!ranked.some(({ hasAllWords }) => hasAllWords)) return ranked;
  return ranked.filter(({ hasAllWords, score }) => hasAllWords || score >= CLOSE_SHARE * ranked[0]!.score);
}
