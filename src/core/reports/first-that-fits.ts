/** A text for people that has grown too long gives up its background first. */

import { renderReport } from './render-text.ts';
import type { StructuredReport } from './report.ts';
import { summarized } from './summarize.ts';

/** The versions are ordered from the longest. The last is taken if none has at most `maxWords` words. */
export function firstThatFits<Version extends StructuredReport>(
  versions: readonly [Version, ...Version[]],
  maxWords: number,
): Version {
  const countWords = (version: Version): number =>
    renderReport(summarized(version), { zone: 'UTC' }).join(' ').split(/\s+/).length;
  return versions.find((version) => countWords(version) <= maxWords) ?? versions.at(-1)!;
}
