/** What a bad kernel does to the hypervisors that run it, and to their guests. */

import type { KernelFault } from './faults.ts';
import { afflictGuest } from './guest-life.ts';
import type { SimulatedHypervisor, SimulatedServer } from './state.ts';
import type { World } from './world.ts';

/** Call it whenever a guest has begun to run on a hypervisor. Schedules the harm that the kernel there will do. */
export function exposeToKernel(world: World, server: SimulatedServer): void {
  const { id, domain } = server;
  if (!domain?.running) return;
  const ownFault = world.state.faults.guests?.[id];
  if (ownFault !== undefined) afflictGuest(world, server, ownFault);
  const { name, host, boot } = world.hypervisor(domain.host);
  const fault = findKernelFault(world, name, boot.kernel);
  switch (fault?.what) {
    case 'guests hang':
    case 'guests lose port':
    case 'guests do not boot':
      return afflictGuest(world, server, fault);
    case 'guests die':
      return world.plan(fault.seconds * 1000, 'kernel kills guest', id, boot.id);
    case 'host freezes':
    case 'host reboots':
      return world.plan(fault.seconds * 1000, `kernel ${fault.what}`, host, boot.id);
    case 'lacks driver':
    case 'tunnels break':
    case undefined:
      return;
  }
}

function findKernelFault({ state }: World, hypervisor: string, kernel: string): KernelFault | undefined {
  const fault = state.faults.kernels?.[kernel];
  return fault?.hosts?.includes(hypervisor) === false ? undefined : fault;
}

export function areTunnelsBroken(world: World, { name, boot }: SimulatedHypervisor): boolean {
  if (world.state.faults.brokenTunnels?.includes(name)) return true;
  return findKernelFault(world, name, boot.kernel)?.what === 'tunnels break';
}

/** The drivers of the hypervisor that this kernel has. */
export function driversOf(world: World, { name, setup }: SimulatedHypervisor, kernel: string): string[] {
  const fault = findKernelFault(world, name, kernel);
  const inTree = (setup?.drivers ?? []).filter(
    (driver) => fault?.what !== 'lacks driver' || fault.driver !== driver,
  );
  return setup?.vendorDriver?.kernels.includes(kernel) ? [...inTree, setup.vendorDriver.name] : inTree;
}
