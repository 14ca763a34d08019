/** Marks the machines that run a stopped kernel, or would boot it next. */

import { type Breakers, isOpenFor } from '../../../../core/breakers/breakers.ts';
import { shortRelease } from '../../names/update.ts';
import { KERNEL } from '../../options/required-fixes.ts';
import { isRejected } from '../../tables/bad-kernels.ts';
import type { HostEvidence } from '../../tables/fix-evidence.ts';
import { kernelBreaker } from '../../tables/reboot-breakers.ts';
import type { OpenUpdate } from '../../tables/security-updates.ts';
import type { HypervisorStatus, MachineStatus } from './hypervisor-status.ts';

type Mark = MachineStatus['stoppedKernel'];

/** `running` is known better than by the last check of the packages if the machine has booted since. */
export function findStoppedKernel(
  { answer }: HostEvidence,
  breakers: Breakers,
  {
    kind,
    running = answer?.kernels?.running,
  }: { readonly kind?: string | undefined; readonly running?: string | undefined },
): Mark {
  const next = answer?.kernels?.next;
  const kernel = [running, next].find(
    (one) => one !== undefined && isOpenFor(breakers[kernelBreaker(one)], kind),
  );
  if (kernel === undefined) return undefined;
  return {
    kernel,
    isRunning: running === kernel,
    bootsNext: next === kernel,
    isRejected: isRejected(breakers, kernel),
  };
}

/** `6.1.0-51 (stopped)`, for a column of kernels. */
export function markKernel({
  kernel,
  stoppedKernel: stopped,
}: Pick<HypervisorStatus, 'kernel' | 'stoppedKernel'>): string | undefined {
  if (kernel === undefined) return undefined;
  if (stopped === undefined) return shortRelease(kernel);
  const state = stopped.isRejected ? 'rejected' : 'stopped';
  return `${shortRelease(kernel)} (${stopped.isRunning ? state : `boots the ${state} ${shortRelease(stopped.kernel)} next`})`;
}

export function awaitsCorrectedKernel({ obstacles }: Pick<MachineStatus, 'obstacles'>): boolean {
  return obstacles.some(({ code }) => code === 'awaits-kernel');
}

/** Whether an open update leads only to a bad kernel, even if the machine is due for something else meanwhile. */
export function leadsToBadKernel(
  update: OpenUpdate,
  machine: Pick<MachineStatus, 'obstacles'> & { readonly evidence: HostEvidence },
): boolean {
  if (update.package !== KERNEL) return false;
  // A pin may select a good kernel that the machine has yet to boot.
  const bootsNext = update.stage === 'installed' && !update.isPassedOver;
  return awaitsCorrectedKernel(machine) || (machine.evidence.isNewestKernelRejected === true && !bootsNext);
}

/** The machine has yet to go back from a rejected kernel, and knows of no newer one. */
export function willAwaitCorrectedKernel({ evidence }: { readonly evidence: HostEvidence }): boolean {
  const open = evidence.answer?.updates?.open ?? [];
  return evidence.runsRejectedKernel === true && !open.some((update) => update.package === KERNEL);
}

export function awaitsCheckAfterReset({ obstacles }: Pick<MachineStatus, 'obstacles'>): boolean {
  return obstacles.some(({ code }) => code === 'kernel-cleared');
}

/** The rejected kernel that the machine is running. */
export function findRejectedKernel({
  stoppedKernel,
}: Pick<MachineStatus, 'stoppedKernel'>): string | undefined {
  return stoppedKernel?.isRejected && stoppedKernel.isRunning ? stoppedKernel.kernel : undefined;
}
