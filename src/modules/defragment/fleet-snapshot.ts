/** Converts a live fleet to the fleet file format, including what the site and the owners of servers allow. */

import { sum } from '../../common/totals.ts';
import { DIRECT_PORT } from '../hypervisors/names/server-cause.ts';
import { describeServerCause } from '../hypervisors/obstacles/servers/describe-server-cause.ts';
import {
  type DrainPolicy,
  decideDrain,
  losesNetworkWhileMoving,
} from '../hypervisors/obstacles/servers/drain-policy.ts';
import type { Fleet, Hypervisor, Resources, Server, ServerGroup } from '../openstack/fleet/cloud.ts';
import type { FleetFile, FleetGroup, FleetHypervisor, FleetServer } from '../openstack/fleet/fleet-file.ts';
import { STAYS_BY_PREFERENCE } from '../openstack/fleet/fleet-file.ts';
import { hardwareOf } from '../openstack/fleet/host-kinds.ts';
import { type HostType, hostTypeOf, listHostTypes } from '../openstack/fleet/host-types.ts';
import {
  CPU_TRAIT,
  formatQemu,
  type MigrationRules,
  requiredZone,
} from '../openstack/fleet/migration-compatibility.ts';
import { minus, NOTHING, PCPU, physicalMbOf, plus } from '../openstack/fleet/resources.ts';

/** What the cloud's APIs do not tell. */
export interface SnapshotRules {
  readonly reach: MigrationRules;
  readonly policy: DrainPolicy;
  /** Aggregates that accept only servers that request them. */
  readonly isolatedAggregates: readonly string[];
  /** Aggregates and traits with one of these prefixes name a rack. */
  readonly rackPrefixes: readonly string[];
  /** Throughput of live migration, for memory and disk. */
  readonly mbPerSecond: number;
  /** Why a hypervisor and its servers must not be touched; undefined when they may be. */
  readonly whyLeft?: (hypervisor: Hypervisor) => string | undefined;
  /** Time of each server's latest move, by id, ISO 8601 in UTC. */
  readonly lastMoved?: Readonly<Record<string, string>>;
  /** Why servers that could be moved must stay, by id. */
  readonly stay?: Readonly<Record<string, string>>;
}

interface Conversion extends SnapshotRules {
  readonly extraOf: (amounts: Resources) => readonly number[];
  /** The QEMU versions of the cloud, except the oldest. */
  readonly newerQemus: readonly number[];
  /** The file shows each as an aggregate that its servers require. */
  readonly hostTypes: readonly HostType[];
}

export interface Snapshot {
  readonly fleet: FleetFile;
  /** Servers missing from the file, because they are not on any known hypervisor. */
  readonly leftOut: readonly { readonly server: string; readonly why: string }[];
}

/**
 * The fleet as it is now. Capacity is what Placement allows to be allocated, so all ratios are 1. Allocations beyond
 * the listed servers, such as those of migrations, count as reserved. Traits and NUMA cells that flavors demand are
 * not included; the scheduler checks them. Dedicated CPUs, if the cloud has any, are the extra resource `PCPU`.
 */
export function snapshotOf(fleet: Fleet, name: string, rules: SnapshotRules): Snapshot {
  const hypervisorsByName = new Map(fleet.hypervisors.map((hypervisor) => [hypervisor.name, hypervisor]));
  const placedServers = fleet.servers.filter(({ hypervisor }) => hypervisorsByName.has(hypervisor));
  const serversOn = Map.groupBy(placedServers, ({ hypervisor }) => hypervisor);
  const placedIds = new Set(placedServers.map(({ id }) => id));
  const hasPcpus =
    fleet.hypervisors.some(({ capacity }) => capacity.pcpus) || placedServers.some(({ size }) => size.pcpus);
  const qemus = new Set(fleet.hypervisors.flatMap(({ version }) => version ?? []));
  const types = fleet.hypervisors.flatMap((host) => listHostTypes(serversOn.get(host.name) ?? [], host));
  const conversion: Conversion = {
    ...rules,
    hostTypes: [...new Map(types.map((type) => [type.name, type])).values()],
    newerQemus: [...qemus].toSorted((a, b) => a - b).slice(1),
    extraOf: ({ pcpus = 0 }) => (hasPcpus ? [pcpus] : []),
  };
  return {
    fleet: {
      format: 'fleet/1',
      name,
      takenAt: fleet.takenAt,
      extraResources: hasPcpus ? [PCPU] : [],
      isolatedAggregates: rules.isolatedAggregates,
      migrationGbps: (rules.mbPerSecond * 8) / 1000,
      hypervisors: fleet.hypervisors.map((host) =>
        asHypervisor(host, serversOn.get(host.name) ?? [], conversion),
      ),
      servers: placedServers.map((server) =>
        asServer(server, hypervisorsByName.get(server.hypervisor)!, conversion),
      ),
      groups: fleet.groups.map((group) => asGroup(group, placedIds)),
    },
    leftOut: fleet.servers
      .filter(({ id }) => !placedIds.has(id))
      .map((server) => ({ server: server.id, why: whyLeftOut(server) })),
  };
}

