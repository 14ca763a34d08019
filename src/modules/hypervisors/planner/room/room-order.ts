/**
 * Orders hypervisors so that each has room for its servers when its turn comes. Every reboot leaves an empty hypervisor
 * behind, so this simulates the drains one after the other. That also finds the hypervisors that never get room.
 */

import type { Server } from '../../../openstack/fleet/cloud.ts';
import type { DraftMove } from '../../../openstack/fleet/fleet-draft.ts';
import { listPool } from '../../../openstack/fleet/shortage.ts';
import type { Reason } from '../../names/reason.ts';
import { mayRestartNow } from '../../notices/restart-dates/restart-notices.ts';
import { decideDrain } from '../../obstacles/servers/drain-policy.ts';
import { roomRules } from '../../options/capacity-options.ts';
import { withoutReservations } from '../../tables/reservations.ts';
import type { DrainCheckInput } from '../reboot-plan.ts';
import { allowsLastResort } from '../restarts/last-resort.ts';
import { listRestartCandidates } from '../restarts/restart-candidates.ts';
import type { StartRule } from '../start-rules.ts';
import { findLostFeatures } from './lost-features.ts';
import { listMovesForRoom, type PlannedDrain, PlannedFleet, type RoomInput } from './planned-fleet.ts';
import { type Candidate, chooseOrder } from './simulate-drains.ts';

export const ROOM_LATER = {
  code: 'room-later',
  facts: { finding: 'its servers will fit elsewhere after other hypervisors have been rebooted' },
} as const satisfies Reason;

type OrderInput = RoomInput & Pick<DrainCheckInput, 'reserved'>;

export class RoomOrder {
  /** The hypervisors that get room, in their order. */
  readonly names: readonly string[];
  readonly #input: OrderInput;
  readonly #present: PlannedFleet;
  /** The fleet after all of `names` have been rebooted. */
  readonly #afterwards: PlannedFleet;
  /** The present fleet with the hypervisors enabled that are closed until their restarts, if there are any. */
  readonly #reopened: PlannedFleet | undefined;
  /** The hypervisors whose servers fit elsewhere as the fleet is. */
  readonly #withRoomNow: ReadonlySet<string>;
  readonly #simulated: ReadonlyMap<string, PlannedDrain>;
  #drains: Map<string, PlannedDrain>;
  /** Every hypervisor has room in the preferred order, so no simulated drains are kept. */
  readonly #hasAmpleRoom: boolean;

