/**
 * The one comparison of what a host runs with what is on offer. Its callers differ only in which version is enough:
 * "patched" asks for the newest one, and a required fix for the one that its advisory lists for the series.
 */

import { DAY_MS } from '../../../../common/time/duration.ts';
import type { PackageVersions } from './package-versions.ts';

/** Distributions publish something every few days, so a mirror without newer content than this has been frozen. */
const STALE_CONTENT_MS = 45 * DAY_MS;

/** Whether repositories are too old to show that a host is patched. A site's own period may allow for older ones. */
export function isStale(contentAgeMs: number, periodMs = 0): boolean {
  return contentAgeMs > Math.max(STALE_CONTENT_MS, periodMs);
}

/** How far an update has come, with the earliest stage first. `held` is on offer, but an upgrade would not install it. */
const STAGES = ['missing', 'held', 'pending', 'installed', 'running'] as const;

export interface UpdateProgress {
  readonly stage: (typeof STAGES)[number];
  /** The version that has reached this stage. Absent if the update is missing. */
  readonly version?: string;
  /** The boot loader would not start this kernel, even once it is installed. */
  readonly isPassedOver: boolean;
}

type VersionTest = (version: string) => boolean;

/** Of several packages, the one that is furthest behind decides. */
export function compareWithOffer(
  packages: readonly PackageVersions[],
  isEnough: VersionTest,
): UpdateProgress {
  const [furthestBehind] = packages
    .map((versions) => findProgress(versions, isEnough))
    .toSorted((a, b) => STAGES.indexOf(a.stage) - STAGES.indexOf(b.stage));
  return furthestBehind ?? { stage: 'missing', isPassedOver: false };
}

function findProgress(versions: PackageVersions, isEnough: VersionTest): UpdateProgress {
  const { running, installed, installable, offered, bootLoader } = versions;
  const { next, afterUpgrade, isPinned } = bootLoader ?? {
    next: installed.at(-1),
    afterUpgrade: installable.at(-1),
    isPinned: false,
  };
  const reached = (
    stage: UpdateProgress['stage'],
    candidates: readonly (string | undefined)[],
    isPassedOver = false,
  ) => {
    const version = candidates.findLast((candidate) => candidate !== undefined && isEnough(candidate));
    return version === undefined ? undefined : { stage, version, isPassedOver };
  };
  return (
    reached('running', [running]) ??
    reached('installed', [next]) ??
    reached('pending', [afterUpgrade]) ??
    reached('installed', installed, true) ??
    reached('pending', installable, true) ??
    reached('held', offered, isPinned) ?? { stage: 'missing', isPassedOver: isPinned }
  );
}
