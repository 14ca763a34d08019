/**
 * Domain model of a cloud, and the two interfaces through which jobs read and change it: `Cloud` and `Host`.
 *
 * Terms are those of the Compute API. Hypervisors are identified by their hypervisor hostname. Where Nova expects the
 * compute service's `host` instead, the client translates.
 */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { HostServices } from './host-services.ts';
import type { Creator, Membership } from './membership.ts';
import type { NetworkTopology } from './network.ts';
import type { TestServerParts } from './test-servers.ts';

/** Amounts of resources as in Placement: vCPU, MiB of memory, GiB of disk. */
export interface Resources {
  /** Shared CPUs (`VCPU`). */
  readonly vcpus: number;
  /** Dedicated CPUs (`PCPU`); absent if there are none. Neither kind of CPU can replace the other. */
  readonly pcpus?: number;
  readonly ramMb: number;
  readonly diskGb: number;
}

/** A compute host as Nova lists it. Bare-metal nodes are not hypervisors. */
export interface Hypervisor {
  /** Hypervisor hostname, `hv01.example.org`; identifies it everywhere. */
  readonly name: string;
  /** Nova has heard from its compute service recently. */
  readonly up: boolean;
  /** Why its compute service is disabled (may be empty); absent when it is enabled. */
  readonly disabled?: string;
  readonly zone?: string;
  /** Its QEMU version as Nova reports it: 7002015 is 7.2.15. */
  readonly version?: number;
  readonly aggregates: readonly string[];
  /** The metadata of its aggregates, as `key=value`; absent if they have none. See `host-types.ts`. */
  readonly properties?: readonly string[];
  /** The `properties` that reserve any hypervisor of its cloud for a project or a trait; absent if there are none. */
  readonly cloudReservations?: readonly string[];
  /** Placement's floor((total - reserved) × allocation ratio). */
  readonly capacity: Resources;
  /** Placement's total - reserved of memory. Set only if the allocation ratio makes `capacity` larger. */
  readonly physicalRamMb?: number;
  /** Placement's usages, which include the allocations of migrations. */
  readonly used: Resources;
  readonly traits: readonly string[];
  /** Absent if Nova does not report a model. */
  readonly cpuInfo?: CpuInfo;
  /** The resource classes of the devices that Placement tracks on it; absent if there are none. */
  readonly deviceClasses?: readonly string[];
  /** Set by `withKinds`. Read it with `hardwareOf`. */
  readonly hardware?: Hardware;
}

/** A CPU as libvirt names it. Two models can have the same traits, because Nova has traits for only some features. */
export interface CpuInfo {
  readonly vendor?: string;
  readonly model: string;
  readonly features: readonly string[];
}

/** What decides the kind of a hypervisor. See `host-kinds.ts`. */
export type Hardware = {
  readonly vendor?: string;
  readonly model?: string;
  /** The number of its CPU traits, which stands in for an unknown model. */
  readonly cpuTraits: number;
  readonly ramGib: number;
  /** Its devices for guests, in alphabetical order. */
  readonly devices: readonly string[];
};