/**
 * The same fleet as a drain sees it: servers that do not run still occupy resources, but do not keep a hypervisor
 * from being empty. Members of a hard group stay in the list, because the rule for the other members needs them.
 */
export function withoutResting(fleet: FleetFile): FleetFile {
  const hardGroupMembers = new Set(
    fleet.groups.filter(({ policy }) => !policy.startsWith('soft-')).flatMap(({ members }) => members),
  );
  const isResting = ({ id, status }: FleetServer): boolean =>
    !hardGroupMembers.has(id) && decideDrain({ status, locked: false }).does === 'stays';
  const restingByHost = Map.groupBy(fleet.servers.filter(isResting), ({ hypervisor }) => hypervisor);
  const remainingIds = new Set(fleet.servers.filter((server) => !isResting(server)).map(({ id }) => id));
  return {
    ...fleet,
    hypervisors: fleet.hypervisors.map((host) =>
      (restingByHost.get(host.name) ?? []).reduce(withReserved, host),
    ),
    servers: fleet.servers.filter(({ id }) => remainingIds.has(id)),
    groups: fleet.groups.map((group) => ({
      ...group,
      members: group.members.filter((id) => remainingIds.has(id)),
    })),
  };
}

/**
 * The same fleet, in which servers move only between equal CPUs. A server cannot return from a newer CPU, so it would
 * permanently take up room that is needed to drain the newer hypervisors. A target must have all features of the source,
 * so an invented feature that states their number rules out every target that has more.
 */
export function withinCpuGenerations(fleet: FleetFile): FleetFile {
  const hypervisors = fleet.hypervisors.map((host) =>
    host.cpu.length === 0 ? host : { ...host, cpu: [...host.cpu, `exactly ${host.cpu.length} features`] },
  );
  return { ...fleet, hypervisors };
}

/**
 * The same fleet, in which no hypervisor gets more members of a soft anti-affinity group than the fullest has today, or
 * than `atMost`. Such a group gives way to a drain, which has to happen. An empty hypervisor is not worth that.
 * A group that exceeds `atMost` already is also listed as the soft one that it is, because it violates nothing.
 */
export function withSoftGroupsApart(fleet: FleetFile, atMost = Infinity): FleetFile {
  const hostOf = new Map(fleet.servers.map(({ id, hypervisor }) => [id, hypervisor]));
  const groups = fleet.groups.flatMap((group): FleetGroup | FleetGroup[] => {
    if (group.policy !== 'soft-anti-affinity') return group;
    const onHosts = [...Map.groupBy(group.members, (id) => hostOf.get(id)).values()];
    const fullest = Math.max(1, ...onHosts.map(({ length }) => length));
    const limited: FleetGroup = { ...group, policy: 'anti-affinity', maxPerHost: Math.min(fullest, atMost) };
    return fullest > atMost ? [limited, group] : limited;
  });
  return { ...fleet, groups };
}

/** Like `withinCpuGenerations`, for the models and features of `hosts` that no trait shows. */
export function withinCpuModels(fleet: FleetFile, hosts: readonly Hypervisor[]): FleetFile {
  const cpus = [...new Set(hosts.flatMap(({ cpuInfo }) => cpuInfo ?? []))];
  const isCommon = (feature: string): boolean => cpus.every(({ features }) => features.includes(feature));
  const rareFeatures = new Map(
    cpus.map((cpu) => [cpu, cpu.features.filter((feature) => !isCommon(feature))]),
  );
  const needs = new Map(
    hosts.map((host) => [
      host.name,
      host.cpuInfo && [`model ${hardwareOf(host).model}`, ...rareFeatures.get(host.cpuInfo)!],
    ]),
  );
  const hypervisors = fleet.hypervisors.map((host) => ({
    ...host,
    cpu: [...host.cpu, ...(needs.get(host.name) ?? [])],
  }));
  return { ...fleet, hypervisors };
}

