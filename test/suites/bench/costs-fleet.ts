/** The fleet of the reference site: four host types, each with flavours of its own, and guests for 75 % of the memory. */

import { draw, type RandomState } from '../../../src/common/random.ts';
import type {
  FleetFile,
  FleetHypervisor,
  FleetServer,
} from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { drawInt, pick } from '../../../src/simulation/cloud/random.ts';
import type { World } from '../../../src/simulation/cloud/world.ts';
import { fleetFile } from '../../support/fleet-file.ts';
import { drawGroups } from './full-fleet.ts';
import { GPU, KERNEL, PROJECTS } from './life-fleet.ts';

/** Nova has no trait for what Rome adds to Naples. */
const NAPLES = { cpu: ['HW_CPU_X86_AVX2'], cpuInfo: { vendor: 'AMD', model: 'EPYC', features: ['avx2'] } };
const ROME = {
  ...NAPLES,
  cpuInfo: { vendor: 'AMD', model: 'EPYC-Rome', features: ['avx2', 'clwb', 'rdpid'] },
};
const ICELAKE = {
  cpu: ['HW_CPU_X86_AVX2', 'HW_CPU_X86_AVX512F'],
  cpuInfo: { vendor: 'Intel', model: 'Icelake-Server', features: ['avx2', 'avx512f', 'clwb', 'rdpid'] },
};
/** The share of all hypervisors that are reserved for one project. They are the last of their type. */
const RESERVED = { aggregate: 'reserved', type: 'shared', share: 0.03, project: 'lab' };
/** `upTo`: the share of the hypervisors that have this type or an earlier one. */
const HOST_TYPES = [
  { type: 'general', upTo: 0.4, gib: 384, ramRatio: 1, cpus: [NAPLES, ROME] },
  { type: 'shared', upTo: 0.7, gib: 256, ramRatio: 1.5, cpus: [NAPLES] },
  { type: 'highmem', upTo: 0.9, gib: 768, ramRatio: 1, cpus: [ICELAKE] },
  { type: 'gpu', upTo: 1, gib: 512, ramRatio: 1, cpus: [ICELAKE] },
];
/** Sizes are counted in the smallest flavour, of which a host holds this many. */
const WHOLE_HOST = 32;
const PERCENT_OF_SERVERS = new Map([
  [1, 30],
  [2, 28],
  [4, 22],
  [8, 13],
  [16, 5],
  [WHOLE_HOST, 2],
]);
const HUNDRED_SIZES = [...PERCENT_OF_SERVERS].flatMap(([size, percent]) => Array<number>(percent).fill(size));
const GPU_SIZE = WHOLE_HOST / 4;
const HOSTS_IN_A_RACK = 20;

export const PERCENT_FULL = 75;
/** One of each type. */
export const FEWEST_HYPERVISORS = HOST_TYPES.length;

