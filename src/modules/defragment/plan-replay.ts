/** Replays a plan on a fleet wave by wave, with both hosts of each migration occupied, and reports broken rules. */

import { formatCount, formatList } from '../../common/format.ts';
import type { FleetFile, FleetGroup, FleetServer } from '../openstack/fleet/fleet-file.ts';
import {
  addServer,
  cellsFor,
  type HostUsage,
  hasUnknownCells,
  missingFor,
  removeServer,
  usageByHost,
  whyNotCells,
} from '../openstack/fleet/host-usage.ts';
import { whysNotThere, whysStays } from '../openstack/fleet/move-rules.ts';
import type { DefragmentPolicy, PlannedMove } from './defragment-plan.ts';

/** The limits of a policy that each wave must respect; absent means unlimited. */
export type WaveLimits = Partial<
  Pick<DefragmentPolicy, 'parallel' | 'outPerHypervisor' | 'inPerHypervisor' | 'coolDownHours'>
>;

export type Wave = readonly PlannedMove[];

export interface Complaint {
  readonly move?: PlannedMove;
  readonly why: string;
}

/** A fleet between two waves. */
export interface Replay {
  readonly fleet: FleetFile;
  readonly rooms: ReadonlyMap<string, HostUsage>;
  readonly servers: ReadonlyMap<string, FleetServer>;
  /** Where each server is now. */
  readonly homes: Map<string, string>;
  /** Hard groups by member. */
  readonly groupsOf: ReadonlyMap<string, readonly FleetGroup[]>;
  /** Number of hypervisors that each affinity group was spread over when the replay started. */
  readonly spreadBefore: ReadonlyMap<FleetGroup, number>;
}

/** Starts a replay before the first wave. */
export function openReplay(fleet: FleetFile): Replay {
  const homes = new Map(fleet.servers.map(({ id, hypervisor }) => [id, hypervisor]));
  const hard = fleet.groups.filter(({ policy }) => policy === 'affinity' || policy === 'anti-affinity');
  const groupsOf = new Map<string, FleetGroup[]>();
  for (const group of hard)
    for (const id of group.members) groupsOf.set(id, [...(groupsOf.get(id) ?? []), group]);
  return {
    fleet,
    rooms: usageByHost(fleet),
    servers: new Map(fleet.servers.map((server) => [server.id, server])),
    homes,
    groupsOf,
    spreadBefore: new Map(hard.map((group) => [group, hostsOf(group, homes).size])),
  };
}

/**
 * Applies the moves of a wave, including illegal ones where possible, and returns what is wrong with them. `next` is
 * the following wave, which may reunite an affinity group.
 */
export function replayWave(replay: Replay, wave: Wave, limits: WaveLimits, next: Wave = []): Complaint[] {
  const complaints = limitComplaints(wave, limits);
  const made = new Map<string, PlannedMove>();
  for (const move of wave) {
    const impossible = whyImpossible(replay, move, made);
    const whys = impossible === undefined ? whysAgainst(replay, move, limits) : [impossible];
    complaints.push(...whys.map((why) => ({ move, why })));
    if (impossible !== undefined) continue;
    const server = replay.servers.get(move.server)!;
    const room = replay.rooms.get(move.to)!;
    addServer(room, server, move.toCells ?? cellsFor(room, server) ?? []);
    made.set(move.server, move);
  }
  for (const { server, from, to } of made.values()) {
    removeServer(replay.rooms.get(from)!, replay.servers.get(server)!);
    replay.homes.set(server, to);
  }
  return [...complaints, ...splitComplaints(replay, [...made.values()], next)];
}

/** Why a move cannot be replayed at all. */
function whyImpossible(
  { servers, rooms, homes }: Replay,
  { server, from, to }: PlannedMove,
  made: ReadonlyMap<string, PlannedMove>,
): string | undefined {
  if (!servers.has(server)) return `there is no server with the ID ${server}`;
  if (made.has(server)) return `${server} is moved twice in one wave`;
  if (homes.get(server) !== from) return `${server} is on ${homes.get(server)}, not on ${from}`;
  if (!rooms.has(to)) return `there is no hypervisor named ${to}`;
  return from === to ? `${server} is already on ${to}` : undefined;
}

