/** Machines that join the site, installed from the image with which it began. */
import { sum } from '../../../../src/common/totals.ts';
import { drawUuid } from '../../../../src/simulation/cloud/random.ts';
import { capacityOf } from '../../../../src/simulation/cloud/scheduler.ts';
import type { Aggregate, SimulatedHypervisor } from '../../../../src/simulation/cloud/state.ts';
import type { World } from '../../../../src/simulation/cloud/world.ts';
import type { Archive } from './archive.ts';
import { FIRST_KERNEL, HOST_TYPES, kernelRelease } from './layout.ts';

interface Place {
  readonly world: World;
  readonly archive: Archive;
}

/** At a site with host types, it gets the type that has the least free memory. */
export function addHypervisor(site: Place): SimulatedHypervisor {
  const { world } = site;
  const host = install(site);
  const freeMb = ({ hosts }: Aggregate): number =>
    sum(
      hosts
        .filter((one) => one in world.state.hypervisors)
        .map((one) => capacityOf(world.hypervisor(one)).ramMb - world.used(one).ramMb),
    );
  const [type] = world.state.aggregates
    .filter(({ name }) => HOST_TYPES.includes(name))
    .toSorted((a, b) => freeMb(a) - freeMb(b));
  if (type !== undefined) Object.assign(type, { hosts: [...type.hosts, host.host] });
  site.world.addHypervisor(host);
  site.world.record({ what: 'service up', hypervisor: host.name, id: host.serviceId });
  return host;
}

export function addController(site: Place, name: string): SimulatedHypervisor {
  const machine = install(site, name);
  site.world.addController(machine);
  return machine;
}

function install({ world, archive }: Place, name?: string): SimulatedHypervisor {
  const { stock, cell, traits, setup } = Object.values(world.state.hypervisors)[0]!;
  const number = world.nextNumber();
  const kernel = kernelRelease(FIRST_KERNEL);
  const host: SimulatedHypervisor = {
    name: name ?? `hv${number}`,
    host: name ?? `hv${number}`,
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
  return host;
}