export function referenceFleet({ seed, size }: { readonly seed: number; readonly size: number }): FleetFile {
  const dice = { chance: seed };
  const hypervisors: Record<string, Partial<FleetHypervisor>> = {};
  const servers: Record<string, Partial<FleetServer>> = {};
  let [hostCount, serverCount] = [0, 0];
  for (const { type, upTo, gib, ramRatio, cpus } of HOST_TYPES) {
    const hosts = Array.from({ length: Math.floor(size * upTo) - hostCount }, (_, i) => ({
      name: `${type}${String(i + 1).padStart(2, '0')}`,
      used: 0,
    }));
    const reservedCount = type === RESERVED.type ? Math.floor(size * RESERVED.share) : 0;
    const reserved = new Set(hosts.slice(hosts.length - reservedCount).map(({ name }) => name));
    for (const [i, { name }] of hosts.entries())
      hypervisors[name] = {
        vcpus: gib / 4,
        ramMb: gib * 1024,
        ramRatio,
        reservedRamMb: 0,
        diskGb: 4000,
        rack: `rack-${Math.floor(hostCount++ / HOSTS_IN_A_RACK)}`,
        ...cpus[Math.floor((i * cpus.length) / hosts.length)]!,
        kernel: KERNEL,
        aggregates: reserved.has(name) ? [type, RESERVED.aggregate] : [type],
      };
    const total = (hosts.length * WHOLE_HOST * PERCENT_FULL) / 100;
    const sizes = type === 'gpu' ? Array<number>(total / GPU_SIZE).fill(GPU_SIZE) : drawSizes(dice, total);
    // Like Nova's scheduler, each goes to the emptiest host. The largest come first, so that all of them fit.
    for (const serverSize of sizes.toSorted((a, b) => b - a)) {
      const least = Math.min(...hosts.map(({ used }) => used));
      const emptiest = hosts.filter(({ used }) => used === least);
      const host = emptiest[drawInt(dice, emptiest.length)]!;
      host.used += serverSize;
      const serverGib = (gib * serverSize) / WHOLE_HOST;
      servers[`vm-${serverCount++}`] = {
        hypervisor: host.name,
        aggregate: type,
        project: reserved.has(host.name) ? RESERVED.project : `p${drawInt(dice, PROJECTS)}`,
        vcpus: serverGib / 4,
        ramMb: serverGib * 1024,
        diskGb: 20,
        ...(type === 'gpu' && GPU),
      };
    }
  }
  const hard = drawGroups(dice, servers);
  const soft = drawSoftGroups(dice, servers, new Set(hard.flatMap(({ members }) => members)));
  return fleetFile({ name: 'reference', hypervisors, servers, groups: [...hard, ...soft] });
}

/**
 * Puts a tenth of the servers into soft anti-affinity groups of three. The members of a group have the same host type, so
 * that they can meet, and begin on different hosts.
 */
function drawSoftGroups(
  dice: RandomState,
  servers: Readonly<Record<string, Partial<FleetServer>>>,
  taken: ReadonlySet<string>,
): FleetFile['groups'] {
  const all = Object.entries(servers).map(([id, server]) => ({ ...server, id, turn: draw(dice) }));
  const free = all.filter(({ id, pinned }) => pinned === undefined && !taken.has(id));
  const unfinished: (typeof all)[] = [];
  const finished: (typeof all)[] = [];
  for (const server of free.toSorted((a, b) => a.turn - b.turn)) {
    const suits = (members: typeof all): boolean =>
      members.every(
        ({ aggregate, hypervisor }) => aggregate === server.aggregate && hypervisor !== server.hypervisor,
      );
    const index = unfinished.findIndex(suits);
    const members = [...(index < 0 ? [] : unfinished.splice(index, 1).flat()), server];
    (members.length === 3 ? finished : unfinished).push(members);
  }
  return finished.slice(0, Math.round(all.length / 30)).map((members, i) => ({
    id: `soft${i}`,
    policy: 'soft-anti-affinity',
    maxPerHost: 1,
    members: members.map(({ id }) => id),
  }));
}

/** Adds what a fleet file does not hold: Nova compares no CPUs, as with Kolla's settings, and enforces the reservation. */
export function configureNova({ state }: World): void {
  state.skipsCpuCheck = true;
  const aggregate = state.aggregates.find(({ name }) => name === RESERVED.aggregate);
  if (aggregate !== undefined)
    aggregate.reservedFor = state.projects.find(({ name }) => name === RESERVED.project)!.id;
}

/** The first servers are one of each flavour, so that a small fleet has the largest too. */
function drawSizes(dice: RandomState, total: number): number[] {
  const oneOfEach = [...PERCENT_OF_SERVERS.keys()];
  const sizes: number[] = [];
  for (let left = total; left > 0;) {
    const size = oneOfEach.shift() ?? pick(dice, [HUNDRED_SIZES[0]!, ...HUNDRED_SIZES.slice(1)]);
    if (size > left) continue;
    sizes.push(size);
    left -= size;
  }
  return sizes;
}
