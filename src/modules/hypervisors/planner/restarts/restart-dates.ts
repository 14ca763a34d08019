/**
 * As a last resort, servers are restarted in place if they cannot be migrated or fit nowhere else. Their owners get a
 * notice first. This file finds the date of each restart, and the hypervisors that must wait for it.
 */

import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import type { Reason } from '../../names/reason.ts';
import { lastNightBefore, periodFrom } from '../../notices/restart-dates/restart-nights.ts';
import { mayRestartNow } from '../../notices/restart-dates/restart-notices.ts';
import { averagePace } from '../prediction.ts';
import type { Announcement, LastResortInput, PlannedReboot, RebootPlanInput } from '../reboot-plan.ts';
import { KeptRoom, whyGoesAfter } from '../room/kept-room.ts';
import { findLostFeatures } from '../room/lost-features.ts';
import type { RoomOrder } from '../room/room-order.ts';
import { isTonight } from '../start-limits.ts';
import { earliestRestart, endOfNewNotice, listRestartedBlockingServers } from './last-resort.ts';
import { findLateNight, isAnnouncedLate } from './late-restarts.ts';
import {
  extendToDueDate,
  type HypervisorRestarts,
  isAboveCapacity,
  listAnnouncements,
  notifiedAt,
} from './restart-announcements.ts';
import { RestartCalendar } from './restart-calendar.ts';
import { findRoomMaker, listAnnouncedRoomMakers } from './room-makers.ts';

export interface Postponement {
  /** The hypervisor waits until this time. If it has servers to restart, that is the time of their restart. */
  readonly until: EpochMs;
  readonly reason: Reason;
  readonly lacksRoom?: true;
  readonly announcements: readonly Announcement[];
}

/** Returns the hypervisors of `queue` that cannot go yet because of restarts, by name. */
export function postponeForRestarts(
  plannerInput: RebootPlanInput,
  roomOrder: RoomOrder,
  queue: readonly PlannedReboot[],
): Map<string, Postponement> {
  const postponed = new Map<string, Postponement>();
  const { lastResort, fleet, limit, startLimits, exclusions } = plannerInput;
  if (lastResort === undefined) return postponed;

  const input = { ...plannerInput, lastResort };
  const serversByHost = Map.groupBy(fleet.servers, ({ hypervisor }) => hypervisor);
  const keptRoom = new KeptRoom(input);
  const makers = listAnnouncedRoomMakers(input);
  const calendar = new RestartCalendar(lastResort.nights, {
    limit,
    hasWindow: startLimits.window !== undefined,
  });
  const estimateWorkMs = createWorkEstimator(input);
  const dates = listAnnouncedDates(input);

  for (const [index, reboot] of queue.entries()) {
    const { name } = reboot;
    const forRoom = roomOrder.restartsFor(name);
    const servers = [...listRestartedBlockingServers(input, serversByHost.get(name) ?? []), ...forRoom];
    const roomConflict = keptRoom.findConflict(name, roomOrder);
    const expected = lastResort.expectedNights?.[name] ?? exclusions.now;
    const mayRestartAll = servers.every(
      (server) =>
        mayRestartNow(lastResort.statuses[server.id], exclusions.now) &&
        notifiedAt(lastResort, server, expected) !== undefined,
    );
    if (roomConflict === undefined && mayRestartAll) continue;

    const isOnlyShort = forRoom.length > 0 && forRoom.length === servers.length;
    const roomMaker = isOnlyShort ? findRoomMaker(input, { name, servers }, { makers, keptRoom }) : undefined;
    const ahead = servers.length === 0 ? roomConflict : roomMaker;
    if (ahead !== undefined) {
      const reason = { code: 'room-later', facts: { finding: whyGoesAfter(ahead.hypervisor) } } as const;
      postponed.set(name, { until: ahead.until, reason, announcements: [] });
      keptRoom.keep(name, ahead.until);
      continue;
    }

    // A hypervisor is put off only if that holds up no other.
    const dependsOnRoom = roomConflict !== undefined || forRoom.length > 0;
    const holdsUp = (other: PlannedReboot): boolean =>
      other.after === name ||
      (dependsOnRoom && keptRoom.wouldTakeRoomOf(name, other.name, roomOrder.targetsOf(other.name)));
    const mayBeLate = () => !queue.slice(index + 1).some(holdsUp);
    const notBefore = roomConflict?.until;
    const toOlderCpu = forRoom.filter(({ id }) => roomOrder.olderTargetOf(name, id) !== undefined);
    const postponement = scheduleRestarts(input, {
      name,
      servers,
      forRoom,
      toOlderCpu,
      calendar,
      dates,
      mayBeLate,
      notBefore,
    });
    postponed.set(name, postponement);
    dates.set(name, postponement.until);
    if (toOlderCpu.length > 0) makers.set(name, postponement.until);

    // Later hypervisors of the queue must not take the room that this one counts on, nor the time of its restarts.
    // A late restart keeps no room, because the hypervisors of a newer kernel would have to wait for days.
    const isLate = servers.some(({ id }) => isAnnouncedLate(lastResort, id));
    if (dependsOnRoom && !isLate) keptRoom.keep(name, postponement.until);
    calendar.book(postponement.until, estimateWorkMs(reboot, { isDrainedAlone: forRoom.length > 0 }));
  }
  return postponed;
}

