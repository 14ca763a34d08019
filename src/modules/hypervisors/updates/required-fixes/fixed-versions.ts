/**
 * Compares a version with those that an advisory lists, by one rule for kernels and other packages: each series gets its
 * fixes separately, so only the listed version of the same series proves anything.
 */

import { splitVersion } from '../../names/versions.ts';
import type { PackageManagerName } from '../package-managers/host-packages.ts';
import { PACKAGE_MANAGERS } from '../package-managers/package-managers.ts';

export interface FixedVersions {
  readonly manager: PackageManagerName;
  readonly listed: readonly string[];
}

/** `older-series` is below every listed version. `unlisted-series` is above at least one. */
type VersionVerdict = 'fixed' | 'vulnerable' | 'older-series' | 'unlisted-series';

/** Returns a name such as `6.1`, `5.14 el9_8` or `29.0 cloud`. A date, as in the versions of microcode, does not begin a series. */
export function nameSeries(manager: PackageManagerName, version: string): string {
  const numbers = /^\d{1,3}(?!\d)(?:\.\d{1,3}(?!\d))?/.exec(splitVersion(version).upstream)?.[0];
  return [numbers, PACKAGE_MANAGERS[manager].branch(version)].filter(Boolean).join(' ');
}

/** The fixed version in the series of this version. */
export function findRequiredVersion(version: string, { manager, listed }: FixedVersions): string | undefined {
  return listed
    .filter((listedVersion) => nameSeries(manager, listedVersion) === nameSeries(manager, version))
    .map((listedVersion) => addEpoch(version, listedVersion))
    .toSorted(PACKAGE_MANAGERS[manager].compare)
    .at(-1);
}

export function judgeVersion(version: string, fixed: FixedVersions): VersionVerdict {
  const { compare } = PACKAGE_MANAGERS[fixed.manager];
  const required = findRequiredVersion(version, fixed);
  if (required !== undefined) return compare(version, required) >= 0 ? 'fixed' : 'vulnerable';
  const isOlder = fixed.listed.every(
    (listedVersion) => compare(version, addEpoch(version, listedVersion)) < 0,
  );
  return isOlder ? 'older-series' : 'unlisted-series';
}

/** Whether a host should move to a version for the sake of the fix. A newer series is better than a vulnerable version. */
export function isUsefulUpdate(from: string, to: string | undefined, fixed: FixedVersions): boolean {
  if (to === undefined) return false;
  const verdict = judgeVersion(to, fixed);
  if (verdict !== 'unlisted-series') return verdict === 'fixed';
  return (
    judgeVersion(from, fixed) !== 'unlisted-series' && PACKAGE_MANAGERS[fixed.manager].compare(to, from) > 0
  );
}

/**
 * Whether the configured version has too low an epoch or lacks its release. Versions without the fix would then
 * compare as newer.
 */
export function isIncomplete(version: string, fixed: FixedVersions): boolean {
  const required = splitVersion(findRequiredVersion(version, fixed) ?? version);
  const found = splitVersion(version);
  const lacksRelease =
    found.release !== '' && fixed.listed.some((listedVersion) => !listedVersion.includes('-'));
  return required.epoch < found.epoch || lacksRelease;
}

/** The names of RPM files, which advisories list, leave the epoch out. */
function addEpoch(version: string, listed: string): string {
  const { epoch } = splitVersion(version);
  return epoch === 0 || listed.includes(':') ? listed : `${epoch}:${listed}`;
}