/** The same fleet, in which no hypervisor has room beyond its physical memory. One that exceeds it keeps what it has. */
export function withinPhysicalMemory(fleet: Fleet): Fleet {
  const hypervisors = fleet.hypervisors.map((host) => {
    const { capacity, used } = host;
    const ramMb = Math.min(capacity.ramMb, Math.max(physicalMbOf(host), used.ramMb));
    return { ...host, capacity: { ...capacity, ramMb } };
  });
  return { ...fleet, hypervisors };
}

/** Like `withinPhysicalMemory`, for a file that states allocation ratios. */
export function withoutOvercommit(fleet: FleetFile): FleetFile {
  const serversOn = Map.groupBy(fleet.servers, ({ hypervisor }) => hypervisor);
  const hypervisors = fleet.hypervisors.map((host) => {
    const { name, ramMb, ramRatio, reservedRamMb, unlisted } = host;
    if (ramRatio <= 1) return host;
    const usedMb = sum((serversOn.get(name) ?? []).map((server) => server.ramMb));
    const physicalMb = ramMb - Math.max(reservedRamMb, unlisted?.ramMb ?? 0);
    const limitMb = Math.min(Math.floor((ramMb - reservedRamMb) * ramRatio), Math.max(physicalMb, usedMb));
    return { ...host, ramMb: reservedRamMb + limitMb, ramRatio: 1 };
  });
  return { ...fleet, hypervisors };
}

const NO_ARRIVALS = 'closed to the moves of this plan';

/**
 * The same fleet, in which these hypervisors have no free memory. They can still be emptied. An invented isolated
 * aggregate keeps servers from taking the place of one that leaves.
 */
export function withoutRoomOn(fleet: FleetFile, names: readonly string[]): FleetFile {
  const serversOn = Map.groupBy(fleet.servers, ({ hypervisor }) => hypervisor);
  const hypervisors = fleet.hypervisors.map((host) => {
    if (!names.includes(host.name)) return host;
    const usedMb = sum((serversOn.get(host.name) ?? []).map(({ ramMb }) => ramMb));
    const reservedRamMb = Math.max(host.reservedRamMb, host.ramMb - usedMb);
    return { ...host, reservedRamMb, aggregates: [...host.aggregates, NO_ARRIVALS] };
  });
  return { ...fleet, hypervisors, isolatedAggregates: [...fleet.isolatedAggregates, NO_ARRIVALS] };
}

/** The isolated aggregate that a hypervisor belongs to: the first one in `isolatedAggregates` if there are several. */
export function isolationOf(
  aggregates: readonly string[],
  isolatedAggregates: readonly string[],
): string | undefined {
  return isolatedAggregates.find((name) => aggregates.includes(name));
}

function asHypervisor(
  hypervisor: Hypervisor,
  servers: readonly Server[],
  rules: Conversion,
): FleetHypervisor {
  const { name, up, disabled, zone, aggregates, traits, capacity, used } = hypervisor;
  const { reach, rackPrefixes, whyLeft } = rules;
  const cells = cellsOf(hypervisor, reach);
  const rack = [...aggregates, ...traits].find((label) =>
    rackPrefixes.some((prefix) => label.startsWith(prefix)),
  );
  const disabledReason = disabled === undefined ? whyLeft?.(hypervisor) : disabled;
  const features = reach.cpuDirection ? traits.filter((trait) => trait.startsWith(CPU_TRAIT)) : [];
  // Like a CPU feature, a newer QEMU is something that the target must have as well.
  const qemus = rules.newerQemus.filter((version) => version <= (hypervisor.version ?? 0)).map(formatQemu);
  const unreserved: FleetHypervisor = {
    name,
    vcpus: capacity.vcpus,
    ramMb: capacity.ramMb,
    diskGb: capacity.diskGb,
    cpuRatio: 1,
    ramRatio: 1,
    diskRatio: 1,
    reservedVcpus: 0,
    reservedRamMb: 0,
    reservedDiskGb: 0,
    enabled: disabledReason === undefined,
    up,
    ...(zone !== undefined && { az: zone }),
    ...(rack !== undefined && { rack }),
    ...(cells !== '' && { cell: cells }),
    aggregates: [
      ...aggregates,
      ...rules.hostTypes.flatMap((type) => (type.includes(hypervisor) ? type.name : [])),
    ],
    traits,
    extra: rules.extraOf(capacity),
    cpu: [...features, ...qemus],
    ...(disabledReason !== undefined && { disabledReason }),
  };
  const unaccounted = minus(used, servers.map(({ size }) => size).reduce(plus, NOTHING));
  return withReserved(unreserved, { ...unaccounted, extra: rules.extraOf(unaccounted) });
}

