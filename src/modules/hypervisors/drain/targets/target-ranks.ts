/** Which targets a drain prefers. Plans and drains both choose by these rules, so that a plan comes true. */

import type { Fleet, Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import { findPlaces, type RoomQuestion } from '../../../openstack/fleet/find-room.ts';
import {
  canMigrateTo,
  cpuOf,
  hasNewerCpu,
  type MigrationRules,
} from '../../../openstack/fleet/migration-compatibility.ts';
import { freeOn } from '../../../openstack/fleet/resources.ts';

export interface TargetPreferences {
  /** Hypervisors that are still to be drained. Servers that are sent there move twice. */
  readonly pending: ReadonlySet<string>;
  /** Hypervisors that get servers only if no other has room. */
  readonly lastChoices?: readonly string[] | undefined;
}

/** The drawbacks of a target, which add up to its rank. Each one outweighs all smaller ones together. */
const NEWER_CPU = 1;
const PENDING = 2;
const NEEDED_BY_NEWER = 4;
const OTHER_ZONE = 8;
const LAST_CHOICE = 16;

/**
 * Returns a function that ranks targets. The lower the rank, the better the target.
 *
 * A server cannot migrate from a newer CPU to an older one, so hypervisors with newer CPUs have few targets. While one
 * of them is still to be drained, its targets are kept free (`NEEDED_BY_NEWER`), even if other servers then move twice.
 */
export function rankTargets(
  { hypervisors }: Pick<Fleet, 'hypervisors'>,
  from: Hypervisor,
  { pending, lastChoices = [], ...rules }: TargetPreferences & MigrationRules,
): (target: string) => number {
  const newer = hypervisors.filter((to) => hasNewerCpu(to, from, rules) && canMigrateTo(from, to, rules));
  const pendingNewer = newer.filter(({ name }) => pending.has(name));
  // One hypervisor stands for all that have the same CPU and zone.
  const representatives = [...Map.groupBy(pendingNewer, cpuOf).values()].flatMap((alike) => [
    ...new Map(alike.map((host) => [host.zone, host])).values(),
  ]);
  const isNeededByNewer = (to: Hypervisor): boolean =>
    representatives.some((source) => source.zone === to.zone && canMigrateTo(source, to, rules));
  const cpuDrawbacks = new Map(
    newer.map((to) => [to.name, NEWER_CPU + (isNeededByNewer(to) ? NEEDED_BY_NEWER : 0)]),
  );
  const inOtherZone = new Set(hypervisors.filter(({ zone }) => zone !== from.zone).map(({ name }) => name));
  return (name) =>
    (inOtherZone.has(name) ? OTHER_ZONE : 0) +
    (cpuDrawbacks.get(name) ?? 0) +
    (pending.has(name) ? PENDING : 0) +
    (lastChoices.includes(name) ? LAST_CHOICE : 0);
}

/** A target for each guest, by server id; undefined unless all of them fit. */
export function placeGuests(
  fleet: Fleet,
  from: Hypervisor,
  guests: readonly Server[],
  preferences: RoomQuestion & TargetPreferences,
): ReadonlyMap<string, string> | undefined {
  const rankOf = rankTargets(fleet, from, preferences);
  const placeOn = (hypervisors: readonly Hypervisor[]) =>
    findPlaces({ ...fleet, hypervisors }, from, guests, { ...preferences, rankOf });
  const goodTargets = fleet.hypervisors.filter(({ name }) => rankOf(name) < PENDING);
  return placeOn(goodTargets) ?? placeOn(fleet.hypervisors);
}

/**
 * Whether Nova's scheduler can be left to choose instead of these `places`. It knows none of the preferences, and it
 * places one server at a time, so it may give the only gap for a large server to a small one.
 */
export function mayLeaveToScheduler(
  fleet: Fleet,
  from: Hypervisor,
  { guests, places }: { readonly guests: readonly Server[]; readonly places: ReadonlyMap<string, string> },
  preferences: TargetPreferences & MigrationRules,
): boolean {
  const rankOf = rankTargets(fleet, from, preferences);
  const inService = fleet.hypervisors.filter(
    (to) => to.name !== from.name && to.up && to.disabled === undefined,
  );
  const isPending = (name: string): boolean => preferences.pending.has(name);
  const couldChooseBadTarget = inService.some(({ name }) => rankOf(name) >= NEEDED_BY_NEWER);
  const couldCauseNeedlessSecondMove =
    inService.some(({ name }) => isPending(name)) && !places.values().every(isPending);
  if (couldChooseBadTarget || couldCauseNeedlessSecondMove) return false;
  const largestMb = Math.max(...guests.map(({ size }) => size.ramMb));
  const targets = inService.filter((to) => to.zone === from.zone && canMigrateTo(from, to, preferences));
  const slotsForLargest = targets.reduce((sum, to) => sum + Math.floor(freeOn(to).ramMb / largestMb), 0);
  return guests.length === 1 || slotsForLargest >= guests.length;
}
