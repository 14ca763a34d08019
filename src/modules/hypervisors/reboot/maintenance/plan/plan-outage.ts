/** Decides for all servers of an outage together which of them move, which go off, and which are left to the operator. */

import { compareText } from '../../../../../common/text/compare-text.ts';
import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { findGroupTies } from '../../../../openstack/fleet/group-ties.ts';
import {
  type Bars,
  listBarredTargets,
  listClaimed,
  NO_BARS,
  noSafeTarget,
  withClaimsAt,
} from '../../../drain/targets/avoided-targets.ts';
import type {
  OtherOutage,
  OutagePlan,
  OutageRefusal,
  PlannedServer,
  ServerFate,
  SpeedUp,
  StopBan,
  WhyStays,
} from '../../../names/outage-plan.ts';
import { clusterOf, isAmphora } from '../../../obstacles/servers/cluster-members.ts';
import {
  type DrainPolicy,
  decideDrain,
  findTie,
  isExemptFromLastResort,
  whyMightStayOff,
} from '../../../obstacles/servers/drain-policy.ts';
import { interpretStatus } from '../../../obstacles/servers/server-status.ts';
import { doOverlap } from '../../../tables/maintenance-periods.ts';
import { sortIntoLanes } from './assign-lanes.ts';
import { type FinalTerms, planFinalMoves, withFate } from './final-moves.ts';
import { findFixedTimes, scheduleMoves } from './schedule-moves.ts';
import { type RoomTerms, SharedRoom } from './share-room.ts';

export interface OutageInput extends RoomTerms, FinalTerms {
  readonly others: readonly OtherOutage[];
  readonly policy: DrainPolicy;
  /** The ids of the servers that have an encrypted volume, or one that cannot be checked. */
  readonly encrypted: readonly string[];
}

export function planOutage(rawInput: OutageInput): OutagePlan {
  const input = prepareInput(rawInput);
  const { request, fleet } = input;
  const hosts = new Set(request.hosts);
  const servers = fleet.servers.filter(({ hypervisor }) => hosts.has(hypervisor));
  const running = servers.filter((server) => interpretStatus(server).kind !== 'at-rest');
  const ties = new Map(running.map((server) => [server.id, whyCannotMove(server, input)]));
  const movable = running.filter(({ id }) => ties.get(id) === undefined);

  const { room, admitted, losses } = shareWithOthers(input, movable);
  const { places } = room;
  // Which member of a group gets the last place is decided with the room, so these ties only explain.
  const groupTies = findGroupTies(fleet, input.preferences);
  const zones = new Map(fleet.hypervisors.map(({ name, zone }) => [name, zone]));
  const hasZones = new Set(zones.values()).size > 1;
  const claims = listClaimed(
    input.preferences,
    '',
    fleet.hypervisors.filter(({ name }) => !hosts.has(name)),
  );
  const lackClaimed =
    claims.length === 0 ? [] : listBarredFromRoom(input, movable, places, { claims: undefined });
  const claimedRoom = lackClaimed.length === 0 ? undefined : { claims, servers: lackClaimed.length };
  const barred = listBarredFromRoom(input, movable, places, {
    ...NO_BARS,
    claims: input.preferences.claims,
  }).filter((server) => !lackClaimed.includes(server));
  const whyStays = ({ id, hypervisor }: Server): WhyStays => {
    if (places.has(id)) return { code: 'no-time' };
    if (lackClaimed.some((server) => server.id === id)) return { code: 'room-claimed' };
    if (barred.some((server) => server.id === id)) return { code: 'no-safe-target' };
    if (room.keptByHeadroom.has(id)) return { code: 'no-headroom' };
    const noRoom = { code: 'no-room', ...(hasZones && { zone: zones.get(hypervisor) }) } as const;
    return ties.get(id) ?? (groupTies[id] ? { code: 'group', ...groupTies[id] } : noRoom);
  };
  const bars = barred[0] && noSafeTarget(input.preferences, barred[0].hypervisor, fleet.hypervisors).facts;
  if (request.isFinal) {
    const rest = servers
      .filter(({ id }) => !places.has(id))
      .map((server) => ({
        server,
        cause: whyStays(server),
        // Whatever forbids a restart also forbids the move of a stopped server.
        ban: findBan(server.status === 'SHUTOFF' ? { ...server, status: 'ACTIVE' } : server, input),
      }));
    const plan = planFinalMoves(input, room, admitted, rest);
    return {
      ...plan,
      bars,
      claimedRoom,
      losses,
      refusals: [...listOverlaps(plan.closeAt, input), ...plan.refusals],
    };
  }

  const { times, nights, lanes } = schedule(admitted, input);
  const moves = admitted
    .flatMap((server, i) => (nights[i] === undefined ? [] : { server, at: nights[i] }))
    .toSorted((a, b) => a.at - b.at)
    .map(({ server, at }) => withFate(server, { kind: 'moves', to: places.get(server.id)!, at }));
  const moving = new Set(moves.map(({ id }) => id));
  const staying = servers
    .filter(({ id }) => !moving.has(id))
    .map((server) =>
      withFate(
        server,
        ties.has(server.id) ? judgeStop(server, whyStays(server), input) : { kind: 'was-off' },
      ),
    );
  const speedUp = nights.includes(undefined) ? findSpeedUp(admitted, input) : undefined;
  return {
    ...times,
    lanes,
    speedUp,
    bars,
    claimedRoom,
    servers: [...moves, ...staying],
    losses,
    refusals: [...listOverlaps(times.closeAt, input), ...listRefusals(staying, input)],
  };
}