function whysAgainst(replay: Replay, move: PlannedMove, { coolDownHours = 0 }: WaveLimits): string[] {
  const { fleet, rooms, servers } = replay;
  const server = servers.get(move.server)!;
  const room = rooms.get(move.to)!;
  const from = rooms.get(move.from)!.hypervisor;
  const whys = [
    ...whysStays(fleet, server, { from, coolDownHours }),
    ...whysNotThere(server, { from, to: room.hypervisor }, fleet.isolatedAggregates),
  ];
  const missing = missingFor(room, server, fleet.extraResources);
  if (missing !== undefined)
    whys.push(`${move.to} has no room for ${move.server}: it is short of ${missing}`);
  const cells = whyNoCells(replay, { server, room, toCells: move.toCells });
  if (cells !== undefined) whys.push(`${move.to} has no room for ${move.server}: ${cells}`);
  for (const group of replay.groupsOf.get(move.server) ?? []) {
    if (group.policy !== 'anti-affinity') continue;
    const there = group.members.filter((id) => id !== move.server && room.servers.has(id));
    if (there.length >= group.maxPerHost)
      whys.push(
        `the anti-affinity group ${group.id} allows ${formatCount(group.maxPerHost, 'member')} on ${move.to}, and ${formatList(there, 3)} ${there.length === 1 ? 'is' : 'are'} already there`,
      );
  }
  return whys;
}

function whyNoCells(
  { servers }: Replay,
  { server, room, toCells }: { server: FleetServer; room: HostUsage; toCells: readonly number[] | undefined },
): string | undefined {
  if (server.numa === undefined && toCells === undefined) return undefined;
  if (server.numa !== undefined && hasUnknownCells(room, (id) => servers.get(id)!))
    return 'the usage of its NUMA cells is unknown';
  if (toCells !== undefined) return whyNotCells(room, server, toCells);
  return cellsFor(room, server) === undefined
    ? `the server needs ${formatCount(server.numa ?? 0, 'NUMA cell')} with enough free capacity`
    : undefined;
}

function limitComplaints(wave: Wave, limits: WaveLimits): Complaint[] {
  const { parallel = Infinity, outPerHypervisor = Infinity, inPerHypervisor = Infinity } = limits;
  const tooMany = (ends: readonly string[], limit: number, way: string) =>
    [...Map.groupBy(ends, (name) => name)]
      .filter(([, all]) => all.length > limit)
      .map(([name, all]) => ({
        why: `there are ${all.length} concurrent migrations ${way} ${name}, but the limit is ${limit}`,
      }));
  return [
    ...(wave.length > parallel
      ? [{ why: `there are ${wave.length} concurrent migrations, but the limit is ${parallel}` }]
      : []),
    ...tooMany(
      wave.map(({ from }) => from),
      outPerHypervisor,
      'from',
    ),
    ...tooMany(
      wave.map(({ to }) => to),
      inPerHypervisor,
      'to',
    ),
  ];
}

/** Affinity groups that this wave leaves on more hypervisors than at the start. */
function splitComplaints({ groupsOf, homes, spreadBefore }: Replay, made: Wave, next: Wave): Complaint[] {
  const touched = new Set(made.flatMap(({ server }) => groupsOf.get(server) ?? []));
  return [...touched].flatMap((group) => {
    if (group.policy !== 'affinity') return [];
    const hosts = hostsOf(group, homes);
    if (hosts.size <= Math.max(1, spreadBefore.get(group) ?? 1)) return [];
    if (isReunitedBy(next, group, made)) return [];
    return [{ why: `the affinity group ${group.id} would be split across ${formatList([...hosts], 3)}` }];
  });
}

/** The exception in the format: the next wave moves another member to a host that this wave moved one to. */
function isReunitedBy(next: Wave, { members }: FleetGroup, made: Wave): boolean {
  const ours = new Set(members);
  const targets = new Set(made.filter(({ server }) => ours.has(server)).map(({ to }) => to));
  return next.some(({ server, from, to }) => ours.has(server) && targets.has(to) && !targets.has(from));
}

function hostsOf({ members }: FleetGroup, homes: ReadonlyMap<string, string>): Set<string> {
  return new Set(members.flatMap((id) => homes.get(id) ?? []));
}
