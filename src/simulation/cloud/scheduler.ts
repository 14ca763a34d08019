/** Simplified Nova scheduler: chooses the host for a server. */
import { sum } from '../../common/totals.ts';
import { dedicated } from '../../modules/openstack/fleet/resources.ts';
import { isUp } from './power.ts';
import type { Allocation, Group, SimulatedFlavor, SimulatedHypervisor, SimulatedServer } from './state.ts';
import type { World } from './world.ts';

export type Sizes = Omit<Allocation, 'host'>;

const RESOURCES = ['vcpus', 'pcpus', 'ramMb', 'diskGb'] as const;

/** This extra spec only shows a host type. The flavor's `aggregate` enforces it, so a site without Nova's filter lacks that. */
export const HOST_TYPE_SPEC = 'aggregate_instance_extra_specs:hosttype';

export function sizesOf({ vcpus, ramMb, diskGb, cpus }: SimulatedFlavor): Sizes {
  return { vcpus, ramMb, diskGb, ...cpus };
}

/** Whether the flavor requests a PCI device, which prevents live migration. */
export function hasDevice({ extraSpecs }: SimulatedFlavor): boolean {
  return extraSpecs['pci_passthrough:alias'] !== undefined;
}

/** The encryption feature, requested by flavor or image, for which Nova refuses live migration. */
export function encryptionOf(
  { extraSpecs }: SimulatedFlavor,
  { source }: SimulatedServer,
): 'vTPM' | 'SEV' | undefined {
  const requested = (name: string) => extraSpecs[`hw:${name}`] ?? source?.properties[`hw_${name}`];
  if (requested('mem_encryption')?.toLowerCase() === 'true') return 'SEV';
  return requested('tpm_version') === undefined ? undefined : 'vTPM';
}

/** Placement's floor((total - reserved) × allocation ratio). */
export function capacityOf({ stock }: Pick<SimulatedHypervisor, 'stock'>): Sizes {
  const { vcpus, ramMb, diskGb, cpuRatio, ramRatio = 1, diskRatio = 1 } = stock;
  const { reservedVcpus = 0, reservedRamMb, reservedDiskGb = 0 } = stock;
  return {
    vcpus: Math.floor((vcpus - reservedVcpus) * cpuRatio),
    ...dedicated(stock.pcpus),
    ramMb: Math.floor((ramMb - reservedRamMb) * ramRatio),
    diskGb: Math.floor((diskGb - reservedDiskGb) * diskRatio),
  };
}

/**
 * Before 2025.2, Placement refuses to write an allocation of a resource whose usage exceeds its capacity. Nova starts
 * every migration by rewriting the server's allocation on the source, so the server cannot leave.
 */
export function isClaimRefused(world: World, { id }: SimulatedServer): boolean {
  const allocation = world.state.allocations[id];
  if (allocation === undefined) return false;
  const capacity = capacityOf(world.hypervisor(allocation.host));
  const used = world.used(allocation.host);
  return RESOURCES.some((what) => (allocation[what] ?? 0) > 0 && (used[what] ?? 0) > (capacity[what] ?? 0));
}

/**
 * The service host with the most free memory that accepts the server, or only `wanted` if given. A member of a soft group
 * gets the host with the highest weight. Undefined corresponds to Nova's "No valid host was found".
 */
export function chooseHost(
  world: World,
  server: SimulatedServer,
  { wanted, except }: { readonly wanted: string | null; readonly except?: ReadonlySet<string> },
): string | undefined {
  const asked = wanted === null ? Object.values(world.state.hypervisors) : [world.hypervisor(wanted)];
  const group = world.findGroup(server.group);
  if (group?.policy.startsWith('soft-')) {
    const admitting = asked.filter((one) => !except?.has(one.host) && admits(world, one, server));
    return chooseByWeight(world, admitting, group);
  }
  let best: { readonly host: string; readonly freeMb: number } | undefined;
  for (const hypervisor of asked) {
    const { host } = hypervisor;
    const freeMb = capacityOf(hypervisor).ramMb - world.used(host).ramMb;
    if (except?.has(host) || (best !== undefined && freeMb <= best.freeMb)) continue;
    if (admits(world, hypervisor, server)) best = { host, freeMb };
  }
  return best?.host;
}

/**
 * Nova scales the values of each weigher to between 0 and 1, and adds them up. A soft group thus counts as much as each of
 * free memory, CPUs and disk, and those three together can outweigh it.
 */
