/**
 * A small simulated cloud for tests of jobs: Nova, Placement and hosts with shared state.
 *
 * Every call takes one second of simulated time, in which migrations and reboots progress and heartbeats
 * arrive. It records every call that changes something, and every operating rule that such a call violates.
 * `test/contract/cloud/fake-cloud.test.ts` holds it to the same contract as a real OpenStack.
 */

import type { Host } from '../../src/core/hosts/host.ts';
import { OpenStackError } from '../../src/modules/openstack/api/error.ts';
import type {
  Booking,
  Cloud,
  CloudHealth,
  DeviceStock,
  Fleet,
  Hypervisor,
  Migration,
  MigrationProgress,
  NetworkAgent,
  NewServer,
  Occupancy,
  Owner,
  OwnershipKeys,
  RequestShape,
  Resources,
  Server,
  ServerAction,
  ServerGroup,
} from '../../src/modules/openstack/fleet/cloud.ts';
import { type ProjectDirectory } from '../../src/modules/openstack/fleet/cloud.ts';
import { isFinal } from '../../src/modules/openstack/fleet/is-final.ts';
import { type Creator, creatorKey, type Membership } from '../../src/modules/openstack/fleet/membership.ts';
import { ownerByMetadata } from '../../src/modules/openstack/fleet/owners.ts';
import { isTestServerName } from '../../src/modules/openstack/fleet/test-servers.ts';
import { FakeHost } from './fake-host.ts';
import { FakeHostServices } from './fake-host-services.ts';
import { novaError, requireIdle } from './fake-nova-errors.ts';

function isTestServer({ projectId, name }: Server): boolean {
  return projectId === 'admin' && isTestServerName(name);
}

/** Faults of the next migrations of a server. */
export type MigrationFault =
  | 'refused'
  | 'rolled back'
  | 'stuck'
  /** The first one only. */
  | 'stuck at first'
  /** Copies the same memory over and over. */
  | 'rewritten'
  | 'never begun'
  | 'left in ERROR'
  | 'booked for ever'
  | 'does not start';

type Mutable<T> = { -readonly [K in keyof T]: T[K] };
type FakeMigration = Mutable<Migration> & { endsAt: number; forced?: true; readonly was: string };

const MIGRATION_SECONDS = 8;
const POWER_SECONDS = 3;
/** Hypervisors that a campaign keeps empty are reserved for it. */
const TAKEN_OVER = /^(nightshift \S+: )?(reserved|kept empty)\b/;
const NO_HOST = 'No valid host was found. There are not enough hosts available.';
const LONGEST_REASON = 255;
/** Far more than the longest wait of any test makes. A busy machine makes fewer calls, so it never reaches this sooner. */
const MOST_CALLS_WITHOUT_CHANGE = 50_000;

export class FakeCloud extends FakeHostServices implements Cloud {
  /** All changes, in order: `cordon hv1`, `migrate a`, `reboot hv1` … */
  readonly calls: string[] = [];
  readonly violations: string[] = [];
  readonly hosts = new Map<string, FakeHost>();
  readonly servers = new Map<string, Mutable<Server>>();
  readonly groups: ServerGroup[] = [];
  readonly allocations = new Map<string, { on: string; size: Resources }>();
  readonly faults = new Map<string, MigrationFault>();
  /** What Nova records about a server's fault. Default: nothing, or "no valid host" if it is refused. */
  readonly faultReasons = new Map<string, string>();
  /** Servers that stay SHUTOFF when they are started, with the reason that Nova records. */
  readonly startFaults = new Map<string, string>();
  /** Number of aborts that come too early: Nova accepts them, but nothing happens. */
  lostAborts = 0;
  /** Hypervisors whose cell does not answer: Nova shows their servers as UNKNOWN, or not at all. */
  readonly cellDown = new Map<string, 'unknown' | 'silent'>();
  /** A reboot may take over a hypervisor that is disabled under one of these. */
  readonly reasonsOfWaits = new Set<string>();
  /** Maximum number of hypervisors out of service at once. */
  mayBeOut = 1;
  /** Called after each call that changed something. */
  onCall: (call: string) => void = () => {};
  network: Cloud['network'] = () => Promise.resolve(undefined);
  /** Addresses of users, and contacts of projects, by id. */
  readonly users = new Map<string, string>();
  /** The users who have left their projects. */
  readonly departed = new Set<string>();
  readonly contacts = new Map<string, Owner>();
  /** Names of projects by id. Default: the id. */
  readonly namesOfProjects = new Map<string, string>();
  /** How many devices each hypervisor has, as Placement counts them; whoever is pinned holds one. */
  readonly gpus = new Map<string, number>();
  /** Values of `pinned` for devices that Nova live-migrates with their server. */
  readonly migratableDevices = new Set<string>();
  /** Newest last, by server. */
  readonly asked = new Map<string, ServerAction[]>();
  readonly #migrations: FakeMigration[] = [];
  /** False: what is to be deleted stays. */
  deletes = true;
  /** Servers that will be created, and when. */
  readonly #building = new Map<string, number>();
  readonly #powering = new Map<
    string,
    { readonly to: 'ACTIVE' | 'SHUTOFF' | 'PAUSED'; readonly at: number }
  >();
  #now = 0;
  #changedAt = 0;
  readonly #stall = Promise.withResolvers<void>();
  /** Resolves when a job keeps asking without changing anything, which means that it waits in vain. */
  readonly stalled = this.#stall.promise;

