/**
 * Orders hypervisors so that each has room for its servers when its turn comes. Every reboot leaves an empty hypervisor
 * behind, so this simulates the drains one after the other. That also finds the hypervisors that never get room.
 */

import { sum } from '../../../../common/totals.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import type { DraftMove } from '../../../openstack/fleet/fleet-draft.ts';
import { canMigrateTo } from '../../../openstack/fleet/migration-compatibility.ts';
import { decideDrain } from '../../drain/drain-policy.ts';
import { mayRestartNow } from '../../drain/restart-notices.ts';
import type { Reason } from '../../names/reason.ts';
import { allowsLastResort, listRestartCandidates } from './last-resort.ts';
import { listMovesForRoom, type PlannedDrain, PlannedFleet, type RoomInput } from './planned-fleet.ts';
import type { PlannedReboot } from './reboot-plan.ts';
import type { StartRule } from './start-rules.ts';

type Candidate = Pick<PlannedReboot, 'name' | 'cpuFeatures' | 'givenBackAt' | 'dueAt'>;

export const ROOM_LATER = {
  code: 'room-later',
  facts: { finding: 'its servers will fit elsewhere after other hypervisors have been rebooted' },
} as const satisfies Reason;

export class RoomOrder {
  /** The hypervisors that get room, in their order. */
  readonly names: readonly string[];
  readonly #input: RoomInput;
  readonly #present: PlannedFleet;
  /** The fleet after all of `names` have been rebooted. */
  readonly #afterwards: PlannedFleet;
  /** The hypervisors whose servers fit elsewhere as the fleet is. */
  readonly #withRoomNow: ReadonlySet<string>;
  readonly #drains: Map<string, PlannedDrain>;
  /** Every hypervisor has room in the preferred order, so no simulated drains are kept. */
  readonly #hasAmpleRoom: boolean;