function chooseByWeight(
  world: World,
  hypervisors: readonly SimulatedHypervisor[],
  group: Group,
): string | undefined {
  const free = (what: 'ramMb' | 'vcpus' | 'diskGb'): number[] =>
    hypervisors.map((one) => capacityOf(one)[what] - world.used(one.host)[what]);
  const members = world.membersOf(group.id);
  const sign = group.policy === 'soft-affinity' ? 1 : -1;
  const byGroup = hypervisors.map(({ host }) => sign * members.filter((one) => one.host === host).length);
  const weighers = [
    scale(free('ramMb'), 0),
    scale(free('vcpus'), 0),
    scale(free('diskGb'), 0),
    scale(byGroup, Math.min(...byGroup)),
  ];
  const weights = hypervisors.map((_, i) => sum(weighers.map((values) => values[i]!)));
  return hypervisors[weights.indexOf(Math.max(...weights))]?.host;
}

function scale(values: readonly number[], least: number): number[] {
  const range = Math.max(...values) - least;
  return values.map((value) => (range > 0 ? Math.max(0, value - least) / range : 0));
}

function admits(world: World, hypervisor: SimulatedHypervisor, server: SimulatedServer): boolean {
  const { host, disabled, cell } = hypervisor;
  if (disabled || !isUp(world, hypervisor) || host === server.host) return false;
  if (server.host !== null && cell !== world.cellOf(server)) return false;
  if (server.zone !== undefined && world.zoneOf(host) !== server.zone) return false;
  const flavor = world.flavorOf(server);
  return (
    fits(world, hypervisor, flavor) &&
    hasTraits(hypervisor, flavor) &&
    aggregatesAdmit(world, host, flavor) &&
    reservationsAdmit(world, host, server) &&
    hasFreeDevice(world, hypervisor, flavor) &&
    groupAdmits(world, host, server)
  );
}

function fits(world: World, hypervisor: SimulatedHypervisor, flavor: SimulatedFlavor): boolean {
  const capacity = capacityOf(hypervisor);
  const used = world.used(hypervisor.host);
  const size = sizesOf(flavor);
  return RESOURCES.every((what) => {
    const wanted = size[what] ?? 0;
    // Overcommitment does not raise `max_unit`: no single server may be larger than the machine.
    return wanted <= (hypervisor.stock[what] ?? 0) && (used[what] ?? 0) + wanted <= (capacity[what] ?? 0);
  });
}

function hasTraits({ traits }: SimulatedHypervisor, { extraSpecs }: SimulatedFlavor): boolean {
  return Object.entries(extraSpecs).every(
    ([key, value]) => !key.startsWith('trait:') || traits.includes(key.slice(6)) === (value === 'required'),
  );
}

/** The host is in the required aggregate, and in no other isolated one. */
function aggregatesAdmit(world: World, host: string, { aggregate }: SimulatedFlavor): boolean {
  const isolated = world.isolatedOf(host);
  if (aggregate === undefined) return isolated.length === 0;
  return isolated.every((name) => name === aggregate) && world.isIn(host, aggregate);
}

function reservationsAdmit({ state }: World, host: string, { projectId }: SimulatedServer): boolean {
  const reservations = state.aggregates.filter(
    ({ reservedFor, hosts }) => reservedFor && hosts.includes(host),
  );
  return reservations.length === 0 || reservations.some(({ reservedFor }) => reservedFor === projectId);
}

function hasFreeDevice(world: World, { host, stock }: SimulatedHypervisor, flavor: SimulatedFlavor): boolean {
  if (!hasDevice(flavor)) return true;
  if (stock.gpus === 0) return false;
  const booked = world.bookings(host).map(([consumer]) => world.server(consumer));
  const taken = booked.filter((server) => server !== undefined && hasDevice(world.flavorOf(server)));
  return taken.length < stock.gpus;
}

/**
 * Checks hard policies only. A migrating member counts on both hosts. With affinity, only the hosts of the members
 * pass, and the server itself is one of them: even the only member of a group cannot move.
 */
function groupAdmits(world: World, host: string, server: SimulatedServer): boolean {
  const group = world.findGroup(server.group);
  if (group === undefined || group.policy.startsWith('soft-')) return true;
  const placed = world.membersOf(group.id).filter((member) => member.host !== null);
  const isThere = (other: SimulatedServer) =>
    other.host === host || world.state.allocations[other.id]?.host === host;
  if (group.policy === 'affinity')
    return placed.length === 0 || placed.some((member) => member.host === host);
  return placed.filter((other) => other.id !== server.id && isThere(other)).length < (group.maxPerHost ?? 1);
}
