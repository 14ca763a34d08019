/** The hypervisors that earlier failures have made poor targets, or forbidden ones. */

import { resetCommand } from '../../../../core/breakers/breakers.ts';
import { kernelBreaker } from '../../harm/breakers/reboot-breakers.ts';
import { targetOfBreaker } from '../../names/breakers.ts';
import type { Reason, ReasonFacts } from '../../names/reason.ts';

/** The kernel that a hypervisor is running, if its breaker is open. */
type StoppedKernel = {
  readonly kernel: string;
  readonly hasHarmedArrivals: boolean;
  /** Set if another breaker than that of the kernel bars the hypervisor. */
  readonly breaker?: string;
};

export interface AvoidedTargets {
  /** Hypervisors that get servers only if no other has room. */
  readonly lastChoices: readonly string[];
  /** Hypervisors that work, but should not be filled. They still come before exceeding the physical memory of another. */
  readonly lateChoices: readonly string[];
  /** By hypervisor. */
  readonly stoppedKernels: Readonly<Record<string, StoppedKernel>>;
  /** Hypervisors whose kernel needs guests for its trial. Servers from their own kind go there first. */
  readonly awaitingGuests?: readonly string[];
  /** The host types that Nova has recently refused to let a server leave. */
  readonly confirmedHostTypes: readonly string[];
}

/** All hypervisors that a drain would rather not use. */
export function listAvoided(avoided: AvoidedTargets): string[] {
  return [...listLastChoices(avoided), ...avoided.lateChoices];
}

export function listLastChoices({ lastChoices, stoppedKernels }: AvoidedTargets): string[] {
  return [...lastChoices, ...Object.keys(stoppedKernels)];
}

/**
 * Whether a stopped kernel forbids the move even if no other target has room. A guest is no worse off on the kernel
 * that it is leaving, unless that has harmed arriving guests, and a corrected kernel needs an empty hypervisor.
 */
export function isBarred(stopped: AvoidedTargets['stoppedKernels'], from: string, to: string): boolean {
  const target = stopped[to];
  return target !== undefined && (target.kernel !== stopped[from]?.kernel || target.hasHarmedArrivals);
}

export function listBarredTargets(stopped: AvoidedTargets['stoppedKernels'], from: string): string[] {
  return Object.keys(stopped).filter((to) => to !== from && isBarred(stopped, from, to));
}

/** The same targets once the hypervisor has been rebooted, which is never into a stopped kernel. */
export function afterReboot(avoided: AvoidedTargets, name: string): AvoidedTargets {
  const { [name]: left, ...stoppedKernels } = avoided.stoppedKernels;
  return left === undefined ? avoided : { ...avoided, stoppedKernels };
}

/** Names the breakers that keep the guests of `from` off other hypervisors. */
export function noSafeTarget(
  stopped: AvoidedTargets['stoppedKernels'],
  from: string,
): Reason<'no-safe-target'> {
  const hypervisors = listBarredTargets(stopped, from);
  const breakers = [
    ...new Set(hypervisors.map((name) => stopped[name]!.breaker ?? kernelBreaker(stopped[name]!.kernel))),
  ];
  return { code: 'no-safe-target', facts: { breakers, hypervisors } };
}

export function formatHowToReset({ breakers }: ReasonFacts['no-safe-target']): string {
  const suspect = breakers.some(targetOfBreaker) ? 'hypervisor' : 'kernel';
  return `If the ${suspect} is not at fault, run: ${breakers.map(resetCommand).join(' && ')}`;
}
