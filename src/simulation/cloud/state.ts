/** State of a simulated cloud as plain data, so that it can be saved, compared and continued. */
import type { CpuInfo } from '../../modules/openstack/fleet/cloud.ts';
import type { GuestFault, InjectedFaults, MigrationFault, RebootFault } from './faults.ts';
import type { SimulatedTimings } from './timings.ts';

/** Times are ms since the epoch in simulated time. */
export interface SimulatorState {
  /** Current time: all events up to it have been processed. */
  at: number;
  /** State of the random number generator. */
  chance: number;
  readonly pace: SimulatedTimings;
  readonly faults: InjectedFaults;
  /** Lifetimes of servers with a device; unlimited if absent. */
  readonly lifetimes?: Lifetimes;
  /** By service host. */
  readonly hypervisors: Record<string, SimulatedHypervisor>;
  /** Machines that answer SSH, but that Nova does not know. */
  otherMachines?: readonly SimulatedHypervisor[];
  /** By id, without deleted ones. */
  readonly servers: Record<string, SimulatedServer>;
  readonly migrations: SimulatedMigration[];
  /** Actions on servers, oldest first. */
  readonly actions: InstanceAction[];
  /** Placement's allocations by consumer: a server's id, or a migration's uuid. */
  readonly allocations: Record<string, Allocation>;
  readonly aggregates: readonly Aggregate[];
  readonly groups: Group[];
  readonly flavors: readonly SimulatedFlavor[];
  readonly projects: readonly Project[];
  readonly users: readonly User[];
  /** Absent if Keystone lists all users and projects. */
  keystone?: KeystoneLists;
  /** Whether Placement tracks PCI devices, which is optional in Nova. */
  countsDevices?: boolean;
  /** Resource providers created below hypervisors, if there are any. */
  providers?: ChildProvider[];
  /** Nova's `resume_guests_state_on_host_boot`: guests that were running are started again, without any action. */
  resumesGuests?: boolean;
  /** Nova's `sync_power_state_interval = -1`: after a boot, servers without a guest stay ACTIVE. */
  skipsPowerSync?: boolean;
  /** Nova's `skip_cpu_compare_on_dest`, which Kolla sets: only libvirt notices a lesser CPU, once the migration runs. */
  skipsCpuCheck?: boolean;
  /** With `skipsCpuCheck`: the features of the custom CPU model that all guests get instead of their host's. */
  customCpu?: readonly string[];
  /** Absent if the cloud has no Masakari. */
  masakari?: SimulatedMasakari;
  /** Replaces the default network, which follows from the servers. */
  network?: NeutronLists;
  /** The servers that were deleted last. Nova keeps their rows until they are archived. */
  deleted?: SimulatedServer[];
  /** Page size of Nova's and Neutron's lists. */
  readonly rowsPerPage: number;
  /** Id of the default image, which has no properties. */
  readonly image: string;
  /** The sizes of images in GiB, by id. An image that is named here exists even if no server uses it. */
  imageSizes?: Record<string, number>;
  /** Nova's `default_schedule_zone`, which also applies to a request that names its host. */
  defaultZone?: string;
  /** Scheduled events, sorted by time, then by when they were scheduled. */
  readonly events: Event[];
  /** Last assigned number of a server or migration. */
  serial: number;
}

export interface KeystoneLists {
  /** Keystone's `list_limit`. */
  readonly listLimit?: number;
  /** `max_db_limit`. Only newer releases have it, and with it the parameters `limit` and `marker`. */
  readonly maxDbLimit?: number;
  /** The policy allows reading single users and projects, but no lists. */
  readonly refusesLists?: boolean;
  /** The policy does not allow reading roles. */
  readonly refusesRoles?: boolean;
  /**
   * Where users come from. A domain with a backend of its own is listed only on request, and an LDAP server that is over
   * its size limit fails every list.
   */
  readonly users?: 'other domain' | 'large directory';
}

export interface SimulatedMasakari {
  /** `all` is Masakari's `process_all_instances`. */
  readonly repairs: 'marked' | 'all';
  /** Service hosts. */
  onMaintenance: string[];
  /** Oldest first. */
  readonly notifications: MasakariNotification[];
}

