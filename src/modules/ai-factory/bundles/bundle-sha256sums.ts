/** Checks the files of a bundle against its own `SHA256SUMS`. */
import { ArchiveRefused } from './archive-refused.ts';
import { quoted } from './member-path.ts';
import { parseSums } from './sums.ts';

/** Name of the list in the top folder of a bundle. */
export const INNER_SUMS = 'SHA256SUMS';

/**
 * `hashes` are by path; `root` is the single folder of the archive, or empty. Names in the list are relative to it, or to
 * the top of the archive. Throws `ArchiveRefused` if a listed file differs or is missing. Files that are not listed are
 * accepted, as by `sha256sum -c`.
 */
export function checkBundleSums(text: string, root: string, hashes: ReadonlyMap<string, string>): void {
  const sums = parseSums(text);
  if (sums === undefined || sums.some(({ name }) => name === undefined))
    throw new ArchiveRefused('inner-checksum', `the ${INNER_SUMS} file in the bundle cannot be parsed`);
  for (const { name = '', sha256 } of sums) {
    const found = hashes.get(root === '' ? name : `${root}/${name}`) ?? hashes.get(name);
    if (found === sha256) continue;
    const what = found === undefined ? 'is missing' : 'has a different checksum';
    throw new ArchiveRefused(
      'inner-checksum',
      `the ${INNER_SUMS} file in the bundle lists ${quoted(name)}, but that file ${what}`,
    );
  }
}