/** Expects ratios of 1, except for memory. Never reserves more than the total. Extra resources have no reserve, so their total shrinks. */
function withReserved(
  host: FleetHypervisor,
  amounts: Resources & Pick<FleetServer, 'extra'>,
): FleetHypervisor {
  const addUpToTotal = (reserved: number, extra: number, total: number): number =>
    Math.min(total, reserved + Math.max(0, extra));
  return {
    ...host,
    reservedVcpus: addUpToTotal(host.reservedVcpus, amounts.vcpus, host.vcpus),
    reservedRamMb: addUpToTotal(host.reservedRamMb, Math.floor(amounts.ramMb / host.ramRatio), host.ramMb),
    reservedDiskGb: addUpToTotal(host.reservedDiskGb, amounts.diskGb, host.diskGb),
    extra: host.extra.map((total, index) => total - addUpToTotal(0, amounts.extra[index] ?? 0, total)),
  };
}

function asServer(server: Server, home: Hypervisor, rules: Conversion): FleetServer {
  const { id, hypervisor, size, locked, status, projectId, createdAt } = server;
  const { reach, isolatedAggregates, lastMoved = {} } = rules;
  const pinned = whyStays(server, home, rules);
  const az = requiredZone(server, home, reach);
  const aggregate = isolationOf(home.aggregates, isolatedAggregates) ?? hostTypeOf(server, home)?.name;
  const movedAt = lastMoved[id];
  return {
    id,
    hypervisor,
    vcpus: size.vcpus,
    ramMb: size.ramMb,
    diskGb: size.diskGb,
    movable: pinned === undefined,
    ...(pinned !== undefined && { pinned }),
    ...(az !== undefined && { az }),
    requiredTraits: [],
    ...(aggregate !== undefined && { aggregate }),
    locked,
    status,
    project: projectId,
    ...(createdAt !== '' && { createdAt }),
    ...(movedAt !== undefined && { lastMovedAt: movedAt }),
    localDisk: size.diskGb > 0,
    dirtyRatio: 0,
    cost: size.ramMb,
    extra: rules.extraOf(size),
  };
}

/** Why the server is not live-migrated: because of its hypervisor, the server itself, or its owner's preference. */
function whyStays(server: Server, home: Hypervisor, rules: SnapshotRules): string | undefined {
  const whyExcluded = rules.whyLeft?.(home);
  if (whyExcluded !== undefined) return `its hypervisor is excluded: ${whyExcluded}`;
  const decision = decideDrain(server, rules.policy);
  switch (decision.does) {
    case 'live':
      return losesNetworkWhileMoving(server, rules.policy) ? DIRECT_PORT : rules.stay?.[server.id];
    case 'stays':
      return 'not running';
    case 'cold':
    case 'stop':
      return STAYS_BY_PREFERENCE[decision.does];
    case 'waits':
    case 'blocks': {
      const { problem, label } = describeServerCause(decision.cause);
      return decision.cause.code === 'device' ? (server.pinned ?? label) : problem;
    }
  }
}

function asGroup({ id, policy, maxPerHost, members }: ServerGroup, known: ReadonlySet<string>): FleetGroup {
  return { id, policy, maxPerHost, members: members.filter((member) => known.has(member)) };
}

/** A hypervisor in several cells forms a cell of its own with others in the same ones. */
function cellsOf({ aggregates }: Hypervisor, { cellPrefixes }: MigrationRules): string {
  const cells = aggregates.filter((label) => cellPrefixes.some((prefix) => label.startsWith(prefix)));
  return cells.toSorted().join(' and ');
}

function whyLeftOut({ hypervisor, status, bareMetal }: Server): string {
  if (bareMetal) return 'it is a bare-metal server';
  if (status === 'UNKNOWN') return 'Nova cannot see it: its cell is down';
  return hypervisor === ''
    ? `it is not on any hypervisor (${status})`
    : `there is no hypervisor named ${hypervisor}`;
}
