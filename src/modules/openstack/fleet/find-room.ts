/** Checks whether all running guests of a hypervisor fit on other hypervisors at the same time. */

import { formatCount, formatList } from '../../../common/format.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { Fleet, Hypervisor, Resources, Server, ServerGroup } from './cloud.ts';
import {
  ANYWHERE,
  canMigrateTo,
  type MigrationRules,
  missingTraits,
  requiredZone,
  whenCold,
  whyIncompatible,
} from './migration-compatibility.ts';
import { amounts, fits, freeOn, minus, NOTHING, plus } from './resources.ts';

export type Room =
  | {
      readonly found: true;
      /** A possible hypervisor for each guest, by server id. The scheduler may still choose others. */
      readonly places: ReadonlyMap<string, string>;
    }
  | { readonly found: false; readonly why: string };

/** Number of placements to try before the fleet counts as too full. */
const TRIES = 2000;

const NONE: ReadonlySet<string> = new Set();

/** A guest with the zone that it must stay in, if any, and its hard server groups. */
interface ServerToPlace {
  readonly server: Server;
  readonly zone: string | undefined;
  /** Hypervisors that only guests that are migrated cold can reach. Empty if it is such a guest. */
  readonly barred: ReadonlySet<string>;
  /** Hypervisors without a trait that its flavor requires, and those that Placement does not offer for it. */
  readonly unsuitable: ReadonlySet<string>;
  readonly groups: readonly HardGroup[];
}

export interface RoomQuestion extends MigrationRules {
  /** The guests that are migrated cold, so that any CPU will do for them. */
  readonly cold?: readonly Server[];
  /** Each guest goes to a target of the lowest rank that has room for it. Default: all are equal. */
  readonly rankOf?: (target: string) => number;
}

interface HardGroup {
  readonly group: ServerGroup;
  /** Number of members per hypervisor, including guests placed by the search so far. */
  readonly counts: Map<string, number>;
}

/**
 * Finds a place for each of `guests`, which are on `from`. Targets must be enabled and up, have free capacity in
 * Placement, be in the zone that the guest is pinned to, have the traits that it requires, not be in its `rejectedBy`, and
 * respect hard server groups.
 * If Nova does not report the pinned zone, it is that of `from`. The most constrained and largest guests go first,
 * each to the emptiest target, followed by a bounded search. If that fails, the tightest fit is searched in the same way.
 *
 * Devices, NUMA and the site's own filters are left to the scheduler, which may refuse these targets. If it
 * moves a guest to another zone, that only leaves more room here.
 */
export function findRoom(
  fleet: Fleet,
  from: Hypervisor,
  guests: readonly Server[],
  reach: RoomQuestion = ANYWHERE,
): Room {
  const { cold = [], rankOf } = reach;
  const { near, candidates, zoneOf } = prepareSearch(fleet, from, guests, reach);
  const room = search(near, from, candidates(zoneOf), rankOf);
  if (room.found) return room;
  const far = fleet.hypervisors.filter((one) => !canMigrateTo(from, one, reach));
  const anywhere = far.length > 0 ? search(fleet, from, candidates(zoneOf, NONE)) : room;
  if (anywhere.found) {
    const used = far.filter(({ name }) => [...anywhere.places.values()].includes(name));
    const why = whyIncompatible(from, used, cold.length === guests.length ? whenCold(reach) : reach);
    return { found: false, why: joinClauses(room.why, `Some hypervisors have room, but ${why}`) };
  }
  const inAnyZone = candidates(() => undefined);
  if (!search(near, from, inAnyZone).found) return room;
  return {
    found: false,
    why: joinClauses(room.why, `Other zones have room, ${whyNotThere(guests, from, reach)}`),
  };
}

/** As `findRoom`, without the further searches that explain a failure. */
export function findPlaces(
  fleet: Fleet,
  from: Hypervisor,
  guests: readonly Server[],
  reach: RoomQuestion,
): ReadonlyMap<string, string> | undefined {
  const { near, candidates, zoneOf } = prepareSearch(fleet, from, guests, reach);
  const room = search(near, from, candidates(zoneOf), reach.rankOf);
  return room.found ? room.places : undefined;
}

