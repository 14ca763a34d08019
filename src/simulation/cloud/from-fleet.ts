/**
 * Builds a simulated cloud from a fleet file. What the file does not contain is generated from the seed. NUMA cells and
 * extra resources other than dedicated CPUs are not simulated.
 */

import type { RandomState } from '../../common/random.ts';
import { DAY_MS } from '../../common/time/duration.ts';
import type { FleetFile, FleetHypervisor, FleetServer } from '../../modules/openstack/fleet/fleet-file.ts';
import { dedicated, PCPU } from '../../modules/openstack/fleet/resources.ts';
import { noFaults } from './faults.ts';
import { addObstacles, isDeviceServer, metadataOf, simulatedIdOf } from './fleet-obstacles.ts';
import { drawLifeMs, lifetimesOf, scheduleEnd } from './lifetimes.ts';
import { SIMULATOR_PASSWORD } from './password.ts';
import { drawHex, drawInt, drawUuid } from './random.ts';
import { HOST_TYPE_SPEC, hasDevice, sizesOf } from './scheduler.ts';
import type {
  Aggregate,
  ChildProvider,
  Group,
  Project,
  SimulatedFlavor,
  SimulatedHypervisor,
  SimulatedInventory,
  SimulatedServer,
  SimulatorState,
  User,
} from './state.ts';
import { PACE, type SimulatedTimings } from './timings.ts';
import { type Handlers, World } from './world.ts';

export interface FleetSeed {
  readonly seed: number;
  /** Start time in ms since the epoch. */
  readonly at: number;
  readonly pace?: Partial<SimulatedTimings>;
}

/** Defaults for what the file does not contain. */
const RUNNING_KERNEL = '6.1.0-18-amd64';
const NEXT_KERNEL = '6.1.0-28-amd64';
const UNKNOWN_PROJECT = 'unknown';
const GIGABIT_MB = 125;

/** Deterministic: the same file and seed give the same cloud, including ids. */
export function worldOf(fleet: FleetFile, { seed, at, pace }: FleetSeed, handlers: Handlers): World {
  const random: RandomState = { chance: seed };
  const { projects, users } = peopleOf(random, fleet);
  const flavors = new Map<string, SimulatedFlavor>();
  const hypervisorsByName = new Map<string, SimulatedHypervisor>();
  const devices = devicesOf(fleet);
  const pcpuIndex = fleet.extraResources.indexOf(PCPU);
  const cloudPace = { ...PACE, mbPerSecond: fleet.migrationGbps * GIGABIT_MB, ...pace };
  for (const [index, each] of fleet.hypervisors.entries())
    hypervisorsByName.set(
      each.name,
      hypervisorOf(random, each, {
        index,
        at,
        pace: cloudPace,
        extra: { gpus: devices.get(each.name) ?? 0, ...dedicated(each.extra[pcpuIndex]) },
      }),
    );

  const groupOf = new Map(fleet.groups.flatMap(({ id, members }) => members.map((member) => [member, id])));
  const userOf = new Map(users.map((user) => [user.projectId, user.id]));
  const projectOf = new Map(projects.map(({ id, name }) => [name, id]));
  const zones = new Set(fleet.hypervisors.flatMap(({ az }) => az ?? []));
  const hostTypes = hostTypesOf(fleet);
  const lifetimes = lifetimesOf(agesOf(fleet, at));
  const ageOf = (each: FleetServer): number =>
    isDeviceServer(each) ? drawLifeMs(random, lifetimes) : drawInt(random, 400 * DAY_MS);
  const servers = fleet.servers.map((each, index): SimulatedServer => {
    const projectId = projectOf.get(each.project ?? UNKNOWN_PROJECT) ?? '';
    const group = groupOf.get(each.id);
    const createdAt =
      each.createdAt === undefined ? at - ageOf(each) : Math.min(at, Date.parse(each.createdAt));
    return {
      id: simulatedIdOf(each),
      number: index + 1,
      name: each.id,
      projectId,
      userId: userOf.get(projectId) ?? '',
      flavor: flavorOf(flavors, each, { pcpus: each.extra[pcpuIndex], hostTypes }).name,
      metadata: metadataOf(each),
      createdAt,
      updatedAt: createdAt,
      launchedAt: createdAt,
      ...(each.az !== undefined && zones.has(each.az) && { zone: each.az }),
      ...(group !== undefined && { group }),
      ...(each.dirtyRatio > 0 && { dirtyRatio: each.dirtyRatio }),
      ...(each.localDisk && { localDisk: true }),
      host: each.hypervisor,
      ...stateOf(each),
      task: null,
      locked: each.locked,
    };
  });
  const flavorsByName = new Map([...flavors.values()].map((flavor) => [flavor.name, flavor]));
  const state: SimulatorState = {
    at,
    chance: random.chance,
    pace: cloudPace,
    faults: noFaults(),
    lifetimes,
    hypervisors: Object.fromEntries(hypervisorsByName),
    servers: Object.fromEntries(servers.map((server) => [server.id, server])),
    migrations: [],
    actions: [],
    allocations: Object.fromEntries(
      servers.map(({ id, host, flavor }) => [
        id,
        { host: host ?? '', ...sizesOf(flavorsByName.get(flavor)!) },
      ]),
    ),
    aggregates: aggregatesOf(random, fleet, at),
    groups: fleet.groups.map((group): Group => ({ ...group, name: group.id, ...ownerOf(users) })),
    flavors: [...flavors.values()],
    projects,
    users,
    rowsPerPage: 1000,
    image: drawUuid(random),
    providers: fleet.hypervisors.flatMap((each) => providersOf(random, each)),
    events: [],
    serial: servers.length,
  };
  // Building the state has drawn more random numbers, and the simulation must continue after them.
  state.chance = random.chance;
  const world = new World(state, handlers);
  addObstacles(world, fleet);
  for (const server of servers)
    if (server.vmState === 'active' && hasDevice(world.flavorOf(server)))
      scheduleEnd(world, server, lifetimes);
  return world;
}