/** The servers without a place that would have got one without the bars that are `lifted`. */
function listBarredFromRoom(
  input: PreparedInput,
  movable: readonly Server[],
  places: ReadonlyMap<string, string>,
  lifted: Partial<Bars>,
): Server[] {
  const { preferences } = input;
  const suspects = movable.filter(
    ({ id, hypervisor }) => !places.has(id) && listBarredTargets(preferences, hypervisor).length > 0,
  );
  if (suspects.length === 0) return [];
  const unbarred = shareWithOthers({ ...input, preferences: { ...preferences, ...lifted } }, movable).room
    .places;
  return suspects.filter(({ id }) => unbarred.has(id));
}

function schedule(moving: readonly Server[], input: OutageInput) {
  const { request } = input;
  const { lanes, moves } = sortIntoLanes(moving, input);
  const window = request.outsideWindow ? undefined : input.window;
  return { ...scheduleMoves(moves, request, { ...input, window }), lanes };
}

/** The least change with which every move would have time. More parallel drains come before work by day. */
function findSpeedUp(moving: readonly Server[], input: OutageInput): SpeedUp | undefined {
  const { request, parallel } = input;
  for (const outsideWindow of new Set([request.outsideWindow, true]))
    for (let atOnce = 1; atOnce < 2 * request.hosts.length; atOnce *= 2) {
      const raise = (limit: number): number => Math.max(limit, Math.min(atOnce, request.hosts.length));
      const raised = {
        hypervisors: raise(parallel.hypervisors),
        perZone: raise(parallel.perZone),
        perRack: raise(parallel.perRack),
      };
      const changed = {
        ...input,
        request: { ...request, outsideWindow },
        parallel: { ...parallel, ...raised },
      };
      if (!schedule(moving, changed).nights.includes(undefined))
        return {
          parallel: atOnce > 1 ? raised : undefined,
          outsideWindow: outsideWindow !== request.outsideWindow,
        };
    }
  return undefined;
}

interface PreparedInput extends OutageInput {
  readonly downHosts: ReadonlySet<string>;
  readonly encryptedIds: ReadonlySet<string>;
}

