/** Forecast for each upgrade on the path of a Backend.AI cluster: what it migrates, and what it needs from an operator. */
import { formatCount } from '../../common/format.ts';
import type { HealthFault } from './health.ts';
import { isAtLeast, releaseLineOf } from './releases.ts';
import { headsOf, historyAt, type ShippedMigrations } from './revisions.ts';

export type HopForecast = {
  /** The Python version that the release needs, if the one before needs another. */
  readonly python: string | null;
  /** Number of new revisions for each database. */
  readonly revisions: { readonly manager: number; readonly appProxy: number };
  /** Manual steps that depend on the site or its database. */
  readonly byHand: readonly string[];
  /** Revisions after which Alembic is started again. */
  readonly pauses: readonly string[];
};

export type PathForecast = {
  /** By the release that is installed. */
  readonly hops: Readonly<Record<string, HopForecast>>;
  /** Components that cannot be asked for their health. */
  readonly unreachable: readonly HealthFault[];
};

/** `current`: the revision of the database, if it is known. Otherwise it is the newest one of the release `before`. */
export function listNewRevisions(
  before: ShippedMigrations,
  after: ShippedMigrations,
  current = headsOf(before.revisions)[0]!,
): readonly string[] {
  const had = historyAt(current, before.revisions);
  return after.revisions.map(({ id }) => id).filter((id) => !had.includes(id));
}

/** `3 revisions, app proxy 1 revision` */
export function formatRevisions({ manager, appProxy }: HopForecast['revisions']): string {
  const own = manager === 0 ? 'unchanged' : formatCount(manager, 'revision');
  return appProxy === 0 ? own : `${own}, app proxy ${formatCount(appProxy, 'revision')}`;
}

/** Each release runs on one minor version of Python, such as `>=3.12,<3.13`. Packaging tools differ in the order of the two. */
export function changedPython(before: string | undefined, after: string | undefined): string | null {
  const minorOf = (range = '') => /[>=~]=\s*(\d+\.\d+)/.exec(range)?.[1];
  return minorOf(before) === minorOf(after) ? null : (after ?? null);
}

/**
 * Whether the agent watcher may refuse to start without a token. The migration guide says so of 26.10 and of patch
 * releases of 26.4 and 26.9, without naming them. 26.4.10 and 26.8.1 still start.
 */
export function mayNeedWatcherToken(release: string): boolean {
  return isAtLeast(release, releaseLineOf(release) === '26.4' ? '26.4.11' : '26.9.0');
}
