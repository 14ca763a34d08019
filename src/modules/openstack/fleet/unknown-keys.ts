/** Finds the keys of a file that its schema has dropped. People edit fleet files by hand, and a typo must not pass in silence. */

import { formatCount } from '../../../common/format.ts';
import { isMapping } from '../../../common/is-mapping.ts';
import { didYouMean } from '../../../common/text/did-you-mean.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { formatPath, quoteValue } from '../../../common/validation-messages.ts';

type Path = readonly (string | number)[];

/** One warning for each key, however many entries have it. `parsed` is what the schema has made of `given`. */
export function describeUnknownKeys(given: unknown, parsed: unknown): string[] {
  const found = listDropped(given, parsed, []);
  const byKey = Map.groupBy(found, ({ path }) => path.filter((part) => typeof part === 'string').join('.'));
  return Array.from(byKey.values(), ([first, ...others]) => {
    const { path, known } = first!;
    const more =
      others.length === 0 ? '' : ` and ${formatCount(others.length, 'other entry', 'other entries')}`;
    const place = path.length === 1 ? 'the file' : formatPath(path.slice(0, -1));
    const key = String(path.at(-1));
    const meant = didYouMean(key, known);
    return joinClauses(
      `the unknown key ${quoteValue(key)} of ${place}${more} is ignored`,
      meant && `Did you mean ${meant}?`,
    );
  });
}

function listDropped(given: unknown, parsed: unknown, path: Path): { path: Path; known: string[] }[] {
  if (Array.isArray(given) && Array.isArray(parsed))
    return given.flatMap((entry, index) => listDropped(entry, parsed[index], [...path, index]));
  if (!isMapping(given) || !isMapping(parsed)) return [];
  return Object.entries(given).flatMap(([key, value]) => {
    if (!Object.hasOwn(parsed, key)) return { path: [...path, key], known: Object.keys(parsed) };
    return typeof value === 'object' ? listDropped(value, parsed[key], [...path, key]) : [];
  });
}
