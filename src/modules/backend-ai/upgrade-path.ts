/**
 * Upgrade path from the installed release of Backend.AI to the wanted one.
 *
 * The rule comes from the Backend.AI manual ("Upgrade existing cluster"): within a line, such as 24.03, install each
 * release in turn; leave a line only from its last release, and only for the next line, which may be entered at any of
 * its releases. Only published releases count, because numbers have gaps.
 */

/** One upgrade. */
export type Hop = {
  readonly from: string;
  readonly to: string;
  /** To another line: everything has to be stopped for it. */
  readonly major: boolean;
};

export type UpgradePath = { readonly hops: readonly Hop[] } | { readonly refused: string };

interface ParsedRelease {
  /** As published: 24.03.5, but 25.3.5. */
  readonly name: string;
  /** 2403 of 24.03.5. */
  readonly line: number;
  readonly patch: number;
}

/** `24.3.5` names the same release as `24.03.5`. Release candidates do not match. */
const RELEASE = /^v?(\d{2})\.(\d{1,2})\.(\d{1,4})$/;

/**
 * Intermediate lines are entered at their first release and upgraded through all others, as in the manual; with
 * `shortest`, they are entered at their last release, which the rule allows as well. The wanted line is entered at the
 * wanted release. Without one, the path leads to the newest release of the installed line. No hops if that is installed.
 */
export function planUpgradePath(
  { from, to }: { readonly from: string; readonly to?: string | undefined },
  published: readonly string[],
  { shortest = false }: { readonly shortest?: boolean } = {},
): UpgradePath {
  const releases = releasesOf(published);
  const first = find(releases, from);
  if (first === undefined) return { refused: whyUnknown(from, releases) };
  const last = to === undefined ? newestOf(releases, first.line)! : find(releases, to);
  if (last === undefined) return { refused: whyUnknown(to!, releases) };
  if (compare(first, last) > 0)
    return {
      refused: `the installed release ${first.name} is newer than ${last.name}, and downgrades are not possible`,
    };

  const way: ParsedRelease[] = [first];
  for (let at = first; at !== last; way.push(at)) at = next(at, last, { releases, shortest });
  return { hops: way.slice(1).map((to, i) => hopOf(way[i]!, to)) };
}

function next(
  at: ParsedRelease,
  last: ParsedRelease,
  { releases, shortest }: { readonly releases: readonly ParsedRelease[]; readonly shortest: boolean },
): ParsedRelease {
  const following = releases[releases.indexOf(at) + 1]!;
  if (following.line === at.line) return following;
  if (following.line === last.line) return last;
  return shortest ? newestOf(releases, following.line)! : following;
}

function hopOf(from: ParsedRelease, to: ParsedRelease): Hop {
  return { from: from.name, to: to.name, major: from.line !== to.line };
}

/** Oldest first, final releases only. */
function releasesOf(published: readonly string[]): readonly ParsedRelease[] {
  return published.flatMap((name) => parse(name) ?? []).toSorted(compare);
}

function parse(text: string): ParsedRelease | undefined {
  const [name, year, month, patch] = RELEASE.exec(text.trim()) ?? [];
  if (name === undefined) return undefined;
  return { name: name.replace(/^v/, ''), line: Number(year) * 100 + Number(month), patch: Number(patch) };
}

function find(releases: readonly ParsedRelease[], text: string): ParsedRelease | undefined {
  const wanted = parse(text);
  return wanted && releases.find((one) => compare(one, wanted) === 0);
}

function newestOf(releases: readonly ParsedRelease[], line: number): ParsedRelease | undefined {
  return releases.findLast((one) => one.line === line);
}

function compare(a: ParsedRelease, b: ParsedRelease): number {
  return a.line - b.line || a.patch - b.patch;
}

function whyUnknown(text: string, releases: readonly ParsedRelease[]): string {
  const wanted = parse(text);
  const newest = releases.at(-1)?.name ?? 'none';
  if (wanted === undefined) return `${text} is not a final release. The newest release is ${newest}`;
  const near = newestOf(releases, wanted.line);
  return `${text} is not in the package index. The newest release${near ? ' of that series' : ''} is ${near?.name ?? newest}`;
}
