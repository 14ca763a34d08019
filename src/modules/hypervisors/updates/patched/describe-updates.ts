/** Words for the pending updates of a hypervisor. */

import { formatCount, formatDay, formatList } from '../../../../common/format.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs, Present } from '../../../../common/time/instant.ts';
import type { PackageRole, UpdateStatus } from '../../tables/updates.ts';
import { FRESH_LISTS_SECONDS, refreshFailed } from '../required-fixes/missing-fix.ts';
import { isStale } from './compare-with-offer.ts';

export const ROLE_NAMES: Readonly<Record<PackageRole, string>> = {
  kernel: 'the kernel',
  qemu: 'QEMU',
  libvirt: 'libvirt',
  microcode: 'the microcode',
};

export function formatPackageRoles(roles: readonly PackageRole[]): string {
  return formatList(roles.map((role) => ROLE_NAMES[role]));
}

/** Returns clauses such as `an update of the kernel is pending. 122 security updates are pending` */
export function describeUpdates(status: UpdateStatus): string {
  if (status.kind === 'unknown') return joinClauses('its pending updates are unknown', status.why);
  const age = describeAgeOfLists(status.listsAge);
  if (status.kind === 'none') return `no security update is pending${age || describeFrozenMirror(status)}`;
  const { roles = [], held: heldBack = [], inactive: awaitingBoot = [] } = status;
  const { security = 0, unfinished = [], fixes = [], byProbe } = status;
  const installable = roles.filter((role) => !heldBack.includes(role));
  const heldNames = heldBack.flatMap((role) => (role === 'kernel' && status.heldDrivers) || ROLE_NAMES[role]);
  const clauses = [
    fixes.length > 0 && `it is not patched against ${formatList(fixes)}`,
    unfinished.length > 0 && `the installation of ${formatList(unfinished, 3)} has not finished`,
    status.snapshot !== undefined && `it is not on snapshot ${status.snapshot} yet`,
    installable.length > 0 && `an update of ${formatPackageRoles(installable)} is pending`,
    status.forbiddenKernel !== undefined && `The option kernels does not allow ${status.forbiddenKernel}`,
    heldBack.length > 0 && `an update of ${formatList(heldNames)} is held back`,
    awaitingBoot.length > 0 &&
      `the host has not booted since the update of ${formatPackageRoles(awaitingBoot)}`,
    status.containerQemu !== undefined &&
      `some guests are not running QEMU ${status.containerQemu} yet, which their container has`,
    status.pinnedKernel !== undefined &&
      `its boot loader is pinned to the older kernel ${status.pinnedKernel}`,
    status.avoidedKernel !== undefined && `it is waiting for a kernel that corrects ${status.avoidedKernel}`,
    security > 0 && `${formatCount(security, 'security update is', 'security updates are')} pending`,
    status.newRelease !== undefined && `the repositories have moved on to release ${status.newRelease}`,
    status.refreshFailure !== undefined && refreshFailed(status.refreshFailure),
    byProbe === true && 'updateProbe reports a pending update',
  ];
  return `${joinClauses(...clauses.filter((clause) => clause !== false))}${age}`;
}

/** Whether "patched" must be given with the age of the package lists or of their content. */
export function hasOldLists(status: UpdateStatus): boolean {
  return (
    status.kind === 'none' && (status.listsAge > FRESH_LISTS_SECONDS || describeFrozenMirror(status) !== '')
  );
}

function describeFrozenMirror({ contentAge = 0 }: { readonly contentAge?: number }): string {
  return isStale(contentAge * 1000) ? `, but ${describeStaleContent(contentAge)}` : '';
}

/** Qualifies a count of patched machines. `dates` has the newest content among the repositories of each. */
export function describeContentDate(dates: readonly EpochMs[], { now, zone }: Present): string {
  if (dates.length === 0) return '';
  const [oldest, newest] = [Math.min(...dates), Math.max(...dates)].map((at) => formatDay(at, zone, now));
  return `The repositories are from ${oldest}${oldest === newest ? '' : ' or later'}.`;
}

/** A distribution is often silent for a long weekend. */
const FRESH_CONTENT_MS = 5 * DAY_MS;

/** Fresh repositories are normal, so the short texts say nothing about them. */
export function describeContentDateIfOld(dates: readonly EpochMs[], present: Present): string {
  return present.now - Math.min(...dates) > FRESH_CONTENT_MS ? describeContentDate(dates, present) : '';
}

export function describeStaleContent(seconds: number): string {
  return `its repositories have published nothing for ${Math.floor(seconds / (24 * 3600))} days`;
}

function describeAgeOfLists(seconds = 0): string {
  if (seconds <= FRESH_LISTS_SECONDS) return '';
  return `, according to package lists that are ${Math.floor(seconds / (24 * 3600))} days old`;
}
