/**
 * Chooses the guests whose signs of life are read again, so that harm shows which comes hours or days after a move. The
 * choice depends on what Nightshift has moved or restarted, and never on rings or stages.
 */

import { HOUR_MS, MINUTE_MS } from '../../../../common/time/duration.ts';
import { type GuestStatus, isGuestRunning } from '../../../openstack/fleet/running-guest.ts';
import { listVersions } from '../../names/update.ts';
import { type CheckedServer, type WatchedServer } from '../../tables/watched-servers.ts';
import { stateOfMachine } from '../crashed-machines/crashes.ts';
import { findBootOf, type GuestEvidence } from '../doubts/evidence.ts';
import { WATCHED_FOR_MS } from '../lost-servers/judge-servers.ts';
import { withoutPackets } from '../signs/judge-signs.ts';

export const READ_EVERY_MS = HOUR_MS;
const MOST_OF_A_KIND = 40;
/** A run also looks at so many of its own guests on each hypervisor before its report. */
const SAMPLE_OF_A_HOST = 2;
const SAMPLED_AFTER_MS = MINUTE_MS;

export interface Watched extends Omit<GuestEvidence, 'breakers'> {
  /** What Nova shows of the servers now. */
  readonly listed: readonly (GuestStatus & { readonly id: string })[];
}

/** A sample for each kind and set of versions, without the guests of which a reading of the last hour is stored. */
export function listHourlyGuests(watched: Watched): CheckedServer[] {
  const groupOf = (guest: WatchedServer): string => {
    const boot = findBootOf(guest, watched);
    const versions = boot ? listVersions(boot).toSorted() : [];
    return [watched.kinds[guest.hypervisor], guest.image?.version, ...versions].join();
  };
  return sample(listLiving(watched), groupOf, MOST_OF_A_KIND).filter(
    ({ signs }) => watched.now - signs.readAt >= READ_EVERY_MS,
  );
}

/** Includes those of `listHourlyGuests`, because it takes a run to confirm what the daemon has found. */
export function listGuestsToRead(
  watched: Watched,
  isOfThisRun: (guest: WatchedServer) => boolean,
): CheckedServer[] {
  const ofHosts = sample(listLiving(watched), ({ hypervisor }) => hypervisor, SAMPLE_OF_A_HOST).filter(
    (guest) =>
      isOfThisRun(guest) &&
      (findBootOf(guest, watched) ?? guest.image) !== undefined &&
      watched.now - guest.signs.readAt >= SAMPLED_AFTER_MS,
  );
  return [...new Set([...listHourlyGuests(watched), ...ofHosts])];
}

/**
 * The guests that run where Nightshift has put them, and have a sign to read. Nova would store a fault for the diagnostics
 * of a paused guest, which is left to the rules for lost servers. One failed reading does not drop a guest.
 */
function listLiving({ servers, listed, machines, now }: Watched): CheckedServer[] {
  const hostOf = new Map(listed.filter(isGuestRunning).map(({ id, hypervisor }) => [id, hypervisor]));
  return servers.filter((server): server is CheckedServer => {
    const { id, signs, hypervisor, since } = server;
    if (signs === undefined || hostOf.get(id) !== hypervisor || now - since >= WATCHED_FOR_MS) return false;
    const host = stateOfMachine(machines[hypervisor], now);
    if (host === 'silent' || host === 'down') return false;
    const wasAlive = signs.state === 'alive' || (signs.state === 'unknown' && signs.isRepeat === true);
    return wasAlive && withoutPackets(signs.expected).length > 0;
  });
}

/**
 * The oldest arrivals of each group, in which late harm shows first. A sample that rotated would collect unrelated hangs.
 * Only a heartbeat shows a hang, so the guests that have one come first.
 */
function sample(
  guests: readonly CheckedServer[],
  groupOf: (guest: CheckedServer) => string,
  count: number,
): CheckedServer[] {
  const rank = ({ signs }: CheckedServer): number => (signs.expected.includes('heartbeat') ? 0 : 1);
  return [...Map.groupBy(guests, groupOf).values()].flatMap((alike) =>
    alike.toSorted((a, b) => rank(a) - rank(b) || a.since - b.since).slice(0, count),
  );
}
