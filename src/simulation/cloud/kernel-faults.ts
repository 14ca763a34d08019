/** What a bad kernel or QEMU does to the hypervisors that run it, and to their guests. */

import { isTestServerName } from '../../modules/openstack/fleet/test-servers.ts';
import type { KernelFault } from './faults.ts';
import { afflictGuest } from './guest-life.ts';
import { updatedQemuOf } from './hosts/packages.ts';
import type { SimulatedHypervisor, SimulatedServer } from './state.ts';
import type { World } from './world.ts';

/** Call it whenever a guest has begun to run on a hypervisor. Schedules the harm that the kernel there will do. */
export function exposeToKernel(world: World, server: SimulatedServer): void {
  const { id, domain } = server;
  if (!domain?.running) return;
  const ownFault = world.state.faults.guests?.[id];
  if (ownFault !== undefined) afflictGuest(world, server, ownFault);
  const hypervisor = world.hypervisor(domain.host);
  const { host, boot } = hypervisor;
  const fault = findFaultFor(world, hypervisor, server);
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
    case 'loses CPU feature':
    case 'guests cannot arrive':
    case 'builds fail':
    case undefined:
      return;
  }
}

/** A test server is idle and lives for a moment, so it shows only the faults of a start. The others need a real guest. */
export function findFaultFor(
  world: World,
  hypervisor: SimulatedHypervisor,
  { name, source }: SimulatedServer,
): KernelFault | undefined {
  const fault = findUpdateFault(world, hypervisor);
  if (fault?.isOnlyUefi && source?.properties['hw_firmware_type'] !== 'uefi') return undefined;
  const isOfStart = fault?.what === 'guests do not boot' || fault?.what === 'builds fail';
  return isOfStart || !isTestServerName(name) ? fault : undefined;
}

/** The fault of the kernel that the hypervisor is running, or else that of its QEMU. */
export function findUpdateFault({ state }: World, hypervisor: SimulatedHypervisor): KernelFault | undefined {
  const { kernels, qemus } = state.faults;
  const { name, boot } = hypervisor;
  return ifOnHost(kernels?.[boot.kernel], name) ?? ifOnHost(qemus?.[updatedQemuOf(hypervisor) ?? ''], name);
}

function ifOnHost(fault: KernelFault | undefined, hypervisor: string): KernelFault | undefined {
  return fault?.hosts?.includes(hypervisor) === false ? undefined : fault;
}

export function areTunnelsBroken(world: World, hypervisor: SimulatedHypervisor): boolean {
  if (world.state.faults.brokenTunnels?.includes(hypervisor.name)) return true;
  return findUpdateFault(world, hypervisor)?.what === 'tunnels break';
}

export function doesUpdateBarArrival(
  world: World,
  from: SimulatedHypervisor,
  to: SimulatedHypervisor,
): boolean {
  const fault = findUpdateFault(world, to);
  return fault?.what === 'guests cannot arrive' && fault !== findUpdateFault(world, from);
}

/** The drivers of the hypervisor that this kernel has. */
export function driversOf(world: World, { name, setup }: SimulatedHypervisor, kernel: string): string[] {
  const fault = ifOnHost(world.state.faults.kernels?.[kernel], name);
  const inTree = (setup?.drivers ?? []).filter(
    (driver) => fault?.what !== 'lacks driver' || fault.driver !== driver,
  );
  return setup?.vendorDriver?.kernels.includes(kernel) ? [...inTree, setup.vendorDriver.name] : inTree;
}