/** An operation that is in progress now will be over long before the outage. */
function prepareInput(input: OutageInput): PreparedInput {
  const servers = input.fleet.servers.map((server) => {
    const isBusy = interpretStatus(server).kind === 'busy';
    if (!isBusy && server.task === undefined) return server;
    return { ...server, task: undefined, status: isBusy ? 'ACTIVE' : server.status };
  });
  const fleet = { ...input.fleet, servers };
  // A claim that ends before the last call for moves only delays them.
  const { lastCallAt } = findFixedTimes(input.request.from, input.noticeHours);
  return {
    ...input,
    fleet,
    preferences: withClaimsAt(input.preferences, lastCallAt),
    encryptedIds: new Set(input.encrypted),
    downHosts: new Set(fleet.hypervisors.flatMap(({ name, up }) => (up ? [] : name))),
  };
}

/** Undefined if the server can be live-migrated wherever there is room. */
function whyCannotMove(server: Server, { policy, request, downHosts }: PreparedInput): WhyStays | undefined {
  if (downHosts.has(server.hypervisor)) return { code: 'host-down' };
  const decision = decideDrain(server, policy);
  if (decision.does === 'live')
    return request.givenUp?.includes(server.id) ? { code: 'keeps-failing' } : undefined;
  const cause = 'cause' in decision ? decision.cause : undefined;
  const isPreference = cause?.code === 'policy-not-allowed' || cause?.code === 'policy-needs-notice';
  return cause === undefined || isPreference ? (findTie(server, policy) ?? { code: 'not-live' }) : cause;
}

function judgeStop(server: Server, cause: WhyStays, input: PreparedInput): ServerFate {
  const ban = findBan(server, input) ?? findMissingPermission(server, input);
  return ban === undefined ? { kind: 'goes-off', cause } : { kind: 'left-to-you', cause, ban };
}

/** What no flag and no notice can lift. */
function findBan(server: Server, { policy, encryptedIds, downHosts }: PreparedInput): StopBan | undefined {
  if (downHosts.has(server.hypervisor)) return 'host-down';
  if (server.status !== 'ACTIVE') return 'not-active';
  if (server.locked) return 'locked';
  if (isExemptFromLastResort(server, policy)) return 'policy-never';
  return whyMightStayOff(server, policy) ?? (encryptedIds.has(server.id) ? 'encrypted-volume' : undefined);
}

function findMissingPermission(
  { id }: Server,
  { request, noticeHours, now }: OutageInput,
): StopBan | undefined {
  if (!request.stopServers) return 'no-permission';
  const isInTime = (request.toldAt?.[id] ?? now) <= findFixedTimes(request.from, noticeHours).noticeBy;
  return isInTime || request.ignoreLimits || noticeHours === 0 ? undefined : 'no-notice';
}

/** The maintenance that begins first moves first, and so gets the room first. */
function shareWithOthers(input: PreparedInput, movable: readonly Server[]) {
  const { request, others } = input;
  const room = openRoom(input, [request, ...others]);
  const sorted = others.toSorted((a, b) => (a.from ?? 0) - (b.from ?? 0) || compareText(a.name, b.name));
  const isEarlier = ({ from, name }: OtherOutage): boolean =>
    ((from ?? 0) - request.from || compareText(name, request.name)) < 0;
  const admitOther = (shared: SharedRoom, other: OtherOutage): Server[] =>
    admitByPriority(shared, listMoving(other, input), other.hosts, input);

  for (const other of sorted.filter(isEarlier)) admitOther(room, other);
  const admitted = admitByPriority(room, movable, request.hosts, input);
  for (const other of sorted.filter((one) => !isEarlier(one))) admitOther(room, other);

  const { places } = room;
  const hasLosses = others.some((other) => listMoving(other, input).some(({ id }) => !places.has(id)));
  if (!hasLosses) return { room, admitted, losses: [] };
  const withoutThis = openRoom(input, others);
  const losses = sorted.flatMap((other) => {
    const lost = admitOther(withoutThis, other).filter(({ id }) => !places.has(id));
    return lost.length === 0 ? [] : { other: other.name, servers: lost.map(({ name }) => name) };
  });
  return { room, admitted, losses };
}

function openRoom(input: OutageInput, outages: readonly Pick<OtherOutage, 'hosts'>[]): SharedRoom {
  return new SharedRoom(input.fleet, new Set(outages.flatMap(({ hosts }) => hosts)), input);
}

