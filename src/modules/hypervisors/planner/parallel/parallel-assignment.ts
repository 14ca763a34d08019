/** Plans one parallel drain, with targets and network links that the drains under way do not need. */

import type { Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import { findRoom } from '../../../openstack/fleet/find-room.ts';
import { whyNoHeadroom } from '../../../openstack/fleet/headroom.ts';
import { canMigrateTo, cpuOf, hasNewerCpu } from '../../../openstack/fleet/migration-compatibility.ts';
import { describeServerCause } from '../../obstacles/servers/describe-server-cause.ts';
import { decideDrain, needsDeviceElsewhere } from '../../obstacles/servers/drain-policy.ts';
import { movesWhileStopped } from '../erased-hosts.ts';
import { chooseParallelTargets, listSpareLinks } from './choose-targets.ts';
import {
  findCommitments,
  listMemberships,
  mustMoveOnce,
  type SchedulerInput,
  withArrivals,
} from './commitments.ts';
import type { AssignedDrain, ParallelRules, ParallelState } from './parallel-state.ts';

export type DrainProposal =
  | { readonly kind: 'possible'; readonly drain: AssignedDrain }
  | { readonly kind: 'not-now'; readonly why: string };

/** Returns a function that proposes the drain of a hypervisor in `queue`. */
export function createDrainProposer(
  queue: readonly string[],
  state: ParallelState,
  rules: ParallelRules,
): (name: string) => DrainProposal {
  let planning: SchedulerInput | undefined;
  return (name) => {
    planning ??= { ...findCommitments(state, rules), ...rules, ...state, queue };
    return propose(name, planning);
  };
}

function propose(name: string, planning: SchedulerInput): DrainProposal {
  const { futureFleet, policy, headroom } = planning;
  const from = futureFleet.hypervisors.find((host) => host.name === name);
  if (from === undefined) return notNow('it is no longer a hypervisor of this cloud');
  if (planning.busyTargets.has(name)) return notNow('another drain is moving servers to it');
  const servers = futureFleet.servers.filter(({ hypervisor }) => hypervisor === name);
  const obstacle = servers
    .map((server) => whyServerCannotLeaveNow(server, planning))
    .find((why) => why !== undefined);
  if (obstacle !== undefined) return notNow(obstacle);

  const {
    live = [],
    cold = [],
    stop = [],
  } = Object.groupBy(servers, (guest) =>
    movesWhileStopped(guest, policy) ? 'cold' : decideDrain(guest, policy).does,
  );
  const room = chooseParallelTargets(from, { live, cold }, planning);
  if (!room.found) return notNow(room.why);
  const { places } = room;
  const refusal =
    whyNoHeadroom(futureFleet, from, { headroom, places }) ??
    whyRoomIsNeeded(from, { servers, places }, planning);
  if (refusal !== undefined) return notNow(refusal);

  const targets = new Set(places.values());
  const spareByLink = new Map(
    futureFleet.hypervisors.flatMap((to) => (targets.has(to.name) ? listSpareLinks(from, to, planning) : [])),
  );
  const drain = {
    name,
    moves: Object.fromEntries(places),
    stops: stop.map(({ id }) => id),
    atOnce: Math.min(planning.limits.servers, places.size, ...spareByLink.values()),
    links: [...spareByLink.keys()],
  };
  return { kind: 'possible', drain };
}

function notNow(why: string): DrainProposal {
  return { kind: 'not-now', why };
}

/**
 * A drain must leave enough room for the next hypervisor of each newer CPU generation, because the room that it frees
 * itself is of no use to that hypervisor. With `moveOnce`, only room on rebooted hypervisors counts.
 */
function whyRoomIsNeeded(
  from: Hypervisor,
  { servers, places }: { readonly servers: readonly Server[]; readonly places: ReadonlyMap<string, string> },
  planning: SchedulerInput,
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
function listLaterDrains(from: Hypervisor, { futureFleet, queue, underWay }: SchedulerInput): Hypervisor[] {
  const hosts = new Map(futureFleet.hypervisors.map((host) => [host.name, host]));
  const tonight = queue.flatMap((name) => hosts.get(name) ?? []);
  const isRoomComing = underWay.some(({ name }) => hosts.get(name)?.zone === from.zone);
  if (!isRoomComing) return tonight;
  const serving = futureFleet.hypervisors.filter(
    ({ zone, disabled }) => zone === from.zone && disabled === undefined,
  );
  return [...tonight, ...serving.toSorted((a, b) => b.used.ramMb - a.used.ramMb)];
}

function whyServerCannotLeaveNow(server: Server, planning: SchedulerInput): string | undefined {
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
