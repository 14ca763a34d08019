/**
 * Servers that are restarted on an older CPU leave room for their whole pool. Only that reboot shows whether another
 * hypervisor of the pool is still short, so its owners get no notice before, as long as the deadline allows.
 */

import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { periodFrom } from '../../notices/restart-dates/restart-nights.ts';
import type { LastResort, LastResortInput } from '../reboot-plan.ts';
import type { KeptRoom } from '../room/kept-room.ts';
import { countFurtherNotices } from './spare-servers.ts';

/** The hypervisors whose restarts will make room, each with their time. */
export type RoomMakers = Map<string, EpochMs>;

/** A hypervisor that has an obstacle today counts too, because that may be gone by its night. */
export function listAnnouncedRoomMakers({ fleet, lastResort, exclusions }: LastResortInput): RoomMakers {
  const makers: RoomMakers = new Map();
  for (const { id, hypervisor } of fleet.servers) {
    const status = lastResort.statuses[id];
    if (status?.kind === 'announced' && status.olderCpu && !status.isSpare)
      makers.set(hypervisor, Math.max(status.from, makers.get(hypervisor) ?? exclusions.now));
  }
  return makers;
}

/** Returns the hypervisor to wait for, and the time of these restarts if they turn out to be needed after it. */
export function findRoomMaker(
  { lastResort, urgencies }: LastResortInput,
  { name, servers }: { readonly name: string; readonly servers: readonly Server[] },
  { makers, keptRoom }: { readonly makers: RoomMakers; readonly keptRoom: KeptRoom },
): { readonly hypervisor: string; readonly until: EpochMs } | undefined {
  if (makers.has(name) || servers.some((server) => isAnnounced(lastResort, server))) return undefined;
  for (const [hypervisor, at] of makers) {
    const hasTime = countFurtherNotices(lastResort, at, urgencies[name]?.dueAt) !== 'none';
    if (hasTime && keptRoom.sharePool(name, hypervisor))
      return { hypervisor, until: periodFrom(lastResort.nights, at + lastResort.noticeHours * HOUR_MS).from };
  }
  return undefined;
}

function isAnnounced({ statuses }: LastResort, { id }: Server): boolean {
  return statuses[id]?.kind === 'announced';
}
