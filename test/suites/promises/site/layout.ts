/** What a seed decides about a site before anything happens: its machines, its servers and its choices. */
import { draw, type RandomState } from '../../../../src/common/random.ts';
import { type FleetFile, parseFleet } from '../../../../src/modules/openstack/fleet/fleet-file.ts';
import { drawInt, pick } from '../../../../src/simulation/cloud/random.ts';

export interface Layout {
  /** For the sizes of the servers, and for the simulated cloud. */
  readonly seed: number;
  readonly hypervisors: number;
  /** How many of the hypervisors have GPUs. */
  readonly gpuNodes: number;
  readonly percentFull: number;
  /** Nova's allocation ratio for memory. Default: 1. */
  readonly ramRatio?: number;
  /** The hypervisors without GPUs have two host types, and each flavour is tied to one of them. */
  readonly hasHostTypes?: boolean;
  /** How long the installation of a kernel takes. Default: no time. */
  readonly installationMs?: number;
  /** How long OpenStack takes to answer a run. Default: no time. */
  readonly apiMs?: number;
  /** What starts a guest again that has died. */
  readonly repairs: 'nothing' | 'guests resume' | 'Masakari';
  /** Operators follow their mails on every working day without a fault, instead of only at the end. */
  readonly hasAttentiveOperators: boolean;
  /** Absent if the site has exactly the configuration of `init`, the tutorial and the README. */
  readonly choices?: Choices;
}

type Rings = readonly unknown[];

export interface Choices {
  /** What happens to a server that cannot move: nothing, a question to its owner, or an announced restart. */
  readonly owners: 'not mailed' | 'asked' | 'restarted';
  readonly runsDaily: boolean;
  readonly limit: number;
  readonly install: 'needed' | 'all';
  readonly hasRings: boolean;
  /** Its rings, if it has any. Default: two hypervisors, and then all. */
  readonly rings?: Rings;
  readonly drainsInParallel: boolean;
  /** How many hypervisors it then drains at once. Default: 2. */
  readonly drainsAtOnce?: number;
  readonly defragments: boolean;
  readonly usesSnapshots: boolean;
  /** Its own command updates the hypervisors. Seeds do not draw it, because that command knows no holds and faults. */
  readonly hasOwnCommand?: boolean;
  readonly movesLockedServers: boolean;
  /** The first server of each hypervisor has the drain policy `stop`. */
  readonly hasStopPolicies: boolean;
  /** Nightshift runs on a server of this cloud. */
  readonly runsInTheCloud: boolean;
  /** Three controllers form a cluster, which `roll-services` patches. */
  readonly hasControllers?: boolean;
  /** The site has no `patchWithin`, so only required fixes have deadlines. */
  readonly lacksRule?: boolean;
  /** QEMU runs in a container. Operators deploy each new version to all hypervisors at once. */
  readonly usesContainers?: boolean;
}

export const PROJECTS = ['genomics', 'vision', 'climate', 'teaching'] as const;
export const CONTROLLERS = ['ctl1', 'ctl2', 'ctl3'];
export const HOST_TYPES = ['general', 'compute'];
export const FIRST_KERNEL = 50;

/** Each list begins with two hypervisors, on which the checks count. */
export const RINGS: readonly [Rings, ...Rings[]] = [
  [{ hypervisors: 2 }, 'all'],
  [{ hypervisors: 2 }, { hypervisors: 3 }, 'all'],
  [{ hypervisors: 2 }, { perKind: 2 }, 'all'],
  [{ hypervisors: 2 }, { perKind: 2 }, { hypervisors: 3 }, 'all'],
];

/** On a smaller site, no kernel is ever proven. */
const PROVING_HOSTS = 22;
const HOST_GIB = 256;
const SERVER_GIB = [16, 32, 32, 64, 64] as const;
export const GPU_SERVER = { movable: false, pinned: 'PCI device of class gpu', aggregate: 'gpu' };

