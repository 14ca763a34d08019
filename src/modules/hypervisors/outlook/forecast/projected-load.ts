/**
 * The servers on each hypervisor during a projected campaign. Those that move to a hypervisor that is still to be
 * rebooted make its drain longer.
 */

import { memoizeWeakly } from '../../../../common/memoize.ts';
import type { Resources, Server } from '../../../openstack/fleet/cloud.ts';
import { FleetDraft } from '../../../openstack/fleet/fleet-draft.ts';
import { type AvoidedTargets, afterReboot } from '../../drain/targets/avoided-targets.ts';
import { placeGuests, type TargetPreferences } from '../../drain/targets/target-ranks.ts';
import { roomRules } from '../../options/capacity-options.ts';
import { listMigratingServers } from '../../planner/blocking-servers.ts';
import { withErasedHosts } from '../../planner/erased-hosts.ts';
import { estimateDrain } from '../../planner/estimate-reboot.ts';
import type { PlannedReboot, RebootPlanInput } from '../../planner/reboot-plan.ts';
import { withoutReservations } from '../../tables/reservations.ts';

/** What a projected drain knows about the others. */
type DrainState = Omit<TargetPreferences, keyof AvoidedTargets>;

/** A draft replaces the list of a hypervisor's servers when they change, so most lists are looked at only once. */
const selectMigratingFor = memoizeWeakly(({ fleet, policy, needs }: RebootPlanInput) => {
  const ids = new Set(
    listMigratingServers(fleet.servers, withErasedHosts(policy, needs)).map(({ id }) => id),
  );
  return memoizeWeakly((servers: readonly Server[]) => servers.filter(({ id }) => ids.has(id)));
});

const selectSmallestRunning = memoizeWeakly((servers: readonly Server[]): Server[] =>
  servers
    .filter(({ status }) => status === 'ACTIVE')
    .toSorted((a, b) => a.size.ramMb - b.size.ramMb)
    .slice(0, 1),
);

export class ProjectedLoad {
  readonly #input: RebootPlanInput;
  readonly #draft: FleetDraft;
  /** Returns the servers that a drain would migrate. */
  readonly #selectMigrating: (servers: readonly Server[]) => readonly Server[];
  #avoided: AvoidedTargets;

  constructor(input: RebootPlanInput) {
    const fleet = withoutReservations(input.fleet, input.reserved);
    this.#input = input;
    this.#draft = new FleetDraft(fleet);
    this.#selectMigrating = selectMigratingFor(input);
    // The backlog already delays the drains that have to wait for an outage.
    this.#avoided = { ...input.avoided, outages: undefined, claims: undefined };
  }

  /** Updates the estimate of a drain for the servers that are on the hypervisor by now. */
  withCurrentEstimate(planned: PlannedReboot): PlannedReboot {
    const guests = this.#guestsOn(planned.name);
    const { makesRoom: movedToMakeRoom = [] } = planned;
    const estimate = estimateDrain(this.#input, planned.name, [...guests, ...movedToMakeRoom]);
    return { ...planned, ...estimate, guests: Math.max(planned.guests, guests.length) };
  }

  /** The smallest running server of each hypervisor that has any. */
  sampleGuests(): Server[] {
    return [...this.#draft.hosts].flatMap(({ name }) => selectSmallestRunning(this.#draft.serversOn(name)));
  }

  usedOn(name: string): Resources {
    return this.#draft.host(name).used;
  }

  canDrain(name: string, state: DrainState): boolean {
    return this.#place(name, this.#guestsOn(name), state) !== undefined;
  }

  /**
   * Moves the servers off the hypervisor, and returns their targets. If they do not all fit, its real drain moves other
   * servers or restarts some. Here, those that find no room simply stay.
   */
  drain(name: string, state: DrainState): Set<string> {
    const targets = new Set<string>();
    const tryMove = (servers: readonly Server[]): boolean => {
      const places = this.#place(name, servers, state);
      for (const [id, to] of places ?? []) {
        this.#draft.move({ id }, to);
        targets.add(to);
      }
      return places !== undefined;
    };
    const guests = this.#guestsOn(name);
    if (!tryMove(guests))
      for (const guest of guests.toSorted((a, b) => b.size.ramMb - a.size.ramMb)) tryMove([guest]);
    this.#avoided = afterReboot(this.#avoided, name);
    return targets;
  }

  #guestsOn(name: string): readonly Server[] {
    return this.#selectMigrating(this.#draft.serversOn(name));
  }

  #place(
    name: string,
    guests: readonly Server[],
    state: DrainState,
  ): ReadonlyMap<string, string> | undefined {
    if (guests.length === 0) return new Map();
    const question = { ...roomRules(this.#input.rules).reach, ...this.#avoided, ...state };
    return placeGuests(this.#draft, this.#draft.host(name), guests, question);
  }
}
