/** Compares the watched servers with what Nova shows of them. Runs and the daemon's watch between runs both use it. */

import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import type { ListedServer, ServerAction } from '../../../openstack/fleet/cloud.ts';
import type { WatchedServer } from '../../tables/watched-servers.ts';
import {
  findSymptom,
  isWithinWatch,
  type NoticedLoss,
  unlessCausedByUser,
  type WatchSettings,
} from './judge-servers.ts';

interface Observation {
  readonly servers: readonly ListedServer[];
  /** It is called only for the watched servers that show a symptom. */
  readonly readActions: (server: ListedServer) => Promise<readonly ServerAction[]>;
  readonly now: EpochMs;
  readonly settings: WatchSettings;
}

interface Inspection {
  readonly losses: readonly NoticedLoss[];
  /** The ids of the servers whose symptom a user has caused. They need no further watch. */
  readonly explained: readonly string[];
}

export async function inspectServers(
  watchList: ReadonlyMap<string, WatchedServer>,
  { servers, readActions, now, settings }: Observation,
): Promise<Inspection> {
  const found: NoticedLoss[] = [];
  const explained: string[] = [];
  for (const server of servers) {
    const watched = watchList.get(server.id);
    const symptomInNova = watched && findSymptom(watched, server, { now, settings });
    if (watched === undefined || symptomInNova === undefined) continue;
    const symptom = unlessCausedByUser(symptomInNova, await readActions(server));
    if (symptom !== undefined) found.push({ ...watched, symptom, noticedAt: toIso(now) });
    // Nova sets the task before it records the action, so a server with a task is looked at again.
    else if (server.task === undefined) explained.push(server.id);
  }
  return { losses: found.filter(isWithinWatch), explained };
}
