/** A fleet that is hard to patch: nearly full, with three CPU generations, server groups and GPU nodes. */

import { draw } from '../../../src/common/random.ts';
import type {
  FleetFile,
  FleetHypervisor,
  FleetServer,
} from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { drawLifeMs } from '../../../src/simulation/cloud/lifetimes.ts';
import { drawInt, pick } from '../../../src/simulation/cloud/random.ts';
import { FIRST_DAY } from '../../support/campaigns/patch-site.ts';
import { fleetFile } from '../../support/fleet-file.ts';

export const GENERATIONS = [
  { gib: 256, cpu: ['AVX2'] },
  { gib: 384, cpu: ['AVX2', 'AVX512F'] },
  { gib: 512, cpu: ['AVX2', 'AVX512F', 'AVX512VNNI'] },
];
const RACK_SIZE = 20;

/**
 * Two zones, and memory that is about 85 % full. A tenth of the hypervisors are GPU nodes, named `gpu…`. A tenth of the
 * servers are in anti-affinity groups, and 2 % are busy.
 */
export function fullFleet({ seed, size }: { readonly seed: number; readonly size: number }): FleetFile {
  const dice = { chance: seed };
  const ordinary = size - Math.ceil(size / 10);
  const hypervisors: Record<string, Partial<FleetHypervisor>> = {};
  const servers: Record<string, Partial<FleetServer>> = {};
  let count = 0;
  const addServer = (hypervisor: string, gib: number, more: Partial<FleetServer>): void => {
    const project = `p${drawInt(dice, 60)}`;
    servers[`s${count++}`] = { hypervisor, vcpus: gib / 4, ramMb: gib * 1024, diskGb: 20, project, ...more };
  };
  for (let i = 0; i < size; i += 1) {
    const isGpu = i >= ordinary;
    const { gib, cpu } = GENERATIONS[isGpu ? 2 : Math.floor((i * 3) / ordinary)]!;
    const [name, rack] = [`${isGpu ? 'gpu' : 'hv'}${i}`, Math.floor(i / RACK_SIZE)];
    hypervisors[name] = {
      vcpus: gib / 4,
      ramMb: gib * 1024,
      reservedRamMb: 0,
      diskGb: 4000,
      az: `az${(rack % 2) + 1}`,
      rack: `rack-${rack}`,
      cpu: cpu.map((feature) => `HW_CPU_X86_${feature}`),
      aggregates: isGpu ? ['gpu'] : [],
    };
    for (let gpus = isGpu ? pick(dice, [2, 3, 4, 4]) : 0; gpus > 0; gpus -= 1) {
      const createdAt = new Date(FIRST_DAY - drawLifeMs(dice, { medianDays: 7, spread: 1.2 })).toISOString();
      addServer(name, 64, { movable: false, pinned: 'PCI device of class gpu', aggregate: 'gpu', createdAt });
    }
    for (let left = isGpu ? 0 : gib * (0.79 + 0.14 * draw(dice)); left >= 8;) {
      const fitting = [16, 16, 32, 32, 64, 64].filter((one) => one <= left);
      const serverGib = pick(dice, [8, ...fitting]);
      addServer(name, serverGib, draw(dice) < 0.02 ? { dirtyRatio: 0.5 + 0.4 * draw(dice) } : {});
      left -= serverGib;
    }
  }
  const groups = drawGroups(dice, servers);
  const takenAt = new Date(FIRST_DAY).toISOString();
  return fleetFile({
    name: `full-${size}-${seed}`,
    takenAt,
    isolatedAggregates: ['gpu'],
    hypervisors,
    servers,
    groups,
  });
}

/** Puts a tenth of the servers that can move into anti-affinity groups. */
export function drawGroups(
  dice: { chance: number },
  servers: Readonly<Record<string, Partial<FleetServer>>>,
) {
  const free = Object.keys(servers).filter((id) => servers[id]!.pinned === undefined);
  return Array.from({ length: Math.floor(free.length / 30) }, (_, i) => {
    const drawn = [0, 1, 2].map(() => free.splice(drawInt(dice, free.length), 1)[0]!);
    const members = [...new Map(drawn.map((id) => [servers[id]!.hypervisor, id])).values()];
    return { id: `g${i}`, policy: 'anti-affinity' as const, maxPerHost: 1, members };
  });
}