  constructor(hypervisors: readonly Hypervisor[], servers: readonly Server[] = []) {
    super();
    for (const hypervisor of hypervisors) this.hosts.set(hypervisor.name, new FakeHost(this, hypervisor));
    for (const server of servers) this.add(server);
  }

  /** Seconds since the simulation began. */
  get now(): number {
    return this.#now;
  }

  /** Creates a server on the given hypervisor. */
  add(server: Server): void {
    this.servers.set(server.id, { ...server });
    this.allocations.set(server.id, { on: server.hypervisor, size: server.size });
  }

  /** A server was resized from one hypervisor to another, and nobody has confirmed it. */
  leaveResize(server: Server, from: string): void {
    this.add({ ...server, status: 'VERIFY_RESIZE' });
    const migration = this.#begin(server.id, { kind: 'resize', from, to: server.hypervisor });
    migration.status = 'finished';
    this.allocations.set(migration.uuid, { on: from, size: server.size });
  }

  host(name: string): Host {
    return this.#host(name);
  }

  /** What runs on a hypervisor, whatever Nova says. */
  running(name: string): Mutable<Server>[] {
    return [...this.servers.values()].filter(
      (server) => server.hypervisor === name && ['ACTIVE', 'PAUSED', 'MIGRATING'].includes(server.status),
    );
  }

  /** Whatever of the world a night may leave behind. */
  get state() {
    return {
      servers: Object.fromEntries(
        [...this.servers.values()].map((s) => [s.id, `${s.status} on ${s.hypervisor}`]),
      ),
      hosts: Object.fromEntries(
        [...this.hosts.values()].map((h) => [
          h.name,
          `${h.kernel}, ${h.disabled ?? 'enabled'}, ${h.reboots} reboots`,
        ]),
      ),
      allocations: Object.fromEntries([...this.allocations].map(([consumer, { on }]) => [consumer, on])),
    };
  }

  override changed(call: string): void {
    this.#changedAt = this.#now;
    this.calls.push(call);
    this.onCall(call);
  }

  /** Lets time pass without any call by a job. */
  pass(seconds: number): void {
    for (let second = 0; second < seconds; second += 1) {
      this.#changedAt = this.#now;
      this.tick();
    }
  }

