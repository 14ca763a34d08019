/** Which updates the harm to a guest speaks against: what its hypervisor has newly got within the week. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { asImageUpdate, bringsNothing, type Update } from '../../names/update.ts';
import type { WatchedMachines } from '../../tables/watched-machines.ts';
import type { NewImage } from '../../tables/watched-servers.ts';
import { judgeImage } from './image-trial.ts';
import { isOnTrial, type UpdateOnHost } from './stage.ts';
import { judgeBoot } from './watched-boots.ts';

export interface Suspected<Boot extends Update> {
  readonly boot: Boot | undefined;
  readonly image: NewImage | undefined;
  readonly isOnTrial: boolean;
}

/** Of a recent boot and a new image, it is whichever was untried at the time `at`, or else both. */
export function chooseSuspected<Boot extends UpdateOnHost>(
  { boot: recent, image }: Pick<Suspected<Boot>, 'boot' | 'image'>,
  machines: WatchedMachines,
  at: EpochMs,
): Suspected<Boot> {
  const boot = recent && !bringsNothing(recent) ? recent : undefined;
  const untried = {
    boot: boot && isOnTrial(judgeBoot(boot, machines, at).stage) ? boot : undefined,
    image: image && isOnTrial(judgeImage(image, machines, at).stage) ? image : undefined,
  };
  return untried.boot || untried.image ? { ...untried, isOnTrial: true } : { boot, image, isOnTrial: false };
}

export function listSuspectedUpdates({ boot, image }: Pick<Suspected<Update>, 'boot' | 'image'>): Update[] {
  return [...(boot ? [boot] : []), ...(image ? [asImageUpdate(image.version)] : [])];
}
