/** Completes the plan of an outage without an end. A server that would go off or stay in an outage is migrated cold. */

import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { SiteWindow } from '../../../../../common/time/window.ts';
import type { DeviceStock, Server } from '../../../../openstack/fleet/cloud.ts';
import {
  type MoveBan,
  NEVER,
  type OutagePlan,
  type OutageRefusal,
  type OutageRequest,
  type PlannedServer,
  type ServerFate,
  type WhyStays,
} from '../../../names/outage-plan.ts';
import { type LaneTerms, sortIntoLanes } from './assign-lanes.ts';
import { findFinalTimes, LAST_CALL_LEAD_MS, scheduleQuietMoves, scheduleRestarts } from './schedule-moves.ts';
import type { SharedRoom } from './share-room.ts';

export interface FinalTerms extends LaneTerms {
  readonly request: OutageRequest;
  readonly now: EpochMs;
  readonly noticeHours: number;
  readonly window: SiteWindow | undefined;
  /** Absent unless a server needs one for its cold migration. */
  readonly devices?: readonly DeviceStock[] | undefined;
}

/** A server that is not migrated live. `ban` is what would keep an outage from shutting it down. */
interface Remaining {
  readonly server: Server;
  readonly cause: WhyStays;
  readonly ban: MoveBan | undefined;
}

export function withFate({ id, name, hypervisor, size }: Server, fate: ServerFate): PlannedServer {
  return { id, name, host: hypervisor, ramMb: size.ramMb, fate };
}

/** The servers in `live` have got their places in the room already. */
export function planFinalMoves(
  terms: FinalTerms,
  room: SharedRoom,
  live: readonly Server[],
  rest: readonly Remaining[],
): Omit<OutagePlan, 'losses'> {
  const { request, now, devices = [] } = terms;
  const judged = rest.map((one) => ({ ...one, ban: one.ban ?? findColdBan(one.server, request) }));
  const allowed = judged.flatMap(({ server, ban }) => (ban === undefined ? server : []));
  room.admitCold(
    allowed.toSorted((a, b) => b.size.ramMb - a.size.ramMb),
    devices,
  );
  const { places } = room;
  const placed = allowed.filter(({ id }) => places.has(id));
  const quiet = [...live, ...placed.filter(isStopped)];
  const restarted = request.stopServers ? placed.filter((server) => !isStopped(server)) : [];
  const { lanes, nights } = scheduleAll(quiet, restarted, terms);

  const toFate = ({ server, cause, ban }: Remaining, isLive: boolean): ServerFate => {
    const [to, at] = [places.get(server.id), nights.get(server.id)];
    if (to === undefined) return { kind: 'left-to-you', cause, ban: ban ?? 'no-target' };
    const isRestart = !isLive && !isStopped(server);
    if (at === undefined)
      return { kind: 'left-to-you', cause, ban: isRestart ? whyNoRestart(server, terms) : 'no-night' };
    if (!isRestart) return { kind: 'moves', to, at, way: isLive ? undefined : 'stopped' };
    return { kind: 'moves', to, at, way: 'restart', cause, cpu: findOtherVendor(terms, server, to) };
  };
  const servers = [
    ...live.map((server) =>
      withFate(server, toFate({ server, cause: { code: 'no-time' }, ban: undefined }, true)),
    ),
    ...judged.map((one) => withFate(one.server, toFate(one, false))),
  ].toSorted((a, b) => (nights.get(a.id) ?? NEVER) - (nights.get(b.id) ?? NEVER));
  const times = findFinalTimes(request.closedAt ?? now);
  return { ...times, lanes, arrivalsUntil: now, servers, refusals: listRefusals(servers, terms) };
}

function isStopped({ status }: Server): boolean {
  return status === 'SHUTOFF';
}

function findColdBan({ id, coldMigration }: Server, { givenUpCold }: OutageRequest): MoveBan | undefined {
  if (coldMigration === 'refused') return 'cold-refused';
  return givenUpCold?.includes(id) ? 'cold-failed' : undefined;
}

function scheduleAll(quiet: readonly Server[], restarted: readonly Server[], given: FinalTerms) {
  const { from, outsideWindow, restartAt = {} } = given.request;
  const terms = { ...given, window: outsideWindow ? undefined : given.window };
  const all = [...quiet, ...restarted];
  const { lanes, moves } = sortIntoLanes(all, terms);
  const restarts = restarted.map((server, i) => ({
    ...moves[quiet.length + i]!,
    notBefore: Math.max(findEndOfNotice(server, terms), restartAt[server.id] ?? 0),
    isAnnounced: Object.hasOwn(restartAt, server.id),
  }));
  const nights = [
    ...scheduleQuietMoves(moves.slice(0, quiet.length), from, terms),
    ...scheduleRestarts(restarts, from, terms),
  ];
  return { lanes, nights: new Map(all.map(({ id }, i) => [id, nights[i]])) };
}

/** A notice counts only together with its night. One that has yet to arrive needs time for that. */
function findEndOfNotice({ id }: Server, { request, now, noticeHours }: FinalTerms): EpochMs {
  if (request.ignoreLimits || noticeHours === 0) return now;
  const toldAt = request.restartAt?.[id] === undefined ? undefined : request.toldAt?.[id];
  return (toldAt ?? now + LAST_CALL_LEAD_MS) + noticeHours * HOUR_MS;
}

function whyNoRestart(server: Server, terms: FinalTerms): MoveBan {
  const { request, now } = terms;
  if (!request.stopServers) return 'no-permission';
  return now < request.from && findEndOfNotice(server, terms) > now ? 'no-notice' : 'no-night';
}

function findOtherVendor({ fleet }: FinalTerms, { hypervisor }: Server, to: string): string | undefined {
  const [before, after] = [hypervisor, to].map(
    (name) => fleet.hypervisors.find((host) => host.name === name)?.cpuInfo?.vendor,
  );
  return before === undefined || before === after ? undefined : after;
}

function listRefusals(servers: readonly PlannedServer[], { request, noticeHours, now }: FinalTerms) {
  const named = (fits: (fate: ServerFate) => boolean): string[] =>
    servers.flatMap(({ name, fate }) => (fits(fate) ? name : []));
  const hasBan = (ban: MoveBan) => (fate: ServerFate) => fate.kind === 'left-to-you' && fate.ban === ban;
  const late = named((fate) => (fate.kind === 'moves' ? fate.at >= request.from : hasBan('no-night')(fate)));
  const unpermitted = named(hasBan('no-permission'));
  const refusals: OutageRefusal[] = [];
  if (late.length > 0) refusals.push({ code: 'no-window', servers: late });
  if (unpermitted.length > 0) refusals.push({ code: 'no-permission', servers: unpermitted });
  if (named(hasBan('no-notice')).length > 0)
    refusals.push({ code: 'no-notice', noticeHours, hoursLeft: Math.floor((request.from - now) / HOUR_MS) });
  return refusals;
}
