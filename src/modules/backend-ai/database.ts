/**
 * Rules for migrating the database of a Backend.AI cluster from one release to another, based on Alembic revisions.
 *
 * Fixes are backported to older lines, so the history of the next line may contain revisions that come before the
 * current revision of a database and were never applied to it. `alembic upgrade head` silently skips these, and the
 * columns that they add stay missing.
 *
 * Histories are lists of revisions, newest first. `had` is the history that the old release has applied.
 */
import { formatCount, formatList } from '../../common/format.ts';
import { byName } from '../../common/names.ts';
import { releaseLineOf } from './releases.ts';
import { headsOf, historyAt, type Revision, type ShippedMigrations } from './revisions.ts';
import type { Hop } from './upgrade-path.ts';

/** A sequence of missing revisions: the revision before it, and its last one. */
export type Gap = { readonly after: string; readonly last: string };

/** Why a database cannot be migrated to a release. */
export type NoMigration = {
  readonly kind: 'none';
  /**
   * `foreign`: the old release does not have the current revision. `unknown`: the new release does not have it.
   * `missing`: Alembic would skip these revisions. `branched`: they are all heads of the new release.
   */
  readonly cause: 'foreign' | 'unknown' | 'missing' | 'branched';
  readonly revisions: readonly string[];
};

export type MigrationMethod =
  /** `alembic upgrade head` is enough. */
  | { readonly kind: 'upgrade' }
  /** `apply-missing-revisions`, with the history of this release. */
  | { readonly kind: 'dump'; readonly dump: string }
  /** The missing revisions are applied on their own first. */
  | { readonly kind: 'gap'; readonly gap: Gap }
  | NoMigration;

/** The package index, as far as migrations depend on it. */
export interface ReleaseIndex {
  readonly published: readonly string[];
  readonly shippedBy: (release: string) => Promise<ShippedMigrations>;
}

/**
 * How an upgrade migrates a database that is at the revision `current`. The plan, the last check before the stop and the
 * migration itself all ask this function, so they cannot disagree about the same database.
 */
export async function migrationMethodFor(
  { from, to }: Pick<Hop, 'from' | 'to'>,
  current: string,
  { published, shippedBy }: ReleaseIndex,
): Promise<MigrationMethod> {
  const none = (cause: NoMigration['cause'], revisions: readonly string[]): NoMigration => ({
    kind: 'none',
    cause,
    revisions,
  });
  const installed = (await shippedBy(from)).revisions;
  if (!installed.some(({ id }) => id === current)) return none('foreign', [current]);
  const had = historyAt(current, installed);
  const { revisions, dumps } = await shippedBy(to);
  const known = revisions.map(({ id }) => id);
  if (!known.includes(current)) return none('unknown', without(had, known));
  const heads = headsOf(revisions);
  if (heads.length > 1) return none('branched', heads);
  const missing = without(historyAt(current, revisions), had);
  if (missing.length === 0) return { kind: 'upgrade' };
  const dump = likelyDumps(from, published).find((release) => {
    const past = dumps[release];
    // The command fails on a history with a revision that the release does not have.
    if (past === undefined || without(past, known).length > 0) return false;
    return isRightDump(without(known, past), { had, missing });
  });
  if (dump !== undefined) return { kind: 'dump', dump };
  const gap = gapOf(missing, revisions);
  return gap === undefined ? none('missing', missing) : { kind: 'gap', gap };
}

export function whyNotMigratable({ from, to }: Hop, { cause, revisions }: NoMigration): string {
  const count = formatCount(revisions.length, 'Alembic revision');
  const reasons = {
    foreign: `the database is at an Alembic revision that the published ${from} does not have`,
    unknown: `the ${from} database has ${count} that ${to} does not recognize`,
    missing: `the ${from} database is missing ${count} that ${to} cannot apply`,
    branched: `the migrations of ${to} end in ${count} instead of one`,
  };
  return `${reasons[cause]} (${formatList(revisions, 3)})`;
}

/** Undefined if the revisions are not consecutive: they may depend on what is between them. */
export function gapOf(missing: readonly string[], revisions: readonly Revision[]): Gap | undefined {
  const inGap = revisions.filter(({ id }) => missing.includes(id));
  if (inGap.some(({ follows }) => follows.length !== 1)) return undefined;
  const before = inGap.map(({ follows }) => follows[0]!);
  const [firsts, lasts] = [without(before, missing), without(missing, before)];
  if (firsts.length !== 1 || lasts.length !== 1) return undefined;
  const gap = { after: firsts[0]!, last: lasts[0]! };
  // A dependency on another branch would make Alembic apply that branch a second time.
  const applied = without(historyAt(gap.last, revisions), historyAt(gap.after, revisions));
  return applied.length === missing.length ? gap : undefined;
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
    .filter((release) => releaseLineOf(release) === releaseLineOf(from) && byName(release, from) <= 0)
    .toSorted((a, b) => byName(b, a));
}

/** Whether a dump would add all missing revisions, and none that the database already has. */
export function isRightDump(
  adds: readonly string[],
  { had, missing }: { readonly had: readonly string[]; readonly missing: readonly string[] },
): boolean {
  return missing.every((revision) => adds.includes(revision)) && !had.some((one) => adds.includes(one));
}

function without(revisions: readonly string[], others: readonly string[]): readonly string[] {
  return [...new Set(revisions).difference(new Set(others))];
}