  /** `queue` is in the preferred order, which is kept as far as room allows. */
  constructor(input: RoomInput, queue: readonly Candidate[]) {
    const names = queue.map(({ name }) => name);
    this.#input = input;
    this.#present = new PlannedFleet(input);
    this.#withRoomNow = new Set(names.filter((name) => this.#present.findDrain(name, 0) !== undefined));
    const someLackRoom = this.#withRoomNow.size < names.length;
    const simulation = chooseOrder(input, queue, { someLackRoom, presentFleet: this.#present });
    this.#hasAmpleRoom = simulation === undefined;
    this.#afterwards = simulation?.afterwards ?? this.#present;
    this.#drains = simulation?.drains ?? new Map();
    this.names = simulation === undefined ? names : [...simulation.drains.keys()];
  }

  /** Returns the moves of other hypervisors' servers that precede the drain of this one. */
  movesFor(name: string): DraftMove[] {
    const drain = this.#drains.get(name);
    return drain === undefined ? [] : listMovesForRoom(drain, name);
  }

  /** Returns the servers of the hypervisor that are restarted in place for lack of room. */
  restartsFor(name: string): readonly Server[] {
    return this.#drains.get(name)?.restarts ?? [];
  }

  /** Returns the targets of the hypervisor's drain, both in its turn and if it went first. */
  targetsOf(name: string): string[] {
    const drains = [this.#drains.get(name), this.#present.findDrain(name, 0)].filter(
      (drain) => drain !== undefined,
    );
    return drains.flatMap(({ firstMoves, places }) => [
      ...firstMoves.map(({ to }) => to),
      ...places.values(),
    ]);
  }

  /** If the hypervisor has room only after other reboots, returns an earlier hypervisor that it has to wait for. */
  findPredecessor(name: string): string | undefined {
    const drain = this.#drains.get(name);
    if (this.#withRoomNow.has(name) || drain === undefined) return undefined;
    const makesItsOwnRoom = drain.firstMoves.length > 0 || this.restartsFor(name).length > 0;
    if (makesItsOwnRoom) return undefined;
    const {
      fleet,
      room: { reach },
    } = this.#input;
    const hosts = new Map(fleet.hypervisors.map((host) => [host.name, host]));
    const from = hosts.get(name)!;
    const earlier = this.names.slice(0, this.names.indexOf(name));
    const isTarget = (to: string): boolean =>
      hosts.get(to)!.zone === from.zone && canMigrateTo(from, hosts.get(to)!, reach);
    return earlier.find(isTarget) ?? earlier.at(-1);
  }

  /** Why the hypervisor has no room even after all the reboots that are possible; undefined if it has. */
  whyNever(name: string): Reason | undefined {
    const afterwards = this.#afterwards.whyNoRoom(name);
    if (afterwards === undefined) return undefined;
    // The reason from the present fleet is preferred, because it does not count room that later drains would use up.
    return this.#present.whyNoRoom(name) ?? afterwards;
  }

  /** For a hypervisor that never has room: the servers that would have to be restarted in place, but must not be. */
  barredWithoutRoom(name: string): Server[] {
    if (!allowsLastResort(this.#input, name)) return [];
    const { fleet, policy } = this.#input;
    const candidates = listRestartCandidates(this.#input, name);
    const barred = fleet.servers.filter(
      (server) =>
        server.hypervisor === name &&
        decideDrain(server, policy).does === 'live' &&
        !candidates.includes(server),
    );
    const drain =
      barred.length === 0 ? undefined : this.#afterwards.foreseeRestarts(name, [...candidates, ...barred]);
    return barred.filter((server) => drain?.restarts?.includes(server));
  }

  /** Why the hypervisor has no room as the fleet is; undefined if it has. */
  whyNotNow(name: string): Reason | undefined {
    if (this.#present.findDrain(name) !== undefined) return undefined;
    return this.whyNever(name) ?? ROOM_LATER;
  }

  /**
   * Returns a rule that holds back hypervisors whose room depends on a reboot which another rule has put off. It stores
   * the drain of each hypervisor that it allows, so `movesFor` and `restartsFor` may answer differently afterwards.
   */
  limitByRoom(limit: number): StartRule<Candidate> {
    const { code, facts } = ROOM_LATER;
    if (this.#hasAmpleRoom) return { code, whyNot: () => undefined, take: () => {} };
    const tonight = new PlannedFleet(this.#input);
    let taken = 0;
    let hasDeviated = false;
    const findTonightsDrain = (name: string) => {
      const isAsSimulated = !hasDeviated && this.names[taken] === name;
      if (isAsSimulated) return this.#drains.get(name);
      return tonight.findDrain(name) ?? tonight.findDrainWithRestarts(name, this.#restartableNow(name));
    };
    return {
      code,
      whyNot: ({ name }) =>
        taken >= limit || findTonightsDrain(name) !== undefined ? undefined : facts.finding,
      take: ({ name }) => {
        const drain = findTonightsDrain(name)!;
        tonight.reboot(name, drain);
        this.#drains.set(name, drain);
        hasDeviated ||= this.names[taken] !== name;
        taken += 1;
      },
    };
  }

  /** Lists the servers that may be restarted now for lack of room. A hypervisor that gets room by waiting has none. */
  #restartableNow(name: string): Server[] {
    const { lastResort, exclusions } = this.#input;
    if (this.restartsFor(name).length === 0) return [];
    return listRestartCandidates(this.#input, name).filter(({ id }) =>
      mayRestartNow(lastResort?.statuses[id], exclusions.now),
    );
  }
}

/** The drains that are possible, in their order, and the fleet after them. */
interface Simulation {
  readonly drains: Map<string, PlannedDrain>;
  readonly afterwards: PlannedFleet;
}

/** Above this share of used memory, a zone may depend on a single empty hypervisor. */
const TIGHT_MEMORY_SHARE = 0.75;

/**
 * Simulates the drains in the preferred order. A hypervisor that keeps stopped servers frees less memory than its drain
 * has used, which may leave no room for the others. If so, this tries the hypervisors that free the most memory first,
 * and then restarts. Returns undefined if every hypervisor has room and the order does not matter.
 */
function chooseOrder(
  input: RoomInput,
  queue: readonly Candidate[],
  { someLackRoom, presentFleet }: { readonly someLackRoom: boolean; readonly presentFleet: PlannedFleet },
): Simulation | undefined {
  if (!someLackRoom && !hasTightZone(input.fleet)) return undefined;
  const groups = splitIntoGroups(queue);
  const inPreferredOrder = simulate(input, groups);
  if (inPreferredOrder.drains.size === queue.length) return someLackRoom ? inPreferredOrder : undefined;

  const freedMb = new Map(queue.map(({ name }) => [name, presentFleet.freeMbAfterDrain(name)]));
  const reordered = groups.map((names) => names.toSorted((a, b) => freedMb.get(b)! - freedMb.get(a)!));
  const byFreedMemory = simulate(input, reordered);
  const isReorderingBetter = byFreedMemory.drains.size > inPreferredOrder.drains.size;
  const best = isReorderingBetter ? byFreedMemory : inPreferredOrder;
  const stuck = queue
    .map(({ name }) => name)
    .filter((name) => !best.drains.has(name) && allowsLastResort(input, name));
  if (stuck.length > 0) return simulate(input, isReorderingBetter ? reordered : groups, new Set(stuck));
  return someLackRoom || isReorderingBetter ? best : undefined;
}

function hasTightZone({ hypervisors }: RoomInput['fleet']): boolean {
  const zones = Map.groupBy(hypervisors, ({ zone }) => zone).values();
  return zones.some(
    (hosts) => sum(hosts.map(({ used, capacity }) => used.ramMb - TIGHT_MEMORY_SHARE * capacity.ramMb)) > 0,
  );
}

/**
 * Reboots one group after the other, because the servers of an older CPU generation would use up the room of a newer
 * one. Servers of other hypervisors are moved only once no hypervisor of the group can go without that. Restarts come
 * last, and are for the hypervisors that are `stuck` without them.
 */
function simulate(
  input: RoomInput,
  groups: readonly (readonly string[])[],
  stuck: ReadonlySet<string> = new Set(),
): Simulation {
  const afterwards = new PlannedFleet(input);
  const drains = new Map<string, PlannedDrain>();
  const tryReboot = (name: string, maxMoves: number | undefined): boolean => {
    const drain = afterwards.tryReboot(name, maxMoves);
    if (drain !== undefined) drains.set(name, drain);
    return drain !== undefined;
  };
  const tryWithRestarts = (name: string): boolean => {
    const drain =
      afterwards.findDrain(name) ?? afterwards.foreseeRestarts(name, listRestartCandidates(input, name));
    if (drain === undefined) return false;
    afterwards.reboot(name, drain);
    drains.set(name, drain);
    return true;
  };
  let remaining: string[] = [];
  for (const group of groups) {
    remaining.push(...group);
    // Each reboot makes room for others, so repeat until no further hypervisor can go.
    for (let previousCount = Infinity; remaining.length < previousCount; ) {
      previousCount = remaining.length;
      remaining = remaining.filter((name) => !tryReboot(name, 0));
      if (remaining.length < previousCount || !input.makeRoom) continue;
      remaining = remaining.filter((name) => !tryReboot(name, input.makeRoom));
    }
    remaining = remaining.filter((name) => !(stuck.has(name) && tryWithRestarts(name)));
  }
  // The drains with restarts may have taken the room of other hypervisors, which then need restarts too.
  if (stuck.size > 0) for (const name of remaining) tryWithRestarts(name);
  return { drains, afterwards };
}

/** Splits the queue where the CPU or the due date changes. Hypervisors whose drain has failed form one last part. */
function splitIntoGroups(queue: readonly Candidate[]): string[][] {
  const groups: string[][] = [];
  let previousKey: string | undefined;
  for (const { name, cpuFeatures = 0, givenBackAt, dueAt } of queue) {
    const key = `${dueAt} ${givenBackAt === undefined ? cpuFeatures : 'failed'}`;
    if (key !== previousKey) groups.push([]);
    groups.at(-1)!.push(name);
    previousKey = key;
  }
  return groups;
}
