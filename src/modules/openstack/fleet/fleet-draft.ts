/** A fleet on which migrations can be tried out and undone. */

import { memoizeWeakly } from '../../../common/memoize.ts';
import { sum } from '../../../common/totals.ts';
import type { Fleet, Hypervisor, Resources, Server, ServerGroup } from './cloud.ts';
import { isHardGroup } from './group-ties.ts';
import { bindingTypeOf } from './host-types.ts';
import { canMigrateTo, type MigrationRules, missingTraits, requiredZone } from './migration-compatibility.ts';
import { fits, freeOn, minus, plus } from './resources.ts';
import { countMembers, strainOf, strainOfArrival } from './soft-groups.ts';

/** `server` is as it was before the move, so its `hypervisor` is the source. */
export interface DraftMove {
  readonly server: Server;
  readonly to: string;
}

/** A forecast makes dozens of drafts of one fleet, and they share these indexes. */
const indexServers = memoizeWeakly((servers: Fleet['servers']) => ({
  byId: new Map(servers.map((server) => [server.id, server])),
  byHost: Map.groupBy(servers, ({ hypervisor }) => hypervisor),
}));

/** By the id of a member. Nova puts a server into at most one soft group. */
const indexGroups = memoizeWeakly((groups: Fleet['groups']) => {
  const hard = new Map<string, ServerGroup[]>();
  const soft = new Map<string, ServerGroup>();
  for (const group of groups)
    for (const id of group.members)
      if (isHardGroup(group)) hard.set(id, [...(hard.get(id) ?? []), group]);
      else if (group.members.length > 1) soft.set(id, group);
  return { hard, soft };
});

export class FleetDraft {
  readonly #hosts = new Map<string, Hypervisor>();
  readonly #free = new Map<string, Resources>();
  readonly #original: ReadonlyMap<string, Server>;
  /** The servers that have been moved, as they are now. */
  readonly #moved = new Map<string, Server>();
  readonly #serversOn: Map<string, readonly Server[]>;
  readonly #groups: ReturnType<typeof indexGroups>;
  readonly #moves: DraftMove[] = [];
  #fleet: Fleet;
  #hasChanged = false;

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
    for (const host of fleet.hypervisors) this.#setHost(host);
    const { byId, byHost } = indexServers(fleet.servers);
    this.#original = byId;
    this.#serversOn = new Map(byHost);
    this.#groups = indexGroups(fleet.groups);
  }

  /** The fleet after the moves so far. */
  get fleet(): Fleet {
    if (!this.#hasChanged) return this.#fleet;
    const servers = Array.from(this.#original.values(), (server) => this.#moved.get(server.id) ?? server);
    this.#fleet = { ...this.#fleet, hypervisors: [...this.hosts], servers };
    this.#hasChanged = false;
    return this.#fleet;
  }

  /** As `fleet`, but with only the groups of these servers and their members, which is much cheaper to make. */
  fleetAround(guests: readonly Server[]): Fleet {
    const groups = [
      ...new Set(guests.flatMap(({ id }) => this.groupsOf(id).concat(this.softGroupOf(id) ?? []))),
    ];
    const servers = groups.flatMap(({ members }) => members.flatMap((id) => this.#server(id) ?? []));
    return { takenAt: this.#fleet.takenAt, hypervisors: [...this.hosts], servers, groups };
  }

  get hosts(): Iterable<Hypervisor> {
    return this.#hosts.values();
  }

  host(name: string): Hypervisor {
    return this.#hosts.get(name)!;
  }

  freeOn(name: string): Resources {
    return this.#free.get(name)!;
  }

  serversOn(name: string): readonly Server[] {
    return this.#serversOn.get(name) ?? [];
  }

  /** Whether no server runs on it. */
  isEmpty(name: string): boolean {
    return this.serversOn(name).every(({ status }) => status === 'SHUTOFF' || status === 'SUSPENDED');
  }

  /** The hard server groups of a server. */
  groupsOf(id: string): readonly ServerGroup[] {
    return this.#groups.hard.get(id) ?? [];
  }

  /** Undefined also if the server is the only member. */
  softGroupOf(id: string): ServerGroup | undefined {
    return this.#groups.soft.get(id);
  }

  /** The strain that the server would add to its soft group on `to`, while `drained` is being emptied. */
  strainOfMove({ id }: Server, move: { readonly to: string; readonly drained: string }): number {
    const group = this.softGroupOf(id);
    if (group === undefined) return 0;
    const homeOf = (member: string) => (member === id ? undefined : this.#server(member)?.hypervisor);
    return strainOfArrival(group, countMembers(group.members, homeOf), move);
  }

  /** The strain that the soft groups of these servers would have, once each has gone to its place. */
  strainAfter(places: ReadonlyMap<string, string>): number {
    const groups = new Set([...places.keys()].flatMap((id) => this.softGroupOf(id) ?? []));
    const homeOf = (id: string) => places.get(id) ?? this.#server(id)?.hypervisor;
    return sum([...groups].map((group) => strainOf(group, countMembers(group.members, homeOf))));
  }

  /** Whether the server may move there if there is room. These are the rules of `findRoom`, for a single server. */
  allows(server: Server, to: Hypervisor, reach: MigrationRules): boolean {
    const from = this.host(server.hypervisor);
    const zone = requiredZone(server, from, reach);
    return (
      to.name !== from.name &&
      to.up &&
      to.disabled === undefined &&
      (zone === undefined || zone === to.zone) &&
      fits(server.size, to.capacity) &&
      canMigrateTo(from, to, reach) &&
      bindingTypeOf(server, from, reach)?.includes(to) !== false &&
      !server.rejectedBy?.includes(to.name) &&
      missingTraits(server, { from, to }).length === 0 &&
      this.groupsOf(server.id).every((group) => this.#admits(group, to.name))
    );
  }

  /** Moves the server whether it fits or not. */
  move({ id }: Pick<Server, 'id'>, to: string): void {
    const server = this.#server(id)!;
    this.#moves.push({ server, to });
    this.#relocate(server, { ...server, hypervisor: to });
  }

  mark(): number {
    return this.#moves.length;
  }

  movesSince(mark: number): DraftMove[] {
    return this.#moves.slice(mark);
  }

  undo(mark: number): void {
    for (const { server } of this.#moves.splice(mark).toReversed())
      this.#relocate(this.#server(server.id)!, server);
  }

  #server(id: string): Server | undefined {
    return this.#moved.get(id) ?? this.#original.get(id);
  }

  #admits({ policy, members, maxPerHost }: ServerGroup, to: string): boolean {
    const there = members.filter((id) => this.#server(id)?.hypervisor === to).length;
    return policy === 'affinity' ? there > 0 : there < maxPerHost;
  }

  #relocate(before: Server, after: Server): void {
    const [from, to] = [this.host(before.hypervisor), this.host(after.hypervisor)];
    this.#setHost({ ...from, used: minus(from.used, before.size) });
    this.#setHost({ ...to, used: plus(to.used, after.size) });
    this.#serversOn.set(
      from.name,
      this.serversOn(from.name).filter((one) => one !== before),
    );
    this.#serversOn.set(to.name, [...this.serversOn(to.name), after]);
    this.#moved.set(after.id, after);
    this.#hasChanged = true;
  }

  #setHost(host: Hypervisor): void {
    this.#hosts.set(host.name, host);
    this.#free.set(host.name, freeOn(host));
  }
}