/** A virtual machine, as the Compute API calls it. */
export interface Server {
  readonly id: string;
  readonly name: string;
  readonly projectId: string;
  /** Set by `withProjectNames`, if Keystone shows the project. */
  readonly projectName?: string;
  /** Another project has the same name, or has that name as its id. */
  readonly isProjectNameShared?: true;
  readonly userId: string;
  /** Name of its hypervisor; empty if it has none. */
  readonly hypervisor: string;
  /** Nova's status: ACTIVE, SHUTOFF, VERIFY_RESIZE, UNKNOWN (its cell is down) … */
  readonly status: string;
  /** Nova's task state while an operation is in progress. */
  readonly task?: string;
  /** Only for status ERROR: its hypervisor last reported that its domain is shut off or missing. */
  readonly poweredOff?: true;
  /** Only for status ACTIVE: its hypervisor last reported that its domain is paused. Nova does nothing about that. */
  readonly isGuestPaused?: true;
  /** Only for status PAUSED: it has not run since its last live migration. */
  readonly wasMovedWhilePaused?: true;
  /** Only for such a server: Nova's records show that somebody in its own project has paused it. */
  readonly isPausedByOwner?: true;
  /** Only in a fleet: it has an SR-IOV port, or another that it lacks during a live migration. */
  readonly hasDirectPort?: true;
  readonly size: Resources;
  /** As it was when the server got it. `vcpus` are those that the guest sees. Absent while its cell is down. */
  readonly flavor?: { readonly name: string; readonly vcpus: number };
  /**
   * Why it cannot be live-migrated, with ` and ` between several reasons; absent when it can. The names of the reasons
   * are stored in fleet files and as keys of lifetime statistics, so never reword them.
   */
  readonly pinned?: string;
  /** The reasons in `pinned` as a list, if there are several. Read them with `listObstacles`. */
  readonly pinnedBy?: readonly string[];
  /** For a pinned server. Absent if a cold migration needs a free device like its own. */
  readonly coldMigration?: 'possible' | 'refused';
  /** The traits that its flavor requires; absent if there are none. */
  readonly requiredTraits?: readonly string[];
  /** Its flavor asks for a hypervisor with one of the `properties` in each of these lists; absent if there are none. */
  readonly hostNeeds?: readonly (readonly string[])[];
  /** What its flavor asks of Placement in addition to `size`; absent if there is nothing. */
  readonly extraRequest?: ExtraRequest;
  /** Hypervisors that have enough room by `size`, but that Placement does not offer for it. Set by `withCandidates`. */
  readonly rejectedBy?: readonly string[];
  /** Set in a fleet if it is a physical machine. `hypervisor` is then the name of its bare-metal node. */
  readonly bareMetal?: true;
  /** Availability zone that it is pinned to; null if it may leave its zone; absent if Nova does not report it (before 2024.1). */
  readonly zone?: string | null;
  readonly locked: boolean;
  readonly metadata: Readonly<Record<string, string>>;
  /** Absent if it has none. */
  readonly tags?: readonly string[];
  /** On all networks, including floating addresses; absent if it has none. */
  readonly addresses?: readonly string[];
  /** Id of the image that it was created from; absent if it boots from a volume. */
  readonly image?: string;
  /** The ids of its volumes; absent if it has none. */
  readonly volumes?: readonly string[];
  /** Its image or its boot volume asks for UEFI. */
  readonly usesUefi?: true;
  readonly createdAt: string;
  /** Nova's explanation for status ERROR, if any. */
  readonly fault?: string;
}

/** A server without what only Placement, Glance, Cinder and Manila know about it. */
export type ListedServer = Omit<Server, 'pinned' | 'coldMigration' | 'rejectedBy' | 'bareMetal'>;

/** Each list that is given has the alternatives for one property of a server. */
export interface ServerQuery {
  readonly hypervisors?: readonly string[] | undefined;
  /** Their ids. */
  readonly images?: readonly string[] | undefined;
  readonly statuses?: readonly string[] | undefined;
}

export interface ProjectDirectory {
  /** By project id. */
  readonly names: Readonly<Record<string, string>>;
  /** False if Keystone does not list all projects. Those that have servers are there all the same. */
  readonly isComplete: boolean;
}

/** `updatedAt` is when Nova last changed its record, ISO 8601 in UTC, in whole seconds. */
export type TrackedServer = ListedServer & { readonly updatedAt?: string | undefined };

/** The unnumbered request group of a flavor. Numbered groups stand for devices, and are left to Nova's scheduler. */
export interface ExtraRequest {
  /** Amounts by resource class, such as a licence or a reservation. */
  readonly resources: Readonly<Record<string, number>>;
  /** As Placement spells them: `CUSTOM_SSD` is required, and `!CUSTOM_SSD` is forbidden. */
  readonly traits: readonly string[];
}