  /** Advances time by one second. */
  tick(): void {
    this.#now += 1;
    if (this.#now - this.#changedAt > MOST_CALLS_WITHOUT_CHANGE) this.#stall.resolve();
    for (const migration of this.#migrations) if (!isFinal(migration)) this.#advance(migration);
    for (const [id, { to, at }] of this.#powering) if (this.#now >= at) this.#power(id, to);
    for (const [id, at] of this.#building) if (this.#now >= at) this.#build(id);
    for (const host of this.hosts.values()) host.advance();
  }

  async fleet(): Promise<Fleet> {
    this.tick();
    const listed = [...this.servers.values()].filter((server) => !isTestServer(server));
    const servers = listed.flatMap((server) => this.#asNovaShows(server));
    const hypervisors = [...this.hosts.values()].map((host) => host.asHypervisor(this.#usedOn(host.name)));
    return structuredClone({ takenAt: this.at(this.#now), hypervisors, servers, groups: this.groups });
  }

  trackedFleet(): Promise<Fleet> {
    return this.fleet();
  }

  async hypervisors() {
    return (await this.fleet()).hypervisors;
  }

  /** It keeps no times of changes, so it lists all servers, and no deleted one. */
  async changedServers() {
    return { servers: (await this.fleet()).servers, deleted: [] };
  }

  async trackedServers() {
    return (await this.fleet()).servers;
  }

  async hypervisorNames(part = '') {
    return (await this.hypervisors()).map(({ name }) => name).filter((name) => name.includes(part));
  }

  async allServers() {
    return (await this.fleet()).servers;
  }

  async flavorNames() {
    return (await this.fleet()).servers.flatMap(({ flavor }) => flavor?.name ?? []);
  }

  /** This cloud has no Glance. */
  async imagesCalled() {
    return [];
  }

  async serversOn(name: string) {
    return (await this.fleet()).servers.filter(({ hypervisor }) => hypervisor === name);
  }

  async serverGroups() {
    return (await this.fleet()).groups;
  }

  /** Behaves like a Placement whose policy forbids the question. */
  async candidates(shapes: readonly RequestShape[]): Promise<undefined[]> {
    return shapes.map(() => undefined);
  }

  async service(name: string) {
    this.tick();
    return this.#host(name).asService();
  }

  async serviceStates(names: readonly string[], { withDown = false } = {}) {
    const down = [...this.hosts.keys()].filter((name) => withDown && !this.#host(name).asService().up);
    return new Map(
      [...names, ...down].flatMap((name) =>
        this.hosts.has(name) ? [[name, this.#host(name).asService()] as const] : [],
      ),
    );
  }

  /** Its hosts show neither a CPU nor traits. */
  async cpuFeatures(): Promise<readonly string[]> {
    return [];
  }

  async address(name: string): Promise<string> {
    return `192.0.2.${[...this.hosts.values()].indexOf(this.#host(name)) + 1}`;
  }

  async disableReasons(): Promise<ReadonlyMap<string, string>> {
    this.tick();
    return new Map(
      [...this.hosts.values()].flatMap(({ name, disabled }) =>
        disabled === undefined ? [] : [[name, disabled]],
      ),
    );
  }

  async agents(name: string): Promise<readonly NetworkAgent[]> {
    this.tick();
    return this.#host(name).asAgents();
  }

  async cordon(name: string, reason: string): Promise<void> {
    this.tick();
    if (reason.length > LONGEST_REASON)
      throw novaError(400, `Invalid input for field/attribute disabled_reason. '${reason}' is too long`);
    const out = [...this.hosts.values()].filter((h) => h.name !== name && h.isOut).map((h) => h.name);
    if (out.length >= this.mayBeOut)
      this.violations.push(`${name} was cordoned while ${out.join(', ')} was out`);
    const { disabled: before = reason } = this.#host(name);
    if (before !== reason && !TAKEN_OVER.test(before) && !this.reasonsOfWaits.has(before))
      this.violations.push(`${name} was cordoned over another reason`);
    this.#host(name).updateService(reason);
    this.changed(`cordon ${name}`);
  }

  async uncordon(name: string): Promise<void> {
    this.tick();
    if (this.#host(name).isAway) this.violations.push(`${name} was enabled while it was away`);
    this.#host(name).updateService(undefined);
    this.changed(`uncordon ${name}`);
  }

  async server(id: string): Promise<Server | undefined> {
    this.tick();
    const server = this.servers.get(id);
    if (server === undefined) return undefined;
    const shown = this.#asNovaShows(server)[0] ?? { ...server, status: 'UNKNOWN' };
    return structuredClone(shown);
  }

  async credentialExpiry(): Promise<undefined> {}

  async createServer({ name, hypervisor }: NewServer): Promise<string> {
    const [made] = await this.serversNamed(name);
    if (made !== undefined) return made.id;
    const size = { vcpus: 1, ramMb: 512, diskGb: 1 };
    const server = { id: name, name, projectId: 'admin', userId: 'admin', size, locked: false, metadata: {} };
    // Nova accepts a server for a disabled hypervisor, and reports a moment later that it found no host.
    const isRefused = this.#host(hypervisor).disabled !== undefined;
    const on = isRefused ? '' : hypervisor;
    this.servers.set(name, { ...server, hypervisor: on, status: 'BUILD', createdAt: this.at(this.#now) });
    this.#building.set(name, this.#now + POWER_SECONDS);
    this.changed(`create ${name} on ${hypervisor}`);
    return name;
  }

  /** This cloud has no Glance, so only a written `canary` starts a test server. */
  /** There is no public image, unless a test offers one. */
  offeredForTestServers: Awaited<ReturnType<Cloud['testServerParts']>> = { images: [], flavors: [] };

  async testServerParts(): ReturnType<Cloud['testServerParts']> {
    return structuredClone(this.offeredForTestServers);
  }

  async testServers(): Promise<readonly Server[]> {
    this.tick();
    return structuredClone([...this.servers.values()].filter(isTestServer));
  }

  async deleteTestServer(id: string): Promise<void> {
    const server = this.servers.get(id);
    if (server !== undefined && !isTestServer(server))
      throw new OpenStackError(`The server ${id} is not a test server of Nightshift`, { retryable: false });
    return this.deleteServer(id);
  }

  async serversNamed(name: string): Promise<readonly Server[]> {
    this.tick();
    return structuredClone([...this.servers.values()].filter((server) => server.name === name));
  }

  async owners(servers: readonly OwnershipKeys[]): Promise<Record<string, Owner>> {
    this.tick();
    const rows = servers.map((server) => {
      const email = this.users.get(server.userId);
      const user: Owner | undefined =
        email === undefined ? undefined : { email, name: server.userId, by: 'user' };
      return [server.id, ownerByMetadata(server) ?? user ?? this.contacts.get(server.projectId)];
    });
    return Object.fromEntries(rows.filter(([, owner]) => owner !== undefined));
  }

  async memberships(creators: readonly Creator[]): Promise<Record<string, Membership>> {
    this.tick();
    return Object.fromEntries(
      creators.map((one) => [creatorKey(one), this.departed.has(one.userId) ? 'left' : 'member']),
    );
  }

  async projectContacts(ids: readonly string[]): Promise<Record<string, Owner>> {
    this.tick();
    return Object.fromEntries(
      ids.flatMap((id) => (this.contacts.has(id) ? [[id, this.contacts.get(id)!]] : [])),
    );
  }

  async projectNames(ids: readonly string[]): Promise<Record<string, string>> {
    this.tick();
    return Object.fromEntries(ids.map((id) => [id, this.namesOfProjects.get(id) ?? id]));
  }

  async projects(): Promise<ProjectDirectory> {
    const ofServers = [...this.servers.values()].map(({ projectId }) => projectId);
    return {
      names: await this.projectNames([...ofServers, ...this.namesOfProjects.keys()]),
      isComplete: true,
    };
  }

  async deleteServer(id: string): Promise<void> {
    this.tick();
    if (!this.servers.has(id) || !this.deletes) return;
    this.servers.delete(id);
    this.allocations.delete(id);
    this.changed(`delete ${id}`);
  }

  async liveMigrate(id: string, wanted?: string): Promise<void> {
    this.tick();
    const server = this.#server(id);
    requireIdle(server, 'os-migrateLive', ['ACTIVE', 'PAUSED']);
    if (server.pinned === 'vTPM')
      throw novaError(409, `Operation 'live-migration' not supported for vTPM-enabled instance (${id}).`);
    const fault = this.faults.get(id);
    const canMove = server.pinned === undefined || this.migratableDevices.has(server.pinned);
    const target = canMove ? this.#schedule(server, wanted) : undefined;
    this.note(id, 'live-migration', { ours: true });
    this.changed(wanted === undefined ? `migrate ${id}` : `migrate ${id} to ${wanted}`);
    if (fault === 'never begun') return;
    const to = fault === 'refused' || target === undefined ? {} : { to: target };
    const migration = this.#begin(id, { kind: 'live-migration', from: server.hypervisor, ...to });
    server.status = 'MIGRATING';
    server.task = 'migrating';
    if (migration.to === undefined) return;
    this.allocations.set(id, { on: migration.to, size: server.size });
    this.allocations.set(migration.uuid, { on: migration.from, size: server.size });
  }

  async evacuations(): Promise<readonly Migration[]> {
    this.tick();
    return structuredClone(this.#listedMigrations().filter(({ kind }) => kind === 'evacuation'));
  }

  async openMigrations(): Promise<readonly Migration[]> {
    this.tick();
    return structuredClone(this.#listedMigrations().filter((migration) => !isFinal(migration)));
  }

  async migrations(id: string): Promise<readonly Migration[]> {
    this.tick();
    return structuredClone(
      this.#listedMigrations()
        .filter(({ serverId }) => serverId === id)
        .toReversed(),
    );
  }

  async progress(_: string, migrationId: string): Promise<MigrationProgress | undefined> {
    this.tick();
    const migration = this.#migrations.find(({ id }) => id === migrationId);
    if (migration?.status !== 'running') return undefined;
    const fault = this.faults.get(migration.serverId);
    const seconds = this.#now - (migration.endsAt - MIGRATION_SECONDS);
    const totalBytes = this.#server(migration.serverId).size.ramMb * 2 ** 20;
    const processedBytes = this.#isStuck(migration)
      ? 0
      : Math.min(seconds / MIGRATION_SECONDS, 1) * totalBytes;
    const memory =
      fault === 'rewritten'
        ? { totalBytes, processedBytes: seconds * totalBytes, remainingBytes: totalBytes / 2 }
        : { totalBytes, processedBytes, remainingBytes: totalBytes - processedBytes };
    return { ...memory, memory, disk: { totalBytes: 0, processedBytes: 0, remainingBytes: 0 } };
  }

  async forceComplete(serverId: string, migrationId: string): Promise<void> {
    this.tick();
    const migration = this.#migrations.find(({ id }) => id === migrationId);
    if (migration === undefined || isFinal(migration)) return;
    migration.forced = true;
    migration.endsAt = this.#now + 3;
    this.changed(`force ${serverId}`);
  }

  async coldMigrate(id: string, wanted?: string): Promise<void> {
    this.tick();
    const server = this.#server(id);
    requireIdle(server, 'migrate', ['ACTIVE', 'SHUTOFF']);
    const target = this.faults.get(id) === 'refused' ? undefined : this.#schedule(server, wanted);
    this.note(id, 'migrate', { ours: true });
    this.changed(wanted === undefined ? `migrate cold ${id}` : `migrate cold ${id} to ${wanted}`);
    const to = target === undefined ? {} : { to: target };
    const migration = this.#begin(id, { kind: 'migration', from: server.hypervisor, ...to });
    migration.status = 'migrating';
    server.status = 'RESIZE';
    server.task = 'resize_migrating';
    if (migration.to === undefined) return;
    this.allocations.set(id, { on: migration.to, size: server.size });
    this.allocations.set(migration.uuid, { on: migration.from, size: server.size });
  }

  async confirmResize(id: string): Promise<void> {
    this.tick();
    const migration = this.#migrations.find((m) => m.serverId === id && m.status === 'finished');
    const server = this.servers.get(id);
    if (migration === undefined || server?.status !== 'VERIFY_RESIZE') return;
    this.note(id, 'confirmResize', { ours: true });
    migration.status = 'confirmed';
    if (this.faults.get(id) !== 'booked for ever') this.allocations.delete(migration.uuid);
    server.status = migration.was;
    this.changed(`confirm ${id}`);
  }

  async inventory(provider: string) {
    return { provider, unreserved: {} };
  }

  async refusesMigrationsAboveCapacity(): Promise<boolean> {
    return false;
  }

  async unrescue(id: string): Promise<void> {
    this.#change(id, 'RESCUE', 'unrescue');
  }

  async pause(id: string): Promise<void> {
    this.#change(id, 'ACTIVE', 'pause', 'PAUSED');
  }

  async unpause(id: string): Promise<void> {
    this.#change(id, 'PAUSED', 'unpause');
  }

  #change(id: string, from: string, action: string, to: 'ACTIVE' | 'PAUSED' = 'ACTIVE'): void {
    this.tick();
    const server = this.#server(id);
    if (server.status !== from) return;
    this.note(id, action, { ours: true });
    server.task = `${action.slice(0, -1)}ing`;
    delete server.wasMovedWhilePaused;
    this.#powering.set(id, { to, at: this.#now + POWER_SECONDS });
    this.changed(`${action} ${id}`);
  }

  async stop(id: string): Promise<void> {
    this.tick();
    if (this.servers.get(id)?.status === 'SHUTOFF') return;
    this.power(id, 'SHUTOFF', { ours: true });
    this.changed(`stop ${id}`);
  }

  async start(id: string): Promise<void> {
    this.tick();
    if (this.servers.get(id)?.status === 'ACTIVE') return;
    this.power(id, 'ACTIVE', { ours: true });
    this.changed(`start ${id}`);
  }

  /** Somebody, or we, ask a server to be started or stopped. */
  power(id: string, to: 'ACTIVE' | 'SHUTOFF', by: { readonly ours: boolean }): void {
    const server = this.#server(id);
    requireIdle(server, to === 'ACTIVE' ? 'start' : 'stop');
    this.note(id, to === 'ACTIVE' ? 'start' : 'stop', by);
    server.task = to === 'ACTIVE' ? 'powering-on' : 'powering-off';
    this.#powering.set(id, { to, at: this.#now + POWER_SECONDS });
  }

  note(id: string, action: string, { ours }: { readonly ours: boolean }): void {
    const before = this.asked.get(id) ?? [];
    this.asked.set(id, [...before, { id: `req-${id}-${before.length + 1}`, action, ours }]);
  }

  async actions(id: string): Promise<readonly ServerAction[]> {
    this.tick();
    return (this.asked.get(id) ?? []).toReversed();
  }

  /** As with Nova's fake driver, every guest has sent packets, and none has a balloon. */
  async diagnostics(): ReturnType<Cloud['diagnostics']> {
    return { hasSentPackets: true, writtenBytes: 2 ** 20 };
  }

  /** It has no libvirt. */
  async domainName(): Promise<string | undefined> {
    return undefined;
  }

  async hasDirectPort(id: string): Promise<boolean> {
    return this.servers.get(id)?.hasDirectPort === true;
  }

  /** Its servers have no ports. */
  async inactivePorts(): Promise<string[] | undefined> {
    return undefined;
  }

  /** Its servers have no volumes. */
  async mayHaveEncryptedVolume(): Promise<boolean> {
    return false;
  }

  async unencryptedVolumes(ids: readonly string[]): Promise<readonly string[]> {
    return ids;
  }

  async whyMigrationFailed(serverId: string): Promise<string | undefined> {
    this.tick();
    const latest = this.#migrations.findLast((migration) => migration.serverId === serverId);
    return (
      this.faultReasons.get(serverId) ??
      (latest !== undefined && latest.to === undefined ? NO_HOST : undefined)
    );
  }

  async whyStartFailed(serverId: string): Promise<string | undefined> {
    this.tick();
    return this.startFaults.get(serverId);
  }

  async abortMigration(serverId: string, migrationId: string): Promise<void> {
    this.tick();
    const migration = this.#migrations.find(({ id }) => id === migrationId);
    if (migration === undefined || isFinal(migration)) return;
    this.changed(`abort ${serverId}`);
    if (this.lostAborts-- > 0) return;
    this.#end(migration, 'cancelled');
  }

  /** Its servers have no volumes. */
  async volumesAttachedTwice(): Promise<readonly string[]> {
    return [];
  }

  async allocatedOn(consumer: string): Promise<readonly string[]> {
    this.tick();
    const allocation = this.allocations.get(consumer);
    return allocation === undefined ? [] : [allocation.on];
  }

  async bookings(): Promise<readonly Booking[]> {
    this.tick();
    return [...this.allocations].map(([consumer, { on, size }]) => ({
      hypervisor: on,
      consumer,
      resources: formatAllocation(size),
    }));
  }

  async devices(): Promise<readonly DeviceStock[]> {
    this.tick();
    return [...this.gpus].map(([hypervisor, capacity]) => {
      const booked = [...this.allocations].filter(([, { on }]) => on === hypervisor);
      const holders = booked.map(([consumer]) => consumer).filter((consumer) => this.#holdsDevice(consumer));
      return {
        hypervisor,
        provider: `gpus of ${hypervisor}`,
        resourceClass: 'CUSTOM_GPU',
        capacity,
        bookedBy: Object.fromEntries(holders.map((consumer) => [consumer, 1])),
        traits: [],
      };
    });
  }

  async occupancy(name: string): Promise<Occupancy> {
    const from = this.at(this.#now);
    this.tick();
    const shown = [...this.servers.values()].flatMap((server) => this.#asNovaShows(server));
    return structuredClone({
      hypervisor: name,
      from,
      to: this.at(this.#now),
      servers: shown
        .filter((server) => server.hypervisor === name || server.status === 'UNKNOWN')
        .map(({ id, name, status, task, hypervisor }) => ({
          id,
          name,
          status,
          hypervisor,
          ...(task && { task }),
        })),
      allocations: [...this.allocations]
        .filter(([, { on }]) => on === name)
        .map(([consumer, { size }]) => ({ consumer, resources: formatAllocation(size) })),
      migrations: this.#listedMigrations().filter((m) => (m.from === name || m.to === name) && !isFinal(m)),
    });
  }

  async health(): Promise<CloudHealth> {
    this.tick();
    if ([...this.cellDown.values()].includes('unknown'))
      throw new OpenStackError('Nova gets no response from a cell', { retryable: true });
    const errors = [...this.servers.values()]
      .filter(({ status, hypervisor }) => status === 'ERROR' && hypervisor !== '')
      .map(({ id, name, hypervisor }) => ({ id, name, hypervisor }));
    const serving = [...this.hosts.values()].filter(({ disabled }) => disabled === undefined);
    const down = serving.flatMap((host) => [
      ...(host.asService().up ? [] : [`nova-compute on ${host.name}`]),
      ...host.asAgents().flatMap(({ binary, alive }) => (alive ? [] : [`${binary} on ${host.name}`])),
    ]);
    return { errors, down };
  }

  async remainingFaults(faults: CloudHealth): Promise<CloudHealth> {
    const { errors, down } = await this.health();
    return {
      errors: errors.filter(({ id }) => faults.errors.some((one) => one.id === id)),
      down: down.filter((one) => faults.down.includes(one)),
    };
  }

  at(second: number): string {
    return new Date(Date.UTC(2026, 10, 24, 22, 41) + second * 1000).toISOString();
  }

  #build(id: string): void {
    this.#building.delete(id);
    const server = this.servers.get(id);
    if (server === undefined) return;
    const fault = this.#hostFault(server.hypervisor);
    if (fault === 'hangs on new servers') return;
    server.status = fault === undefined ? 'ACTIVE' : 'ERROR';
    if (fault !== undefined) server.fault = fault;
    else this.allocations.set(id, { on: server.hypervisor, size: server.size });
  }

  /** Why no server can start on it. */
  #hostFault(name: string): string | undefined {
    const host = this.hosts.get(name);
    if (host === undefined) return NO_HOST;
    return host.fault?.endsWith('new servers') ? host.fault : undefined;
  }

  #asNovaShows(server: Server): Server[] {
    const down = this.cellDown.get(server.hypervisor);
    if (down === 'silent') return [];
    return [down === 'unknown' ? { ...server, status: 'UNKNOWN', hypervisor: '' } : server];
  }

  #holdsDevice(consumer: string): boolean {
    const migration = this.#migrations.find(({ uuid }) => uuid === consumer);
    return this.servers.get(migration?.serverId ?? consumer)?.pinned !== undefined;
  }

  #usedOn(name: string): Resources {
    const booked = [...this.allocations.values()].filter(({ on }) => on === name).map(({ size }) => size);
    const sum = (kind: keyof Resources): number =>
      booked.reduce((total, size) => total + (size[kind] ?? 0), 0);
    const pcpus = sum('pcpus');
    return { vcpus: sum('vcpus'), ramMb: sum('ramMb'), diskGb: sum('diskGb'), ...(pcpus > 0 && { pcpus }) };
  }

  /** The scheduler also judges a target that is named. */
  #schedule(server: Server, wanted?: string): string | undefined {
    const candidates = wanted === undefined ? [...this.hosts.values()] : [this.#host(wanted)];
    return candidates.find((host) => this.#accepts(host, server))?.name;
  }

  #accepts(host: FakeHost, { id, hypervisor, size }: Server): boolean {
    const used = this.#usedOn(host.name);
    const fits = (kind: keyof Resources) =>
      (used[kind] ?? 0) + (size[kind] ?? 0) <= (host.seed.capacity[kind] ?? 0);
    const isCrowded = ({ policy, members, maxPerHost }: ServerGroup) =>
      policy === 'anti-affinity' &&
      members.includes(id) &&
      members.filter((member) => this.servers.get(member)?.hypervisor === host.name).length >= maxPerHost;
    return (
      host.name !== hypervisor &&
      host.disabled === undefined &&
      host.asService().up &&
      (['vcpus', 'pcpus', 'ramMb', 'diskGb'] as const).every(fits) &&
      !this.groups.some(isCrowded)
    );
  }

  #begin(serverId: string, more: Pick<Migration, 'kind' | 'from'> & { to?: string }): FakeMigration {
    const n = this.#migrations.length + 1;
    const migration: FakeMigration = {
      id: String(n),
      uuid: `migration-${n}`,
      serverId,
      status: 'queued',
      createdAt: this.at(this.#now),
      updatedAt: this.at(this.#now),
      endsAt: this.#now + MIGRATION_SECONDS,
      was: this.servers.get(serverId)?.status ?? 'ACTIVE',
      ...more,
    };
    this.#migrations.push(migration);
    return migration;
  }

  #power(id: string, to: 'ACTIVE' | 'SHUTOFF' | 'PAUSED'): void {
    const server = this.servers.get(id);
    if (server !== undefined && this.#isAway(server.hypervisor)) return;
    this.#powering.delete(id);
    if (server === undefined) return;
    if (to === 'SHUTOFF' || !this.startFaults.has(id))
      server.status = this.faults.get(id) === 'does not start' && to === 'ACTIVE' ? 'ERROR' : to;
    delete server.task;
  }

  /** Nova's requests stay in a queue while a host is down. */
  #isAway(hypervisor: string): boolean {
    return this.hosts.get(hypervisor)?.isAway === true;
  }

  #isStuck({ serverId, forced, id }: FakeMigration): boolean {
    if (forced) return false;
    const fault = this.faults.get(serverId);
    if (fault === 'stuck' || fault === 'rewritten') return true;
    const [first] = this.#migrations.filter((m) => m.serverId === serverId);
    return fault === 'stuck at first' && first?.id === id;
  }

  /** By default, Nova moves one server at a time off a hypervisor. */
  #waitsForItsTurn(migration: FakeMigration): boolean {
    if (migration.status !== 'queued' || migration.to === undefined) return false;
    const first = this.#listedMigrations().find(
      (other) =>
        other.kind === 'live-migration' &&
        other.from === migration.from &&
        other.to !== undefined &&
        !isFinal(other),
    );
    return first !== migration;
  }

  #advanceCold(migration: FakeMigration, server: Mutable<Server>): void {
    if (migration.status !== 'migrating' || this.#now < migration.endsAt) return;
    if (migration.to === undefined) return this.#end(migration, 'error');
    server.hypervisor = migration.to;
    server.status = 'VERIFY_RESIZE';
    delete server.task;
    migration.status = 'finished';
  }

  #advance(migration: FakeMigration): void {
    const server = this.servers.get(migration.serverId);
    const fault = this.faults.get(migration.serverId);
    if (server === undefined) return;
    if (migration.kind === 'migration') return this.#advanceCold(migration, server);
    if (migration.kind !== 'live-migration') return;
    if (this.#waitsForItsTurn(migration)) migration.endsAt += 1;
    else if (this.#now > migration.endsAt - MIGRATION_SECONDS + 1) migration.status = 'running';
    if (this.#isStuck(migration) || this.#now < migration.endsAt - 2) return;
    if (migration.to === undefined) return this.#end(migration, 'error');
    if (fault === 'rolled back' || fault === 'left in ERROR') {
      this.#end(migration, 'failed');
      if (fault === 'left in ERROR') server.status = 'ERROR';
      return undefined;
    }
    // The server shows its new place while its migration still runs.
    server.hypervisor = migration.to;
    server.status = migration.was;
    delete server.task;
    if (this.#now < migration.endsAt) return undefined;
    migration.status = 'completed';
    if (fault !== 'booked for ever') this.allocations.delete(migration.uuid);
  }

  #end(migration: FakeMigration, status: string): void {
    migration.status = status;
    this.allocations.delete(migration.uuid);
    const server = this.servers.get(migration.serverId);
    if (server === undefined) return;
    this.allocations.set(server.id, { on: migration.from, size: server.size });
    server.hypervisor = migration.from;
    server.status = migration.was;
    delete server.task;
  }

  #host(name: string): FakeHost {
    const host = this.hosts.get(name);
    if (host === undefined) throw new OpenStackError(`Nova has no hypervisor ${name}`, { retryable: false });
    return host;
  }

  #server(id: string): Mutable<Server> {
    const server = this.servers.get(id);
    if (server === undefined) throw novaError(404, `Instance ${id} could not be found.`);
    return server;
  }

  /** Newest last. Nova lists none of a server that was deleted. */
  #listedMigrations(): FakeMigration[] {
    return this.#migrations.filter(({ serverId }) => this.servers.has(serverId));
  }
}

function formatAllocation({ vcpus, ramMb, diskGb }: Resources): string {
  return `${vcpus} VCPU, ${ramMb} MEMORY_MB, ${diskGb} DISK_GB`;
}
