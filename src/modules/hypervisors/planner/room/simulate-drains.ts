/** Simulates the drains of a tight cloud one after the other, to find an order in which the most of them have room. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { sum } from '../../../../common/totals.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { periodFrom } from '../../notices/restart-dates/restart-nights.ts';
import { LONG_AGO } from '../../options/timetable.ts';
import { hasFailedDrain, type PlannedReboot } from '../reboot-plan.ts';
import { allowsLastResort, earliestRestart, endOfNewNotice } from '../restarts/last-resort.ts';
import { listRestartCandidates } from '../restarts/restart-candidates.ts';
import { type PlannedDrain, PlannedFleet, type RoomInput } from './planned-fleet.ts';

export type Candidate = Pick<PlannedReboot, 'name' | 'cpuFeatures' | 'givenBackAt' | 'dueAt'>;

/** The drains that are possible, in their order, and the fleet after them. */
interface Simulation {
  readonly drains: Map<string, PlannedDrain>;
  readonly afterwards: PlannedFleet;
}

/** Above this share of used memory, a zone may depend on a single empty hypervisor. */
const TIGHT_MEMORY_SHARE = 0.75;

/**
 * Simulates the drains in the preferred order. A hypervisor that keeps stopped servers frees less memory than its drain
 * has used, which may leave no room for the others. If so, this tries the hypervisors that free the most memory first,
 * and then restarts. Returns undefined if every hypervisor has room and the order does not matter.
 */
export function chooseOrder(
  input: RoomInput,
  queue: readonly Candidate[],
  { someLackRoom, presentFleet }: { readonly someLackRoom: boolean; readonly presentFleet: PlannedFleet },
): Simulation | undefined {
  if (!someLackRoom && !hasTightZone(input.fleet)) return undefined;
  const groups = splitIntoGroups(queue);
  const inPreferredOrder = simulate(input, groups);
  if (inPreferredOrder.drains.size === queue.length) return someLackRoom ? inPreferredOrder : undefined;

  const reordered = groups.map((names) => roomiestFirst(presentFleet, names));
  const byFreedMemory = simulate(input, reordered);
  const isReorderingBetter = byFreedMemory.drains.size > inPreferredOrder.drains.size;
  const best = isReorderingBetter ? byFreedMemory : inPreferredOrder;
  const needingRestarts = queue
    .map(({ name }) => name)
    .filter((name) => !best.drains.has(name) && allowsLastResort(input, name));
  if (needingRestarts.length > 0)
    return simulate(input, isReorderingBetter ? reordered : groups, new Set(needingRestarts));
  return someLackRoom || isReorderingBetter ? best : undefined;
}

/** Sorts hypervisors by the memory that is free on them after their drains. */
function roomiestFirst(fleet: PlannedFleet, names: readonly string[]): string[] {
  const freedMb = new Map(names.map((name) => [name, fleet.freeMbAfterDrain(name)]));
  return names.toSorted((a, b) => freedMb.get(b)! - freedMb.get(a)!);
}

function hasTightZone({ hypervisors }: RoomInput['fleet']): boolean {
  const zones = Map.groupBy(hypervisors, ({ zone }) => zone).values();
  return zones.some(
    (hosts) => sum(hosts.map(({ used, capacity }) => used.ramMb - TIGHT_MEMORY_SHARE * capacity.ramMb)) > 0,
  );
}

/**
 * Reboots one group after the other, because the servers of an older CPU generation would use up the room of a newer
 * one. Servers of other hypervisors are moved only once no hypervisor of the group can go without that, and servers
 * exceed physical memory or leave their host type only once that has failed too. Restarts come last,
 * and are for the hypervisors in `needingRestarts`.
 */