/** The time from which owners expect restarts, by hypervisor. */
function listAnnouncedDates({ fleet, lastResort }: LastResortInput): Map<string, EpochMs> {
  const dates = new Map<string, EpochMs>();
  for (const { id, hypervisor } of fleet.servers) {
    const status = lastResort.statuses[id];
    if (status?.kind === 'announced')
      dates.set(hypervisor, Math.max(status.from, dates.get(hypervisor) ?? 0));
  }
  return dates;
}

/** Returns a function that estimates how much of a night the drain and the reboot of a hypervisor take. */
function createWorkEstimator({ exclusions, lastResort }: LastResortInput) {
  const fixedSecondsPerDrain = 0;
  const pace = averagePace(exclusions.records, fixedSecondsPerDrain);
  // The assumed speed of migrations is far too low on most clouds, so drains count only once they have been measured.
  const drainFactor = pace.reboots === 0 ? 0 : pace.drainFactor;
  return (
    { drainSeconds }: PlannedReboot,
    { isDrainedAlone }: { readonly isDrainedAlone: boolean },
  ): number => {
    const atOnce = isDrainedAlone ? 1 : (lastResort.atOnce ?? 1);
    return (1000 * (drainSeconds * drainFactor + pace.bootSeconds)) / atOnce;
  };
}

interface Restarts extends HypervisorRestarts {
  /** Set if the hypervisor has to go after another one whose room it would take. */
  readonly notBefore: EpochMs | undefined;
  /** Whether the restarts may be put off until shortly before the due date. */
  readonly mayBeLate: () => boolean;
  readonly calendar: RestartCalendar;
  /** The restarts that have a date so far, by hypervisor. */
  readonly dates: ReadonlyMap<string, EpochMs>;
}

function scheduleRestarts(input: LastResortInput, restarts: Restarts): Postponement {
  const { name, servers, forRoom } = restarts;
  const earliest = firstCommonTime(input, restarts);
  const lateTime = findLateTime(input, restarts, earliest);
  // The forecast has the late date too, so it must not decide whether the restart was put off.
  const wanted = lateTime ?? earliest;
  const expected = input.lastResort.expectedNights?.[name] ?? wanted;
  const restartAt = expected > wanted ? firstCommonTime(input, { ...restarts, notBefore: expected }) : wanted;
  // A server that has arrived since the first notices shares their date.
  const isLate = lateTime !== undefined || servers.some(({ id }) => isAnnouncedLate(input.lastResort, id));
  const announcements = listAnnouncements(input, restarts, restartAt).map((announcement) =>
    isLate ? extendToDueDate(input, announcement) : announcement,
  );
  const facts = {
    from: toIso(restartAt),
    isAboveCapacity: isAboveCapacity(input, name),
    lacksRoom: forRoom.length === servers.length || undefined,
    lostFeatures: findLostFeatures(input, name, forRoom),
    toOlderCpu: restarts.toOlderCpu.length > 0 || undefined,
    servers: servers.map((server) => ({
      id: server.id,
      name: server.name,
      notifiedAt: notifiedAt(input.lastResort, server, restartAt),
    })),
  };
  return {
    until: restartAt,
    reason: { code: 'restart-planned', facts },
    announcements,
    lacksRoom: forRoom.length > 0 || undefined,
  };
}

/** A date that an owner already has is kept. */
function findLateTime(
  input: LastResortInput,
  { name, servers, mayBeLate, calendar, dates }: Restarts,
  earliest: EpochMs,
): EpochMs | undefined {
  const isAnnounced = servers.some(({ id }) => input.lastResort.statuses[id]?.kind === 'announced');
  const latest = isAnnounced ? undefined : findLateNight(input, { name, servers }, dates);
  return latest !== undefined && mayBeLate() ? calendar.findLateTime(earliest, latest) : undefined;
}

/** All servers of a hypervisor stop together. A notice that lapses before the last of them may stop has to be renewed. */
function firstCommonTime(
  { lastResort, startLimits, urgencies, exclusions }: LastResortInput,
  { name, servers, notBefore, calendar }: Restarts,
): EpochMs {
  const { nights } = lastResort;
  const afterNotices = Math.max(...servers.map((server) => earliestRestart(lastResort, server)));
  const earliest = Math.max(afterNotices, notBefore ?? afterNotices);
  const restartAt = isTonight(earliest, startLimits.window, exclusions.now)
    ? earliest
    : periodFrom(nights, earliest).from;
  if (servers.every((server) => notifiedAt(lastResort, server, restartAt) !== undefined)) return restartAt;
  const lastNight = lastNightBefore(nights, urgencies[name]?.dueAt);
  return calendar.findFreeTime(Math.max(earliest, endOfNewNotice(lastResort)), lastNight);
}
