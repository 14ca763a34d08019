/** Chooses the owners who get a notice of a restart, and what it tells them. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { sum } from '../../../../common/totals.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { listHostTypes } from '../../../openstack/fleet/host-types.ts';
import { cpuOf, enclosuresOf } from '../../../openstack/fleet/migration-compatibility.ts';
import { freeOn } from '../../../openstack/fleet/resources.ts';
import { listPool, memoryToKeepFree } from '../../../openstack/fleet/shortage.ts';
import { lastNightBefore, periodFrom } from '../../notices/restart-dates/restart-nights.ts';
import { findTie, mayLoseCpuFeatures } from '../../obstacles/servers/drain-policy.ts';
import { roomRules } from '../../options/capacity-options.ts';
import { listMigratingServers } from '../blocking-servers.ts';
import type { Announcement, LastResort, LastResortInput, MissingRoom } from '../reboot-plan.ts';
import { findLostFeatures } from '../room/lost-features.ts';
import { endOfNewNotice } from './last-resort.ts';
import { listRestartCandidates } from './restart-candidates.ts';
import { chooseSpares, countFurtherNotices } from './spare-servers.ts';

/** The servers that are to be restarted on one hypervisor. */
export interface HypervisorRestarts {
  readonly name: string;
  readonly servers: readonly Server[];
  /** Those of `servers` that could leave if there were room. */
  readonly forRoom: readonly Server[];
  /** Those of `forRoom` that are migrated cold to an older CPU. */
  readonly toOlderCpu: readonly Server[];
}

export function listAnnouncements(
  input: LastResortInput,
  restarts: HypervisorRestarts,
  restartAt: EpochMs,
): Announcement[] {
  const { name, servers, forRoom, toOlderCpu } = restarts;
  const { lastResort, urgencies, policy } = input;
  const announcedPeriod = periodFrom(lastResort.nights, Math.max(restartAt, endOfNewNotice(lastResort)));
  const lacksFeatures = findLostFeatures(input, name, forRoom) !== undefined;
  const findCause = (server: Server): Announcement['cause'] => {
    if (forRoom.includes(server)) return lacksFeatures ? 'cpu-feature-lost' : 'no-room';
    if (!servers.includes(server)) return 'spare';
    return findTie(server, policy)?.code ?? (isAboveCapacity(input, name) ? 'above-capacity' : 'policy');
  };
  // A spare that could only be restarted in place would leave the next hypervisor of the pool short again.
  const goesToOlderCpu = (server: Server): boolean =>
    servers.includes(server)
      ? toOlderCpu.includes(server)
      : toOlderCpu.length > 0 && mayLoseCpuFeatures(server, policy);
  const missingRoom = forRoom.length === 0 || lacksFeatures ? undefined : measureMissingRoom(input, name);
  return chooseServersToAnnounce(input, restarts, restartAt).map(
    (server): Announcement => ({
      id: server.id,
      hypervisor: name,
      cause: findCause(server),
      olderCpu: goesToOlderCpu(server) || undefined,
      missingRoom: forRoom.includes(server) ? missingRoom : undefined,
      ...announcedPeriod,
      // The owner may choose a later time instead, up to the last night before the due date.
      lastChoice: Math.max(announcedPeriod.from, lastNightBefore(lastResort.nights, urgencies[name]?.dueAt)),
    }),
  );
}

/** Chooses the servers whose owners get a notice now. */
function chooseServersToAnnounce(
  input: LastResortInput,
  { name, servers, forRoom }: HypervisorRestarts,
  restartAt: EpochMs,
): Server[] {
  const { lastResort, urgencies } = input;
  const otherCandidates =
    forRoom.length === 0
      ? []
      : listRestartCandidates(input, name).filter((server) => !forRoom.includes(server));
  const lacksNotice = (server: Server): boolean => notifiedAt(lastResort, server, restartAt) === undefined;
  const furtherNotices = countFurtherNotices(lastResort, restartAt, urgencies[name]?.dueAt);
  const wereNoticesTooFew = forRoom.some(lacksNotice) && !forRoom.every(lacksNotice);
  // No room is kept for the last night, so other drains may use all of it.
  const isLastNight = restartAt >= lastNightBefore(lastResort.nights, urgencies[name]?.dueAt);
  const spares = isLastNight
    ? otherCandidates
    : chooseSpares(otherCandidates, furtherNotices, wereNoticesTooFew);
  // Near a deadline, missing spares are announced every night, before they are needed.
  const sendsNotices = furtherNotices === 'none' || servers.some(lacksNotice);
  return sendsNotices ? [...servers, ...spares].filter(lacksNotice) : [];
}

function measureMissingRoom({ fleet, policy, rules }: LastResortInput, name: string): MissingRoom {
  const { reach } = roomRules(rules);
  const from = fleet.hypervisors.find((host) => host.name === name)!;
  const leaving = listMigratingServers(
    fleet.servers.filter(({ hypervisor }) => hypervisor === name),
    policy,
  );
  const pool = listPool(fleet.hypervisors, from, leaving, reach);
  const withAnyCpu = listPool(fleet.hypervisors, from, leaving, { ...reach, cpuDirection: false });
  const older = withAnyCpu.filter((host) => !pool.includes(host));
  const serving = pool.filter((host) => host === from || host.disabled === undefined);
  return {
    zone: from.zone,
    ramMb: memoryToKeepFree(pool),
    freeMb: sum(serving.map((host) => freeOn(host).ramMb)),
    hypervisors: fleet.hypervisors.filter(({ zone }) => zone === from.zone).length,
    aggregates: [...enclosuresOf(from, reach), ...listHostTypes(leaving, from).map((type) => type.name)],
    cpu: [...cpuOf(from)].filter((feature) => older.some((host) => !cpuOf(host).has(feature))),
  };
}

/** A late notice covers every night up to the due date, because there is no time for another one. */
export function extendToDueDate(
  { lastResort, urgencies }: LastResortInput,
  announcement: Announcement,
): Announcement {
  const dueAt = urgencies[announcement.hypervisor]?.dueAt;
  const lastNight = dueAt === undefined ? undefined : lastResort.nights.findLast(({ end }) => end <= dueAt);
  if (lastNight === undefined || lastNight.end <= announcement.from) return announcement;
  return { ...announcement, until: lastNight.end, isLate: true };
}

export function isAboveCapacity({ undrainable }: LastResortInput, name: string): boolean {
  return undrainable[name]?.code === 'above-capacity';
}

/** Undefined unless the server has a notice that is still valid at the time `at`. */
export function notifiedAt({ statuses }: LastResort, { id }: Server, at: EpochMs): string | undefined {
  const status = statuses[id];
  return status?.kind === 'announced' && at < status.until ? status.notifiedAt : undefined;
}
