/**
 * Rules for migrating the database of a Backend.AI cluster from one release to another, based on Alembic revisions.
 *
 * Fixes are backported to older lines, so the history of the next line may contain revisions that come before the
 * current revision of a database and were never applied to it. `alembic upgrade head` silently skips these, and the
 * columns that they add stay missing.
 *
 * Histories are lists of revisions, newest first, as printed by `alembic history`. `had` is the history that the old
 * release has applied.
 */
import { byName } from '../../common/names.ts';
import { lineOf } from './releases.ts';

export interface Revision {
  readonly id: string;
  /** Parent revisions: several for a merge, none for the first revision. */
  readonly follows: readonly string[];
}

/** Migration data in the package of a release. */
export interface ShippedMigrations {
  readonly revisions: readonly Revision[];
  /** Histories of older releases, by release: `apply-missing-revisions` uses them to find out what is missing. */
  readonly dumps: Readonly<Record<string, readonly string[]>>;
}

/** A sequence of missing revisions: the revision before it, and its last one. */
export type Gap = { readonly after: string; readonly last: string };

/** How a database is migrated to a release, or which revisions prevent that. */
export type MigrationMethod =
  /** `alembic upgrade head` is enough. */
  | { readonly by: 'upgrade' }
  /** `apply-missing-revisions`, with the history of this release. */
  | { readonly by: 'dump'; readonly dump: string }
  /** The missing revisions are applied on their own first. */
  | { readonly by: 'gap'; readonly gap: Gap }
  /** The release does not know the current revision of the database. */
  | { readonly by: 'none'; readonly unknown: readonly string[] }
  | { readonly by: 'none'; readonly missing: readonly string[] };

/** `r1, r2 -> r3 (mergepoint), merge`. A revision with `depends_on` has those in parentheses: `r2 (r1) -> r3`. */
const REVISION_LINE = /^.*?(<base>|(?:\w+, )*\w+)(?: \([\w, ]+\))? -> (\w+)/gm;

/** Parses the output of `alembic history` and `apply-missing-revisions --dry-run`; keeps the order. */
export function historyOf(text: string): readonly Revision[] {
  return [...text.matchAll(REVISION_LINE)].map(([, follows, id]) => ({
    id: id!,
    follows: follows === '<base>' ? [] : follows!.split(', '),
  }));
}

export function revisionsOf(text: string): readonly string[] {
  return historyOf(text).map(({ id }) => id);
}

/** Parses a list of revisions as in `historyOf`, and lines such as `dump 24.03.11 r1 r2`. */
export function parseShippedMigrations(text: string): ShippedMigrations {
  const dumps = [...text.matchAll(/^dump (\S+) (.*)$/gm)];
  return {
    revisions: historyOf(text),
    dumps: Object.fromEntries(dumps.map(([, release, revisions]) => [release!, revisions!.split(' ')])),
  };
}

/** The history of a new installation of a release. */
export function wholeHistory(revisions: readonly Revision[]): readonly string[] {
  const followed = new Set(revisions.flatMap(({ follows }) => follows));
  return upTo(
    revisions.filter(({ id }) => !followed.has(id)).map(({ id }) => id),
    revisions,
  );
}

/** `likely`: releases whose history may tell what is missing, likeliest first. */
export function migrationMethodFor(
  { revisions, dumps }: ShippedMigrations,
  had: readonly string[],
  likely: readonly string[],
): MigrationMethod {
  const known = new Set(revisions.map(({ id }) => id));
  if (!known.has(had[0]!)) return { by: 'none', unknown: had.filter((id) => !known.has(id)) };
  const missing = missingOf(had, upTo(had.slice(0, 1), revisions));
  if (missing.length === 0) return { by: 'upgrade' };
  const dump = likely.find((release) => {
    const past = dumps[release];
    if (!past?.every((id) => known.has(id))) return false;
    return isRightDump(
      [...known].filter((id) => !past.includes(id)),
      { had, missing },
    );
  });
  if (dump !== undefined) return { by: 'dump', dump };
  const gap = gapOf(missing, revisions);
  return gap === undefined ? { by: 'none', missing } : { by: 'gap', gap };
}

/** Undefined if the revisions are not consecutive: they may depend on what is between them. */
export function gapOf(missing: readonly string[], revisions: readonly Revision[]): Gap | undefined {
  const parents = new Map(
    revisions.filter(({ id }) => missing.includes(id)).map(({ id, follows }) => [id, follows]),
  );
  const before = [...parents.values()].map((follows) => follows[0]);
  const isLine = [...parents.values()].every(({ length }) => length === 1);
  const firsts = before.filter((id) => !missing.includes(id!));
  const lasts = missing.filter((id) => !before.includes(id));
  if (!isLine || firsts.length !== 1 || lasts.length !== 1) return undefined;
  return { after: firsts[0]!, last: lasts[0]! };
}

/** These revisions and all their ancestors, newest first. */
function upTo(ids: readonly string[], revisions: readonly Revision[]): readonly string[] {
  const parents = new Map(revisions.map(({ id, follows }) => [id, follows]));
  const found = new Set(ids);
  for (const id of found) for (const parent of parents.get(id) ?? []) found.add(parent);
  return [...found];
}

/** `upToNow`: the history of the new release, up to the current revision of the database. */
export function missingOf(had: readonly string[], upToNow: readonly string[]): readonly string[] {
  return upToNow.filter((revision) => !had.includes(revision));
}

/** The last revision that both histories have in common; undefined if they share none. */
export function forkOf(had: readonly string[], history: readonly string[]): string | undefined {
  return history[history.findLastIndex((revision) => !had.includes(revision)) + 1];
}

/**
 * Releases whose history the new release may contain, likeliest first: it contains the history of one of the last
 * releases of each line, not always of the very last one.
 */
export function likelyDumps(from: string, published: readonly string[]): readonly string[] {
  return published
    .filter((release) => lineOf(release) === lineOf(from) && byName(release, from) <= 0)
    .toSorted((a, b) => byName(b, a));
}

/** Whether a dump would add all missing revisions, and none that the database already has. */
export function isRightDump(
  adds: readonly string[],
  { had, missing }: { readonly had: readonly string[]; readonly missing: readonly string[] },
): boolean {
  return missing.every((revision) => adds.includes(revision)) && !had.some((one) => adds.includes(one));
}
