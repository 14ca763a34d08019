/** Finds out what has become of the servers that were lost. It changes nothing. */
import type { Cloud, TrackedServer } from '../../../../openstack/fleet/cloud.ts';
import type { LostServer } from '../../../tables/watched-servers.ts';
import { findNewFate } from '../still-down.ts';

/** Returns the rows whose fate has changed. */
export async function inspectLostServers(
  cloud: Cloud,
  lost: ReadonlyMap<string, LostServer>,
  servers: readonly TrackedServer[],
): Promise<LostServer[]> {
  const listed = new Map(servers.filter(({ id }) => lost.has(id)).map((server) => [server.id, server]));
  const changed: LostServer[] = [];
  for (const loss of lost.values()) {
    const fate = findNewFate(loss, listed.get(loss.id));
    if (fate === undefined) continue;
    const isLeftOff = fate === 'down' && (await hasSomebodyActed(cloud, loss));
    changed.push({ ...loss, fate: isLeftOff ? 'settled' : fate });
  }
  return changed;
}

async function hasSomebodyActed(cloud: Cloud, { id, noticedAt }: LostServer): Promise<boolean> {
  const actions = await cloud.actions(id);
  return actions.some(
    ({ action, byNova, at }) => action === 'stop' && !byNova && Date.parse(at ?? '') > noticedAt,
  );
}