/** What a server needs from a hypervisor, as far as Placement decides it. */
export type RequestShape = Pick<Server, 'size' | 'extraRequest'>;

/** A server to create on one particular hypervisor, in our own project. */
export interface NewServer {
  readonly name: string;
  readonly hypervisor: string;
  /** Ids of flavor, image and network. */
  readonly flavor: string;
  readonly image: string;
  readonly network?: string | undefined;
  /** Gives the guest its metadata on a disk. */
  readonly hasConfigDrive?: boolean | undefined;
}

export interface ServerGroup {
  readonly id: string;
  readonly name: string;
  readonly policy: 'anti-affinity' | 'affinity' | 'soft-anti-affinity' | 'soft-affinity';
  readonly maxPerHost: number;
  /** Server ids. */
  readonly members: readonly string[];
}

export interface Fleet {
  /** When reading began, ISO 8601 in UTC. */
  readonly takenAt: string;
  readonly hypervisors: readonly Hypervisor[];
  readonly servers: readonly Server[];
  readonly groups: readonly ServerGroup[];
}

/** The compute service of a hypervisor. */
export interface ComputeService {
  /** Survives restarts of the service. A different id means a new service record. */
  readonly id: string;
  /** Id of the hypervisor. A different one means that Nova sees it as another hypervisor. */
  readonly hypervisorId: string;
  readonly up: boolean;
  /** Why it is disabled (may be empty); absent when it is enabled. */
  readonly disabled?: string;
  readonly forcedDown: boolean;
  /** Last heartbeat, ISO 8601 in UTC, by the database's clock. */
  readonly heardAt: string;
}

export type ServiceState = Pick<ComputeService, 'up' | 'disabled' | 'heardAt'>;

/** A Neutron agent on one host. */
export interface NetworkAgent {
  /** `neutron-dhcp-agent`; unique per host. */
  readonly binary: string;
  /** Neutron has heard from it recently. */
  readonly alive: boolean;
  /** Last heartbeat by Neutron's clock, ISO 8601 in UTC. */
  readonly heardAt: string;
}

export interface Migration {
  readonly id: string;
  /** Its consumer id in Placement while it holds the allocation on the other hypervisor. */
  readonly uuid: string;
  readonly serverId: string;
  readonly kind: 'live-migration' | 'migration' | 'resize' | 'evacuation' | (string & {});
  /** Nova's status: queued, preparing, running, completed, error, failed, cancelled, finished … */
  readonly status: string;
  /** Hypervisor names. `to` is absent until the scheduler has chosen. */
  readonly from: string;
  readonly to?: string;
  readonly createdAt: string;
  readonly updatedAt: string;
}

/** How far a copy has come. All zero until the hypervisor has reported on it. */
export interface CopyProgress {
  readonly totalBytes: number;
  /** Includes what was sent again because the guest had changed it. */
  readonly processedBytes: number;
  readonly remainingBytes: number;
}

/** Progress of a running live migration: of memory and disk together, and of each. */
export interface MigrationProgress extends CopyProgress {
  readonly memory: CopyProgress;
  /** The part of a local disk that is in use. It is copied before the memory. */
  readonly disk: CopyProgress;
}

/** An action on a server, as recorded by Nova. */
export interface ServerAction {
  /** Request id. */
  readonly id: string;
  /** Nova's name: create, stop, start, reboot, migrate, live-migration, confirmResize … */
  readonly action: string;
  /** Requested by our own user. */
  readonly ours: boolean;
  /** Requested by no user: Nova records a stop when it finds that a guest no longer runs. */
  readonly byNova?: true;
  /** When it began, ISO 8601 in UTC. */
  readonly at?: string;
}

/** One consumer's allocations in Placement on the provider tree of one hypervisor. */
export interface Booking {
  /** Name of the tree's root: a hypervisor, or a shared pool. */
  readonly hypervisor: string;
  /** Uuid of a server or a migration. */
  readonly consumer: string;
  /** `2 VCPU, 4096 MEMORY_MB`. */
  readonly resources: string;
}

