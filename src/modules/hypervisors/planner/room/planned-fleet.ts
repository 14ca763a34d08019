/**
 * Simulates drains on a copy of the fleet, to find out whether a hypervisor can be emptied, and how or why not. If its
 * servers (its guests) fit nowhere, servers of other hypervisors may be moved first to make room. Headroom is the spare
 * capacity that the site keeps for failures, and no drain may use it.
 */

import { whyNotArmed } from '../../../../common/dry-run.ts';
import { sum } from '../../../../common/totals.ts';
import type { Fleet, Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import { findRoom } from '../../../openstack/fleet/find-room.ts';
import { type DraftMove, FleetDraft } from '../../../openstack/fleet/fleet-draft.ts';
import { whyNoHeadroom } from '../../../openstack/fleet/headroom.ts';
import { differInCpu } from '../../../openstack/fleet/host-kinds.ts';
import { isBinding, listTies } from '../../../openstack/fleet/host-types.ts';
import { makeRoom } from '../../../openstack/fleet/make-room.ts';
import {
  cpuOf,
  enclosuresOf,
  hasNewerCpu,
  mayFailOnCpu,
  whenCold,
} from '../../../openstack/fleet/migration-compatibility.ts';
import { fits, physicalMbOf } from '../../../openstack/fleet/resources.ts';
import { findShortage, listPool, memoryToKeepFree } from '../../../openstack/fleet/shortage.ts';
import { respectSoftGroups } from '../../../openstack/fleet/soft-groups.ts';
import {
  type AvoidedTargets,
  afterReboot,
  isBarred,
  listBarredTargets,
  listClaimed,
  NO_BARS,
  noSafeTarget,
  withClaimsAt,
} from '../../drain/targets/avoided-targets.ts';
import { type OutageAhead, toOutageFacts, wouldStrand } from '../../drain/targets/outage-targets.ts';
import { BARRED, Drawback, placeGuests, rankStrain, rankTargets } from '../../drain/targets/target-ranks.ts';
import { asReason, type Reason } from '../../names/reason.ts';
import { whyMustWait } from '../../obstacles/servers/cluster-members.ts';
import {
  decideDrain,
  losesNetworkWhileMoving,
  mayLoseCpuFeatures,
} from '../../obstacles/servers/drain-policy.ts';
import { roomRules } from '../../options/capacity-options.ts';
import { listOwnServers } from '../../options/own-servers.ts';
import { ownerRulesOf } from '../../options/owner-options.ts';
import { currentClaim } from '../../tables/claims.ts';
import { listMigratingServers } from '../blocking-servers.ts';
import type { DrainCheckInput } from '../reboot-plan.ts';
import { allowsLastResort } from '../restarts/last-resort.ts';
import { findSmallestSubset, listRestartCandidates } from '../restarts/restart-candidates.ts';
import { findLostFeatures } from './lost-features.ts';
import { listAwaitedOutages } from './room-after-outages.ts';

export type RoomInput = Pick<
  DrainCheckInput,
  | 'fleet'
  | 'needs'
  | 'armed'
  | 'avoid'
  | 'avoided'
  | 'exclusions'
  | 'policy'
  | 'rules'
  | 'urgencies'
  | 'lastResort'
> & {
  /** Ids of servers that are not moved to make room. */
  readonly staying?: readonly string[];
};

export interface PlannedDrain {
  /** The moves that make room, each followed by the guest that it is made for. Usually there are none. */
  readonly firstMoves: readonly DraftMove[];
  /** The targets of the remaining guests, by server id. */
  readonly places: ReadonlyMap<string, string>;
  /** The guests that are restarted, because there is no room for them. */
  readonly restarts?: readonly Server[];
  /** Those of `restarts` that are in `places` all the same, because they are migrated cold to an older CPU. */
  readonly toOlderCpu?: ReadonlyMap<string, string>;
  /** Some guests exceed the physical memory of their targets, or go to another host type or a lesser CPU, which may fail. */
  readonly exceedsLimits?: true;
}

type TargetLimits = {
  readonly keepsAllHostTypes?: boolean;
  readonly hasAnotherWay?: boolean;
  readonly avoidsCpuRisk?: boolean;
  readonly weighsSoftGroups?: boolean;
};
type DrainLimits = TargetLimits & { readonly maxMoves: number };

/** The largest value of `makeRoom` that a report suggests. */
const MAX_SUGGESTED_MOVES = 50;
/**
 * A search for room looks at the whole zone, so searching in vain for thousands of hypervisors would take hours. After
 * this many failures, similar drains are not searched until a reboot has changed their zone.
 */
const MAX_FAILED_SEARCHES = 25;

export class PlannedFleet {
  readonly #input: RoomInput;
  readonly #draft: FleetDraft;
  readonly #awaitingReboot: Set<string>;
  #avoided: AvoidedTargets;
  /** Placement offers more memory than some hypervisor has. */
  readonly #allowsOvercommit: boolean;
  /** The servers that are not running normally. Other members of their clusters may have to wait for them. */
  readonly #notRunning: readonly Server[];
  /** The hypervisors for which no room could be made, by zone and by the kind of drain. */
  readonly #failedSearches = new Map<string | undefined, Map<string, Set<string>>>();

  constructor(input: RoomInput) {
    const { fleet, needs, avoid } = input;
    this.#input = input;
    this.#avoided = withClaimsAt(input.avoided, input.exclusions.now);
    this.#draft = new FleetDraft(fleet);
    this.#allowsOvercommit = fleet.hypervisors.some((host) => physicalMbOf(host) < host.capacity.ramMb);
    this.#awaitingReboot = new Set([
      ...Object.keys(needs).filter((name) => needs[name]?.need !== 'no'),
      ...avoid,
    ]);
    this.#notRunning = fleet.servers.filter(({ status, task }) => status !== 'ACTIVE' || task !== undefined);
  }

  /** Plans how to empty the hypervisor now. Returns undefined if there is no way. */
  findDrain(name: string): PlannedDrain | undefined {
    return this.findDrainWithinLimits(name, this.#input.rules.makeRoom) ?? this.findDrainBeyondLimits(name);
  }

  /** Like `findDrain`, but every server keeps its host type and CPU features, and at most `maxMoves` other servers move. */
  findDrainWithinTypes(name: string, maxMoves: number): PlannedDrain | undefined {
    return this.#planDrain(name, { maxMoves, keepsAllHostTypes: true, avoidsCpuRisk: true });
  }

  /** Like `findDrainWithinTypes`, but no target is filled beyond its physical memory. */
  findDrainWithinLimits(name: string, maxMoves: number): PlannedDrain | undefined {
    return this.#planDrain(name, {
      maxMoves,
      keepsAllHostTypes: true,
      avoidsCpuRisk: true,
      hasAnotherWay: this.#allowsOvercommit,
    });
  }

  /**
   * For a hypervisor that has no other way: its guests try a CPU with fewer features, exceed the physical memory of their
   * targets, or else leave the host types that Nova is not known to enforce.
   */
  findDrainBeyondLimits(name: string): PlannedDrain | undefined {
    const { makeRoom: maxMoves } = this.#input.rules;
    const from = this.#draft.host(name);
    const ties = this.#draft.serversOn(name).flatMap((server) => listTies(server, from));
    const withinTypes = { maxMoves, keepsAllHostTypes: true };
    let drain: PlannedDrain | undefined;
    if (this.hypervisors.some((to) => mayFailOnCpu(from, to, this.#input.rules)))
      drain = this.#planDrain(name, { ...withinTypes, hasAnotherWay: this.#allowsOvercommit });
    if (this.#allowsOvercommit) drain ??= this.#planDrain(name, withinTypes);
    if (ties.some((tie) => !isBinding(tie, this.#avoided)))
      drain ??= this.#planDrain(name, { maxMoves, keepsAllHostTypes: false });
    return drain && { ...drain, exceedsLimits: true };
  }

  #planDrain(name: string, limits: DrainLimits): PlannedDrain | undefined {
    return this.#respectSoftGroups((weighsSoftGroups) =>
      this.#searchDrain(name, { ...limits, weighsSoftGroups }),
    );
  }

  /** Soft groups must not cost a drain its headroom, or the room that is made for it. */
  #respectSoftGroups(
    plan: (weighsSoftGroups: boolean) => PlannedDrain | undefined,
  ): PlannedDrain | undefined {
    const strainAfter = ({ firstMoves, places }: PlannedDrain): number =>
      this.#draft.strainAfter(
        new Map([...firstMoves.map(({ server, to }) => [server.id, to] as const), ...places]),
      );
    return respectSoftGroups(plan(false), strainAfter, () => plan(true));
  }

  #searchDrain(name: string, limits: DrainLimits): PlannedDrain | undefined {
    const places = this.#findPlaces(name, limits);
    if (places !== undefined)
      return this.#whyNoHeadroom(name, places) ? undefined : { firstMoves: [], places };
    const firstMoves = limits.maxMoves === 0 ? undefined : this.#makeRoom(name, limits);
    if (firstMoves === undefined) return undefined;

    // Try the moves on the draft to see whether the remaining guests then fit, and take them back.
    const mark = this.#draft.mark();
    for (const { server, to } of firstMoves) this.#draft.move(server, to);
    const remainingPlaces = this.#findPlaces(name, limits);
    const isPossible =
      remainingPlaces !== undefined && this.#whyNoHeadroom(name, remainingPlaces) === undefined;
    this.#draft.undo(mark);
    return isPossible ? { firstMoves, places: remainingPlaces } : undefined;
  }

  /**
   * Plans a drain in which the fewest `candidates` stay and are restarted, so that the other guests fit. Returns
   * undefined if all guests fit anyway, because a restart never makes up for missing headroom or a bad kernel. Nor
   * does it replace the wait for a claim, or for an outage that ends before the deadline.
   */
  findDrainWithRestarts(name: string, candidates: readonly Server[]): PlannedDrain | undefined {
    if (candidates.length === 0 || this.#findPlaces(name) !== undefined || this.#lacksOnlySafeTargets(name))
      return undefined;
    if (this.#needsClaimedRoom(name, candidates)) return undefined;
    const dueAt = this.#input.urgencies[name]?.dueAt ?? Infinity;
    const awaited = this.#listAwaitedOutages(name);
    if (awaited.length > 0 && awaited.every(({ until }) => until < dueAt)) return undefined;
    const restarts = this.#chooseRestarts(name, candidates);
    return restarts && this.#respectSoftGroups((weighs) => this.#planRestarts(name, restarts, weighs));
  }

  #chooseRestarts(name: string, candidates: readonly Server[]): readonly Server[] | undefined {
    return findSmallestSubset(candidates, (staying) => this.#findPlaces(name, { staying }) !== undefined);
  }

  /** For a hypervisor without a drain: whether the room of claimed ones would give it one, or spare one of the `candidates`. */
  #needsClaimedRoom(name: string, candidates: readonly Server[]): boolean {
    const avoided = this.#avoided;
    if (avoided.claims === undefined || listClaimed(avoided, name, this.hypervisors).length === 0)
      return false;
    const countRestarts = () => this.#chooseRestarts(name, candidates)?.length ?? Infinity;
    const restarts = countRestarts();
    this.#avoided = { ...avoided, claims: undefined };
    const isSpared = this.findDrain(name) !== undefined || countRestarts() < restarts;
    this.#avoided = avoided;
    return isSpared;
  }

  #listCandidates(name: string): readonly Server[] {
    return allowsLastResort(this.#input, name) ? listRestartCandidates(this.#input, name) : [];
  }

  #planRestarts(
    name: string,
    restarts: readonly Server[],
    weighsSoftGroups: boolean,
  ): PlannedDrain | undefined {
    const places = this.#findPlaces(name, { staying: restarts, weighsSoftGroups });
    if (places === undefined || this.#whyNoHeadroom(name, places)) return undefined;
    const toOlderCpu = this.#placeOnOlderCpus(name, places, restarts);
    const allPlaces = new Map([...places, ...toOlderCpu]);
    if (toOlderCpu.size === 0 || this.#whyNoHeadroom(name, allPlaces))
      return { firstMoves: [], places, restarts };
    return { firstMoves: [], places: allPlaces, restarts, toOlderCpu };
  }

  /**
   * A server that is restarted in place keeps its memory, so the next hypervisor of the pool would be just as short.
   * It goes to an older CPU instead, if the pool has another hypervisor that can use its room.
   */
  #placeOnOlderCpus(
    name: string,
    places: ReadonlyMap<string, string>,
    restarts: readonly Server[],
  ): Map<string, string> {
    const { policy, lastResort } = this.#input;
    const targets = new Map<string, string>();
    const allowed = restarts.filter((server) => {
      const status = lastResort?.statuses[server.id];
      const isAnnouncedInPlace = status?.kind === 'announced' && !status.olderCpu;
      return mayLoseCpuFeatures(server, policy) && !isAnnouncedInPlace;
    });
    if (allowed.length === 0) return targets;
    const { from, guests, rules } = this.#describeDrain(name, { keepsAllHostTypes: true });
    if (listPool(this.hypervisors, from, guests, rules).length < 2) return targets;

    const isOlder = (to: Hypervisor): boolean =>
      hasNewerCpu(from, to, rules) && !differInCpu(from, to, 'vendor');
    const older = this.hypervisors.filter(isOlder);
    const fewestFeatures = Math.min(...older.map((to) => cpuOf(to).size));
    // The servers of the oldest CPUs can go anywhere, so their room is the least scarce.
    const rankFurther = (to: Hypervisor): number => {
      if (!isOlder(to)) return BARRED;
      return cpuOf(to).size === fewestFeatures ? 0 : Drawback.otherCpu;
    };
    const mark = this.#draft.mark();
    for (const [id, to] of places) this.#draft.move({ id }, to);
    for (const server of allowed) {
      const question = {
        ...rules,
        cold: [server],
        rankFurther,
        hasAnotherWay: true,
        ignoresSoftGroups: false,
      };
      const to = placeGuests(this.#draft, from, [server], question)?.get(server.id);
      if (to === undefined) continue;
      this.#draft.move(server, to);
      targets.set(server.id, to);
    }
    this.#draft.undo(mark);
    return targets;
  }

  /**
   * Like `findDrainWithRestarts`, for a later night. The servers that earlier drains are going to move to the hypervisor
   * may stay too. They are not among its `restarts`, because they get their notices once they have arrived.
   */
  findLaterDrainWithRestarts(name: string, candidates: readonly Server[]): PlannedDrain | undefined {
    const own = new Set(
      this.#input.fleet.servers.flatMap(({ id, hypervisor }) => (hypervisor === name ? id : [])),
    );
    const arrivals = this.#draft.serversOn(name).filter(({ id }) => !own.has(id));
    const drain = this.findDrainWithRestarts(name, [...candidates, ...arrivals]);
    return drain && { ...drain, restarts: drain.restarts?.filter(({ id }) => own.has(id)) };
  }

  /** From now on, the hypervisor counts as rebooted. */
  reboot(name: string, { firstMoves, places }: PlannedDrain): void {
    for (const { server, to } of firstMoves) this.#draft.move(server, to);
    for (const [id, to] of places) this.#draft.move({ id }, to);
    this.#awaitingReboot.delete(name);
    this.#avoided = afterReboot(this.#avoided, name);
    this.#failedSearches.delete(this.#draft.host(name).zone);
  }

  /** The first of `others`, drained in that order, that would lose its room or restart more servers after this drain. */
  findLoserOfRoom(name: string, drain: PlannedDrain, others: readonly string[]): string | undefined {
    const afterwards = this.#tryOut([name, ...others], () => {
      this.reboot(name, drain);
      return others.map((other) => this.#rebootAndCountRestarts(other));
    });
    if (sum(afterwards) === 0) return undefined;
    const before = this.#tryOut(others, () => others.map((other) => this.#rebootAndCountRestarts(other)));
    return sum(afterwards) > sum(before) ? others.find((_, i) => afterwards[i]! > before[i]!) : undefined;
  }

  /** Takes back the reboots that `simulate` makes of these hypervisors. */
  #tryOut<Result>(names: readonly string[], simulate: () => Result): Result {
    const [mark, avoided] = [this.#draft.mark(), this.#avoided];
    const awaiting = names.filter((name) => this.#awaitingReboot.has(name));
    const result = simulate();
    this.#draft.undo(mark);
    this.#avoided = avoided;
    for (const name of awaiting) this.#awaitingReboot.add(name);
    return result;
  }

  /** A hypervisor that cannot be drained at all counts as much as restarting every server of the cloud. */
  #rebootAndCountRestarts(name: string): number {
    const drain = this.findDrain(name) ?? this.findDrainWithRestarts(name, this.#listCandidates(name));
    if (drain === undefined) return this.#input.fleet.servers.length;
    this.reboot(name, drain);
    return drain.restarts?.length ?? 0;
  }

  /** Reboots the hypervisor if `findDrainWithinTypes` finds a way, and returns that. */
  tryReboot(name: string, maxMoves = this.#input.rules.makeRoom): PlannedDrain | undefined {
    const drain = this.findDrainWithinTypes(name, maxMoves);
    if (drain !== undefined) this.reboot(name, drain);
    return drain;
  }

  /** The fleet after the reboots so far. */
  get fleet(): Fleet {
    return this.#draft.fleet;
  }

  get hypervisors(): Hypervisor[] {
    return [...this.#draft.hosts];
  }

  serversOn(name: string): readonly Server[] {
    return this.#draft.serversOn(name);
  }

  /** Returns the free memory of the drained hypervisor. Stopped servers and leaked allocations keep theirs. */
  freeMbAfterDrain(name: string): number {
    return (
      this.#draft.freeOn(name).ramMb + sum(this.#describeDrain(name).guests.map(({ size }) => size.ramMb))
    );
  }

  /** Undefined if the hypervisor can be emptied now. */
  whyNoRoom(name: string): Reason | undefined {
    if (this.findDrain(name) !== undefined) return undefined;
    const places = this.#findPlaces(name);
    if (places !== undefined) return asReason('no-room', this.#whyNoHeadroom(name, places));
    if (this.#needsClaimedRoom(name, this.#listCandidates(name)))
      return { code: 'room-claimed', facts: { claims: listClaimed(this.#avoided, name, this.hypervisors) } };
    if (this.#lacksOnlySafeTargets(name)) return noSafeTarget(this.#avoided, name, [...this.#draft.hosts]);
    const outages = this.#listAwaitedOutages(name);
    if (outages.length > 0) return { code: 'outage-ahead', facts: toOutageFacts(outages) };

    const { from, guests, rules } = this.#describeDrain(name);
    const { fleet } = this.#draft;
    const features = findLostFeatures({ ...this.#input, fleet }, name, guests);
    if (features !== undefined) return { code: 'cpu-feature-lost', facts: { features } };
    const shortage = findShortage(fleet, from, guests, rules);
    const targets = guests.map((guest) => {
      const reach = rules.cold.includes(guest) ? whenCold(rules) : rules;
      return { guest, hosts: fleet.hypervisors.filter((to) => this.#draft.allows(guest, to, reach)) };
    });
    // More free capacity does not help a server that no hypervisor may take.
    if (targets.some(({ hosts }) => hosts.length === 0)) {
      const room = findRoom(fleet, from, guests, rules);
      return { code: 'no-room', facts: { finding: room.found ? 'its servers fit nowhere else' : room.why } };
    }
    if (shortage !== undefined) {
      const keepFreeMb = memoryToKeepFree(listPool(fleet.hypervisors, from, guests, rules));
      const allowsRestarts = ownerRulesOf(this.#input.rules)?.otherwise === 'restart';
      return { code: 'capacity-missing', facts: { ...shortage, keepFreeMb, allowsRestarts } };
    }

    const servers = targets
      .filter(({ guest, hosts }) => !hosts.some((to) => fits(guest.size, this.#draft.freeOn(to.name))))
      .map(({ guest }) => ({ name: guest.name, size: guest.size }))
      .toSorted((a, b) => b.size.ramMb - a.size.ramMb);
    const drainWithMoreMoves = this.findDrainWithinTypes(name, MAX_SUGGESTED_MOVES);
    const facts = {
      servers,
      movesNeeded: drainWithMoreMoves && listMovesForRoom(drainWithMoreMoves, name).length,
      makeRoom: this.#input.rules.makeRoom,
    };
    return { code: 'room-in-pieces', facts };
  }

  #describeDrain(
    name: string,
    {
      keepsAllHostTypes = false,
      hasAnotherWay = false,
      avoidsCpuRisk = false,
      weighsSoftGroups = false,
    }: TargetLimits = {},
  ) {
    const { policy } = this.#input;
    const { reach } = roomRules(this.#input.rules);
    const guests = listMigratingServers(this.#draft.serversOn(name), policy);
    const cold = guests.filter((server) => decideDrain(server, policy).does !== 'live');
    const rules = {
      ...reach,
      ...this.#avoided,
      keepsAllHostTypes,
      hasAnotherWay,
      avoidsCpuRisk,
      ignoresSoftGroups: !weighsSoftGroups,
      cold,
      pending: this.#awaitingReboot,
    };
    return { from: this.#draft.host(name), guests, rules };
  }

  #findPlaces(
    name: string,
    { staying = [], ...limits }: TargetLimits & { readonly staying?: readonly Server[] } = {},
  ): ReadonlyMap<string, string> | undefined {
    const { from, guests, rules } = this.#describeDrain(name, limits);
    const leaving = guests.filter((guest) => staying.every(({ id }) => id !== guest.id));
    return leaving.length === 0 ? new Map() : placeGuests(this.#draft, from, leaving, rules);
  }

  /** For guests that have found no places: whether they would, if no target were barred. */
  #lacksOnlySafeTargets(name: string): boolean {
    const { from, guests, rules } = this.#describeDrain(name);
    if (listBarredTargets({ ...rules, claims: undefined }, name).length === 0) return false;
    return placeGuests(this.#draft, from, guests, { ...rules, ...NO_BARS }) !== undefined;
  }

  #listAwaitedOutages(name: string): OutageAhead[] {
    if (this.#avoided.outages === undefined) return [];
    const { guests, rules } = this.#describeDrain(name);
    return listAwaitedOutages(this.#draft.fleet, name, guests, rules);
  }

  #whyNoHeadroom(name: string, places: ReadonlyMap<string, string>): string | undefined {
    const { headroom } = roomRules(this.#input.rules);
    // The whole fleet is costly to build after every drain.
    if (headroom.hypervisors === 0) return undefined;
    return whyNoHeadroom(this.#draft.fleet, this.#draft.host(name), { headroom, places });
  }

  #makeRoom(name: string, limits: DrainLimits): DraftMove[] | undefined {
    const { from, guests, rules } = this.#describeDrain(name, limits);
    const failed = this.#failedSearchesLike(from, guests, limits);
    if (failed.size >= MAX_FAILED_SEARCHES && !failed.has(name)) return undefined;
    if (findShortage(this.#draft.fleetAround([]), from, guests, rules) !== undefined) return undefined;
    const moves = makeRoom(this.#draft, from, guests, {
      ...rules,
      most: limits.maxMoves,
      rankStrain: limits.weighsSoftGroups ? rankStrain : undefined,
      targets: rankTargets(this.#draft, from, rules),
      mayTravel: (source, to) =>
        !isBarred(rules, source, to) && !wouldStrand(rules, this.#draft.host(source), this.#draft.host(to)),
      mayMove: (server) => this.#mayMove(server),
      mayUse: (host) => this.#mayUse(host),
    });
    if (moves === undefined) failed.add(name);
    return moves;
  }

  /** Drains are similar if they start from the same kind of hypervisor, and their largest guests are equally large. */
  #failedSearchesLike(from: Hypervisor, guests: readonly Server[], limits: DrainLimits): Set<string> {
    const enclosures = enclosuresOf(from, roomRules(this.#input.rules).reach);
    const largestMb = Math.max(...guests.map(({ size }) => size.ramMb));
    const kind = JSON.stringify([
      [...cpuOf(from)],
      from.cpuInfo?.model,
      from.version,
      enclosures,
      from.properties,
      largestMb,
      limits,
    ]);
    const inZone = this.#failedSearches.get(from.zone) ?? new Map<string, Set<string>>();
    const failed = inZone.get(kind) ?? new Set<string>();
    this.#failedSearches.set(from.zone, inZone.set(kind, failed));
    return failed;
  }

  /** A server that is not on the drained hypervisor moves only if nothing at all speaks against it. */
  #mayMove(server: Server): boolean {
    const { policy, staying = [] } = this.#input;
    const { id, status, locked, pinned } = server;
    return (
      status === 'ACTIVE' &&
      !locked &&
      pinned === undefined &&
      !listOwnServers(policy).includes(id) &&
      !staying.includes(id) &&
      decideDrain(server, policy).does === 'live' &&
      !losesNetworkWhileMoving(server, policy) &&
      this.#draft.groupsOf(id).every((group) => group.policy !== 'affinity') &&
      whyMustWait(server, this.#notRunning, policy.classes) === undefined
    );
  }

  /** Nova may refuse to let a server leave a hypervisor that is above its capacity. */
  #mayUse({ name, aggregates, used, capacity }: Hypervisor): boolean {
    const { armed, exclusions } = this.#input;
    return (
      fits(used, capacity) &&
      whyNotArmed(armed, aggregates) === undefined &&
      currentClaim(exclusions.claims, name, exclusions.now) === undefined
    );
  }
}

/** The moves of servers that are not on the drained hypervisor. */
export function listMovesForRoom({ firstMoves }: PlannedDrain, drained: string): DraftMove[] {
  return firstMoves.filter(({ server }) => server.hypervisor !== drained);
}