function simulate(
  input: RoomInput,
  groups: readonly (readonly string[])[],
  needingRestarts: ReadonlySet<string> = new Set(),
): Simulation {
  const afterwards = new PlannedFleet(input);
  const drains = new Map<string, PlannedDrain>();
  const take = (name: string, drain: PlannedDrain | undefined): boolean => {
    if (drain === undefined) return false;
    afterwards.reboot(name, drain);
    drains.set(name, drain);
    return true;
  };
  const tryReboot = (name: string, maxMoves: number): boolean =>
    take(name, afterwards.findDrainWithinLimits(name, maxMoves));
  const tryWithRestarts = (name: string): boolean =>
    take(
      name,
      afterwards.findDrain(name) ??
        afterwards.findLaterDrainWithRestarts(name, listRestartCandidates(input, name)),
    );
  let remaining: string[] = [];
  for (const group of groups) {
    remaining.push(...group);
    // Each reboot makes room for others, so repeat until no further hypervisor can go.
    for (let previousCount = Infinity; remaining.length < previousCount;) {
      previousCount = remaining.length;
      remaining = remaining.filter((name) => !tryReboot(name, 0));
      if (remaining.length < previousCount) continue;
      if (input.rules.makeRoom > 0)
        remaining = remaining.filter((name) => !tryReboot(name, input.rules.makeRoom));
      if (remaining.length < previousCount) continue;
      const emptied = remaining.find((name) => take(name, afterwards.findDrainBeyondLimits(name)));
      remaining = remaining.filter((name) => name !== emptied);
    }
    const short = remaining.filter((name) => needingRestarts.has(name));
    // Once the roomiest hypervisor has been emptied onto older CPUs, it can take the servers of any other.
    const preferred = input.policy.allow.olderCpu ? roomiestFirst(afterwards, short) : short;
    for (const name of announcedFirst(input, afterwards, preferred)) tryWithRestarts(name);
    remaining = remaining.filter((name) => !drains.has(name));
  }
  // The drains with restarts may have taken the room of other hypervisors, which then need restarts too.
  if (needingRestarts.size > 0) for (const name of remaining) tryWithRestarts(name);
  return { drains, afterwards };
}

/**
 * The restarts of one hypervisor may spare those of the next. So the hypervisor whose notices allow the earliest night
 * goes first. Otherwise each plan could choose another one, and the pool would wait for one notice after the other.
 */
function announcedFirst(input: RoomInput, fleet: PlannedFleet, names: readonly string[]): readonly string[] {
  const { lastResort } = input;
  if (lastResort === undefined || Object.keys(lastResort.statuses).length === 0) return names;
  const isAnnounced = ({ id }: Server): boolean => lastResort.statuses[id]?.kind === 'announced';
  // What has put off the date of one hypervisor, such as a ring, would put off that of another one too.
  const rateDate = (server: Server): EpochMs => {
    const status = lastResort.statuses[server.id];
    const isOurDate = status?.kind === 'announced' && status.from !== status.chosenFrom;
    return Math.min(earliestRestart(lastResort, server), isOurDate ? endOfNewNotice(lastResort) : Infinity);
  };
  const rated = names.map((name) => {
    const candidates = listRestartCandidates(input, name);
    const drain = candidates.some(isAnnounced)
      ? fleet.findLaterDrainWithRestarts(name, candidates)
      : undefined;
    const times = (drain?.restarts ?? []).map(rateDate);
    const hasNotices = times.length > 0;
    const earliest = hasNotices ? Math.max(...times) : endOfNewNotice(lastResort);
    const isDue = earliest <= input.exclusions.now;
    return { name, hasNotices, night: isDue ? LONG_AGO : periodFrom(lastResort.nights, earliest).from };
  });
  return rated
    .toSorted((a, b) => a.night - b.night || Number(b.hasNotices) - Number(a.hasNotices))
    .map(({ name }) => name);
}

/** Splits the queue where the CPU or the due date changes. Hypervisors whose drain has failed form one last part. */
function splitIntoGroups(queue: readonly Candidate[]): string[][] {
  const groups: string[][] = [];
  let previousKey: string | undefined;
  for (const candidate of queue) {
    const { name, cpuFeatures = 0, dueAt } = candidate;
    const key = `${dueAt} ${hasFailedDrain(candidate) ? 'failed' : cpuFeatures}`;
    if (key !== previousKey) groups.push([]);
    groups.at(-1)!.push(name);
    previousKey = key;
  }
  return groups;
}
