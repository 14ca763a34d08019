/** Records that a move or a restart has brought a guest onto a new QEMU in a container. For use inside a step. */

import type { Context, StepScope } from '../../../../../core/context.ts';
import { FIX_EVIDENCE } from '../../../tables/fix-evidence.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { readImage } from '../../../tables/steps/read-images.ts';
import { WATCHED_MACHINES } from '../../../tables/watched-machines.ts';
import type { NewImage } from '../../../tables/watched-servers.ts';
import { readTrial } from '../../breakers/steps/read-stop-facts.ts';
import { readMachines } from '../../crashed-machines/steps/watch-machine.ts';
import { isRecentImage, presumeImage, rollsOut } from '../image-trial.ts';

interface Arrival {
  readonly from: string;
  readonly to: string;
  /** Of a restart: what `readComingImage` has answered at the stop. */
  readonly comingImage?: string | undefined;
}

/** The new QEMU that a restart would bring. Ask at the stop, because a host without running guests has no older ones. */
export async function readComingImage(scope: StepScope, hypervisor: string): Promise<string | undefined> {
  const image = await readImage(scope, hypervisor);
  return image?.hasOlderGuests ? image.version : undefined;
}

/** Returns the image of the hypervisor `to`, unless that has none or has had it for long. */
export async function recordImageArrival(
  ctx: Context<unknown>,
  scope: StepScope,
  { from, to, comingImage }: Arrival,
): Promise<NewImage | undefined> {
  const [source, target] = await Promise.all(
    [from, to].map(async (name) => (await scope.table(FIX_EVIDENCE).get(name))?.answer),
  );
  const image = presumeImage(target, source);
  if (image === undefined) return undefined;
  const { version } = image;
  const { kind } = (await scope.table(LAST_SEEN).get(from)) ?? {};
  const now = scope.now().getTime();
  if (comingImage === version || rollsOut(source?.image, image))
    // A hypervisor that Nightshift has not rebooted needs no first guest.
    await scope
      .table(WATCHED_MACHINES)
      .update(from, (row = { hasKeptFirstGuest: true }) =>
        row.imageDrain?.version === version ? row : { ...row, imageDrain: { version, at: now, kind } },
      );
  else if (!isRecentImage(version, await readMachines(scope), now)) return undefined;
  return { version, trial: (await readTrial(ctx, scope, to)).trial };
}
