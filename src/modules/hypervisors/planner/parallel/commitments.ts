/** What the parallel drains under way still need: room, server groups and network links. */

import { memoizeWeakly } from '../../../../common/memoize.ts';
import type { Fleet, Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import { FleetDraft } from '../../../openstack/fleet/fleet-draft.ts';
import { plus } from '../../../openstack/fleet/resources.ts';
import type { AssignedDrain, ParallelRules, ParallelState } from './parallel-state.ts';

/** What the drains under way still need. */
interface Commitments {
  /** The fleet once their servers have moved, with their hypervisors disabled. */
  readonly futureFleet: Fleet;
  readonly futureDraft: FleetDraft;
  /** Hypervisors that still expect servers. */
  readonly busyTargets: ReadonlySet<string>;
  /** Maps each server group or cluster to the hypervisor whose drain stops a member, or has yet to move one. */
  readonly drainsByGroup: ReadonlyMap<string, string>;
  /** Number of migrations reserved on each link. */
  readonly migrationsByLink: ReadonlyMap<string, number>;
}

export type SchedulerInput = Commitments &
  ParallelRules &
  ParallelState & { readonly queue: readonly string[] };

export function findCommitments({ fleet, underWay }: ParallelState, rules: ParallelRules): Commitments {
  const drains = new Map(underWay.map((drain) => [drain.name, drain]));
  const servers = [...fleet.servers];
  const arriving: Server[] = [];
  const migratingDrains = new Set<AssignedDrain>();
  const drainsByGroup = new Map<string, string>();
  for (const [index, server] of fleet.servers.entries()) {
    const drain = drains.get(server.hypervisor);
    if (drain === undefined) continue;
    const target = drain.moves[server.id];
    if (target !== undefined || drain.stops.includes(server.id))
      for (const group of listMemberships(server, fleet, rules)) drainsByGroup.set(group, drain.name);
    if (target === undefined) continue;
    const moved = { ...server, hypervisor: target, status: 'ACTIVE' };
    servers[index] = moved;
    arriving.push(moved);
    migratingDrains.add(drain);
  }
  // Placement may already count a running migration. Counting it twice errs on the safe side.
  const hypervisors = withArrivals(fleet.hypervisors, arriving).map((host) =>
    drains.has(host.name) ? { ...host, disabled: 'under way' } : host,
  );
  const busyTargets = new Set(arriving.map(({ hypervisor }) => hypervisor));
  const migrationsByLink = new Map<string, number>();
  for (const { links, atOnce } of migratingDrains)
    for (const link of links) migrationsByLink.set(link, (migrationsByLink.get(link) ?? 0) + atOnce);
  const futureFleet = { ...fleet, hypervisors, servers };
  return {
    futureFleet,
    futureDraft: new FleetDraft(futureFleet),
    busyTargets,
    drainsByGroup,
    migrationsByLink,
  };
}

/** Adds the arriving servers to the usage of their targets. The field `hypervisor` of each server names its target. */
export function withArrivals(hypervisors: readonly Hypervisor[], arriving: readonly Server[]): Hypervisor[] {
  const byTarget = Map.groupBy(arriving, ({ hypervisor }) => hypervisor);
  return hypervisors.map((host) => {
    const sizes = byTarget.get(host.name)?.map(({ size }) => size);
    return sizes === undefined ? host : { ...host, used: sizes.reduce(plus, host.used) };
  });
}

const indexByMember = memoizeWeakly((groups: Fleet['groups']) =>
  Map.groupBy(
    groups.flatMap((group) => group.members.map((id) => ({ id, group }))),
    ({ id }) => id,
  ),
);

export function listMemberships(server: Server, { groups }: Fleet, { clusterOf }: ParallelRules): string[] {
  const ownGroups = indexByMember(groups).get(server.id) ?? [];
  const cluster = clusterOf(server);
  return [...ownGroups.map(({ group }) => `server group ${group.name}`), ...(cluster ? [cluster] : [])];
}

/**
 * With the option `parallel.moveOnce`, servers go only to hypervisors that need no reboot. That rule is lifted while no
 * other drain is under way, because no such hypervisor may have room yet.
 */
export function mustMoveOnce({ limits, underWay }: SchedulerInput): boolean {
  return limits.moveOnce === true && underWay.length > 0;
}
