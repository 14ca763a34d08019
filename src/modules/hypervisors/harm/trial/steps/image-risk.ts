/** Whether a drain would bring guests onto a QEMU in a container that is untried or stopped. For use inside a step. */

import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { readImage } from '../../../tables/steps/read-images.ts';
import { listStoppedImages } from '../../../tables/stopped-images.ts';
import { readTrial } from '../../breakers/steps/read-stop-facts.ts';
import { readMachines } from '../../crashed-machines/steps/watch-machine.ts';
import { type ImageRisk, judgeImage } from '../image-trial.ts';
import { isOnTrial } from '../stage.ts';

/** The other hypervisors get their images together with this one. */
export async function readImageRisk(
  ctx: Context<unknown>,
  scope: StepScope,
  hypervisor: string,
): Promise<ImageRisk | undefined> {
  const image = await readImage(scope, hypervisor);
  if (image === undefined) return undefined;
  const { version, hasOlderGuests } = image;
  if (listStoppedImages(await scope.table(BREAKERS).all()).includes(version))
    return { kind: 'stopped', version };
  if (!hasOlderGuests) return undefined;
  const { trial } = await readTrial(ctx, scope, hypervisor);
  const { stage } = judgeImage({ version, trial }, await readMachines(scope), scope.now().getTime());
  return isOnTrial(stage) ? { kind: 'untried', version } : undefined;
}