/** The servers of a host that is in both must not take room twice. */
function listMoving({ moving, hosts }: OtherOutage, { fleet, request }: OutageInput): Server[] {
  const ids = new Set(moving);
  return fleet.servers.filter(
    ({ id, hypervisor }) => ids.has(id) && hosts.includes(hypervisor) && !request.hosts.includes(hypervisor),
  );
}

/**
 * The room goes first to servers that may not be stopped, then to amphorae, then to one member of each cluster, then to the
 * smallest. Octavia replaces a stopped amphora, which needs room anyway. An owner who has been told nothing does not lose
 * her room to one who expects the stop. Returns those that have got room.
 */
function admitByPriority(
  room: SharedRoom,
  servers: readonly Server[],
  hosts: readonly string[],
  input: PreparedInput,
): Server[] {
  const { fleet, policy, request } = input;
  const isTold = ({ id }: Server): number => Number(request.toldAt?.[id] !== undefined);
  const sorted = servers.toSorted(
    (a, b) => isTold(a) - isTold(b) || a.size.ramMb - b.size.ramMb || compareText(a.id, b.id),
  );
  const out = new Set(hosts);
  const survivors = fleet.servers.filter(
    ({ hypervisor, status }) => status === 'ACTIVE' && !out.has(hypervisor),
  );
  const covered = new Set([undefined, ...survivors.map((server) => clusterOf(server, policy.classes))]);
  const isFirstOfCluster = (server: Server): boolean => !covered.has(clusterOf(server, policy.classes));

  const doAllFit = room.admitAll(servers);
  const waiting = new Set(sorted);
  const admitted: Server[] = [];
  for (const hasTurn of [
    (server: Server) => findBan(server, input) !== undefined,
    (server: Server) => isAmphora(server, policy.classes),
    isFirstOfCluster,
    () => true,
  ])
    for (const server of waiting) {
      if (!hasTurn(server)) continue;
      waiting.delete(server);
      if (!doAllFit && !room.admit(server)) continue;
      admitted.push(server);
      covered.add(clusterOf(server, policy.classes));
    }
  // A rearrangement may have opened a place for one that was turned away before it.
  const { places } = room;
  return [...admitted, ...sorted.filter((server) => !places.has(server.id) && room.admitIntoGap(server))];
}

function listOverlaps(closeAt: EpochMs, { request, others }: OutageInput): OutageRefusal[] {
  return others.flatMap(({ name, hosts, from, reason, period, isFinal }) => {
    const shared = hosts.filter((host) => request.hosts.includes(host));
    const overlaps = request.isFinal ? isFinal : doOverlap(period, { closeAt, until: request.until });
    if (shared.length === 0 || !overlaps) return [];
    return { code: 'in-maintenance', hosts: shared, other: name, reason: from === null ? undefined : reason };
  });
}

function listRefusals(staying: readonly PlannedServer[], input: OutageInput): OutageRefusal[] {
  const { request, noticeHours, now } = input;
  const named = (fits: (fate: Extract<ServerFate, { cause: unknown }>) => boolean): string[] =>
    staying.flatMap(({ name, fate }) => (fate.kind !== 'moves' && 'cause' in fate && fits(fate) ? name : []));
  const bannedBy = (ban: StopBan): string[] =>
    named((fate) => fate.kind === 'left-to-you' && fate.ban === ban);
  const refusals: OutageRefusal[] = [];
  const late = named(({ cause }) => cause.code === 'no-time');
  if (late.length > 0 && !request.stopServers) refusals.push({ code: 'no-window', servers: late });
  const unpermitted = bannedBy('no-permission');
  if (unpermitted.length > 0) refusals.push({ code: 'no-permission', servers: unpermitted });
  if (bannedBy('no-notice').length > 0) {
    const { stopAt } = findFixedTimes(request.from, noticeHours);
    refusals.push({
      code: 'no-notice',
      noticeHours,
      hoursLeft: Math.max(0, Math.floor((stopAt - now) / HOUR_MS)),
    });
  }
  return refusals;
}
