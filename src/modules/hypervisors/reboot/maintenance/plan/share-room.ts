/** Gives the room on the other hypervisors to the servers of an outage, by the one rule for targets. */

import type { DeviceStock, Fleet, Hypervisor, Server } from '../../../../openstack/fleet/cloud.ts';
import { FleetDraft } from '../../../../openstack/fleet/fleet-draft.ts';
import { type Headroom, whyNoHeadroom } from '../../../../openstack/fleet/headroom.ts';
import type { MigrationRules } from '../../../../openstack/fleet/migration-compatibility.ts';
import { fits, plus } from '../../../../openstack/fleet/resources.ts';
import { findColdTargets } from '../../../drain/targets/free-devices.ts';
import { BARRED, placeGuests, type TargetPreferences } from '../../../drain/targets/target-ranks.ts';

export interface RoomTerms {
  readonly preferences: TargetPreferences & MigrationRules;
  readonly headroom: Headroom;
}

/** How many targets are rearranged for a server that finds no gap. */
const TARGETS_TRIED = 3;

/** The hypervisors in `closed` take no server. Each server moves at most once, because targets never give one up. */
export class SharedRoom {
  readonly #fleet: Fleet;
  readonly #draft: FleetDraft;
  readonly #terms: RoomTerms;
  /** As they are now, because the rule for targets compares a target's load with that of its source. */
  readonly #sources: ReadonlyMap<string, Hypervisor>;
  readonly #servers: ReadonlyMap<string, Server>;
  readonly #targets: readonly string[];
  /** The smallest server that would have used up the headroom, by pool. */
  readonly #tooLarge = new Map<string, Server>();
  /** The ids of the servers that only the headroom keeps from moving. */
  readonly keptByHeadroom = new Set<string>();