function prepareSearch(fleet: Fleet, from: Hypervisor, guests: readonly Server[], reach: RoomQuestion) {
  const { cold = [] } = reach;
  const isFar = (one: Hypervisor): boolean => !canMigrateTo(from, one, reach);
  const near = within(fleet, from, cold.length > 0 ? whenCold(reach) : reach);
  const coldOnly = cold.length > 0 ? new Set(near.hypervisors.filter(isFar).map(({ name }) => name)) : NONE;
  const candidates = (zone: (server: Server) => string | undefined, barred = coldOnly) =>
    withGroups(
      fleet,
      guests.map((server) => ({
        server,
        zone: zone(server),
        barred: cold.includes(server) ? NONE : barred,
        unsuitable: unsuitableFor(server, fleet, from),
      })),
    );
  return { near, candidates, zoneOf: (server: Server) => requiredZone(server, from, reach) };
}

function unsuitableFor(server: Server, { hypervisors }: Fleet, from: Hypervisor): ReadonlySet<string> {
  const { requiredTraits, rejectedBy } = server;
  if (requiredTraits === undefined) return rejectedBy === undefined ? NONE : new Set(rejectedBy);
  const lacking = hypervisors.filter((to) => missingTraits(server, { from, to }).length > 0);
  return new Set([...lacking.map(({ name }) => name), ...(rejectedBy ?? [])]);
}

function within(fleet: Fleet, from: Hypervisor, reach: MigrationRules): Fleet {
  return { ...fleet, hypervisors: fleet.hypervisors.filter((one) => canMigrateTo(from, one, reach)) };
}

function whyNotThere(
  guests: readonly Server[],
  { zone = '' }: Hypervisor,
  { crossAzAttach }: MigrationRules,
): string {
  if (!crossAzAttach) return `but no server can use its volumes outside zone ${zone} (crossAzAttach=false)`;
  const bound = guests.filter((guest) => typeof guest.zone === 'string');
  if (bound.length === 0)
    return `but this version of Nova does not report which servers may leave zone ${zone}`;
  const names = formatList(
    bound.map(({ name }) => name),
    3,
  );
  return `but Nova keeps ${names} in zone ${bound[0]?.zone}`;
}

function search(
  fleet: Fleet,
  from: Hypervisor,
  guests: readonly ServerToPlace[],
  rank: Search['rankOf'] = () => 0,
): Room {
  const targets = fleet.hypervisors.filter(
    (hv) => hv.name !== from.name && hv.up && hv.disabled === undefined && isOpenTo(guests, hv),
  );
  const free = new Map(targets.map((hv) => [hv.name, freeOn(hv)]));
  const zones = new Map(targets.map((hv) => [hv.name, hv.zone]));
  const ranks = new Map(targets.map((hv) => [hv.name, rank(hv.name)]));
  const rankOf = (name: string): number => ranks.get(name)!;
  const candidates = guests.toSorted(hardestFirst);
  const places = new Map<string, string>();
  const seek = { free, zones, places, from: from.name, rankOf, order: emptiestFirst, triesLeft: TRIES };

  const unplaceable = candidates.find((guest) => !hasPlace(guest, seek));
  if (unplaceable) return { found: false, why: whyNowhere(unplaceable, seek) };
  const isEnough = fits(sizeOf(candidates), [...free.values()].reduce(plus, NOTHING));
  if (isEnough && [emptiestFirst, fullestFirst].some((order) => placeAll(candidates, { ...seek, order })))
    return { found: true, places };
  return { found: false, why: whyNotTogether(candidates, free) };
}

function sizeOf(guests: readonly ServerToPlace[]): Resources {
  return guests.map(({ server }) => server.size).reduce(plus, NOTHING);
}

function isOpenTo(guests: readonly ServerToPlace[], { zone }: Hypervisor): boolean {
  return guests.some((guest) => isWithin(guest, zone));
}

interface Search {
  readonly free: Map<string, Resources>;
  readonly zones: ReadonlyMap<string, string | undefined>;
  readonly places: Map<string, string>;
  readonly from: string;
  readonly rankOf: (target: string) => number;
  readonly order: (a: Place, b: Place) => number;
  triesLeft: number;
}

