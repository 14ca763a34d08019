/**
 * All hosts get a new image at once, and no running guest notices that. It is Nightshift's moves that roll its QEMU out. So
 * its rings count the drained hosts, and its time begins with the first arrival on any host.
 */

import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { asImageUpdate, type Image } from '../../names/update.ts';
import { type CheckedHost } from '../../tables/fix-evidence.ts';
import { RECENT_REBOOT_MS, type WatchedMachines } from '../../tables/watched-machines.ts';
import type { NewImage } from '../../tables/watched-servers.ts';
import { judgeTrial, type Pass, type TrialProgress } from './stage.ts';

/** Why a drain would put its guests at risk on their new hosts. */
export type ImageRisk = { readonly kind: 'untried' | 'stopped'; readonly version: string };

/** By the name of the drained hypervisor. */
export function listImagePasses(version: string, machines: WatchedMachines): Map<string, Pass> {
  return new Map(
    Object.entries(machines).flatMap(([name, { imageDrain: drain }]) =>
      drain?.version === version
        ? [[name, { ...asImageUpdate(version), kind: drain.kind, at: drain.at, guestsSince: drain.at }]]
        : [],
    ),
  );
}

export function judgeImage(
  { version, trial }: NewImage,
  machines: WatchedMachines,
  at: EpochMs,
): TrialProgress {
  return judgeTrial(
    { ...asImageUpdate(version), trial },
    [...listImagePasses(version, machines).values()],
    at,
  );
}

/** Whether a guest that leaves a host with the image `from` may be running an older QEMU than it gets on `to`. */
export function rollsOut(from: Image | undefined, to: Image): boolean {
  return from !== undefined && (from.hasOlderGuests === true || from.version !== to.version);
}

/** Like a kernel, an image is suspected for a week after it has last spread. */
export function isRecentImage(version: string, machines: WatchedMachines, now: EpochMs): boolean {
  return listImagePasses(version, machines)
    .values()
    .some(({ at }) => now - at < RECENT_REBOOT_MS);
}

/** A check of the fleet may ask two hosts this far apart. */
const SAME_CHECK_MS = 30 * MINUTE_MS;

/** Hosts get their images together, so a target that has not been asked since its source got one is taken to have it too. */
export function presumeImage(
  target: CheckedHost | undefined,
  source: CheckedHost | undefined,
): Image | undefined {
  const isOutdated = (target?.at ?? -Infinity) < (source?.image?.since ?? -Infinity) - SAME_CHECK_MS;
  return (isOutdated ? source : target)?.image;
}
