/**
 * The servers on each hypervisor during a projected campaign. Those that move to a hypervisor that is still to be
 * rebooted make its drain longer. It considers capacity, zones, CPUs, aggregates and traits, but not server groups.
 */

import type { Hypervisor, Resources, Server } from '../../../openstack/fleet/cloud.ts';
import { canMigrateTo, missingTraits } from '../../../openstack/fleet/migration-compatibility.ts';
import { fits, freeOn, minus, plus } from '../../../openstack/fleet/resources.ts';
import { listMigratingServers } from '../../planner/blocking-servers.ts';
import { estimateDrain } from '../../planner/estimate-reboot.ts';
import type { PlannedReboot, RebootPlanInput } from '../../planner/reboot-plan.ts';
import { withoutReservations } from '../../tables/reservations.ts';

interface LoadedHost {
  readonly hypervisor: Hypervisor;
  free: Resources;
  /** Only those that a drain would migrate. */
  readonly guests: Server[];
}

/** A drain prefers targets with a low rank. */
type TargetRank = (name: string) => number;

export const BEST_RANK = 0;
/** The worst rank. The drain never names such a target, but Nova's scheduler may choose it if no other has room. */
export const LEFT_TO_NOVA = Number.POSITIVE_INFINITY;

/** `free` shrinks while the places for one drain are chosen, without changing the host yet. */
interface Target {
  readonly host: LoadedHost;
  free: Resources;
  readonly rank: number;
}

export class ProjectedLoad {
  readonly #input: RebootPlanInput;
  readonly #hosts = new Map<string, LoadedHost>();

  constructor(input: RebootPlanInput) {
    this.#input = input;
    const { hypervisors, servers } = withoutReservations(input.fleet, input.reserved);
    const guests = Map.groupBy(servers, ({ hypervisor }) => hypervisor);
    for (const hypervisor of hypervisors) {
      const movable = [...listMigratingServers(guests.get(hypervisor.name) ?? [], input.policy)];
      if (hypervisor.up && hypervisor.disabled === undefined)
        this.#hosts.set(hypervisor.name, { hypervisor, free: freeOn(hypervisor), guests: movable });
    }
  }

  /** Updates the estimate of a drain for the servers that are on the hypervisor by now. */
  withCurrentEstimate(planned: PlannedReboot): PlannedReboot {
    const guests = this.#hosts.get(planned.name)?.guests ?? [];
    const { makesRoom: movedToMakeRoom = [] } = planned;
    const estimate = estimateDrain(this.#input, planned.name, [...guests, ...movedToMakeRoom]);
    return { ...planned, ...estimate, guests: Math.max(planned.guests, guests.length) };
  }

  /** Whether all servers of the hypervisor fit on the allowed targets. */
  fitsOn(name: string, isAllowed: (target: string) => boolean): boolean {
    const places = this.#findPlaces(name, (target) => (isAllowed(target) ? BEST_RANK : LEFT_TO_NOVA));
    const guests = this.#hosts.get(name)?.guests ?? [];
    return places.size === guests.length && places.values().every((to) => isAllowed(to.hypervisor.name));
  }

  /** Moves the servers off the hypervisor, and returns their targets. */
  drain(name: string, rankTarget: TargetRank): Set<string> {
    const from = this.#hosts.get(name);
    if (from === undefined) return new Set();
    const places = this.#findPlaces(name, rankTarget);
    from.guests.length = 0;
    for (const [guest, to] of places) {
      from.free = plus(from.free, guest.size);
      to.free = minus(to.free, guest.size);
      to.guests.push(guest);
    }
    return new Set(places.values().map(({ hypervisor }) => hypervisor.name));
  }

  #findPlaces(name: string, rankTarget: TargetRank): Map<Server, LoadedHost> {
    const source = this.#hosts.get(name);
    const places = new Map<Server, LoadedHost>();
    if (source === undefined || source.guests.length === 0) return places;
    const from = source.hypervisor;
    const { reach: migrationRules } = this.#input.room;
    const targets = [...this.#hosts.values()]
      .filter((host) => host !== source && canMigrateTo(from, host.hypervisor, migrationRules))
      .map((host) => ({ host, free: host.free, rank: rankTarget(host.hypervisor.name) }));
    for (const guest of source.guests.toSorted((a, b) => b.size.ramMb - a.size.ramMb)) {
      const best = chooseTarget(guest, targets, {
        from,
        mayLeaveZone: guest.zone === null && migrationRules.crossAzAttach,
      });
      if (best === undefined) continue;
      best.free = minus(best.free, guest.size);
      places.set(guest, best.host);
    }
    return places;
  }
}

function chooseTarget(
  guest: Server,
  targets: readonly Target[],
  { from, mayLeaveZone }: { readonly from: Hypervisor; readonly mayLeaveZone: boolean | undefined },
): Target | undefined {
  let best: Target | undefined;
  for (const candidate of targets) {
    const to = candidate.host.hypervisor;
    const isZoneAllowed = mayLeaveZone || to.zone === from.zone;
    if (!isZoneAllowed || !fits(guest.size, candidate.free) || !isBetter(candidate, best)) continue;
    const isAccepted =
      !guest.rejectedBy?.includes(to.name) && missingTraits(guest, { from, to }).length === 0;
    if (isAccepted) best = candidate;
  }
  return best;
}

/** A drain chooses the emptiest target of the best rank, and so does Nova's scheduler. */
function isBetter(target: Target, best: Target | undefined): boolean {
  if (best === undefined) return true;
  return target.rank === best.rank ? target.free.ramMb > best.free.ramMb : target.rank < best.rank;
}
