/** The running simulation: state with indices, scheduled events, and waiting callers. */
import type { LoggedEvent, NewLogEvent } from './log.ts';
import type {
  Allocation,
  Event,
  EventName,
  Group,
  SimulatedFlavor,
  SimulatedHypervisor,
  SimulatedMigration,
  SimulatedServer,
  SimulatorState,
} from './state.ts';

type Handler = (world: World, event: Event) => void;
export type Handlers = Readonly<Record<EventName, Handler>>;

type ResourceTotals = { vcpus: number; pcpus?: number; ramMb: number; diskGb: number };

interface Waiter {
  readonly until: () => boolean;
  /** Time at which the condition holds at the latest, if known. */
  readonly at: number | undefined;
  readonly resolve: () => void;
  readonly isDetached?: true;
}

const KEPT_DELETED = 1000;

/**
 * Time passes only by `advance`, which processes due events in order. Deterministic: the same state and the same times
 * give the same result.
 */
export class World {
  readonly state: SimulatorState;
  /** Events since this process started; earlier ones are not saved. */
  readonly log: LoggedEvent[] = [];
  /** Incremented with every change. */
  version = 0;
  readonly #handlers: Handlers;
  readonly #byName: Map<string, SimulatedHypervisor>;
  readonly #byId: Map<string, SimulatedHypervisor>;
  /** By host name: controllers, and retired hypervisors, which Nova's old migrations and deleted servers still name. */
  readonly #unlisted = new Map<string, SimulatedHypervisor>();
  readonly #flavors: ReadonlyMap<string, SimulatedFlavor>;
  /** Consumers with an allocation by host, and their total. */
  readonly #booked = new Map<string, { readonly consumers: Set<string>; readonly sum: ResourceTotals }>();
  /** Servers by host according to Nova. `#aboard`: by the host that their domain is really on. */
  readonly #listed = new Map<string, Set<SimulatedServer>>();
  readonly #aboard = new Map<string, Set<SimulatedServer>>();
  readonly #migrations = new Map<string, SimulatedMigration>();
  readonly #migrationsOf = new Map<string, SimulatedMigration[]>();
  readonly #zones = new Map<string, string>();
  /** Names of isolated aggregates, by host. */
  readonly #isolated = new Map<string, string[]>();
  readonly #members = new Map<string, Set<SimulatedServer>>();
  #newestFirst: readonly SimulatedServer[] | undefined;
  readonly #waiters = new Set<Waiter>();
  readonly #watchers = new Set<() => void>();

