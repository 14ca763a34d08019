/**
 * Decides what follows when a drain could not live-migrate a server: it goes first next time, and then counts as stubborn.
 * The server is blamed only if another one has left the same hypervisor.
 */
import { DAY_MS } from '../../../common/time/duration.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import type { StubbornCode } from '../names/obstacle.ts';

/** A server that drains could not live-migrate off the hypervisor `from`. */
export type FailedDeparture = {
  readonly from: string;
  /** The time of the latest failure. */
  readonly at: string;
  /** The runs in which its migration began and then failed. */
  readonly runs: readonly string[];
  /** The runs in which any server could not be live-migrated off `from`, for whatever reason. */
  readonly drains: readonly string[];
  /** The hypervisors that it did not reach. */
  readonly targets: readonly string[];
  /** Placement refused to let it leave `from`, which says nothing about the server. Such a drain is not counted. */
  readonly isSourceAtFault?: true;
  /** Absent if another server has left `from`. unproven: no other was tried · suspect: others have failed too. */
  readonly source?: 'unproven' | 'suspect';
  /** How the latest failure showed, if the source is suspect. */
  readonly why?: string;
};

/** The latest live migration off a hypervisor that has succeeded. */
export type Departure = { readonly run: string; readonly at: string };

/** By server id. */
export type FailedDepartures = Readonly<Record<string, FailedDeparture>>;

/** Each drain tries two targets, so chance hardly explains two failed drains. */
const FAILED_DRAINS = 2;
/** The first two usually fall in the same night, so a passing fault or a lack of room has a day to go away. */
export const MOST_DRAINS = 3;
/** Afterwards live migration gets another chance, because the cause may have been fixed. */
const REMEMBERED_DAYS = 30;

/** A hypervisor that no server can leave gets another chance after this time. */
const SOURCE_BLOCKED_DAYS = 7;

export function isRecent({ at }: FailedDeparture, now: Date): boolean {
  return now.getTime() - Date.parse(at) < REMEMBERED_DAYS * DAY_MS;
}

/**
 * The record of the server `id` after its `latest` failure. Drains are counted for the whole hypervisor, because with
 * too little room a different server may be left over each time.
 */
export function withFailedDeparture(
  known: FailedDepartures,
  id: string,
  { departure, why, ...latest }: FailedDeparture & { readonly departure?: Departure | undefined },
): FailedDeparture {
  const neighbours = Object.values(known).filter(({ from }) => from === latest.from);
  const own = known[id]?.from === latest.from ? known[id] : undefined;
  const haveOthersFailed = neighbours.some((other) => other !== own && !other.isSourceAtFault);
  const doubt = haveOthersFailed
    ? ({ source: 'suspect', ...(why && { why }) } as const)
    : ({ source: 'unproven' } as const);
  const hasWorked = hasSourceWorked([...neighbours, { ...latest, ...doubt }], departure);
  return {
    ...latest,
    ...(!hasWorked && doubt),
    runs: [...new Set([...(own?.runs ?? []), ...latest.runs])].slice(-FAILED_DRAINS),
    drains: [...new Set([...neighbours, latest].flatMap(({ drains }) => drains))].slice(-MOST_DRAINS),
    targets: [...new Set([...(own?.targets ?? []), ...latest.targets])],
  };
}

/** Whether a server has left the hypervisor of these failures, in one of their drains or later. */
export function hasSourceWorked(
  failures: readonly FailedDeparture[],
  departure: Departure | undefined,
): boolean {
  return failures.some(
    (failed) =>
      (failed.source === undefined && !failed.isSourceAtFault) ||
      (departure !== undefined && (failed.drains.includes(departure.run) || departure.at > failed.at)),
  );
}

/** Until when campaigns leave the hypervisor to operators, because no server can leave it; undefined if they do not. */
export function sourceBlockedUntil(failed: FailedDeparture, departure?: Departure): Date | undefined {
  const isBlocked =
    failed.source === 'suspect' &&
    failed.drains.length >= MOST_DRAINS &&
    !hasSourceWorked([failed], departure);
  return isBlocked ? new Date(Date.parse(failed.at) + SOURCE_BLOCKED_DAYS * DAY_MS) : undefined;
}

/** Why campaigns no longer try to live-migrate the server; undefined while they do. */
export function whyStubborn({
  runs,
  drains,
  targets,
  isSourceAtFault,
  source,
}: FailedDeparture): StubbornCode | undefined {
  if (isSourceAtFault || source === 'suspect') return undefined;
  // As long as only one target was tried, that target may be the cause.
  if (runs.length >= FAILED_DRAINS && targets.length > 1 && source === undefined)
    return 'server-keeps-failing';
  // An unproven source has no other server to try, so a restart of this one frees it whatever the cause is.
  return drains.length >= MOST_DRAINS ? 'drain-keeps-failing' : undefined;
}

/** The ids of the servers that count as ones that cannot be moved. This ends when a server has left its hypervisor. */
export function stubbornAmong(
  servers: readonly Pick<Server, 'id' | 'hypervisor'>[],
  departures: FailedDepartures,
): string[] {
  return servers.flatMap(({ id, hypervisor }) => {
    const failed = departures[id];
    return failed?.from === hypervisor && whyStubborn(failed) !== undefined ? [id] : [];
  });
}
