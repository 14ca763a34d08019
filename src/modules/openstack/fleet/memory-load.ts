/** How much of their physical memory hypervisors have allocated, for reports on what migrations have done to that. */

import { sum } from '../../../common/totals.ts';
import type { Hypervisor } from './cloud.ts';
import { memoryShareOf, physicalMbOf } from './resources.ts';

/** Journals store this. */
export type MemoryLoad = {
  readonly fullest: { readonly name: string; readonly percent: number };
  /** The hypervisors that exceed their physical memory. */
  readonly overfilled: readonly string[];
  /** The hypervisors that may overcommit memory do so even when taken together. */
  readonly isOvercommitted: boolean;
};

/** Undefined if no hypervisor has memory. */
export function measureLoad(hypervisors: readonly Hypervisor[]): MemoryLoad | undefined {
  const hosts = hypervisors.filter((host) => physicalMbOf(host) > 0);
  const [fullest] = hosts.toSorted((a, b) => memoryShareOf(b) - memoryShareOf(a));
  if (fullest === undefined) return undefined;
  const overcommitting = hosts.filter(({ physicalRamMb }) => physicalRamMb !== undefined);
  return {
    fullest: { name: fullest.name, percent: Math.round(100 * memoryShareOf(fullest)) },
    overfilled: hosts.filter((host) => memoryShareOf(host) > 1).map(({ name }) => name),
    isOvercommitted: sum(overcommitting.map((host) => host.used.ramMb - physicalMbOf(host))) > 0,
  };
}