  constructor(state: SimulatorState, handlers: Handlers) {
    this.state = state;
    this.#handlers = handlers;
    const hypervisors = Object.values(state.hypervisors);
    this.#byName = new Map(hypervisors.map((each) => [each.name, each]));
    this.#byId = new Map(hypervisors.map((each) => [each.id, each]));
    for (const machine of state.otherMachines ?? []) this.addController(machine);
    this.#flavors = new Map(state.flavors.map((flavor) => [flavor.name, flavor]));
    for (const { host } of hypervisors)
      this.#booked.set(host, { consumers: new Set(), sum: { vcpus: 0, ramMb: 0, diskGb: 0 } });
    for (const [consumer, allocation] of Object.entries(state.allocations))
      this.#count(consumer, allocation, 1);
    for (const server of Object.values(state.servers)) {
      entry(this.#listed, server.host)?.add(server);
      entry(this.#aboard, server.domain?.host)?.add(server);
      entry(this.#members, server.group)?.add(server);
    }
    for (const migration of state.migrations) this.#index(migration);
    for (const { name, hosts, isolated } of state.aggregates)
      for (const host of isolated ? hosts : [])
        this.#isolated.set(host, [...(this.#isolated.get(host) ?? []), name]);
    for (const { zone, hosts } of state.aggregates)
      for (const host of hosts) if (zone !== null && !this.#zones.has(host)) this.#zones.set(host, zone);
  }

  get now(): number {
    return this.state.at;
  }

  /** Processes all events up to `to`. A time in the past has no effect. */
  advance(to: number): void {
    const { events } = this.state;
    for (let next = events[0]; next !== undefined && next.at <= to; next = events[0]) {
      events.shift();
      this.state.at = Math.max(this.state.at, next.at);
      this.#handlers[next.what](this, next);
      this.changed();
    }
    this.state.at = Math.max(this.state.at, to);
    this.look();
  }

  /** Resumes waiting callers whose condition holds. */
  look(): void {
    for (const waiter of this.#waiters) {
      if (!waiter.until()) continue;
      this.#waiters.delete(waiter);
      waiter.resolve();
    }
  }

  /** Lets a program sleep that outlasts its connection. Whoever follows it waits by itself, so this is no further caller. */
  async sleepDetached(ms: number, signal: AbortSignal): Promise<void> {
    const end = this.now + ms;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiters.add({ until: () => signal.aborted || this.now >= end, at: end, resolve, isDetached: true });
    this.look();
    await promise;
    signal.throwIfAborted();
  }

  /** Number of programs in `sleepDetached`. */
  get detached(): number {
    return [...this.#waiters].filter(({ isDetached }) => isDetached).length;
  }

  /** Number of waiting callers, including those programs. */
  get waiting(): number {
    return this.#waiters.size;
  }

  /** Time of the next event or end of a wait. */
  get nextAt(): number | undefined {
    const ends = [...this.#waiters].flatMap(({ at }) => at ?? []);
    const times = [this.state.events[0]?.at, ...ends].filter((at) => at !== undefined);
    return times.length === 0 ? undefined : Math.min(...times);
  }

  /** Schedules an event `ms` from now. */
  plan(ms: number, what: EventName, of: string, more?: string): void {
    const event: Event = { at: this.now + ms, what, of, ...(more !== undefined && { with: more }) };
    const later = this.state.events.findIndex(({ at }) => at > event.at);
    if (later === -1) this.state.events.push(event);
    else this.state.events.splice(later, 0, event);
    this.changed();
  }

  /** Cancels all scheduled events of a server, migration or host. */
  forget(of: string): void {
    const kept = this.state.events.filter((event) => event.of !== of);
    this.state.events.splice(0, Infinity, ...kept);
    this.changed();
  }

  changed(): void {
    this.version += 1;
    for (const watcher of this.#watchers) watcher();
  }

  /** Appends an event to the log, with the current time. */
  record(news: NewLogEvent): void {
    this.log.push({ ...news, at: this.now });
  }

  /** The name of the hypervisor with this service host. */
  nameOf(host: string): string {
    return this.hypervisor(host).name;
  }

  /** Calls `watcher` after every change. */
  watch(watcher: () => void): void {
    this.#watchers.add(watcher);
  }

  /** Resolves once `condition` holds; checked whenever time passes. `at`: when it holds at the latest, if known. */
  until(condition: () => boolean, at?: number): Promise<void> {
    if (condition()) return Promise.resolve();
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiters.add({ until: condition, at, resolve });
    return promise;
  }

  sleep(ms: number): Promise<void> {
    const end = this.now + ms;
    return this.until(() => this.now >= end, end);
  }

  /** Resolves all waiting callers. */
  letGo(): void {
    for (const { resolve } of this.#waiters) resolve();
    this.#waiters.clear();
  }

  /** By service host. Throws if there is none. */
  hypervisor(host: string): SimulatedHypervisor {
    return found(this.state.hypervisors[host] ?? this.#unlisted.get(host), `hypervisor on host ${host}`);
  }

  /** Adds an empty hypervisor that is in no aggregate. */
  addHypervisor(hypervisor: SimulatedHypervisor): void {
    this.state.hypervisors[hypervisor.host] = hypervisor;
    this.#byName.set(hypervisor.name, hypervisor);
    this.#byId.set(hypervisor.id, hypervisor);
    this.#booked.set(hypervisor.host, { consumers: new Set(), sum: { vcpus: 0, ramMb: 0, diskGb: 0 } });
    this.changed();
  }

  /** Adds a machine that Nova does not know. It is not part of the saved state. */
  addController(machine: SimulatedHypervisor): void {
    this.#unlisted.set(machine.host, machine);
    this.#byName.set(machine.name, machine);
  }

  /** Switches an empty hypervisor off, and deletes its compute service and its resource provider. */
  retireHypervisor(hypervisor: SimulatedHypervisor): void {
    hypervisor.power = 'off';
    this.#unlisted.set(hypervisor.host, hypervisor);
    this.#byId.delete(hypervisor.id);
    delete this.state.hypervisors[hypervisor.host];
    this.forget(hypervisor.host);
  }

  /** By hypervisor hostname. Throws if there is none. */
  named(name: string): SimulatedHypervisor {
    return found(this.#byName.get(name), `hypervisor ${name}`);
  }

  /** By id, which is also the id of its resource provider. */
  findProvider(id: string): SimulatedHypervisor | undefined {
    return this.#byId.get(id);
  }

  server(id: string): SimulatedServer | undefined {
    return this.state.servers[id];
  }

  /** All servers in the order of Nova's lists. */
  newestFirst(): readonly SimulatedServer[] {
    this.#newestFirst ??= Object.values(this.state.servers).toSorted(byNewest);
    return this.#newestFirst;
  }

  /** Adds a server that is on no host yet. */
  add(server: SimulatedServer): void {
    this.state.servers[server.id] = server;
    entry(this.#members, server.group)?.add(server);
    this.#newestFirst = undefined;
    this.changed();
  }

  /** Deletes a server and its allocation. */
  remove({ id }: Pick<SimulatedServer, 'id'>): void {
    const server = this.state.servers[id];
    if (server === undefined) return;
    this.unbook(id);
    entry(this.#listed, server.host)?.delete(server);
    entry(this.#aboard, server.domain?.host)?.delete(server);
    entry(this.#members, server.group)?.delete(server);
    this.#newestFirst = undefined;
    delete this.state.servers[id];
    this.state.deleted = [{ ...server, updatedAt: this.now }, ...(this.state.deleted ?? [])].slice(
      0,
      KEPT_DELETED,
    );
    this.changed();
  }

  /** Changes the host of the server in Nova's records. A shelved server has none. */
  list(server: SimulatedServer, host: SimulatedServer['host']): void {
    entry(this.#listed, server.host)?.delete(server);
    server.host = host;
    server.updatedAt = this.now;
    entry(this.#listed, host)?.add(server);
  }

  /** Changes the host that the server's domain is really on; null removes the domain. */
  run(server: SimulatedServer, domain: SimulatedServer['domain']): void {
    entry(this.#aboard, server.domain?.host)?.delete(server);
    const qemu = domain ? this.state.hypervisors[domain.host]?.packages?.image?.qemu : undefined;
    server.domain = domain && { ...domain, startedAt: this.now, qemu };
    entry(this.#aboard, domain?.host)?.add(server);
  }

  /** Servers on the host according to Nova, oldest first. */
  listedOn(host: string): SimulatedServer[] {
    return byAge(this.#listed.get(host));
  }

  /** Servers whose domains are on the host, running or not. */
  aboard(host: string): SimulatedServer[] {
    return byAge(this.#aboard.get(host));
  }

  migration(uuid: string): SimulatedMigration {
    return found(this.#migrations.get(uuid), `migration ${uuid}`);
  }

  /** Migrations of a server, oldest first. */
  migrationsOf(server: string): readonly SimulatedMigration[] {
    return this.#migrationsOf.get(server) ?? [];
  }

  begin(migration: SimulatedMigration): void {
    const server = this.server(migration.server);
    if (server?.moveAskedBy !== undefined) {
      migration.user = server.moveAskedBy;
      server.moveAskedBy = undefined;
    }
    this.state.migrations.push(migration);
    this.#index(migration);
    this.changed();
  }

  #index(migration: SimulatedMigration): void {
    this.#migrations.set(migration.uuid, migration);
    const those = this.#migrationsOf.get(migration.server);
    if (those === undefined) this.#migrationsOf.set(migration.server, [migration]);
    else those.push(migration);
  }

  findFlavor(name: string): SimulatedFlavor | undefined {
    return this.#flavors.get(name);
  }

  flavorOf({ flavor }: Pick<SimulatedServer, 'flavor'>): SimulatedFlavor {
    return found(this.#flavors.get(flavor), `flavor ${flavor}`);
  }

  /** Replaces the consumer's allocation. */
  book(consumer: string, allocation: Allocation): void {
    this.unbook(consumer);
    this.state.allocations[consumer] = allocation;
    this.#count(consumer, allocation, 1);
    this.changed();
  }

  unbook(consumer: string): void {
    const before = this.state.allocations[consumer];
    if (before === undefined) return;
    delete this.state.allocations[consumer];
    this.#count(consumer, before, -1);
    this.changed();
  }

  #count(consumer: string, { host, vcpus, pcpus, ramMb, diskGb }: Allocation, sign: 1 | -1): void {
    const booked = this.#booked.get(host);
    if (booked === undefined) return;
    if (sign === 1) booked.consumers.add(consumer);
    else booked.consumers.delete(consumer);
    booked.sum.vcpus += sign * vcpus;
    if (pcpus !== undefined) booked.sum.pcpus = (booked.sum.pcpus ?? 0) + sign * pcpus;
    booked.sum.ramMb += sign * ramMb;
    booked.sum.diskGb += sign * diskGb;
  }

  /** Allocations on the host by consumer. */
  bookings(host: string): (readonly [consumer: string, Allocation])[] {
    const consumers = [...(this.#booked.get(host)?.consumers ?? [])];
    return consumers.map((consumer) => [consumer, this.state.allocations[consumer] as Allocation]);
  }

  /** Total of all allocations on the host. */
  used(host: string): Readonly<ResourceTotals> {
    return found(this.#booked.get(host), `hypervisor on host ${host}`).sum;
  }

  findGroup(id: string | undefined): Group | undefined {
    return id === undefined ? undefined : this.state.groups.find((group) => group.id === id);
  }

  /** The servers of a group, oldest first. */
  membersOf(group: string): SimulatedServer[] {
    return byAge(this.#members.get(group));
  }

  /** Moves the server to the group, adding the group if it is new. */
  join(server: SimulatedServer, group: Group): void {
    if (this.findGroup(group.id) === undefined) this.state.groups.push(group);
    entry(this.#members, server.group)?.delete(server);
    entry(this.#members, group.id)?.add(Object.assign(server, { group: group.id }));
  }

  /** The isolated aggregates that a host is in. */
  isolatedOf(host: string): readonly string[] {
    return this.#isolated.get(host) ?? [];
  }

  isIn(host: string, aggregate: string): boolean {
    return this.state.aggregates.some(({ name, hosts }) => name === aggregate && hosts.includes(host));
  }

  /** The zone of a host, by its aggregates. */
  zoneOf(host: string): string {
    return this.#zones.get(host) ?? 'nova';
  }

  /** The cell of a server; undefined until it is scheduled. */
  cellOf({ host }: Pick<SimulatedServer, 'host'>): string | undefined {
    return host === null ? undefined : this.state.hypervisors[host]?.cell;
  }

  nextNumber(): number {
    this.state.serial += 1;
    return this.state.serial;
  }
}

function entry<T>(sets: Map<string, Set<T>>, key: string | null | undefined): Set<T> | undefined {
  if (key === null || key === undefined) return undefined;
  const known = sets.get(key);
  if (known !== undefined) return known;
  const made = new Set<T>();
  sets.set(key, made);
  return made;
}

/** Order of Nova's lists: by creation time, then id, both descending. */
export function byNewest(a: SimulatedServer, b: SimulatedServer): number {
  return b.createdAt - a.createdAt || (a.id < b.id ? 1 : -1);
}

/** In the order of creation. */
function byAge(servers: ReadonlySet<SimulatedServer> | undefined): SimulatedServer[] {
  return [...(servers ?? [])].toSorted((a, b) => a.number - b.number);
}

function found<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new Error(`the simulated cloud has no ${what}`);
  return value;
}
