/** The CPU features of simulated hosts and guests. As by Nova's default, a guest gets those of the host on which it boots. */

import { CPU_TRAIT } from '../../modules/openstack/fleet/migration-compatibility.ts';
import { findUpdateFault } from './kernel-faults.ts';
import type { SimulatedHypervisor, SimulatedServer } from './state.ts';
import type { World } from './world.ts';

export function cpuOfHost({ traits, cpuInfo }: SimulatedHypervisor): string[] {
  return [...traits.filter((trait) => trait.startsWith(CPU_TRAIT)), ...(cpuInfo?.features ?? [])];
}

/** Undefined where Nova compares the two hosts, which is the stricter check. */
export function cpuOfGuest(world: World, { domain }: SimulatedServer): readonly string[] | undefined {
  if (!world.state.skipsCpuCheck || domain === null) return undefined;
  return world.state.customCpu ?? domain.cpu ?? cpuOfHost(world.hypervisor(domain.host));
}

export function hasCpu(host: SimulatedHypervisor, features: readonly string[] = []): boolean {
  return new Set(features).isSubsetOf(new Set(cpuOfHost(host)));
}

/** Nova shows the CPU of the earlier boot until the compute service has started. A feature returns if its update goes. */
export function reportCpu(world: World, host: SimulatedHypervisor): void {
  const fault = findUpdateFault(world, host);
  const lost = fault?.what === 'loses CPU feature' ? fault.feature : undefined;
  if (lost === undefined && host.wholeCpu === undefined) return;
  const { traits, cpuInfo } = (host.wholeCpu ??= { traits: host.traits, cpuInfo: host.cpuInfo });
  host.traits = traits.filter((trait) => trait !== lost);
  host.cpuInfo = cpuInfo && { ...cpuInfo, features: cpuInfo.features.filter((feature) => feature !== lost) };
}
