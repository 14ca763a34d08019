/** What the stored breakers say about updates. */

import { byName } from '../../../common/names.ts';
import type { Breaker, Breakers } from '../../../core/breakers/breakers.ts';
import { isOpenFor, onlyPartOf } from '../../../core/breakers/breakers.ts';
import { compareReleases } from '../names/kernel-releases.ts';
import { isBatch, isStandIn } from '../names/stand-ins.ts';
import {
  describeUpdate,
  listNewVersions,
  listSuspectedVersions,
  listVersions,
  needsFirstRing,
  packageNameIn,
  suspectsKernel,
  type Update,
  withoutStandIns,
} from '../names/update.ts';
import { kernelToBoot, type RebootNeed } from './reboot-need.ts';

/** A hypervisor that an open breaker keeps servers off, and the kernel that it is running. */
export type StoppedTarget = {
  readonly kernel: string;
  readonly hasHarmedArrivals: boolean;
  /** Set if another breaker than that of the kernel bars the hypervisor. */
  readonly breaker?: string;
  /** It takes servers if no other has room. */
  readonly isOnlyAvoided?: true;
};

/** Names are stored, so never change their form. */
const KERNEL_PREFIX = 'kernel ';
const UPDATE_PREFIX = 'update ';
const BETWEEN_VERSIONS = ', ';

export function kernelBreaker(kernel: string): string {
  return KERNEL_PREFIX + kernel;
}

/** The breaker that harm after this update opens: that of its kernel, or else one like `update qemu 7.2, libvirt 9.0`. */
export function updateBreaker(update: Update): string {
  return suspectsKernel(update)
    ? kernelBreaker(update.kernel)
    : UPDATE_PREFIX + listSuspectedVersions(update).join(BETWEEN_VERSIONS);
}

/** For the reason of a stop, which people read beside the name of its breaker. */
export function nameInOwnStop(update: Update): string {
  return suspectsKernel(update) ? 'this kernel' : describeUpdate(update);
}

/** The versions that a breaker accuses. Empty if it is not that of an update. */
export function listAccused(breaker: string): string[] {
  if (breaker.startsWith(KERNEL_PREFIX)) return [breaker];
  return breaker.startsWith(UPDATE_PREFIX) ? breaker.slice(UPDATE_PREFIX.length).split(BETWEEN_VERSIONS) : [];
}

/** The names of the open breakers of updates without a new kernel. */
export function listPackageStops(breakers: Breakers): string[] {
  return Object.keys(breakers).filter(
    (name) => name.startsWith(UPDATE_PREFIX) && breakers[name]?.state === 'open',
  );
}

/** The name of the open breaker that keeps a machine of this kind from the update. Without a kind, that of any kind counts. */
export function findUpdateStop(breakers: Breakers, update: Update, kind?: string): string | undefined {
  const ofKernel = kernelBreaker(update.kernel);
  if (isOpenFor(breakers[ofKernel], kind)) return ofKernel;
  const stops = listPackageStops(breakers).filter((name) => bringsAccused(update, name));
  // Kinds with different microcode accuse the same QEMU under different names, and two stopped kinds stop all.
  const stoppedKinds = new Set(stops.map((name) => onlyPartOf(breakers[name]!)));
  const own = stops.find((name) => stoppedKinds.size > 1 || isOpenFor(breakers[name], kind));
  return own ?? findStopOfSort(breakers, update);
}

/** One stopped batch may be the fault of one host. Two hold all batches of their sort, and the later one is named. */
function findStopOfSort(breakers: Breakers, update: Update): string | undefined {
  for (const sort of listNewVersions(update).filter(isBatch).map(packageNameIn)) {
    const batchOf = (stop: string) => listAccused(stop).find((version) => packageNameIn(version) === sort);
    const stops = listPackageStops(breakers).filter((stop) => batchOf(stop) !== undefined);
    if (new Set(stops.map(batchOf)).size > 1)
      return stops.toSorted((a, b) => breakers[a]!.since - breakers[b]!.since).at(-1);
  }
  return undefined;
}

export function bringsAccused(update: Update, breaker: string): boolean {
  const accused = listAccused(breaker);
  const brought = listNewVersions(update).filter((version) => accused.includes(version));
  return brought.some(isBatch) || (brought.length > 0 && !isCorrection(update, breaker));
}

/**
 * Whether the update replaces an accused version. It then takes its own rings. But neither new microcode nor a later snapshot
 * excuses a QEMU, and a later batch is not known to differ.
 */
function isCorrection(update: Update, breaker: string): boolean {
  const accused = listAccused(breaker);
  const shared = accused.some(needsFirstRing) ? accused.filter(needsFirstRing) : accused;
  const packages = shared
    .filter((version) => (shared.every(isStandIn) ? !isBatch(version) : !isStandIn(version)))
    .map(packageNameIn);
  return listNewVersions(update).some(
    (version) => !accused.includes(version) && packages.includes(packageNameIn(version)),
  );
}

/** Going back to an older version does not settle an accusation. */
export function bringsNewerThanAccused(update: Update, breaker: string): boolean {
  const isNewer = (version: string): boolean =>
    listAccused(breaker).some(
      (accused) => packageNameIn(accused) === packageNameIn(version) && byName(version, accused) > 0,
    );
  return isCorrection(update, breaker) && listNewVersions(update).some(isNewer);
}

/** Whether the next boot shows that a machine has had an accused version removed: it would bring that again, or keep another. */
export function lacksAccused(next: Update, breaker: string): boolean {
  const accused = listAccused(breaker);
  const isOther = (version: string): boolean =>
    !accused.includes(version) && accused.map(packageNameIn).includes(packageNameIn(version));
  return bringsAccused(withoutStandIns(next), breaker) || (next.brings?.kept ?? []).some(isOther);
}

/** Whether a machine runs the accused version of each accused package that it has. */
export function runsAccused(boot: Update, breaker: string): boolean {
  const accused = listAccused(breaker);
  // A later stand-in does not show that an accused package has gone.
  const own = listVersions(boot).filter((version) =>
    isStandIn(version)
      ? accused.includes(version)
      : accused.map(packageNameIn).includes(packageNameIn(version)),
  );
  return own.length > 0 && own.every((version) => accused.includes(version));
}

/** The kernels whose breakers are open. */
export function listStoppedKernels(breakers: ReadonlyMap<string, Breaker>): string[] {
  return [...breakers]
    .filter(([name, { state }]) => state === 'open' && name.startsWith(KERNEL_PREFIX))
    .map(([name]) => name.slice(KERNEL_PREFIX.length));
}

/**
 * Whether no machine is running the kernel, and all of its series would boot a newer one. An older one is not enough,
 * because a machine that is pinned to it would boot this kernel as soon as it is unpinned.
 */
export function isSuperseded(
  kernel: string,
  answers: readonly (RebootNeed | undefined)[],
  breaker?: Breaker,
): boolean {
  const known = answers.flatMap((answer) =>
    answer === undefined || answer.need === 'unclear' ? [] : [answer],
  );
  if (known.length < answers.length || known.some(({ running }) => running === kernel)) return false;
  const [major, minor] = kernel.split('.');
  // A rejection must outlast the rings of the corrected kernel, which may be withdrawn in turn.
  const inSeries = known
    .map((need) => (breaker?.rejected ? need.next : kernelToBoot(need)))
    .filter((next) => next.startsWith(`${major}.${minor}.`));
  return inSeries.length > 0 && inSeries.every((next) => compareReleases(next, kernel) > 0);
}
