/**
 * Decides what follows when a server could not be live-migrated: it goes first next time, and "keeps failing" once it
 * has failed on two nights. Even then it is tried again each night, and before it is shut down.
 */

import { joinClauses } from '../../../../common/text/sentence.ts';
import { DAY_MS, HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import type { ObstacleCode, RepeatedFailureCode } from '../../names/obstacle.ts';
import { asReason, type Reason } from '../../names/reason.ts';
import {
  type FailedDeparture,
  type FailedDepartures,
  type UnreachableService,
} from '../../tables/failed-departures.ts';

const BETWEEN_NIGHTS_MS = 12 * HOUR_MS;
const KEPT_MS = 30 * DAY_MS;

export function isRecent({ at }: FailedDeparture, now: EpochMs): boolean {
  return now - at < KEPT_MS;
}

const CINDER_DOWN = /Connection to cinder host failed|^ClientException$/;
const NEUTRON_DOWN =
  /Unable to establish connection to \S+\/v2\.0\/ports|^(ConnectFailure|ConnectTimeout|ServiceUnavailable|NeutronClientException)$/;
/** Nova's API asks Neutron for the server's ports, so it may already answer the request with a 500. */
const NEUTRON_DOWN_IN_API = /<class '(keystoneauth1\.exceptions\.connection|neutronclient)\./;

/** Finds the service that was down in Nova's message about a migration, which may be just the name of an exception. */
export function findServiceOutage(message = ''): UnreachableService | undefined {
  if (CINDER_DOWN.test(message)) return 'Cinder';
  return NEUTRON_DOWN.test(message) || NEUTRON_DOWN_IN_API.test(message) ? 'Neutron' : undefined;
}

export function outageObstacle(why: string, service: string): Reason<ObstacleCode> {
  return asReason(
    'outage',
    joinClauses(why, `${service} seems to be down, so the server will be tried again`),
  );
}

/** Returns the record of the server `id` after its `latest` failure. */
export function withFailedDeparture(
  known: FailedDepartures,
  id: string,
  latest: FailedDeparture,
): FailedDeparture {
  const earlier = known[id]?.from === latest.from ? known[id] : undefined;
  if (hasOutsideCause(latest))
    return { ...latest, firstAt: earlier?.firstAt, targets: earlier?.targets ?? [] };
  const merged = { ...latest, targets: [...new Set([...(earlier?.targets ?? []), ...latest.targets])] };
  const related = hasFoundNoTarget(merged) ? listWithoutTarget(known, latest.from) : [earlier];
  const firstFailures = related.flatMap((failed) => failed?.firstAt ?? []);
  return { ...merged, firstAt: firstFailures.length === 0 ? latest.at : Math.min(...firstFailures) };
}

function hasFoundNoTarget({ targets }: FailedDeparture): boolean {
  return targets.length === 0;
}

/** If Nova finds too little room, a different server may be left over each night, so these failures count together. */
function listWithoutTarget(known: FailedDepartures, hypervisor: string): FailedDeparture[] {
  return Object.values(known).filter((failed) => failed.from === hypervisor && hasFoundNoTarget(failed));
}

/** Whether the failure has a known cause outside the server. */
function hasOutsideCause({ isSourceAtFault, outage }: FailedDeparture): boolean {
  return isSourceAtFault === true || outage !== undefined;
}

/** Why campaigns do not count on a live migration of the server; undefined while they do. */
export function findRepeatedFailure(failed: FailedDeparture): RepeatedFailureCode | undefined {
  const { at, firstAt = at, targets } = failed;
  const hasFailedOnTwoNights = at - firstAt >= BETWEEN_NIGHTS_MS;
  if (hasOutsideCause(failed) || !hasFailedOnTwoNights) return undefined;
  // Only failures to several targets show that the server itself is the cause.
  return targets.length > 1 ? 'server-keeps-failing' : 'drain-keeps-failing';
}

/** The ids of the servers that count as ones that cannot be moved. This ends when a server has left its hypervisor. */
export function listServersThatKeepFailing(
  servers: readonly Pick<Server, 'id' | 'hypervisor'>[],
  departures: FailedDepartures,
): string[] {
  return servers.flatMap(({ id, hypervisor }) => {
    const failed = departures[id];
    return failed?.from === hypervisor && findRepeatedFailure(failed) !== undefined ? [id] : [];
  });
}