export interface Inventory {
  /** Uuid of the resource provider. */
  readonly provider: string;
  /** Total minus reserved, before the allocation ratio is applied, by resource class. */
  readonly unreserved: Readonly<Record<string, number>>;
}

/** Devices of one resource class at one resource provider, such as virtual GPUs, PCI devices or accelerators. */
export interface DeviceStock {
  /** Name of the hypervisor, the root of the provider tree. */
  readonly hypervisor: string;
  /** Uuid of the provider. A hypervisor may have one per device. */
  readonly provider: string;
  /** `VGPU`, `CUSTOM_PCI_10DE_20B5`. */
  readonly resourceClass: string;
  /** Placement's floor((total - reserved) × allocation ratio). */
  readonly capacity: number;
  /** Allocated amounts by consumer: the uuid of a server or a migration. */
  readonly bookedBy: Readonly<Record<string, number>>;
  /** Traits of a provider below the root. Those of the root are on the hypervisor. */
  readonly traits: readonly string[];
}

/** Everything that Nova and Placement have on a hypervisor, read in quick succession. */
export interface Occupancy {
  readonly hypervisor: string;
  /** When reading began and ended, ISO 8601 in UTC. */
  readonly from: string;
  readonly to: string;
  /**
   * Servers on it according to Nova, and all servers of status UNKNOWN, whose hypervisor Nova does not know. Those that
   * only the cell's database has get the status ORPHANED.
   */
  readonly servers: readonly Pick<Server, 'id' | 'name' | 'status' | 'task' | 'poweredOff' | 'hypervisor'>[];
  /** Allocations on its whole provider tree, by consumer (uuid of a server or a migration). */
  readonly allocations: readonly { readonly consumer: string; readonly resources: string }[];
  /** Migrations from or to it that are not final, such as an unconfirmed resize. */
  readonly migrations: readonly Migration[];
}

/** The person to notify about a server. */
export type Owner = {
  /** A single plain address. */
  readonly email: string;
  /** Name of the person or project in the cloud; absent if only the address is known. */
  readonly name?: string;
  /** Where it was found: in the server's metadata, with the user who created it, or with its project. */
  readonly by: 'metadata' | 'user' | 'project';
  /** For a project's contact: the name of the server's creator, who is disabled or has no mail address. */
  readonly insteadOf?: string;
};

/** The fields of a server that determine its owner. */
export type OwnershipKeys = Pick<Server, 'id' | 'projectId' | 'userId' | 'metadata'>;

export interface CredentialExpiry {
  readonly kind: 'password' | 'application credential';
  /** The name of the user, or of the application credential. */
  readonly name: string;
  readonly at: EpochMs;
}

/**
 * The cloud as jobs see it. Implemented by the OpenStack client and by the simulator.
 *
 * Every method throws errors with a `retryable` flag and logs nothing. Changes are safe to repeat: requesting a state
 * that already exists is not an error.
 */
