/** Compares the watched servers with what Nova and Masakari show of them. It changes nothing. */

import { mapWithLimit } from '../../../../../common/concurrency-limit.ts';
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import { type EpochMs, parseInstants, toIso } from '../../../../../common/time/instant.ts';
import type { Cloud, TrackedServer } from '../../../../openstack/fleet/cloud.ts';
import type { Symptom, WatchedServer } from '../../../tables/watched-servers.ts';
import {
  findPastHarm,
  findSymptom,
  isWithinWatch,
  listActionsDuringWatch,
  type NoticedLoss,
  type PastAction,
  unlessCausedByUser,
  type WatchSettings,
} from '../judge-servers.ts';

export interface ServerHistory {
  /** Newest first. */
  readonly actions: readonly PastAction[];
  /** When Masakari was told that the guest had failed. */
  readonly failedAt?: EpochMs | undefined;
}

/** The histories by server id, so that a server costs one request for each of its changes. */
export type KnownHistories = Map<string, { readonly state: string; readonly history: ServerHistory }>;

interface Observation {
  readonly servers: readonly TrackedServer[];
  readonly known: KnownHistories;
  readonly now: EpochMs;
  readonly settings: WatchSettings;
}

export interface ServerFindings {
  readonly losses: readonly NoticedLoss[];
  /** The ids of the servers whose symptom a user has caused. They need no further watch. */
  readonly explained: readonly string[];
  /** The ids of the servers that were deleted without a sign of harm. */
  readonly deleted: readonly string[];
}

const AT_ONCE = 8;
/** Masakari stops a server within this time after it has heard of the failure. */
const RECOVERY_MS = 10 * MINUTE_MS;

export async function inspectServers(
  cloud: Cloud,
  watchList: ReadonlyMap<string, WatchedServer>,
  { servers, known, now, settings }: Observation,
): Promise<ServerFindings> {
  for (const id of known.keys()) if (!watchList.has(id)) known.delete(id);
  const listed = new Map(servers.filter(({ id }) => watchList.has(id)).map((server) => [server.id, server]));
  const losses: NoticedLoss[] = [];
  const explained: string[] = [];
  const deleted: string[] = [];
  const existing = [...watchList.values()].filter(({ isDeleted }) => !isDeleted);
  await mapWithLimit(existing, AT_ONCE, async (watched) => {
    const server = listed.get(watched.id);
    const present = server && findSymptom(watched, server, { now, settings });
    if (server !== undefined && present === undefined && !hasChanged(watched, server)) return;
    const symptom = judgeHistory(watched, present, await recallHistory(cloud, known, watched, server));
    if (symptom !== undefined) losses.push({ ...watched, symptom, noticedAt: now });
    else if (server === undefined) deleted.push(watched.id);
    // Nova sets the task before it records the action, so a server with a task is looked at again.
    else if (present !== undefined && server.task === undefined) explained.push(watched.id);
  });
  return { losses: losses.filter(isWithinWatch), explained, deleted };
}

/** The harm that the server has come to, if any. `present` is the symptom that it shows now. */
export function judgeHistory(
  watched: WatchedServer,
  present: Symptom | undefined,
  { actions, failedAt }: ServerHistory,
): Symptom | undefined {
  return (present && unlessCausedByUser(present, actions)) ?? findPastHarm(watched, actions, failedAt);
}

/** Masakari stops a server as any user would, so it is asked about each stop by somebody else. */
export async function readServerHistory(cloud: Cloud, watched: WatchedServer): Promise<ServerHistory> {
  const actions = parseInstants(await cloud.actions(watched.id), { at: true });
  for (const { action, ours, byNova, at } of listActionsDuringWatch(watched, actions)) {
    if (action !== 'stop' || ours || byNova) continue;
    const from = Math.max(at - RECOVERY_MS, watched.since - MINUTE_MS);
    const failure = (await cloud.failedGuests(toIso(from))).find(({ serverId }) => serverId === watched.id);
    if (failure !== undefined) return { actions, failedAt: Date.parse(failure.at) };
  }
  return { actions };
}

function hasChanged({ since, hypervisor }: WatchedServer, server: TrackedServer): boolean {
  const isUpdated = server.updatedAt !== undefined && Date.parse(server.updatedAt) > since;
  return server.hypervisor !== hypervisor || isUpdated;
}

async function recallHistory(
  cloud: Cloud,
  known: KnownHistories,
  watched: WatchedServer,
  server: TrackedServer | undefined,
): Promise<ServerHistory> {
  const state = [watched.since, server?.status, server?.hypervisor, server?.updatedAt].join(' ');
  const earlier = known.get(watched.id);
  const isSettled = server?.task === undefined;
  if (isSettled && earlier?.state === state) return earlier.history;
  const history = await readServerHistory(cloud, watched);
  if (isSettled) known.set(watched.id, { state, history });
  return history;
}