export interface MasakariNotification {
  readonly uuid: string;
  readonly type: 'VM' | 'COMPUTE_HOST';
  /** Service host. */
  readonly host: string;
  readonly payload: Readonly<Record<string, string>>;
  readonly at: number;
  status: 'running' | 'finished' | 'failed';
}

/** By the path of their list below `/v2.0/`. A missing list belongs to an extension that is not loaded. */
export type NeutronLists = Readonly<Record<string, readonly NeutronRow[]>>;
export type NeutronRow = {
  readonly id: string;
  readonly project_id?: string;
  readonly [field: string]: unknown;
};

/** Parameters of a log-normal distribution. */
export interface Lifetimes {
  readonly medianDays: number;
  /** Standard deviation of the logarithm. */
  readonly spread: number;
}

export const USUAL_QEMU = 7_002_000;

export interface SimulatedHypervisor {
  /** Hypervisor hostname. */
  readonly name: string;
  /** Host name of its compute service. */
  readonly host: string;
  /** Also the id of its resource provider. */
  readonly id: string;
  serviceId: string;
  /** What libvirt has logged about the guests that stopped without a request, by the path of each log. */
  qemuLogs?: Record<string, readonly string[]>;
  /** Id of the hypervisor and its service below microversion 2.53. */
  readonly number: number;
  /** The Nova cell that it belongs to. */
  readonly cell: string;
  stock: SimulatedInventory;
  traits: readonly string[];
  cpuInfo?: CpuInfo;
  /** What it had before an update first took a CPU feature away. */
  wholeCpu?: Pick<SimulatedHypervisor, 'traits' | 'cpuInfo'>;
  disabled: boolean;
  disabledReason: string | null;
  forcedDown: boolean;
  /** Time of the latest change to the service record. */
  changedAt: number;
  agent: AgentHeartbeat;
  networkAgents?: readonly SimulatedNetworkAgent[];
  /** `going down`: a reboot was requested, but the machine still responds. */
  power: 'on' | 'going down' | 'off';
  boot: {
    readonly id: string;
    readonly at: number;
    readonly kernel: string;
    /** Injected fault of this boot. */
    readonly fault?: RebootFault;
    /** When its orderly shutdown ended. */
    readonly shutDownAt?: number;
  };
  /** The latest boots before that one, oldest first. */
  earlierBoots?: readonly SimulatedHypervisor['boot'][];
  /** Injected fault of the reboot in progress. */
  rebootFault?: RebootFault | undefined;
  /** Nova's `hypervisor_version`. Default: `USUAL_QEMU`. */
  qemu?: number;
  /** How often it has been erased and has got the next release of its system. */
  installations?: number;
  /** It is still set to boot its installer from the network. */
  installsAtBoot?: boolean;
  /** The name that its next system gives to its network card. */
  renamedCard?: string | undefined;
  /** How long the tool that reinstalls it waits before it acts, as behind a lock. */
  reinstallWaitMs?: number | undefined;
  /** What goes wrong when it is reinstalled. */
  reinstallFault?: 'fails' | 'does nothing' | 'loses compute_id' | 'stays armed' | 'enables' | undefined;
  /** Number of boots since the simulation started. */
  boots: number;
  /** Installed kernels, oldest first; the last one boots next unless another is pinned. */
  kernels: readonly string[];
  /** The installed kernel that was made GRUB's default. */
  pinnedKernel?: string;
  /** A file in /etc/default/grub.d, and the GRUB_DEFAULT that it gave when update-grub last ran. */
  grubDropIn?: { readonly path: string; readonly text: string };
  grubDefault?: string | undefined;
  /** The installed kernel whose initramfs was cut off. */
  truncatedInitramfs?: string;
  setup?: HostSetup;
  /** Further systemd services, which do nothing but start and stop. */
  readonly units?: Record<string, 'active' | 'inactive'>;
  /** The contents of /var/tmp, by path. That of a folder ends with a slash. */
  temporaryFiles?: Readonly<Record<string, string>>;
  packages?: SimulatedPackages;
  /** Ceph's flag that keeps its OSD in the cluster while it is down. */
  noout?: boolean;
}