function placeAll(guests: readonly ServerToPlace[], search: Search): boolean {
  const [guest, ...rest] = guests;
  if (guest === undefined) return true;
  for (const target of legalPlaces(guest, search)) {
    if (search.triesLeft-- <= 0) return false;
    const before = search.free.get(target) ?? NOTHING;
    search.free.set(target, minus(before, guest.server.size));
    search.places.set(guest.server.id, target);
    for (const { counts } of guest.groups) counts.set(target, (counts.get(target) ?? 0) + 1);
    if (placeAll(rest, search)) return true;
    for (const { counts } of guest.groups) counts.set(target, (counts.get(target) ?? 0) - 1);
    search.places.delete(guest.server.id);
    search.free.set(target, before);
  }
  return false;
}

/** The first usually works, so the others are sorted only when they are needed. */
function* legalPlaces(guest: ServerToPlace, { free, zones, from, rankOf, order }: Search): Generator<string> {
  const isOpen = ({ name, left }: Place) => isLegal(guest, name, { left, zone: zones.get(name), from });
  let best: Place | undefined;
  for (const [name, left] of free) {
    const place = { name, left, rank: rankOf(name) };
    if ((best === undefined || order(place, best) < 0) && isOpen(place)) best = place;
  }
  if (best === undefined) return;
  yield best.name;
  const all = [...free].map(([name, left]) => ({ name, left, rank: rankOf(name) }));
  for (const { name } of all.filter(isOpen).toSorted(order).slice(1)) yield name;
}

type Place = { readonly name: string; readonly left: Resources; readonly rank: number };

/** Keeps the load even. The fullest target would be filled to Placement's limit, which may exceed its physical memory. */
function emptiestFirst(a: Place, b: Place): number {
  return (
    a.rank - b.rank ||
    b.left.ramMb - a.left.ramMb ||
    b.left.vcpus - a.left.vcpus ||
    compareText(a.name, b.name)
  );
}

/** Keeps large gaps for large guests. */
function fullestFirst(a: Place, b: Place): number {
  return (
    a.rank - b.rank ||
    a.left.ramMb - b.left.ramMb ||
    a.left.vcpus - b.left.vcpus ||
    compareText(a.name, b.name)
  );
}

function hasPlace(guest: ServerToPlace, { free, zones, from }: Search): boolean {
  for (const [name, left] of free)
    if (isLegal(guest, name, { left, zone: zones.get(name), from })) return true;
  return false;
}

function isLegal(
  guest: ServerToPlace,
  target: string,
  { left, zone, from }: { left: Resources; zone: string | undefined; from: string },
): boolean {
  return (
    isWithin(guest, zone) &&
    !guest.barred.has(target) &&
    !guest.unsuitable.has(target) &&
    fits(guest.server.size, left) &&
    guest.groups.every((group) => admits(group, target, from))
  );
}

function isWithin(guest: ServerToPlace, zone: string | undefined): boolean {
  return guest.zone === undefined || guest.zone === zone;
}

/**
 * Nova's rule. All members count, even stopped ones. Hard affinity admits only hypervisors that already have a member,
 * and a server's own hypervisor is not a valid target. Such a group can only be drained if it is already split.
 */
function admits({ group, counts }: HardGroup, target: string, from: string): boolean {
  const there = counts.get(target) ?? 0;
  return group.policy === 'affinity' ? there > 0 && target !== from : there < group.maxPerHost;
}

/** Servers that cannot move because of hard affinity, with the reason, by id. */
export function tiedByAffinity({ groups }: Pick<Fleet, 'groups'>): Record<string, string> {
  const hard = groups.filter(({ policy }) => policy === 'affinity');
  return Object.fromEntries(
    hard.flatMap(({ name, members }) =>
      members.map((id) => [id, `server group ${name} (affinity) ties it to its hypervisor`]),
    ),
  );
}