function hypervisorOf(
  random: RandomState,
  each: FleetHypervisor,
  {
    index,
    at,
    pace,
    extra,
  }: { index: number; at: number; pace: SimulatedTimings; extra: Pick<SimulatedInventory, 'gpus' | 'pcpus'> },
): SimulatedHypervisor {
  const { running, next } = each.kernel ?? { running: RUNNING_KERNEL, next: NEXT_KERNEL };
  const bootedAt = at - 30 * DAY_MS - drawInt(random, 60 * DAY_MS);
  const { vcpus, ramMb, diskGb, cpuRatio, ramRatio, diskRatio } = each;
  const { reservedVcpus, reservedRamMb, reservedDiskGb } = each;
  const since = each.up ? at - 3 * pace.heartbeatMs - drawInt(random, pace.heartbeatMs) : null;
  return {
    name: each.name,
    host: each.name,
    id: drawUuid(random),
    serviceId: drawUuid(random),
    number: index + 1,
    cell: each.cell ?? 'cell1',
    stock: {
      vcpus,
      ramMb,
      diskGb,
      cpuRatio,
      ramRatio,
      diskRatio,
      reservedVcpus,
      reservedRamMb,
      reservedDiskGb,
      ...extra,
    },
    traits: [...new Set(['COMPUTE_NODE', ...each.traits, ...each.cpu])],
    ...(each.cpuInfo && { cpuInfo: each.cpuInfo }),
    disabled: !each.enabled,
    disabledReason: each.enabled ? null : (each.disabledReason ?? ''),
    forcedDown: false,
    changedAt: bootedAt,
    agent: { since, heardAt: bootedAt },
    power: each.up ? 'on' : 'off',
    boot: { id: drawUuid(random), at: bootedAt, kernel: running },
    boots: 0,
    kernels: running === next ? [running] : [running, next],
  };
}

/** These only show the kind of the host. No server has an allocation on them. */
function providersOf(random: RandomState, { name, devices = [] }: FleetHypervisor): ChildProvider[] {
  return devices.map((device) => ({
    id: drawUuid(random),
    name: `${name}_${device}`,
    host: name,
    inventories: { [`CUSTOM_${device}`]: { total: 1, reserved: 0, allocation_ratio: 1 } },
    traits: [],
    allocations: {},
  }));
}

/** Number of devices in use by hypervisor; the file does not contain free ones. */
function devicesOf({ servers }: FleetFile): ReadonlyMap<string, number> {
  const pinned = servers.filter(isDeviceServer);
  return new Map(
    [...Map.groupBy(pinned, ({ hypervisor }) => hypervisor)].map(([name, those]) => [name, those.length]),
  );
}

/** The required aggregates that Nova shows as host types. An isolated one stands for a filter that it does not report. */
function hostTypesOf({ servers, isolatedAggregates }: FleetFile): ReadonlySet<string> {
  return new Set(servers.flatMap(({ aggregate }) => aggregate ?? [])).difference(new Set(isolatedAggregates));
}

