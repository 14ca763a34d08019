/** The CPU features of simulated hosts and guests. As by Nova's default, a guest gets those of the host on which it boots. */

import { CPU_TRAIT } from '../../modules/openstack/fleet/migration-compatibility.ts';
import type { SimulatedHypervisor, SimulatedServer } from './state.ts';
import type { World } from './world.ts';

export function cpuOfHost({ traits, cpuInfo }: SimulatedHypervisor): string[] {
  return [...traits.filter((trait) => trait.startsWith(CPU_TRAIT)), ...(cpuInfo?.features ?? [])];
}

/** Undefined where Nova compares the two hosts, which is the stricter check. */
export function cpuOfGuest(world: World, { domain }: SimulatedServer): readonly string[] | undefined {
  if (!world.state.skipsCpuCheck || domain === null) return undefined;
  return domain.cpu ?? cpuOfHost(world.hypervisor(domain.host));
}

export function hasCpu(host: SimulatedHypervisor, features: readonly string[] = []): boolean {
  return new Set(features).isSubsetOf(new Set(cpuOfHost(host)));
}