/** How the packages of a hypervisor differ from a new installation for which no update exists. */
export interface SimulatedPackages {
  /** The newest version that its mirror offers, by package. For `kernel`, the release as `uname -r` prints it. */
  mirror?: Readonly<Record<string, string>>;
  /** The releases of older kernels that the mirror still has, as Debian's does. It has no older metapackage. */
  superseded?: readonly string[];
  /** Those of them that the host has installed without their metapackage. */
  installedByName?: readonly string[];
  /** What the host knew of its mirror at its last refresh. Absent if its lists are always fresh. */
  lists?: { readonly at: number; readonly offers: Readonly<Record<string, string>> };
  /** The same for Nightshift's private copy of the lists. Only a host with `lists` keeps it. */
  privateLists?: SimulatedPackages['lists'];
  /** The packages other than the kernel that have been updated, with the time of their installation. */
  updated?: Readonly<Record<string, { readonly version: string; readonly at: number }>>;
  /** Debian only. The first versions of packages that not every host has: `intel-microcode` and `zfs-dkms`. */
  extras?: Readonly<Record<string, string>>;
  /** The keys of `mirror` that are held or locked. */
  held?: readonly string[];
  /** The keys of `mirror` that a pin keeps at their version. apt does not mention them, and dnf treats them like `held`. */
  pinned?: readonly string[];
  /** The keys of `mirror` whose newest version is not marked as a security update. */
  unmarked?: readonly string[];
  /** Debian only. The host also has qemu-system-data, whose version lacks the suffix of a rebuild, such as `+b3`. */
  hasQemuData?: boolean;
  /** When the content of its mirror was published. Absent if the mirror is always current. */
  contentAt?: number;
  /** The snapshot that it is locked to, which /etc/snapshot shows. */
  snapshot?: string;
  /** The snapshots by name. The command `select-snapshot NAME` makes one of them its mirror. */
  snapshots?: Readonly<Record<string, Pick<SimulatedPackages, 'mirror' | 'contentAt'>>>;
  /** The package whose installation has failed halfway. */
  unfinished?: string;
  fault?:
    | 'mirror down'
    | 'boot full'
    | 'installation fails'
    | 'initramfs cut off'
    | 'default kernel kept'
    | undefined;
  /** Until then, somebody else's installation holds the lock of the package database. */
  lockedUntil?: number;
  /** libvirt's container was replaced at that time, by one with this version of QEMU. */
  image?: { readonly qemu: string; readonly at: number };
  nestingDisabledAt?: number;
}

/** How a hypervisor was installed. By default libvirt runs on the host, and sudo allows everything. */
export interface HostSetup {
  /**
   * It has Red Hat's grubby. `ignored`: as in the images of diskimage-builder, GRUB starts its first entry, and the
   * machine ID of the image puts the oldest kernel there.
   */
  readonly grubby?: 'followed' | 'ignored' | 'without UPDATEDEFAULT';
  /** As diskimage-builder leaves it with UEFI: a copy of the image's menu on the EFI partition starts the newest kernel. */
  readonly hasEfiMenu?: boolean;
  readonly libvirt?: 'host' | 'docker' | 'podman' | 'snap' | 'pod';
  /** The commands that the SSH user may run with sudo, as they are written in sudoers. */
  readonly sudoRules?: readonly string[];
  /**
   * What the SSH user can read about earlier boots. `journal` includes wtmp. With `journal for root`, the host has no
   * `last`. With the other two, its journal is volatile. Default: `wtmp`.
   */
  readonly bootRecords?: 'journal' | 'journal for root' | 'wtmp' | 'none';
  /** It has `ovs-vsctl`, and OVN watches its tunnels to two gateways with BFD. */
  readonly hasBfd?: boolean;
  /** It has `ovs-vsctl` without OVN, which shows neither the state of a tunnel nor that of a port. */
  readonly hasMl2Ovs?: boolean;
  /** How far its clock is ahead in the heartbeats of its guests. */
  readonly clockOffsetMs?: number;
  /** libvirt's `set_process_name`, which names each QEMU process after its guest. */
  readonly setProcessName?: boolean;
  /** The command line of its running kernel. */
  readonly kernelArguments?: string;
  /** Names of QEMU processes that neither Nova nor libvirt knows. */
  readonly strayGuests?: readonly string[];
  /** Names of other processes, such as `ceph-osd`. */
  readonly services?: readonly string[];
  /** Names of further containers, running or not. Only a host with libvirt in a container has an engine. */
  readonly containers?: readonly string[];
  /** Paths of further files, such as those of a stopped database. */
  readonly files?: readonly string[];
  /** The in-tree kernel modules that it needs to reach the network, such as `igc`. */
  readonly drivers?: readonly string[];
  /** An out-of-tree module, with the kernels for which it has been built. No update builds it for another. */
  readonly vendorDriver?: {
    readonly name: string;
    readonly kernels: readonly string[];
    readonly isPackaged?: boolean;
  };
}