function withGroups(fleet: Fleet, guests: readonly Omit<ServerToPlace, 'groups'>[]): ServerToPlace[] {
  const hard = fleet.groups.filter(
    (group) => group.policy === 'affinity' || group.policy === 'anti-affinity',
  );
  const mine = new Set(guests.map(({ server }) => server.id));
  const ours = hard.filter((group) => group.members.some((id) => mine.has(id)));
  const homes = homesOf(fleet, new Set(ours.flatMap(({ members }) => members)));
  const groups = ours.map((group) => ({ group, counts: countBy(group.members.map((id) => homes.get(id))) }));
  return guests.map((guest) => ({
    ...guest,
    groups: groups.filter(({ group }) => group.members.includes(guest.server.id)),
  }));
}

function homesOf({ servers }: Fleet, ids: ReadonlySet<string>): ReadonlyMap<string, string> {
  const found = ids.size === 0 ? [] : servers.filter(({ id }) => ids.has(id));
  return new Map(found.map(({ id, hypervisor }) => [id, hypervisor]));
}

function countBy(names: readonly (string | undefined)[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const name of names) if (name) counts.set(name, (counts.get(name) ?? 0) + 1);
  return counts;
}

function hardestFirst(a: ServerToPlace, b: ServerToPlace): number {
  return (
    b.groups.length - a.groups.length ||
    b.unsuitable.size - a.unsuitable.size ||
    b.barred.size - a.barred.size ||
    (b.server.size.pcpus ?? 0) - (a.server.size.pcpus ?? 0) ||
    b.server.size.ramMb - a.server.size.ramMb ||
    b.server.size.vcpus - a.server.size.vcpus ||
    compareText(a.server.id, b.server.id)
  );
}

function whyNowhere(guest: ServerToPlace, { free, zones, from }: Search): string {
  const { name, size } = guest.server;
  const targets = [...free.keys()].filter(
    (target) => isWithin(guest, zones.get(target)) && !guest.barred.has(target),
  );
  const roomy = targets.filter((target) => fits(size, free.get(target) ?? NOTHING));
  if (roomy.length > 0 && roomy.every((target) => guest.unsuitable.has(target)))
    return whyUnsuitable(guest.server, roomy);
  const narrow = guest.groups.find((g) => !targets.some((target) => admits(g, target, from)));
  if (narrow?.group.policy === 'affinity') {
    return `server group ${narrow.group.name} (affinity) ties ${name} to this hypervisor`;
  }
  if (narrow) {
    const members = [...narrow.counts.values()].reduce((sum, n) => sum + n, 0);
    const needed = Math.ceil(members / narrow.group.maxPerHost);
    return needed > targets.length
      ? `server group ${narrow.group.name} needs ${formatCount(needed, 'hypervisor')}, but only ${targets.length} would be left`
      : `server group ${narrow.group.name} does not allow ${name} on any of the remaining hypervisors`;
  }
  const group = guest.groups[0]?.group.name;
  const where =
    group === undefined ? 'no other hypervisor' : `no hypervisor allowed by server group ${group}`;
  return `${where} has ${amounts(size)} free for ${name}`;
}

/** `roomy`: the hypervisors that have enough room for the server. */
function whyUnsuitable(server: Server, roomy: readonly string[]): string {
  const { name, size, requiredTraits = [], extraRequest, rejectedBy } = server;
  const { resources = {}, traits = [] } = extraRequest ?? {};
  const forbidden = traits.flatMap((trait) => (trait.startsWith('!') ? [`no ${trait.slice(1)}`] : []));
  const others = [...Object.keys(resources), ...forbidden];
  if (requiredTraits.length > 0 && (rejectedBy === undefined || others.length === 0))
    return `no other hypervisor with ${formatList(requiredTraits)} has ${amounts(size)} free for ${name}`;
  const cause =
    others.length > 0
      ? `its flavor asks for ${formatList([...requiredTraits, ...others])}`
      : 'the server is probably larger than max_unit allows there';
  return `Placement does not offer ${formatList(roomy, 3)} for ${name}, although ${amounts(size)} would fit; ${cause}`;
}

function whyNotTogether(guests: readonly ServerToPlace[], free: ReadonlyMap<string, Resources>): string {
  const missing = minus(sizeOf(guests), [...free.values()].reduce(plus, NOTHING));
  const short = amounts(missing);
  const servers = formatCount(guests.length, 'running server');
  return short === ''
    ? `the free capacity on the other hypervisors is too fragmented for ${servers}`
    : `the other hypervisors are short of ${short} for ${servers}`;
}