  constructor(fleet: Fleet, closed: ReadonlySet<string>, terms: RoomTerms) {
    const hypervisors = fleet.hypervisors.map((host) =>
      closed.has(host.name) ? { ...host, disabled: '' } : host,
    );
    this.#fleet = { ...fleet, hypervisors };
    this.#draft = new FleetDraft(this.#fleet);
    this.#terms = terms;
    this.#sources = new Map(hypervisors.map((host) => [host.name, host]));
    this.#servers = new Map(fleet.servers.map((server) => [server.id, server]));
    this.#targets = hypervisors.flatMap(({ name, up, disabled }) =>
      up && disabled === undefined ? name : [],
    );
  }

  /** The target of each server that has got one, by server id. */
  get places(): ReadonlyMap<string, string> {
    return new Map(this.#draft.movesSince(0).map(({ server, to }) => [server.id, to]));
  }

  /** Places all of the servers, as one drain after the other would, or none. */
  admitAll(servers: readonly Server[]): boolean {
    const mark = this.#draft.mark();
    const byHost = [...Map.groupBy(servers, ({ hypervisor }) => hypervisor).values()];
    const isPlaced =
      byHost.every((guests) => this.#place(guests)) && this.#listStrainedPools(mark).length === 0;
    if (!isPlaced) this.#draft.undo(mark);
    return isPlaced;
  }

  /** Places one more server. Those that were admitted before it may get other targets, but never lose their room. */
  admit(server: Server): boolean {
    return this.#admit(
      server,
      (spared) => this.#place([server], spared) || this.#placeByRearranging(server, spared),
    );
  }

  /** As `admit`, but no other server gets another target. */
  admitIntoGap(server: Server): boolean {
    return this.#admit(server, (spared) => this.#place([server], spared));
  }

  /** As `admitIntoGap`, for cold migrations, after which any CPU and QEMU will do. Those that need a device go first. */
  admitCold(servers: readonly Server[], devices: readonly DeviceStock[]): void {
    const { preferences } = this.#terms;
    const fleet = { ...this.#fleet, hypervisors: [...this.#draft.hosts] };
    const withDevices = servers.filter(needsDevice);
    const targets = findColdTargets({ fleet, devices, reach: preferences, preferences }, withDevices);
    for (const server of withDevices) {
      const target = targets[server.id]!;
      if ('to' in target) this.#draft.move(server, target.to);
    }
    for (const server of servers.filter((one) => !needsDevice(one)))
      this.#admit(server, (spared) => this.#place([server], spared, [server]));
  }

  #admit(server: Server, place: (spared: ReadonlySet<string>) => boolean): boolean {
    const mark = this.#draft.mark();
    const isTooLarge = ([, { size }]: [string, Server]): boolean => fits(size, server.size);
    const spared = new Set([...this.#tooLarge].filter(isTooLarge).map(([pool]) => pool));
    while (place(spared)) {
      const strained = this.#listStrainedPools(mark);
      if (strained.length === 0) return true;
      this.#draft.undo(mark);
      for (const pool of strained) {
        spared.add(pool);
        this.#tooLarge.set(pool, server);
      }
    }
    if (spared.size > 0 && this.#place([server])) this.keptByHeadroom.add(server.id);
    this.#draft.undo(mark);
    return false;
  }

  /** The guests are on one hypervisor. */
  #place(
    guests: readonly Server[],
    spared: ReadonlySet<string> = new Set(),
    cold?: readonly Server[],
  ): boolean {
    const draft = this.#draft;
    if (!guests.every(({ size }) => this.#targets.some((name) => fits(size, draft.freeOn(name)))))
      return false;
    const from = this.#sources.get(guests[0]!.hypervisor)!;
    const { preferences } = this.#terms;
    const rankFurther = (to: Hypervisor): number =>
      spared.size > 0 && spared.has(this.#poolOf(to)) ? BARRED : 0;
    // A drain would rather exceed a target's memory than use a last choice. Here the other way is a shutdown.
    const lateChoices = [...preferences.lateChoices, ...preferences.lastChoices];
    const question = { ...preferences, rankFurther, hasAnotherWay: true, cold };
    const places =
      placeGuests(draft, from, guests, question) ??
      (preferences.lastChoices.length > 0
        ? placeGuests(draft, from, guests, { ...question, lastChoices: [], lateChoices })
        : undefined);
    for (const [id, to] of places ?? []) draft.move({ id }, to);
    return places !== undefined;
  }

  /** Small servers that were spread evenly have cut the room into pieces, so those of one target choose again. */
  #placeByRearranging(server: Server, spared: ReadonlySet<string>): boolean {
    const draft = this.#draft;
    for (const arrivals of this.#listArrivalsInTheWay(server, spared)) {
      const mark = draft.mark();
      for (const arrival of arrivals) draft.move(arrival, arrival.hypervisor);
      const largestFirst = arrivals.toSorted((a, b) => b.size.ramMb - a.size.ramMb);
      if ([server, ...largestFirst].every((one) => this.#place([one], spared))) return true;
      draft.undo(mark);
    }
    return false;
  }

  /** The planned arrivals of the emptiest targets on which the server would fit without them. */
  #listArrivalsInTheWay(server: Server, spared: ReadonlySet<string>): Server[][] {
    const draft = this.#draft;
    const found: Server[][] = [];
    for (const name of this.#targets.toSorted((a, b) => draft.freeOn(b).ramMb - draft.freeOn(a).ramMb)) {
      const host = draft.host(name);
      if (spared.has(this.#poolOf(host)) || !draft.allows(server, host, this.#terms.preferences)) continue;
      const arrivals = draft
        .serversOn(name)
        .map(({ id }) => this.#servers.get(id)!)
        .filter(({ hypervisor }) => hypervisor !== name);
      const room = arrivals.map(({ size }) => size).reduce(plus, draft.freeOn(name));
      if (arrivals.length > 0 && fits(server.size, room)) found.push(arrivals);
      if (found.length === TARGETS_TRIED) break;
    }
    return found;
  }

  /** Those of the pools with arrivals since `mark` that lack their headroom. */
  #listStrainedPools(mark: number): string[] {
    const { headroom } = this.#terms;
    if (headroom.hypervisors === 0) return [];
    const { places } = this;
    const targets = this.#draft
      .movesSince(mark)
      .map(({ server }) => this.#sources.get(places.get(server.id)!)!);
    const pools = new Map(targets.map((host) => [this.#poolOf(host), host]));
    // The question is about the pool of a host that is out of service, so a nameless twin stands for the target.
    return [...pools].flatMap(([pool, host]) =>
      whyNoHeadroom(this.#fleet, { ...host, name: '' }, { headroom, places }) === undefined ? [] : pool,
    );
  }

  #poolOf({ aggregates, zone }: Hypervisor): string {
    return this.#terms.headroom.pools.filter((pool) => aggregates.includes(pool)).join() || `zone ${zone}`;
  }
}

export function needsDevice({ pinned, coldMigration }: Server): boolean {
  return pinned !== undefined && coldMigration === undefined;
}