/** A resource provider below a hypervisor's own. */
export interface ChildProvider {
  readonly id: string;
  readonly name: string;
  /** Service host of the hypervisor. */
  readonly host: string;
  inventories: Readonly<Record<string, ChildStock>>;
  traits: readonly string[];
  /** By consumer, then by class. */
  readonly allocations: Record<string, Readonly<Record<string, number>>>;
}

export interface ChildStock {
  readonly total: number;
  readonly reserved: number;
  readonly allocation_ratio: number;
}

export interface SimulatedInventory {
  readonly vcpus: number;
  /** Dedicated CPUs; none by default. */
  readonly pcpus?: number;
  readonly ramMb: number;
  readonly diskGb: number;
  readonly cpuRatio: number;
  readonly reservedRamMb: number;
  /** Defaults: ratios 1, nothing reserved. */
  readonly ramRatio?: number;
  readonly diskRatio?: number;
  readonly reservedVcpus?: number;
  readonly reservedDiskGb?: number;
  readonly gpus: number;
}

/** Process of the compute service. */
interface AgentHeartbeat {
  /** Start time; null while it is not running. */
  since: number | null;
  /** Latest heartbeat before `since`. */
  heardAt: number;
}

/** Process of a Neutron agent. */
export interface SimulatedNetworkAgent {
  /** Neutron's agent type. */
  readonly kind: string;
  /** Also the name of its systemd unit. */
  readonly binary: string;
  /** Start time; null while it is not running. */
  since: number | null;
  /** Latest report before `since`. */
  heardAt: number;
}

type VmState =
  | 'building'
  | 'active'
  | 'paused'
  | 'suspended'
  | 'stopped'
  | 'resized'
  | 'rescued'
  | 'shelved'
  | 'shelved_offloaded'
  | 'soft-delete'
  | 'error';