export interface Cloud extends HostServices {
  /**
   * The whole fleet, with a complete list of its servers. That takes minutes in a large cloud, so prefer one of the
   * narrower questions below. The number of calls does not grow with the number of servers, except for paging and for servers
   * that may have Manila shares or hidden image properties. While a cell does not respond,
   * the error has `silentHosts`: the hosts that Nova cannot see.
   */
  fleet(): Promise<Fleet>;
  /**
   * Like `fleet`, for rules that need every server, but Nova lists only the servers that have changed since this process
   * last asked. Nova does not report changes of metadata, tags and addresses, so those can be up to 12 hours old, except
   * on the hypervisors in `fresh`.
   */
  trackedFleet(fresh?: readonly string[]): Promise<Fleet>;
  /** The servers of `trackedFleet`, as `allServers` has them. Lists nothing else, so the cost is that of the changes. */
  trackedServers(): Promise<readonly TrackedServer[]>;
  /**
   * The servers that Nova has changed or deleted in the last `withinMs`, and perhaps a few more. `pinned` follows from the
   * flavor alone. Fails if a cell is silent.
   */
  changedServers(
    withinMs: number,
  ): Promise<{ readonly servers: readonly Server[]; readonly deleted: readonly string[] }>;
  /** When the login stops working. Undefined if it does not expire, or if Keystone does not reveal that. */
  credentialExpiry(): Promise<CredentialExpiry | undefined>;
  /** All hypervisors with their capacity. Lists no servers. Errors as for `fleet`. */
  hypervisors(): Promise<readonly Hypervisor[]>;
  /** The names of all hypervisors, or of those whose name contains `part`. Asks only Nova. Errors as for `fleet`. */
  hypervisorNames(part?: string): Promise<readonly string[]>;
  /**
   * All servers as Nova lists them. Asks no other service, so it cannot tell which can be migrated. With a query, the list
   * has all servers that match it, and may have others. Errors as for `fleet`.
   */
  allServers(query?: ServerQuery): Promise<readonly ListedServer[]>;
  /** The names of the flavors that Nova shows us. A server keeps its flavor after that has been deleted. */
  flavorNames(): Promise<readonly string[]>;
  /** The ids of the images with this id or name that Glance shows us. A server can outlive its image. */
  imagesCalled(reference: string): Promise<readonly string[]>;
  /** The servers on one hypervisor, never cached. Errors as for `service`. */
  serversOn(hypervisor: string): Promise<readonly Server[]>;
  /** The server groups of all projects, with their members. */
  serverGroups(): Promise<readonly ServerGroup[]>;
  /** The hypervisor's compute service, never cached. Permanent error if there is no such hypervisor. */
  service(hypervisor: string): Promise<ComputeService>;
  /**
   * The compute services of these hypervisors from one list, without those that no longer exist. `withDown` adds all other
   * hypervisors that are down. Errors as for `fleet`.
   */
  serviceStates(
    hypervisors: readonly string[],
    options?: { readonly withDown?: boolean },
  ): Promise<ReadonlyMap<string, ServiceState>>;
  /** The features in its `cpu_info` and its `HW_CPU_*` traits, as its compute service last reported them. Never cached. */
  cpuFeatures(hypervisor: string): Promise<readonly string[]>;
  /** The IP address that the hypervisor reports to Nova, if any. Errors as for `service`. */
  address(hypervisor: string): Promise<string | undefined>;
  /** The reasons of all disabled hypervisors, by name. Much cheaper than `fleet`. */
  disableReasons(): Promise<ReadonlyMap<string, string>>;
  /** Neutron's agents on the hypervisor, never cached; none on a cloud without Neutron. Errors as for `service`. */
  agents(hypervisor: string): Promise<readonly NetworkAgent[]>;
  /** The network configuration of all projects, never cached; undefined on a cloud without Neutron. */
  network(): Promise<NetworkTopology | undefined>;
  /** Disables the compute service with `reason` (at most 255 characters). */
  cordon(hypervisor: string, reason: string): Promise<void>;
  /** Enables the compute service. */
  uncordon(hypervisor: string): Promise<void>;
  /** One server, never cached; undefined if it does not exist. */
  server(id: string): Promise<Server | undefined>;
  /**
   * Requests a live migration to `target`, or to where the scheduler chooses. Nova's acceptance guarantees nothing, so
   * check `migrations`. Error with `retryable: true` while the server is busy (409).
   */
  liveMigrate(serverId: string, target?: string): Promise<void>;
  /** Whether Nova would unplug one of its ports, such as an SR-IOV port, for a live migration. False without Neutron. */
  hasDirectPort(serverId: string): Promise<boolean>;
  /**
   * Requests a new server and returns its id. If our own project has one with this name, returns that one's id instead.
   * Nova's acceptance guarantees nothing, so check `server`.
   */
  createServer(request: NewServer): Promise<string>;
  /** All servers with exactly this name, in any project. */
  serversNamed(name: string): Promise<readonly Server[]>;
  /** What a test server can be made of. Permanent error if our role may not create servers. */
  testServerParts(): Promise<TestServerParts>;
  /** The test servers that our own user has created in our own project. No list of the whole cloud has them, nor has `health`. */
  testServers(): Promise<readonly Server[]>;
  /** Requests its deletion for good. Not an error if it no longer exists, but a permanent one for any other server. */
  deleteTestServer(serverId: string): Promise<void>;
  /**
   * Owners of these servers, by server id. Servers without a known owner are left out. Users and projects that are
   * disabled or invisible in Keystone do not count.
   */
  owners(servers: readonly OwnershipKeys[]): Promise<Readonly<Record<string, Owner>>>;
  /**
   * Whether these users still have a role in these projects, by `creatorKey`. Leaves out those about whom Keystone gives no
   * answer. `ofWholeCloud` prefers one long list to a request for each user.
   */
  memberships(
    creators: readonly Creator[],
    options?: { readonly ofWholeCloud?: boolean | undefined },
  ): Promise<Readonly<Record<string, Membership>>>;
  /** Contacts of these projects, by project id. Projects without one are left out. */
  projectContacts(projectIds: readonly string[]): Promise<Readonly<Record<string, Owner>>>;
  /** Names of these projects, by project id. Projects invisible in Keystone are left out. */
  projectNames(projectIds: readonly string[]): Promise<Readonly<Record<string, string>>>;
  /** The projects of the cloud, up to an hour old. Ids in `including` that were not known then are looked up now. */
  projects(including?: readonly string[]): Promise<ProjectDirectory>;
  /** Requests the deletion of a server. Not an error if it no longer exists. */
  deleteServer(serverId: string): Promise<void>;
  /** All migrations of one server, newest first. */
  migrations(serverId: string): Promise<readonly Migration[]>;
  /** The migrations of all servers that are not final. Takes one call for each such status, and lists no history. */
  openMigrations(): Promise<readonly Migration[]>;
  /** The evacuations of all servers that still exist, newest first. Nothing else shows where such a server was before. */
  evacuations(): Promise<readonly Migration[]>;
  /** Progress of a migration; undefined if it is not running. */
  progress(serverId: string, migrationId: string): Promise<MigrationProgress | undefined>;
  /** Nova's explanation of why the newest migration of a server failed, if any. */
  whyMigrationFailed(serverId: string): Promise<string | undefined>;
  /** Nova's explanation of why the newest start of a server failed, if any. */
  whyStartFailed(serverId: string): Promise<string | undefined>;
  /** False only if the server has no volumes, or if Cinder says of each that it is not encrypted. */
  mayHaveEncryptedVolume(serverId: string): Promise<boolean>;
  /** Those of these volumes of which Cinder says that they are not encrypted. Many volumes cost only a few requests. */
  unencryptedVolumes(ids: readonly string[]): Promise<readonly string[]>;
  /** Requests the abort of a live migration. Not an error if it has already ended. */
  abortMigration(serverId: string, migrationId: string): Promise<void>;
  /** Lets Nova pause the guest of a running live migration until everything is copied. Not an error if it has already ended. */
  forceComplete(serverId: string, migrationId: string): Promise<void>;
  /** Requests a cold migration, which shuts the guest down meanwhile. It stays in VERIFY_RESIZE until confirmed. */
  coldMigrate(serverId: string, target?: string): Promise<void>;
  /** Confirms a cold migration or resize, which frees the old hypervisor. Not an error if there is nothing to confirm. */
  confirmResize(serverId: string): Promise<void>;
  /** Restarts a server in rescue mode from its own disk. Not an error if it is not in rescue mode. */
  unrescue(serverId: string): Promise<void>;
  /** Not an error if the server is paused, but it then still fails without the right to pause it. */
  pause(serverId: string): Promise<void>;
  /** Lets a paused server continue. Not an error if it is not paused. */
  unpause(serverId: string): Promise<void>;
  /** Shuts a running server down. Not an error if it is already stopped. */
  stop(serverId: string): Promise<void>;
  /** Starts a stopped server. Not an error if it is already running. */
  start(serverId: string): Promise<void>;
  /** Actions on a server, newest first. Nova keeps those of a deleted server until it archives them. */
  actions(serverId: string): Promise<readonly ServerAction[]>;
  /** Ask only about a running guest. For any other, Nova refuses, and stores a fault with the server. */
  diagnostics(serverId: string): Promise<GuestDiagnostics>;
  /** The name under which libvirt knows the guest. Undefined if the role may not see it. */
  domainName(serverId: string): Promise<string | undefined>;
  /** Their ids. Ports that their owner has disabled do not count. Undefined if Neutron shows no other. */
  inactivePorts(serverId: string): Promise<readonly string[] | undefined>;
  /** Ids of the server's volumes with a second attachment, which a migration leaves if the source cannot be detached. */
  volumesAttachedTwice(serverId: string): Promise<readonly string[]>;
  /** Hypervisors on which this consumer has allocations in Placement. */
  allocatedOn(consumer: string): Promise<readonly string[]>;
  /**
   * The hypervisors on which Placement could allocate each shape now, including disabled ones. Takes one call per
   * shape. An entry is undefined if Placement refuses the question or is too old for it.
   */
  candidates(shapes: readonly RequestShape[]): Promise<readonly (readonly string[] | undefined)[]>;
  /**
   * Whether the cloud is so old that no server can leave a hypervisor that is above its capacity. False if that is
   * unknown: Placement's API does not show its release, and Nova's is the same in 2025.1 and 2025.2.
   */
  refusesMigrationsAboveCapacity(): Promise<boolean>;
  /** The hypervisor's inventory in Placement, never cached; undefined if Placement does not know it. */
  inventory(hypervisor: string): Promise<Inventory | undefined>;
  /** All allocations in Placement. Takes one call per provider, so it is meant for daytime reports. */
  bookings(): Promise<readonly Booking[]>;
  /** All devices in Placement. Takes one call per provider, and two more for each with devices. */
  devices(): Promise<readonly DeviceStock[]>;
  /** Everything that is still on the hypervisor. */
  occupancy(hypervisor: string): Promise<Occupancy>;
  /** Current faults. Retryable error while a cell does not respond, because its servers are invisible. */
  health(): Promise<CloudHealth>;
  /**
   * Those of these faults that still exist. Asks about each by itself, so that a wait can repeat it. Only `health` shows
   * that a cloud is healthy.
   */
  remainingFaults(faults: CloudHealth): Promise<CloudHealth>;
}

/** Health as reported by Nova and Neutron. */
export type CloudHealth = {
  /** Servers in ERROR on a hypervisor. Those that were never scheduled concern only their owners. */
  readonly errors: readonly Pick<Server, 'id' | 'name' | 'hypervisor'>[];
  /**
   * All Nova services and Neutron agents that are down, as `nova-compute on cmp3`. Excludes disabled ones, and agents on
   * disabled hypervisors.
   */
  readonly down: readonly string[];
};

/** Nova's statuses for existing servers that are not running. */
export const AT_REST: ReadonlySet<string> = new Set([
  'SHUTOFF',
  'ERROR',
  'SUSPENDED',
  'SHELVED',
  'SHELVED_OFFLOADED',
  'PAUSED',
]);

/** A field is undefined if the hypervisor does not measure it. Both begin anew with each start and each migration. */
export interface GuestDiagnostics {
  /** When the guest's kernel last reported its memory, since 1970 by the clock of its hypervisor. 0 if it never has. */
  readonly heartbeatSeconds?: number | undefined;
  readonly hasSentPackets?: boolean | undefined;
  /** To all its disks together. */
  readonly writtenBytes?: number | undefined;
}
