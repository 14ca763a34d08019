/** Reads what is known about the kernels of a hypervisor or a controller, and records its pin. For use inside a step. */

import { BREAKERS } from '../../../../core/breakers/breakers.ts';
import type { StepScope } from '../../../../core/engine/job.ts';
import { type KernelHistory, listBadKernels, listRejectedKernels } from '../bad-kernels.ts';
import { CONTROLLERS } from '../controllers.ts';
import { FIX_EVIDENCE } from '../fix-evidence.ts';
import { LAST_SEEN, type SeenMachine } from '../last-seen.ts';
import { readWithdrawals } from '../mailed-reminders.ts';
import { listStoppedImages } from '../stopped-images.ts';

type Scope = Pick<StepScope, 'table'>;

export async function readKernelHistory({ table }: Scope, name: string): Promise<KernelHistory> {
  const [breakers, hypervisor, evidence, withdrawals] = await Promise.all([
    table(BREAKERS).all(),
    table(LAST_SEEN).get(name),
    table(FIX_EVIDENCE).get(name),
    readWithdrawals({ table }),
  ]);
  const { pin, pinFailure } = hypervisor ?? (await table(CONTROLLERS).get(name)) ?? {};
  return {
    bad: listBadKernels(breakers, hypervisor?.kind),
    rejected: listRejectedKernels(breakers),
    stoppedImages: listStoppedImages(breakers),
    withdrawn: [...withdrawals.keys()],
    booted: evidence?.answer?.kernels?.booted,
    pin,
    pinFailure,
  };
}

export async function recordPin(
  { table }: Scope,
  name: string,
  change: Pick<SeenMachine, 'pin' | 'pinFailure'>,
): Promise<void> {
  await table(LAST_SEEN).update(name, (seen) => seen && { ...seen, ...change });
  await table(CONTROLLERS).update(name, (seen) => seen && { ...seen, ...change });
}