export interface SimulatedServer {
  readonly id: string;
  /** Determines the name of its domain, such as `instance-0000001f`. */
  readonly number: number;
  readonly name: string;
  readonly projectId: string;
  readonly userId: string;
  flavor: string;
  readonly metadata: Record<string, string>;
  tags?: readonly string[];
  /** The `binding:vnic_type` of its port, such as `direct` for SR-IOV. Default: `normal`. */
  vnicType?: string;
  /** What it boots from, with the image properties of that. Absent for the default image. */
  source?: {
    readonly kind: 'image' | 'volume';
    readonly encrypted?: boolean;
    readonly id: string;
    readonly properties: Readonly<Record<string, string>>;
  };
  /** Addresses on its only network; absent if it has none. */
  readonly addresses?: readonly string[];
  readonly createdAt: number;
  updatedAt: number;
  launchedAt: number | null;
  /** Requested availability zone, which it must stay in. */
  readonly zone?: string;
  readonly group?: string;
  /** Rate of memory writes divided by the migration bandwidth; 0 by default. */
  readonly dirtyRatio?: number;
  /** Its disk is on the hypervisor and has to be copied by migrations. */
  readonly localDisk?: true;
  /** How much of its local disk is in use. Only that is copied. Default: all of it. */
  readonly diskUsedMb?: number;
  /** Service host; null until it is scheduled. */
  host: string | null;
  vmState: VmState;
  task: string | null;
  /** The user who has asked for a migration that Nova has yet to record. */
  moveAskedBy?: string | undefined;
  /** Nova's power state: 0 without a domain, 1 running, 3 paused, 4 shut down. */
  power: 0 | 1 | 3 | 4;
  /** A lock binds everybody except administrators. */
  locked: boolean;
  /** It was locked from another project, so that its owner cannot unlock it. */
  lockedByAdmin?: boolean;
  /** Its libvirt domain, with the host that it is really on, and the time at which its QEMU was started. */
  domain: {
    host: string;
    running: boolean;
    startedAt?: number;
    /** The version that its host's container had then, if that had ever been replaced. */
    qemu?: string | undefined;
    /** The guest has come by live migration, and has not booted here. */
    isMigrated?: true;
    /** It was paused when it came, and has not run since. */
    hasInactiveDisks?: true;
    /** Neutron has missed that its port came up here, and shows it as DOWN. */
    hasStalePortStatus?: true;
    /** After a live migration: the CPU features of the host on which it booted. */
    cpu?: readonly string[];
    ailment?: Ailment | undefined;
  } | null;
  /** Its guest has no driver for the memory balloon, and so no heartbeat. */
  lacksBalloon?: boolean;
  /** It was created with `networks: none`, and so has neither a port nor packet counters. */
  lacksNetwork?: boolean;
  hasConfigDrive?: boolean;
  /** Its build has reached a hypervisor and failed there. Nova then takes the host off its record. */
  hasFailedOnHost?: boolean;
}

/** The period in which a guest suffers from a fault. It may lie in the future. */
export interface Ailment {
  readonly what: GuestFault['what'];
  readonly from: number;
  readonly until?: number | undefined;
}

export type MigrationStatus =
  | 'accepted'
  | 'queued'
  | 'preparing'
  | 'running'
  | 'running (post-copy)'
  | 'completed'
  | 'error'
  | 'failed'
  | 'cancelled'
  | 'pre-migrating'
  | 'migrating'
  | 'post-migrating'
  | 'finished'
  | 'confirming'
  | 'confirmed'
  | 'reverting'
  | 'reverted'
  | 'done';

export interface SimulatedMigration {
  readonly number: number;
  readonly uuid: string;
  readonly server: string;
  readonly kind: 'live-migration' | 'migration' | 'resize' | 'evacuation';
  /** Who has asked for it. If absent, it counts as a request of whoever reads it. */
  user?: string | undefined;
  /** Of a resize: the names of the flavors before and after it. */
  readonly flavors?: { readonly from: string; readonly to: string };
  status: MigrationStatus;
  /** Service hosts; `to` is null until the scheduler has chosen one. */
  readonly from: string;
  to: string | null;
  /** Nova records the source node only after it has found a destination. */
  sourceNodeKnown: boolean;
  /** Requested target host. */
  readonly wanted: string | null;
  /** Whether the server was stopped before the migration. */
  readonly stopped: boolean;
  readonly createdAt: number;
  updatedAt: number;
  /** Start, duration and size of copying the memory; `ms` is null if it never ends. A local disk is copied before. */
  copy: {
    readonly since: number;
    readonly ms: number | null;
    readonly bytes: number;
    readonly disk?: { readonly since: number; readonly bytes: number };
  } | null;
  /** Injected fault. */
  readonly fault?: MigrationFault;
  /** An abort was requested. */
  aborting: boolean;
  /** Errors as recorded by Nova, innermost first. */
  readonly failures: ActionFailure[];
}

/** Record of an action on a server, except migrations: their request id is derived from the migration's uuid. */
export interface InstanceAction {
  readonly server: string;
  /** Nova's name of the action. */
  readonly action: string;
  readonly request: string;
  /** Both are null if Nova has acted by itself. */
  readonly user: string | null;
  readonly project: string | null;
  readonly at: number;
  /** The event of nova-compute that has ended with an error. */
  failure?: { readonly event: string; readonly details: string };
}

