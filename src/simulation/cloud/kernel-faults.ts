/** What a bad kernel does to the hypervisors that run it, and to their guests. */
import type { SimulatedHypervisor, SimulatedServer } from './state.ts';
import type { World } from './world.ts';

/** Call it whenever a guest has begun to run on a hypervisor. Schedules the harm that the kernel there will do. */
export function exposeToKernel(world: World, { id, domain }: SimulatedServer): void {
  if (!domain?.running) return;
  const { host, boot } = world.hypervisor(domain.host);
  const fault = world.state.faults.kernels?.[boot.kernel];
  if (fault === undefined || fault.what === 'lacks driver') return;
  if (fault.what === 'guests die') world.plan(fault.seconds * 1000, 'kernel kills guest', id, boot.id);
  else world.plan(fault.seconds * 1000, `kernel ${fault.what}`, host, boot.id);
}

/** The drivers of the hypervisor that this kernel has. */
export function driversOf({ state }: World, { setup }: SimulatedHypervisor, kernel: string): string[] {
  const fault = state.faults.kernels?.[kernel];
  const inTree = (setup?.drivers ?? []).filter(
    (name) => fault?.what !== 'lacks driver' || fault.driver !== name,
  );
  return setup?.vendorDriver?.kernels.includes(kernel) ? [...inTree, setup.vendorDriver.name] : inTree;
}
