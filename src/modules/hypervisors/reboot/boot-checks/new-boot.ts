/** What a boot that Nightshift has not requested has brought to a host, such as the one after a power cut. */

import type { Breakers } from '../../../../core/breakers/breakers.ts';
import { isNewerKernel } from '../../names/kernel-releases.ts';
import {
  type BootChange,
  bringsNothing,
  hasNewKernel,
  listNewVersions,
  sortByWeight,
  type Update,
} from '../../names/update.ts';
import {
  findUpdateStop,
  kernelBreaker,
  listAccused,
  listPackageStops,
} from '../../tables/reboot-breakers.ts';

/** The name of the check that fails for a stopped version. */
export const STOPPED_VERSION = 'stopped version';

/** A host before it was given into other hands. `kept` has the versions that it had booted, if it lists its packages. */
export type LastBoot = { readonly bootId: string; readonly kernel: string } & Partial<
  Pick<BootChange, 'kept' | 'isKernelRebuilt'>
>;

/** Undefined if nothing is new. `versions` are those that the host has booted now, so whoever has installed them counts. */
export function findBootedUpdate(
  last: LastBoot,
  { kernel, versions = [] }: { readonly kernel: string; readonly versions?: readonly string[] | undefined },
): Update | undefined {
  const added = sortByWeight(versions.filter((version) => last.kept?.includes(version) === false));
  const brings: BootChange = {
    previousKernel: last.kernel,
    added,
    kept: versions.filter((version) => !added.includes(version)),
    isKernelRebuilt: kernel === last.kernel && last.isKernelRebuilt === true,
    ...(isNewerKernel(last.kernel, kernel) && added.length === 0 && { isReturn: true }),
  };
  return bringsNothing({ kernel, brings }) ? undefined : { kernel, brings };
}

/**
 * Stands in for `kept` if nobody has listed the packages before the boot. A stopped version then counts as new, unless it
 * is among those that the host is `known` to have run.
 */
export function presumeKept(
  versions: readonly string[],
  breakers: Breakers,
  known: readonly string[],
): string[] {
  const stopped = listPackageStops(breakers).flatMap(listAccused);
  return versions.filter((version) => known.includes(version) || !stopped.includes(version));
}

/** The new versions that are stopped. A host is no worse off on a stopped kernel that it was running before. */
export function listStoppedNews(breakers: Breakers, update: Update, kind: string | undefined): string[] {
  const { [kernelBreaker(update.kernel)]: _, ...ofPackages } = breakers;
  const stop = findUpdateStop(hasNewKernel(update) ? breakers : ofPackages, update, kind);
  return listAccused(stop ?? '').filter((version) => listNewVersions(update).includes(version));
}
