/**
 * A change without a version gets a stand-in, which is tried and stopped like one: `system PATTERN`, `snapshot NAME`,
 * `firmware of NIGHT` or `changes of NIGHT`. The hosts that became due in one night are a batch. Stand-ins are stored, so
 * never change their form.
 */

import { formatDay } from '../../../common/format.ts';

export const STAND_IN_SORTS = ['system', 'snapshot', 'firmware', 'changes'] as const;

export type StandInSort = (typeof STAND_IN_SORTS)[number];
export type BatchSort = Exclude<StandInSort, 'system' | 'snapshot'>;

const BATCH_NOUNS: Readonly<Record<BatchSort, string>> = { firmware: 'firmware update', changes: 'change' };

const SYSTEM_PREFIX = 'system ';

/** `to` is that of the option `reinstall`. */
export function asSystemVersion(to: string): string {
  return SYSTEM_PREFIX + to;
}

/** `rocky 10*`. Undefined for any other version than that of a system. */
export function systemOfVersion(version: string): string | undefined {
  return version.startsWith(SYSTEM_PREFIX) ? version.slice(SYSTEM_PREFIX.length) : undefined;
}

export function asSnapshotVersion(snapshot: string): string {
  return `snapshot ${snapshot}`;
}

/** `night` is a date such as `2027-01-12`. */
export function nameBatch(sort: BatchSort, night: string): string {
  return `${sort} of ${night}`;
}

/** Undefined for the version of a package. */
export function sortOfStandIn(version: string): StandInSort | undefined {
  return STAND_IN_SORTS.find((sort) => version.startsWith(`${sort} `));
}

export function isStandIn(version: string): boolean {
  return sortOfStandIn(version) !== undefined;
}

/** Its name says only when its hosts became due, so a later one is not known to differ. */
export function isBatch(version: string): boolean {
  return isBatchSort(sortOfStandIn(version));
}

function isBatchSort(sort: StandInSort | undefined): sort is BatchSort {
  return sort !== undefined && sort in BATCH_NOUNS;
}

/** `the firmware update of Tue 12 Jan`. Undefined for any other version than that of a batch. */
export function describeBatch(version: string): string | undefined {
  const sort = sortOfStandIn(version);
  if (!isBatchSort(sort)) return undefined;
  const night = Date.parse(version.slice(nameBatch(sort, '').length));
  return Number.isNaN(night) ? undefined : `the ${BATCH_NOUNS[sort]} of ${formatDay(night, 'UTC', night)}`;
}
