/** Reads from apt's output whether an archive that could not be refreshed matters to the wanted packages. */

import { readCaptured } from './probe-output.ts';

/** The address of an archive, by itself or as the beginning of the address of an index. */
const ADDRESS = /(?<=[ '])[a-z+]+:\/\S+?(?=\/dists\/|\/\.\/|\/(?:InRelease|Release|Packages)|[ ']|$)/;

/** See `PackageManager.hasRefreshedSuppliers`. */
export function hasRefreshedSuppliers(stdout: string): boolean {
  const listArchives = (section: string) =>
    readCaptured(section, stdout).lines.flatMap((line) => ADDRESS.exec(line)?.[0] ?? []);
  const suppliers = listArchives('suppliers');
  const others = new Set(listArchives('archives')).difference(
    new Set([...suppliers, ...listArchives('offered')]),
  );
  const errors = readCaptured('refresh', stdout).lines.filter((line) =>
    /^(?:Err:|E: (?!Some index files))/.test(line),
  );
  // A security archive may begin to supply any package.
  const concernsOther = (line: string) =>
    others.has(ADDRESS.exec(line)?.[0] ?? '') && !/security/i.test(line);
  return suppliers.length > 0 && errors.length > 0 && errors.every(concernsOther);
}
