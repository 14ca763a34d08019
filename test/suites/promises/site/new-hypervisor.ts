/** A hypervisor that joins the cloud, installed from the image with which the site began. */
import { drawUuid } from '../../../../src/simulation/cloud/random.ts';
import type { SimulatedHypervisor } from '../../../../src/simulation/cloud/state.ts';
import { FIRST_KERNEL, kernelRelease } from './layout.ts';
import type { Site } from './site.ts';

export function addHypervisor({ world, hosts, archive }: Site): SimulatedHypervisor {
  const { stock, cell, traits, setup } = hosts()[0]!;
  const number = world.nextNumber();
  const kernel = kernelRelease(FIRST_KERNEL);
  const host: SimulatedHypervisor = {
    name: `hv${number}`,
    host: `hv${number}`,
    id: drawUuid(world.state),
    serviceId: drawUuid(world.state),
    number,
    cell,
    stock,
    traits,
    setup,
    disabled: false,
    disabledReason: null,
    forcedDown: false,
    changedAt: world.now,
    agent: { since: world.now, heardAt: world.now },
    power: 'on',
    boot: { id: drawUuid(world.state), at: world.now, kernel },
    boots: 0,
    kernels: [kernel],
  };
  archive.serve(host);
  world.addHypervisor(host);
  world.record({ what: 'service up', hypervisor: host.name, id: host.serviceId });
  return host;
}
