/** Looks up the affected package of each CVE and operating system, and the version that fixes it. */

import { mapWithLimit } from '../../../../common/concurrency-limit.ts';
import { memoize } from '../../../../common/memoize.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { isKernelPackage } from '../../findings/kernel-packages.ts';
import { bounded } from '../parse-feed-values.ts';
import { type Listing, marksByCve } from './hosts.ts';
import { type PakitiApi, tryOptional } from './http.ts';

export interface Package {
  /** Absent if several packages are affected and none of them is the kernel. */
  readonly name?: string;
  /** All of them, if there are several. */
  readonly names?: readonly string[];
  readonly fixed?: string;
}

export interface CveOnSystem {
  readonly cve: string;
  readonly os: string;
}

/** Maximum number of lookups, for the most frequent CVEs. Others are reported without a package. */
const MAX_PACKAGES = 1000;
export const PACKAGES_AT_ONCE = 4;
/** Stop after this many failed lookups. */
const ENOUGH_FAULTS = 3;

/** Failed lookups are returned as faults, and do not fail the poll. */
export async function readPackages(api: PakitiApi, pairs: readonly CveOnSystem[]) {
  const got = new Map<string, Package>();
  const faults: string[] = [];
  const asked = pairs.slice(0, MAX_PACKAGES);
  await mapWithLimit(asked, PACKAGES_AT_ONCE, async ({ cve, os }) => {
    if (faults.length >= ENOUGH_FAULTS) return;
    const answer = await tryOptional(() => askPackage(api, cve, os), undefined);
    if (answer.got !== undefined) got.set(pairKey(cve, os), answer.got);
    faults.push(...answer.faults);
  });
  const [first] = faults;
  const said = first === undefined ? [] : [joinClauses('the packages of some CVEs are unknown', first)];
  if (pairs.length > asked.length)
    said.push(
      `packages were looked up only for the ${asked.length} most frequent of ${pairs.length} combinations of CVE and operating system`,
    );
  return { got, faults: said };
}

/** Undefined if Pakiti has no definition of the CVE for this system. @throws HttpError */
export function askPackage(api: PakitiApi, cve: string, os: string): Promise<Package | undefined> {
  return api.readText('cve.php', { cve, os }, (csv) => readPackage(csv, cve));
}

/** Pairs of CVE and operating system, the most frequent first. */
export function pairsOf({ hosts, cves }: Listing): CveOnSystem[] {
  const pairs: { cve: string; os: string; count: number }[] = [];
  const pairOf = memoize((os: string) =>
    memoize((at: number) => {
      const pair = { cve: cves[at]!, os, count: 0 };
      pairs.push(pair);
      return pair;
    }),
  );
  for (const { os, marks } of hosts) for (const at of marksByCve(marks).keys()) pairOf(os)(at).count += 1;
  return pairs.toSorted((a, b) => b.count - a.count);
}

/** Key of the map of packages. */
export function pairKey(cve: string, os: string): string {
  return `${cve}\n${os}`;
}

const HEADER = 'CVE,Os,Package name,Operator,Package version';

/**
 * Pakiti does not say which of several packages a machine has, but every machine has a kernel. Reads lines from the end,
 * because fields are not quoted and names of operating systems may contain commas. Throws if the header is wrong.
 */
function readPackage(csv: string, cve: string): Package | undefined {
  const [head, ...lines] = csv.split(/\r?\n/);
  if (head !== HEADER) throw new Error(`the first line is not ${HEADER}`);
  const affected = lines
    .filter((line) => line.startsWith(`${cve},`))
    .flatMap((line) => {
      const [name, operator, version] = line
        .split(',')
        .slice(-3)
        .map((cell) => bounded(cell));
      // Pakiti appends a hyphen even if a version has no release.
      return name === undefined
        ? []
        : [{ name, fixed: operator === '<' ? version?.replace(/-$/, '') : undefined }];
    });
  const names = [...new Set(affected.map(({ name }) => name))];
  if (names.length === 0) return undefined;
  // The shortest name is the kernel itself, not a variant such as kernel-rt.
  const [name] =
    names.length === 1 ? names : names.filter(isKernelPackage).toSorted((a, b) => a.length - b.length);
  const [fixed, ...otherVersions] = new Set(
    affected.filter((one) => one.name === name).map((one) => one.fixed),
  );
  return {
    ...(name !== undefined && { name }),
    ...(names.length > 1 && { names }),
    ...(fixed !== undefined && otherVersions.length === 0 && { fixed }),
  };
}
