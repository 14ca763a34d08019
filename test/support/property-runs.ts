/** The number of runs of a costly property test. */

const IS_SEARCH = process.env.PROPERTY_SEED !== undefined;

/** All of them in `npm run test:search`, and otherwise a fifth, because the usual seed only repeats known values. */
export function upTo(runs: number): number {
  return IS_SEARCH ? runs : Math.ceil(runs / 5);
}