export function drawLayout(dice: RandomState, seed: number): Layout {
  const chance = (probability: number): boolean => draw(dice) < probability;
  const isLarge = chance(0.05);
  const hypervisors = isLarge ? PROVING_HOSTS + drawInt(dice, 5) : 4 + drawInt(dice, 9);
  const cloud = {
    seed,
    hypervisors,
    gpuNodes: pick(dice, [0, 0, 1, 2]),
    // Each server takes time to play.
    percentFull: isLarge ? 25 : 50 + drawInt(dice, 51),
    ramRatio: pick(dice, [1, 1, 1.5]),
    hasHostTypes: hypervisors >= 6 && chance(0.3),
    repairs: pick<Layout['repairs']>(dice, ['nothing', 'guests resume', 'Masakari']),
    hasAttentiveOperators: chance(0.5),
  };
  if (chance(0.5)) return cloud;
  const choices: Choices = {
    owners: pick(dice, ['not mailed', 'asked', 'restarted', 'restarted']),
    runsDaily: chance(0.5),
    limit: pick(dice, [3, 5, 1000]),
    install: pick(dice, ['needed', 'needed', 'all'] as const),
    hasRings: chance(0.5),
    drainsInParallel: chance(0.3),
    defragments: chance(0.3),
    usesSnapshots: chance(0.25),
    movesLockedServers: chance(0.5),
    hasStopPolicies: chance(0.3),
    runsInTheCloud: chance(0.4),
    hasControllers: chance(0.4),
    lacksRule: chance(0.2),
    rings: pick(dice, RINGS),
    usesContainers: chance(0.3),
  };
  const isBusy = hypervisors >= 9 && seed % 3 === 2;
  if (!isBusy) return { ...cloud, choices };
  return {
    ...cloud,
    gpuNodes: 4,
    apiMs: 400,
    choices: { ...choices, drainsInParallel: true, drainsAtOnce: 4 },
  };
}

/** Debian 12's kernel with this ABI number, as `uname -r` prints it. */
export function kernelRelease(abi: number): string {
  return `6.1.0-${abi}-amd64`;
}

export function kernelAbi(release: string): number {
  return Number(release.split('-')[1]);
}

export function fleetOf(layout: Layout): FleetFile {
  const { seed, hypervisors, gpuNodes, percentFull, ramRatio, hasHostTypes, choices } = layout;
  const typeOf = (i: number): string[] => (hasHostTypes ? [HOST_TYPES[i % HOST_TYPES.length]!] : []);
  const dice = { chance: seed };
  const kernel = { running: kernelRelease(FIRST_KERNEL), next: kernelRelease(FIRST_KERNEL) };
  const hosts = Array.from({ length: hypervisors }, (_, i) => ({
    name: `hv${String(i + 1).padStart(2, '0')}`,
    vcpus: 128,
    ramMb: HOST_GIB * 1024,
    ramRatio,
    diskGb: 4000,
    kernel,
    aggregates: i >= hypervisors - gpuNodes ? ['gpu'] : typeOf(i),
  }));
  const servers = hosts.flatMap(({ name, aggregates }) => {
    const hasGpus = aggregates.includes('gpu');
    return (hasGpus ? [96, 96] : drawSizes(dice, (HOST_GIB * percentFull) / 100)).map((gib, i) => ({
      hypervisor: name,
      vcpus: gib / 4,
      ramMb: gib * 1024,
      diskGb: 20,
      project: pick(dice, PROJECTS),
      aggregate: aggregates[0],
      ...(hasGpus && GPU_SERVER),
      ...(i === 0 && choices?.hasStopPolicies && { drain: 'stop' }),
    }));
  });
  const named = servers.map((server, i) => ({ id: `vm-${101 + i}`, ...server }));
  const fleet = { format: 'fleet/1', name: 'site', hypervisors: hosts, servers: named };
  return parseFleet(JSON.stringify(fleet), 'the generated fleet');
}

function drawSizes(dice: RandomState, totalGib: number): number[] {
  const sizes: number[] = [];
  for (let left = totalGib; left >= SERVER_GIB[0]; left -= sizes.at(-1)!) {
    const fitting = SERVER_GIB.filter((gib) => gib <= left);
    sizes.push(fitting[drawInt(dice, fitting.length)]!);
  }
  return sizes;
}