  /** `queue` is in the preferred order, which is kept as far as room allows. */
  constructor(input: OrderInput, queue: readonly Candidate[]) {
    const names = queue.map(({ name }) => name);
    this.#input = input;
    this.#present = new PlannedFleet(input);
    this.#reopened = reopenClosed(input);
    this.#withRoomNow = new Set(
      names.filter((name) => this.#present.findDrainWithinLimits(name, 0) !== undefined),
    );
    const someLackRoom = this.#withRoomNow.size < names.length;
    const simulation = chooseOrder(input, queue, { someLackRoom, presentFleet: this.#present });
    this.#hasAmpleRoom = simulation === undefined;
    this.#afterwards = simulation?.afterwards ?? this.#present;
    this.#simulated = simulation?.drains ?? new Map();
    this.#drains = new Map(this.#simulated);
    this.names = simulation === undefined ? names : [...simulation.drains.keys()];
  }

  hasRoomNow(name: string): boolean {
    return this.#withRoomNow.has(name);
  }

  /** Undefined if the cloud has so much room that no drains were simulated. */
  drainOf(name: string): PlannedDrain | undefined {
    return this.#drains.get(name);
  }

  /** Returns the moves of other hypervisors' servers that precede the drain of this one. */
  movesFor(name: string): DraftMove[] {
    const drain = this.#drains.get(name);
    return drain === undefined ? [] : listMovesForRoom(drain, name);
  }

  /** Returns the servers of the hypervisor that are restarted for lack of room. */
  restartsFor(name: string): readonly Server[] {
    return this.#drains.get(name)?.restarts ?? [];
  }

  /** Set if it is these CPU features that those servers lack elsewhere, and not room. */
  lostFeaturesFor(name: string): string[] | undefined {
    return findLostFeatures(this.#input, name, this.restartsFor(name));
  }

  /** Returns the older hypervisor to which one of those servers is migrated cold instead, if any. */
  olderTargetOf(name: string, serverId: string): string | undefined {
    return this.#drains.get(name)?.toOlderCpu?.get(serverId);
  }

  /** Returns the targets of the hypervisor's drain, both in its turn and if it went first. */
  targetsOf(name: string): string[] {
    const drains = [this.#drains.get(name), this.#present.findDrainWithinTypes(name, 0)].filter(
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
    const makesItsOwnRoom =
      drain.firstMoves.length > 0 || drain.exceedsLimits || this.restartsFor(name).length > 0;
    if (makesItsOwnRoom) return undefined;
    const { fleet, rules } = this.#input;
    const { reach } = roomRules(rules);
    const from = fleet.hypervisors.find((host) => host.name === name)!;
    const earlier = this.names.slice(0, this.names.indexOf(name));
    const pool = new Set(
      listPool(fleet.hypervisors, from, this.#present.serversOn(name), reach).map((to) => to.name),
    );
    return earlier.find((to) => pool.has(to)) ?? earlier.at(-1);
  }

  /** Why the hypervisor has no room even after all the reboots that are possible; undefined if it has. */
  whyNeverRoom(name: string): Reason | undefined {
    const afterwards = this.#afterwards.whyNoRoom(name);
    if (afterwards === undefined || this.#reopened?.findDrain(name) !== undefined) return undefined;
    // The reason from the present fleet is preferred, because it does not count room that later drains would use up.
    return this.#present.whyNoRoom(name) ?? afterwards;
  }

  /** For a hypervisor that never has room: the servers that would have to be restarted in place, but must not be. */
  listProhibitedRestarts(name: string): Server[] {
    if (!allowsLastResort(this.#input, name)) return [];
    const { fleet, policy } = this.#input;
    const candidates = listRestartCandidates(this.#input, name);
    const prohibited = fleet.servers.filter(
      (server) =>
        server.hypervisor === name &&
        decideDrain(server, policy).does === 'live' &&
        !candidates.includes(server),
    );
    const drain =
      prohibited.length === 0
        ? undefined
        : this.#afterwards.findLaterDrainWithRestarts(name, [...candidates, ...prohibited]);
    return prohibited.filter((server) => drain?.restarts?.includes(server));
  }

  /** Why the hypervisor has no room as the fleet is; undefined if it has. */
  whyNoRoomNow(name: string): Reason | undefined {
    if (this.#present.findDrain(name) !== undefined) return undefined;
    return this.whyNeverRoom(name) ?? ROOM_LATER;
  }

  /**
   * Returns a rule that leaves out hypervisors whose room depends on a reboot which another rule has put off. It stores
   * the drain of each hypervisor that it allows, so `movesFor` and `restartsFor` may answer differently afterwards.
   * A further call starts the night anew.
   */
  limitByRoom(limit: number): StartRule<Candidate> {
    const { code, facts } = ROOM_LATER;
    if (this.#hasAmpleRoom) return { code, whyNot: () => undefined, take: () => {} };
    const tonight = new PlannedFleet(this.#input);
    this.#drains = new Map(this.#simulated);
    let taken = 0;
    let hasDeviated = false;
    const findTonightsDrain = (name: string) => {
      const isAsSimulated = !hasDeviated && this.names[taken] === name;
      if (isAsSimulated) return this.#drains.get(name);
      // A hypervisor that gets room by waiting does not overfill a target or cross host types instead.
      const drain = this.#drains.get(name)?.exceedsLimits
        ? tonight.findDrain(name)
        : tonight.findDrainWithinLimits(name, this.#input.rules.makeRoom);
      return drain ?? tonight.findDrainWithRestarts(name, this.#restartableNow(name));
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

function reopenClosed(input: OrderInput): PlannedFleet | undefined {
  const closures = Object.entries(input.reserved).filter(([, { forRestarts }]) => forRestarts);
  if (closures.length === 0) return undefined;
  return new PlannedFleet({
    ...input,
    fleet: withoutReservations(input.fleet, Object.fromEntries(closures)),
  });
}
