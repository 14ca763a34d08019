/** The fleets of the benchmark `life`: two zones, three CPU generations, server groups and GPU nodes. */
import { draw } from '../../../src/common/random.ts';
import type {
  FleetFile,
  FleetHypervisor,
  FleetServer,
} from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { drawInt, pick } from '../../../src/simulation/cloud/random.ts';
import { fleetFile } from '../../support/fleet-file.ts';
import { FIRST_KERNEL, kernelRelease } from '../promises/site/layout.ts';
import { drawGroups, GENERATIONS } from './full-fleet.ts';

export interface FleetShape {
  readonly seed: number;
  readonly size: number;
  readonly percentFull: number;
}

export const PROJECTS = 32;
const SERVER_GIB = [8, 16, 32, 32, 64, 64];
/** A smaller fleet has one zone, so that each CPU generation still has several hypervisors there. */
const TWO_ZONES_FROM = 24;
export const KERNEL = { running: kernelRelease(FIRST_KERNEL), next: kernelRelease(FIRST_KERNEL) };
export const GPU = { movable: false, pinned: 'PCI device of class gpu', aggregate: 'gpu' };

/** A tenth of the hypervisors are GPU nodes, each with two servers. */
export function lifeFleet({ seed, size, percentFull }: FleetShape): FleetFile {
  const dice = { chance: seed };
  const ordinary = size - Math.ceil(size / 10);
  const hypervisors: Record<string, Partial<FleetHypervisor>> = {};
  const servers: Record<string, Partial<FleetServer>> = {};
  let count = 0;
  for (let i = 0; i < size; i += 1) {
    const isGpu = i >= ordinary;
    const { gib, cpu } = GENERATIONS[isGpu ? 0 : Math.floor((i * GENERATIONS.length) / ordinary)]!;
    const hypervisor = `${isGpu ? 'gpu' : 'hv'}${i}`;
    const az = `az${size < TWO_ZONES_FROM ? 1 : (i % 2) + 1}`;
    hypervisors[hypervisor] = {
      vcpus: gib / 2,
      ramMb: gib * 1024,
      reservedRamMb: 0,
      diskGb: 4000,
      az,
      rack: `rack-${az}-${Math.floor(i / 20)}`,
      cpu: cpu.map((feature) => `HW_CPU_X86_${feature}`),
      kernel: KERNEL,
      aggregates: isGpu ? ['gpu'] : [],
    };
    const share = Math.min(1, percentFull / 100 - 0.06 + 0.14 * draw(dice));
    for (const serverGib of isGpu ? [96, 96] : fill(dice, gib * share)) {
      const project = `p${drawInt(dice, PROJECTS)}`;
      const server = { hypervisor, az, project, vcpus: serverGib / 4, ramMb: serverGib * 1024, diskGb: 20 };
      servers[`vm-${count++}`] = isGpu ? { ...server, ...GPU } : server;
    }
  }
  return fleetFile({ isolatedAggregates: ['gpu'], hypervisors, servers, groups: drawGroups(dice, servers) });
}

function fill(dice: { chance: number }, gib: number): number[] {
  const [smallest, ...others] = SERVER_GIB.filter((size) => size <= gib);
  if (smallest === undefined) return [];
  const size = pick(dice, [smallest, ...others]);
  return [size, ...fill(dice, gib - size)];
}