/** Reuses a flavor with the same size and requirements, or adds one. */
function flavorOf(
  flavors: Map<string, SimulatedFlavor>,
  server: FleetServer,
  { pcpus = 0, hostTypes }: { readonly pcpus: number | undefined; readonly hostTypes: ReadonlySet<string> },
): SimulatedFlavor {
  const { vcpus, ramMb, diskGb, requiredTraits, aggregate } = server;
  const device: Record<string, string> = isDeviceServer(server) ? { 'pci_passthrough:alias': 'gpu:1' } : {};
  const traits = Object.fromEntries(requiredTraits.map((trait) => [`trait:${trait}`, 'required']));
  const hostType: Record<string, string> =
    aggregate !== undefined && hostTypes.has(aggregate) ? { [HOST_TYPE_SPEC]: aggregate } : {};
  const wants = {
    vcpus: vcpus + pcpus,
    ...(pcpus > 0 && { cpus: { vcpus, pcpus } }),
    ramMb,
    diskGb,
    extraSpecs: { ...device, ...traits, ...hostType, ...cpuPolicyOf(vcpus, pcpus) },
    ...(aggregate && { aggregate }),
  };
  const key = JSON.stringify(wants);
  const known = flavors.get(key);
  if (known !== undefined) return known;
  const made: SimulatedFlavor = { name: `f${flavors.size + 1}`, ...wants };
  flavors.set(key, made);
  return made;
}

function cpuPolicyOf(vcpus: number, pcpus: number): SimulatedFlavor['extraSpecs'] {
  if (pcpus === 0) return {};
  if (vcpus === 0) return { 'hw:cpu_policy': 'dedicated' };
  return { 'hw:cpu_policy': 'mixed', 'hw:cpu_dedicated_mask': `0-${pcpus - 1}` };
}

function stateOf({ status, hypervisor }: FleetServer): Pick<SimulatedServer, 'vmState' | 'power' | 'domain'> {
  const stopped = { power: 4, domain: { host: hypervisor, running: false } } as const;
  switch (status) {
    case 'SHUTOFF':
      return { vmState: 'stopped', ...stopped };
    case 'SUSPENDED':
      return { vmState: 'suspended', ...stopped };
    case 'PAUSED':
      return { vmState: 'paused', power: 1, domain: { host: hypervisor, running: true } };
    default:
      return { vmState: 'active', power: 1, domain: { host: hypervisor, running: true } };
  }
}

/** Ages in days of the servers with a device and a known creation time. */
function agesOf({ servers, takenAt }: FleetFile, at: number): number[] {
  const then = takenAt === undefined ? at : Date.parse(takenAt);
  return servers
    .filter(isDeviceServer)
    .flatMap(({ createdAt }) => (createdAt === undefined ? [] : [(then - Date.parse(createdAt)) / DAY_MS]));
}

function aggregatesOf(
  random: RandomState,
  { hypervisors, isolatedAggregates }: FleetFile,
  at: number,
): Aggregate[] {
  const hostsBy = (labels: (each: FleetHypervisor) => readonly string[]) => {
    const pairs = hypervisors.flatMap((each) => labels(each).map((label) => [label, each.name] as const));
    return [...Map.groupBy(pairs, ([label]) => label)].map(
      ([label, those]) => [label, those.map(([, host]) => host)] as const,
    );
  };
  const zones = hostsBy(({ az }) => (az === undefined ? [] : [az]));
  const others = hostsBy(({ aggregates, rack }) => [...new Set([...aggregates, ...(rack ? [rack] : [])])]);
  const createdAt = at - 365 * DAY_MS;
  return [
    ...zones.map(([name, hosts]) => ({ name: `zone ${name}`, zone: name, hosts })),
    ...others.map(([name, hosts]) => ({
      name,
      zone: null,
      hosts,
      ...(isolatedAggregates.includes(name) && { isolated: true as const }),
    })),
  ].map((each, index) => ({ ...each, number: index + 1, uuid: drawUuid(random), createdAt }));
}

/** One owner per project, with an undeliverable address. */
function peopleOf(random: RandomState, { servers }: FleetFile): { projects: Project[]; users: User[] } {
  const admin: Project = { id: drawHex(random), name: 'admin' };
  const names = [...new Set(servers.map(({ project = UNKNOWN_PROJECT }) => project))].toSorted();
  const projects = names.map((name): Project => ({ id: drawHex(random), name }));
  const user = (name: string, projectId: string, role: User['role']): User => ({
    id: drawHex(random),
    name,
    password: SIMULATOR_PASSWORD,
    email: role === 'admin' ? null : `${name}@owners.invalid`,
    projectId,
    role,
  });
  return {
    projects: [admin, ...projects],
    users: [
      user('admin', admin.id, 'admin'),
      ...projects.map(({ id }, index) => user(`owner-${index + 1}`, id, 'member')),
    ],
  };
}

function ownerOf([first]: readonly User[]): Pick<Group, 'projectId' | 'userId'> {
  return { projectId: first?.projectId ?? '', userId: first?.id ?? '' };
}
