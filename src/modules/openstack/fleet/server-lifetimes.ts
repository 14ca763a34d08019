/**
 * Lifetimes of servers that cannot be moved, to estimate when their hypervisor will be free.
 *
 * Uses the Kaplan-Meier estimator per kind: running servers count only up to their current age, so that a kind with
 * long-lived servers still running does not appear short-lived. The remaining time of a server is estimated from those
 * that reached at least its age.
 */

import { formatCount, formatDuration } from '../../../common/format.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Server } from './cloud.ts';

/** Lifetime of one server, as observed by nightly runs. */
export type Life = {
  /** Servers of the same kind have similar lifetimes: same project, and same reason why they cannot be moved. */
  readonly kind: string;
  readonly createdAt: EpochMs;
  /** When it was last seen. */
  readonly seenAt: EpochMs;
  /** True if it no longer existed at a later check. */
  readonly ended: boolean;
};

/** By server id. */
export type Lives = Readonly<Record<string, Life>>;

/** Expected remaining time of a server, in days from now. */
export interface ExpectedEnd {
  /** Median; undefined if too few servers have ended. */
  readonly medianDays: number | undefined;
  /** 90th percentile. */
  readonly ninetyDays: number | undefined;
  /** Number of ended servers on which the estimate is based. */
  readonly endings: number;
}

/** Minimum number of ended servers for an estimate. */
const FEWEST_ENDINGS = 5;

export function serverKindOf({ projectId, pinned = '' }: Server): string {
  return `${projectId} ${pinned}`;
}

/** Updates the lifetimes after a check at `now` that found the `pinned` servers. */
export function noteLives(before: Lives, pinned: readonly Server[], now: Date): Lives {
  const seenAt = now.getTime();
  const seen = Object.fromEntries(
    pinned.map((server): [string, Life] => [
      server.id,
      { kind: serverKindOf(server), createdAt: Date.parse(server.createdAt), seenAt, ended: false },
    ]),
  );
  const gone = Object.entries(before).flatMap(([id, life]) =>
    id in seen || life.ended ? [] : [[id, { ...life, ended: true }] as const],
  );
  return { ...before, ...Object.fromEntries(gone), ...seen };
}

/** Expected remaining time of a server. */
export function expectedEndOf(lives: Lives, server: Server, now: EpochMs): ExpectedEnd {
  return estimate(lives, serverKindOf(server), ageInDays(server, now));
}

/** Expected total lifetime of servers of its kind. */
export function expectedLifetimeOf(lives: Lives, server: Server): ExpectedEnd {
  return estimate(lives, serverKindOf(server), 0);
}

/**
 * The days after which it is as likely as not that all of these servers have ended; undefined if too few like them
 * have ended. Where a project has too few, servers of all projects count that cannot be moved for the same reason.
 */
export function daysUntilAllEnd(lives: Lives, servers: readonly Server[], now: EpochMs): number | undefined {
  const all = Object.values(lives);
  const days = servers.map((server) => {
    const age = ageInDays(server, now);
    const ofProject = all.filter(({ kind }) => kind === serverKindOf(server));
    const ofCloud = all.filter(({ kind }) => kind.slice(kind.indexOf(' ') + 1) === server.pinned);
    const alike = [ofProject, ofCloud]
      .map((some) => olderThan(some, age))
      .find((some) => some.filter(({ ended }) => ended).length >= FEWEST_ENDINGS);
    return (whenEnded(alike ?? [], 0.5 ** (1 / servers.length)) ?? Number.POSITIVE_INFINITY) - age;
  });
  const last = Math.max(0, ...days);
  return Number.isFinite(last) ? last : undefined;
}

/** The lives that have reached `age` days, the shortest first. */
function olderThan(lives: readonly Life[], age: number) {
  return lives
    .map((life) => ({ days: (life.seenAt - life.createdAt) / DAY_MS, ended: life.ended }))
    .filter(({ days }) => days >= age)
    .toSorted((a, b) => a.days - b.days);
}

function estimate(lives: Lives, kind: string, age: number): ExpectedEnd {
  const alike = olderThan(
    Object.values(lives).filter((life) => life.kind === kind),
    age,
  );
  const endings = alike.filter(({ ended }) => ended).length;
  if (endings < FEWEST_ENDINGS) return { medianDays: undefined, ninetyDays: undefined, endings };
  const endsBy = (share: number): number | undefined => {
    const at = whenEnded(alike, share);
    return at === undefined ? undefined : at - age;
  };
  return { medianDays: endsBy(0.5), ninetyDays: endsBy(0.9), endings };
}

/**
 * Expected idle device-days if a hypervisor takes no new servers until the last of these has ended. Infinite if one
 * cannot be estimated.
 */
export function idleDays(estimates: readonly ExpectedEnd[]): number {
  const medians = estimates.map(({ medianDays = Number.POSITIVE_INFINITY }) => medianDays);
  const last = Math.max(0, ...medians);
  if (!Number.isFinite(last)) return Number.POSITIVE_INFINITY;
  return medians.reduce((sum, days) => sum + last - days, last);
}

/** The estimate in words, as in `half of similar servers are gone within 3 days`. Undefined if there is no estimate. */
export function formatExpectedEnd({ medianDays, ninetyDays, endings }: ExpectedEnd): string | undefined {
  if (medianDays === undefined) return undefined;
  const within = (days: number): string => formatDuration(days * DAY_MS);
  const nine = ninetyDays === undefined ? '' : ` and 90% within ${within(ninetyDays)}`;
  return `half of similar servers are gone within ${within(medianDays)}${nine}, based on ${formatCount(endings, 'server')}`;
}

/** Age by which `share` of the `lives`, sorted by age, have ended; undefined if fewer have. */
function whenEnded(
  lives: readonly { readonly days: number; readonly ended: boolean }[],
  share: number,
): number | undefined {
  let surviving = 1;
  for (const [i, { days, ended }] of lives.entries()) {
    if (!ended) continue;
    surviving *= 1 - 1 / (lives.length - i);
    // Tolerance for rounding errors.
    if (1 - surviving >= share - 1e-9) return days;
  }
  return undefined;
}

function ageInDays({ createdAt }: Server, now: EpochMs): number {
  return (now - Date.parse(createdAt)) / DAY_MS;
}
