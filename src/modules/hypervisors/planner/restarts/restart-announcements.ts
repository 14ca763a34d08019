/** Chooses the owners who get a notice of a restart, and what it tells them. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { sum } from '../../../../common/totals.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { lastNightBefore, periodFrom } from '../../notices/restart-dates/restart-nights.ts';
import { findTie } from '../../obstacles/servers/drain-policy.ts';
import { listMigratingServers } from '../blocking-servers.ts';
import type { Announcement, LastResort, LastResortInput } from '../reboot-plan.ts';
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
  const { name, servers, forRoom } = restarts;
  const { lastResort, urgencies, policy } = input;
  const announcedPeriod = periodFrom(lastResort.nights, Math.max(restartAt, endOfNewNotice(lastResort)));
  const findCause = (server: Server): Announcement['cause'] => {
    if (forRoom.includes(server)) return 'no-room';
    if (!servers.includes(server)) return 'spare';
    return findTie(server, policy)?.code ?? (isAboveCapacity(input, name) ? 'above-capacity' : 'policy');
  };
  const missingRoom = forRoom.length === 0 ? undefined : measureMissingRoom(input, name);
  return chooseServersToAnnounce(input, restarts, restartAt).map(
    (server): Announcement => ({
      id: server.id,
      hypervisor: name,
      cause: findCause(server),
      olderCpu: restarts.toOlderCpu.includes(server) || undefined,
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

/**
 * Today's shortage would be too little tomorrow, so this is the room for all servers that have to leave the
 * hypervisor.
 */
function measureMissingRoom({ fleet, policy }: LastResortInput, name: string): Announcement['missingRoom'] {
  const { zone } = fleet.hypervisors.find((host) => host.name === name)!;
  const leaving = listMigratingServers(
    fleet.servers.filter(({ hypervisor }) => hypervisor === name),
    policy,
  );
  return {
    zone,
    ramMb: sum(leaving.map(({ size }) => size.ramMb)),
    hypervisors: fleet.hypervisors.filter((host) => host.zone === zone).length,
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
