/** Plans one parallel drain, with targets and network links that the drains under way do not need. */

import type { Fleet, Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import { findRoom, type Room } from '../../../openstack/fleet/find-room.ts';
import { whyNoHeadroom } from '../../../openstack/fleet/headroom.ts';
import { canMigrateTo, cpuOf, hasNewerCpu } from '../../../openstack/fleet/migration-compatibility.ts';
import { plus } from '../../../openstack/fleet/resources.ts';
import { decideDrain, needsDeviceElsewhere } from '../../drain/drain-policy.ts';
import { linksBetween } from '../../drain/parallel-limits.ts';
import { describeServerCause } from '../../state/describe-server-cause.ts';
import type { AssignedDrain, ParallelRules, ParallelState } from './parallel-state.ts';

/** What the drains under way still need. */
interface Commitments {
  /** The fleet once their servers have moved, with their hypervisors disabled. */
  readonly futureFleet: Fleet;
  /** Hypervisors that still expect servers. */
  readonly busyTargets: ReadonlySet<string>;
  /** Maps each server group or cluster to the hypervisor whose drain stops a member, or has yet to move one. */
  readonly drainsByGroup: ReadonlyMap<string, string>;
  /** Number of migrations reserved on each link. */
  readonly migrationsByLink: ReadonlyMap<string, number>;
}

type Planning = Commitments & ParallelRules & ParallelState & { readonly queue: readonly string[] };

/** Returns a function that proposes the drain of a hypervisor in `queue`, or says why it cannot start now. */
export function drainPlanner(
  queue: readonly string[],
  state: ParallelState,
  rules: ParallelRules,
): (name: string) => AssignedDrain | string {
  let planning: Planning | undefined;
  return (name) => {
    planning ??= { ...findCommitments(state, rules), ...rules, ...state, queue };
    return propose(name, planning);
  };
}

function findCommitments({ fleet, underWay }: ParallelState, rules: ParallelRules): Commitments {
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
  return { futureFleet: { ...fleet, hypervisors, servers }, busyTargets, drainsByGroup, migrationsByLink };
}

/** Adds the arriving servers to the usage of their targets. The field `hypervisor` of each server names its target. */
function withArrivals(hypervisors: readonly Hypervisor[], arriving: readonly Server[]): Hypervisor[] {
  const byTarget = Map.groupBy(arriving, ({ hypervisor }) => hypervisor);
  return hypervisors.map((host) => {
    const sizes = byTarget.get(host.name)?.map(({ size }) => size);
    return sizes === undefined ? host : { ...host, used: sizes.reduce(plus, host.used) };
  });
}

function listMemberships(server: Server, { groups }: Fleet, { clusterOf }: ParallelRules): string[] {
  const ownGroups = groups.filter(({ members }) => members.includes(server.id));
  const cluster = clusterOf(server);
  return [...ownGroups.map((group) => `server group ${group.name}`), ...(cluster ? [cluster] : [])];
}

function propose(name: string, planning: Planning): AssignedDrain | string {
  const { futureFleet, policy, headroom } = planning;
  const from = futureFleet.hypervisors.find((host) => host.name === name);
  if (from === undefined) return 'it is no longer a hypervisor of this cloud';
  if (planning.busyTargets.has(name)) return 'another drain is moving servers to it';
  const servers = futureFleet.servers.filter(({ hypervisor }) => hypervisor === name);
  const obstacle = servers
    .map((server) => whyServerCannotLeaveNow(server, planning))
    .find((why) => why !== undefined);
  if (obstacle !== undefined) return obstacle;

  const {
    live = [],
    cold = [],
    stop = [],
  } = Object.groupBy(servers, (guest) => decideDrain(guest, policy).does);
  const room = chooseTargets(from, { live, cold }, planning);
  if (!room.found) return room.why;
  const { places } = room;
  const refusal =
    whyNoHeadroom(futureFleet, from, { headroom, places }) ??
    whyRoomIsNeeded(from, { servers, places }, planning);
  if (refusal !== undefined) return refusal;

  const targets = new Set(places.values());
  const spare = new Map(
    futureFleet.hypervisors.flatMap((to) => (targets.has(to.name) ? spareBetween(from, to, planning) : [])),
  );
  return {
    name,
    moves: Object.fromEntries(places),
    stops: stop.map(({ id }) => id),
    atOnce: Math.min(planning.limits.servers, places.size, ...spare.values()),
    links: [...spare.keys()],
  };
}

/**
 * With the option `parallel.moveOnce`, servers go only to hypervisors that need no reboot. That rule is lifted while no
 * other drain is under way, because no such hypervisor may have room yet.
 */
function mustMoveOnce({ limits, underWay }: Planning): boolean {
  return limits.moveOnce === true && underWay.length > 0;
}

/**
 * A drain must leave enough room for the next hypervisor of each newer CPU generation, because the room that it frees
 * itself is of no use to that hypervisor. With `moveOnce`, only room on rebooted hypervisors counts.
 */
function whyRoomIsNeeded(
  from: Hypervisor,
  { servers, places }: { readonly servers: readonly Server[]; readonly places: ReadonlyMap<string, string> },
  planning: Planning,
): string | undefined {
  const { futureFleet, pending, policy, reach } = planning;
  const arriving = servers.map((server) => ({ ...server, hypervisor: places.get(server.id) ?? from.name }));
  const usable = withArrivals(futureFleet.hypervisors, arriving).filter(
    ({ name }) => !(mustMoveOnce(planning) && pending.has(name)),
  );
  const targets = usable.filter(({ name }) => places.values().some((to) => to === name));
  const newerHosts = listLaterDrains(from, planning).filter(
    (host) => hasNewerCpu(host, from, reach) && targets.some((to) => canMigrateTo(host, to, reach)),
  );
  const nextPerGeneration = [...Map.groupBy(newerHosts, cpuOf).values()].map(([next]) => next!);
  const hostWithoutRoom = nextPerGeneration.find((host) => {
    const guests = futureFleet.servers.filter(
      (server) => server.hypervisor === host.name && decideDrain(server, policy).does === 'live',
    );
    return !findRoom({ ...futureFleet, hypervisors: usable }, host, guests, reach).found;
  });
  return hostWithoutRoom && `it would use room that ${hostWithoutRoom.name} needs, which has a newer CPU`;
}

/**
 * Lists the hypervisors that will need room after this drain, beginning with tonight's queue. While another drain of
 * the zone is about to free some room, waiting costs little, so all enabled hypervisors of the zone are added, the
 * fullest first. Room on a newer CPU is lost for good, because a server never migrates back to an older one.
 */
function listLaterDrains(from: Hypervisor, { futureFleet, queue, underWay }: Planning): Hypervisor[] {
  const hosts = new Map(futureFleet.hypervisors.map((host) => [host.name, host]));
  const tonight = queue.flatMap((name) => hosts.get(name) ?? []);
  const isRoomComing = underWay.some(({ name }) => hosts.get(name)?.zone === from.zone);
  if (!isRoomComing) return tonight;
  const serving = futureFleet.hypervisors.filter(
    ({ zone, disabled }) => zone === from.zone && disabled === undefined,
  );
  return [...tonight, ...serving.toSorted((a, b) => b.used.ramMb - a.used.ramMb)];
}

function whyServerCannotLeaveNow(server: Server, planning: Planning): string | undefined {
  const { futureFleet, policy, drainsByGroup } = planning;
  const decision = decideDrain(server, policy);
  if (decision.does === 'stays') return undefined;
  if ('cause' in decision) return `${server.name} ${describeServerCause(decision.cause).problem}`;
  if (needsDeviceElsewhere(server, policy))
    return `${server.name} needs a free device, so its hypervisor is drained alone`;
  const sharedGroup = listMemberships(server, futureFleet, planning).find((membership) =>
    drainsByGroup.has(membership),
  );
  return (
    sharedGroup && `${sharedGroup} is already affected by the drain of ${drainsByGroup.get(sharedGroup)}`
  );
}

/** The links between two hypervisors, with the number of further migrations that each can carry. */
function spareBetween(
  from: Hypervisor,
  to: Hypervisor,
  { limits, migrationsByLink }: Planning,
): [string, number][] {
  return [...linksBetween(from, to, limits)].map(([link, limit]) => [
    link,
    limit - (migrationsByLink.get(link) ?? 0),
  ]);
}

/** Ranks the targets whose network links can carry another migration. A lower rank is better. */
function rankTargets(from: Hypervisor, targets: readonly Hypervisor[], planning: Planning) {
  const { pending, lastChoices = [], reach, limits } = planning;
  const kind = hypervisorKindOf(from, planning);
  // A migration that needs more links than one within the same rack crosses an uplink.
  const localLinks = linksBetween(from, from, limits).size;
  return targets.flatMap((to) => {
    const spare = spareBetween(from, to, planning).map(([, count]) => count);
    if (spare.some((count) => count <= 0)) return [];
    // The drawbacks are the binary digits of the rank, so each outweighs all that follow it.
    const drawbacks = {
      isLastChoice: lastChoices.includes(to.name),
      breaksMoveOnce: limits.moveOnce === true && pending.has(to.name),
      isInOtherZone: to.zone !== from.zone,
      mayBeRefusedByNova: hypervisorKindOf(to, planning) !== kind,
      needsReboot: pending.has(to.name),
      hasNewerCpu: hasNewerCpu(to, from, reach),
      lacksBandwidth: spare.some((count) => count < limits.servers),
      needsUplinks: spare.length > localLinks,
    };
    return [{ to, rank: Object.values(drawbacks).reduce((rank, applies) => 2 * rank + Number(applies), 0) }];
  });
}

/** Begins with the best targets, and adds worse ones until all servers fit. */
function chooseTargets(
  from: Hypervisor,
  { live, cold }: Record<'live' | 'cold', readonly Server[]>,
  planning: Planning,
): Room {
  const { futureFleet, pending, reach } = planning;
  const guests = [...live, ...cold];
  if (guests.length === 0) return { found: true, places: new Map() };
  const roomOn = (hypervisors: readonly Hypervisor[], ranks?: ReadonlyMap<string, number>): Room =>
    findRoom({ ...futureFleet, hypervisors }, from, guests, {
      ...reach,
      cold,
      rankOf: (to) => ranks?.get(to) ?? 0,
    });
  const allowed = mustMoveOnce(planning)
    ? futureFleet.hypervisors.filter(({ name }) => !pending.has(name))
    : futureFleet.hypervisors;
  const ranked = rankTargets(from, allowed, planning);
  const ranks = new Map(ranked.map(({ to, rank }) => [to.name, rank]));
  for (const worst of [...new Set(ranked.map(({ rank }) => rank))].toSorted((a, b) => a - b)) {
    const room = roomOn(
      ranked.filter(({ rank }) => rank <= worst).map(({ to }) => to),
      ranks,
    );
    if (room.found) return room;
  }

  // The servers do not fit. The remaining searches only find out why.
  if (mustMoveOnce(planning) && !roomOn(allowed).found)
    return {
      found: false,
      why: 'its servers do not fit on the hypervisors that need no reboot (parallel.moveOnce)',
    };
  const anywhere = roomOn(futureFleet.hypervisors);
  return anywhere.found ? { found: false, why: 'the network links to its targets are in use' } : anywhere;
}

/** Returns a key made of the hypervisor's aggregates and custom traits, except those that only describe its location. */
export function hypervisorKindOf(
  { aggregates, traits }: Hypervisor,
  { rackPrefixes, limits }: Pick<ParallelRules, 'rackPrefixes' | 'limits'>,
): string {
  const locationPrefixes = [...rackPrefixes, ...limits.links.map(({ prefix }) => prefix)];
  return [...aggregates, ...traits.filter((trait) => trait.startsWith('CUSTOM_'))]
    .filter((label) => !locationPrefixes.some((prefix) => label.startsWith(prefix)))
    .toSorted()
    .join(' ');
}