export interface ActionFailure {
  /** Nova's name of the failed operation. */
  readonly event: string;
  /** Service host; `control` is the host of the conductor. */
  readonly host: string;
  readonly details: string;
}

export interface Allocation {
  readonly host: string;
  readonly vcpus: number;
  readonly pcpus?: number;
  readonly ramMb: number;
  readonly diskGb: number;
}

export interface Aggregate {
  readonly number: number;
  readonly uuid: string;
  readonly name: string;
  readonly zone: string | null;
  readonly hosts: readonly string[];
  /** Accepts only servers whose flavor requires it. */
  readonly isolated?: true;
  /** The id of the only project whose servers it accepts, as with `AggregateMultiTenancyIsolation`. */
  reservedFor?: string;
  readonly createdAt: number;
}

export interface Group {
  readonly id: string;
  readonly name: string;
  readonly policy: 'anti-affinity' | 'affinity' | 'soft-anti-affinity' | 'soft-affinity';
  /** For anti-affinity groups; 1 by default. */
  readonly maxPerHost?: number;
  readonly projectId: string;
  readonly userId: string;
}

export interface SimulatedFlavor {
  readonly name: string;
  readonly vcpus: number;
  readonly ramMb: number;
  readonly diskGb: number;
  /** What Placement allocates instead of `vcpus` if `extraSpecs` request dedicated CPUs. */
  readonly cpus?: { readonly vcpus: number; readonly pcpus: number };
  /** As in Nova, for example `trait:X` = `required`. */
  readonly extraSpecs: Readonly<Record<string, string>>;
  /** Required aggregate. */
  readonly aggregate?: string;
}

export interface Project {
  readonly id: string;
  readonly name: string;
  /** The address of its contact. */
  email?: string;
  /** Absent if it has no limits, as in the test lab. */
  quota?: Quota;
}

/** By Nova's names. `ram` is in MiB, and -1 is unlimited. */
export interface Quota {
  readonly instances: number;
  readonly cores: number;
  readonly ram: number;
}

export interface User {
  readonly id: string;
  readonly name: string;
  readonly password: string;
  readonly email: string | null;
  readonly projectId: string;
  readonly role: 'admin' | 'member';
  /** She has a role in her project and in those of her servers, except in these. */
  leftProjects?: string[];
  /** The group through which she has her roles. */
  group?: string;
  /** The identity provider through which she signs in. Keystone then does not store that she is in `group`. */
  identityProvider?: string;
  /** Set in a cloud with Keystone's `password_expires_days`. */
  passwordExpiresAt?: number;
  applicationCredentials?: ApplicationCredential[];
}

/** It belongs to the project of its user. */
export interface ApplicationCredential {
  readonly id: string;
  readonly name: string;
  readonly secret: string;
  readonly expiresAt?: number;
}

/** A scheduled event; `of` is a server's id, a migration's uuid or a service host. */
export interface Event {
  readonly at: number;
  readonly what: EventName;
  readonly of: string;
  readonly with?: string;
}

export type EventName =
  | `live ${'begin' | 'claim' | 'place' | 'refuse' | 'prepare' | 'run' | 'post-copy' | 'arrive' | 'finish' | 'release' | 'lose' | 'crash' | 'roll back' | 'fail'}`
  | `cold ${'begin' | 'resize' | 'place' | 'refuse' | 'leave' | 'arrive' | 'finish' | 'confirm' | 'confirmed' | 'revert' | 'reverted'}`
  | `server ${'built' | 'stopped' | 'started' | 'deleted' | 'soft-deleted' | 'paused' | 'rescued' | 'unrescued' | 'ends'}`
  | `host ${'stop' | 'boot' | 'agent' | 'look' | 'notice'}`
  | `kernel ${'host freezes' | 'host reboots' | 'kills guest'}`
  | `masakari ${'stop' | 'start' | 'look' | 'evacuate'}`
  | `cordon ${'landed on' | 'taken over' | 'ended' | 'owner acts'}`;
