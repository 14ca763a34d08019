/** Checks whether the servers that Nightshift's work has harmed are still down. It changes nothing. */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import { parseInstants } from '../../../../../common/time/instant.ts';
import type { Cloud } from '../../../../openstack/fleet/cloud.ts';
import type { LostServer } from '../../../tables/watched-servers.ts';
import { findLaterState, withLaterState } from '../still-down.ts';
import type { InspectedServer } from './read-servers.ts';

/** Returns the rows that have to be updated. */
export async function inspectLostServers(
  cloud: Cloud,
  lost: ReadonlyMap<string, LostServer>,
  servers: readonly InspectedServer[],
  now: EpochMs,
): Promise<LostServer[]> {
  const listed = new Map(servers.filter(({ id }) => lost.has(id)).map((server) => [server.id, server]));
  const changed: LostServer[] = [];
  for (const loss of lost.values()) {
    const state = findLaterState(loss, listed.get(loss.id));
    if (state === undefined) continue;
    const isOffOnPurpose = state === 'down' && (await wasStoppedByUserSinceLoss(cloud, loss));
    changed.push(withLaterState(loss, isOffOnPurpose ? 'resolved' : state, now));
  }
  return changed;
}

async function wasStoppedByUserSinceLoss(cloud: Cloud, { id, noticedAt }: LostServer): Promise<boolean> {
  const actions = parseInstants(await cloud.actions(id), { at: true });
  return actions.some(
    ({ action, byNova, at }) => action === 'stop' && !byNova && at !== undefined && at > noticedAt,
  );
}
