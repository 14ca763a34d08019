/** Anonymises a fleet file: replaces every name that a site has chosen, so that the file can be shared. */
import { byName } from '../../../common/names.ts';
import { type FleetFile, type FleetHypervisor, type FleetServer, STAYS_BY_PREFERENCE } from './fleet-file.ts';

/** Maps a site's name to its replacement, consistently. */
type Rename = (name: string) => string;

interface Renamers {
  readonly hypervisor: Rename;
  readonly server: Rename;
  readonly group: Rename;
  readonly project: Rename;
  readonly zone: Rename;
  readonly rack: Rename;
  readonly cell: Rename;
  readonly aggregate: Rename;
  readonly trait: Rename;
  readonly resource: Rename;
  readonly device: Rename;
}

/** Names defined by OpenStack itself. All others are a site's own. */
const STANDARD_TRAIT = /^(COMPUTE|HW|MISC|OWNER|STORAGE)_[A-Z0-9_]+$/;
const STANDARD_DEVICE = /^([PV]?GPU|FPGA)$/;
const STANDARD_RESOURCE =
  /^(VCPU|PCPU|MEMORY_MB|DISK_GB|PCI_DEVICE|SRIOV_NET_VF|IPV4_ADDRESS|VGPU|VGPU_DISPLAY_HEAD|PGPU|MEM_ENCRYPTION_CONTEXT|FPGA|NET_BW_[A-Z_]+|NET_PACKET_[A-Z_]+|NUMA_[A-Z_]+)$/;

/**
 * Uses `hv001`, `s0001`, `p1` … in the order of the names, so that the same fleet always gives the same file. Sizes,
 * states, dates and the traits defined by OpenStack are kept.
 */
export function anonymise(fleet: FleetFile): FleetFile {
  const names = namesFor(fleet);
  return {
    ...fleet,
    name: 'a cloud',
    extraResources: fleet.extraResources.map(names.resource),
    isolatedAggregates: fleet.isolatedAggregates.map(names.aggregate),
    hypervisors: fleet.hypervisors.map((one) => renamedHypervisor(one, names)),
    servers: fleet.servers.map((one) => renamedServer(one, names)),
    groups: fleet.groups.map(({ id, policy, maxPerHost, members }) => ({
      id: names.group(id),
      policy,
      maxPerHost,
      members: members.map(names.server),
    })),
  };
}

function namesFor({ hypervisors, servers, groups, isolatedAggregates, extraResources }: FleetFile): Renamers {
  const own = (labels: readonly string[], standard: RegExp) =>
    labels.filter((label) => !standard.test(label));
  const traits = [
    ...hypervisors.flatMap((one) => [...one.traits, ...one.cpu]),
    ...servers.flatMap(({ requiredTraits }) => requiredTraits),
  ];
  const devices = hypervisors.flatMap((one) => one.devices ?? []);
  const aggregates = [
    ...hypervisors.flatMap(({ aggregates }) => aggregates),
    ...servers.flatMap(({ aggregate }) => aggregate ?? []),
    ...isolatedAggregates,
  ];
  return {
    hypervisor: renaming('hv', 3, [
      ...hypervisors.map(({ name }) => name),
      ...servers.map(({ hypervisor }) => hypervisor),
    ]),
    server: renaming('s', 4, [...servers.map(({ id }) => id), ...groups.flatMap(({ members }) => members)]),
    group: renaming(
      'g',
      1,
      groups.map(({ id }) => id),
    ),
    project: renaming(
      'p',
      1,
      servers.flatMap(({ project }) => project ?? []),
    ),
    zone: renaming(
      'az',
      1,
      [...hypervisors, ...servers].flatMap(({ az }) => az ?? []),
    ),
    rack: renaming(
      'rack-',
      1,
      hypervisors.flatMap(({ rack }) => rack ?? []),
    ),
    cell: renaming(
      'cell',
      1,
      hypervisors.flatMap(({ cell }) => cell ?? []),
    ),
    aggregate: renaming('agg', 1, aggregates),
    trait: keeping(STANDARD_TRAIT, renaming('CUSTOM_TRAIT_', 1, own(traits, STANDARD_TRAIT))),
    device: keeping(STANDARD_DEVICE, renaming('DEVICE_', 1, own(devices, STANDARD_DEVICE))),
    resource: keeping(
      STANDARD_RESOURCE,
      renaming('CUSTOM_RESOURCE_', 1, own(extraResources, STANDARD_RESOURCE)),
    ),
  };
}

function renaming(prefix: string, digits: number, names: readonly string[]): Rename {
  const sorted = [...new Set(names)].toSorted(byName);
  const width = Math.max(digits, String(sorted.length).length);
  const ours = new Map(sorted.map((name, i) => [name, prefix + String(i + 1).padStart(width, '0')]));
  return (name) => ours.get(name)!;
}

function keeping(standard: RegExp, rename: Rename): Rename {
  return (name) => (standard.test(name) ? name : rename(name));
}

function renamedHypervisor(one: FleetHypervisor, names: Renamers): FleetHypervisor {
  const { az, rack, cell, disabledReason, kernel, devices } = one;
  return {
    ...one,
    name: names.hypervisor(one.name),
    ...(az !== undefined && { az: names.zone(az) }),
    ...(rack !== undefined && { rack: names.rack(rack) }),
    ...(cell !== undefined && { cell: names.cell(cell) }),
    aggregates: one.aggregates.map(names.aggregate),
    traits: one.traits.map(names.trait),
    cpu: one.cpu.map(names.trait),
    ...(devices !== undefined && { devices: devices.map(names.device) }),
    ...(kernel !== undefined && { kernel: withoutVersions(kernel) }),
    ...(disabledReason !== undefined && { disabledReason: 'disabled' }),
  };
}

/** Keeps whether another kernel boots next, but not which. */
function withoutVersions({ running, next }: { running: string; next: string }) {
  return { running: 'kernel-1', next: running === next ? 'kernel-1' : 'kernel-2' };
}

function renamedServer(one: FleetServer, names: Renamers): FleetServer {
  const { pinned, resizedFrom, az, aggregate, project } = one;
  return {
    ...one,
    id: names.server(one.id),
    hypervisor: names.hypervisor(one.hypervisor),
    ...(pinned !== undefined && { pinned: plainReason(one) }),
    ...(resizedFrom !== undefined && { resizedFrom: names.hypervisor(resizedFrom) }),
    ...(az !== undefined && { az: names.zone(az) }),
    requiredTraits: one.requiredTraits.map(names.trait),
    ...(aggregate !== undefined && { aggregate: names.aggregate(aggregate) }),
    ...(project !== undefined && { project: names.project(project) }),
  };
}

/** The original reason may contain names, so it is worded again from the facts that the file keeps. */
function plainReason({ hasDevice, locked, status, drain }: FleetServer): string {
  if (hasDevice) return 'device or other feature that prevents live migration';
  if (locked) return 'is locked';
  if (status !== 'ACTIVE') return `has the status ${status}`;
  if (drain === 'cold' || drain === 'stop') return STAYS_BY_PREFERENCE[drain];
  return drain === undefined || drain === 'live' ? 'cannot be moved' : `has the drain policy ${drain}`;
}
