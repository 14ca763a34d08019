/**
 * Chooses the hypervisors to close. A closed hypervisor is disabled in Nova until the announced restart of its servers
 * with devices, such as GPUs. Otherwise new servers would arrive, each with a notice period of its own, and a busy
 * hypervisor would never be rebooted.
 */

import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { sum } from '../../../../common/totals.ts';
import type { Reason } from '../../names/reason.ts';
import { startOfRestarts } from '../../names/reason-times.ts';
import { periodFrom } from '../../notices/restart-dates/restart-nights.ts';
import { SAME_RUN_MS } from '../../options/timetable.ts';
import { isReserved } from '../../tables/reservations.ts';
import { planReboots } from '../reboot-order.ts';
import type { LeftOutHypervisor, RebootPlan, RebootPlanInput } from '../reboot-plan.ts';
import { isAnnouncedLate } from './late-restarts.ts';

const NO_ROOM: readonly Reason['code'][] = [
  'no-room',
  'capacity-missing',
  'room-in-pieces',
  'cpu-feature-lost',
];

/**
 * Returns the hypervisors to close, and when to enable them again: at the end of the period that was announced for the
 * last of their restarts, but no later than `latest`.
 */
export function chooseClosures(input: RebootPlanInput, latest: EpochMs): { names: string[]; until: EpochMs } {
  const { fleet, maxWaiting, waiting, lastResort, reserved } = input;
  const plan = planReboots(input);
  // Closing a hypervisor is stored as a reservation.
  const alreadyReserved = fleet.hypervisors
    .filter((host) => isReserved(reserved, host))
    .map(({ name }) => name);
  const candidates = listAnnouncedRestarts(input, plan).filter(
    ({ name, from }) => !alreadyReserved.includes(name) && !input.retiring?.includes(name) && from < latest,
  );

  // A closed hypervisor is out of service like one that waits for its servers, so both count against `maxWaiting`.
  const outOfService =
    Object.keys(waiting).length + alreadyReserved.filter((name) => reserved[name]?.forRestarts).length;
  const chosen = candidates
    .toSorted((a, b) => a.from - b.from)
    .slice(0, Math.max(0, maxWaiting - outOfService));
  const names = chosen.map(({ name }) => name);
  const lastRestart = chosen.at(-1);
  if (lastRestart === undefined) return { names: [], until: latest };

  const takesRoomFromOthers = measureLackOfRoom(planWithClosed(input, names)) > measureLackOfRoom(plan);
  if (takesRoomFromOthers) return { names: [], until: latest };
  const announcedPeriod = periodFrom(lastResort?.nights ?? [], lastRestart.from);
  return { names, until: Math.min(latest, announcedPeriod.until) };
}

/** Lists the hypervisors that are waiting for the announced restart of a server with a device, and when it begins. */
function listAnnouncedRestarts({ fleet, lastResort, exclusions }: RebootPlanInput, plan: RebootPlan) {
  const endOfNewNotice = exclusions.now + (lastResort?.noticeHours ?? 0) * HOUR_MS + SAME_RUN_MS;
  const withDevices = new Set(fleet.servers.filter(({ pinned }) => pinned !== undefined).map(({ id }) => id));
  return plan.held.flatMap(({ name, reasons }) => {
    const mainReason = reasons?.[0];
    if (mainReason?.code !== 'restart-planned') return [];
    const { servers } = mainReason.facts;
    const from = startOfRestarts(mainReason.facts);
    const isAnnounced = servers.some(({ id, notifiedAt }) => withDevices.has(id) && notifiedAt !== undefined);
    // A late restart closes its hypervisor for one notice period. Servers that come earlier get their notice in time.
    const isTooEarly = from > endOfNewNotice && servers.some(({ id }) => isAnnouncedLate(lastResort, id));
    return isAnnounced && !isTooEarly ? [{ name, from }] : [];
  });
}

/** Plans as if this run had disabled the hypervisors. They can then still be drained, but receive no servers. */
function planWithClosed(input: RebootPlanInput, names: readonly string[]): RebootPlan {
  const { fleet, ownDisableReason = 'closed' } = input;
  const hypervisors = fleet.hypervisors.map((host) =>
    names.includes(host.name) ? { ...host, disabled: ownDisableReason } : host,
  );
  return planReboots({ ...input, ownDisableReason, fleet: { ...fleet, hypervisors } });
}

/**
 * Returns a score for comparing two plans, where lower is better. Each hypervisor whose servers do not fit elsewhere
 * adds one point, or, if it is to restart servers instead, one point for each of those servers.
 */
function measureLackOfRoom({ held }: RebootPlan): number {
  const reasonsWithoutRoom = held.filter(hasNoRoom).map(({ reasons }) => reasons?.[0]);
  return sum(
    reasonsWithoutRoom.map((reason) =>
      reason?.code === 'restart-planned' ? reason.facts.servers.length : 1,
    ),
  );
}

/** `lacksRoom` is not set for a hypervisor that also has to wait for a notice or for its servers. */
function hasNoRoom({ lacksRoom, reasons = [] }: LeftOutHypervisor): boolean {
  return lacksRoom === true || reasons.some(({ code }) => NO_ROOM.includes(code));
}
