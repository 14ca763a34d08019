/** Whether the kernel of a hypervisor has been tried. For use inside a step. */
import type { StepScope } from '../../../../../core/context.ts';
import { isBootTried } from '../../crashed-machines/crashes.ts';
import { readMachines } from '../../crashed-machines/steps/watch-machine.ts';

/** It needs no settings, because the watch of each boot has its trial. Pure rules call `isBootTried`. */
export async function isKernelTried(
  scope: Pick<StepScope, 'table' | 'now'>,
  hypervisor: string,
  kernel: string,
): Promise<boolean> {
  const machines = await readMachines(scope);
  return isBootTried({ kernel, trial: machines[hypervisor]?.boot?.trial }, machines, scope.now().getTime());
}
