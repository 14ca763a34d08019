/** Compares the watched servers with what Nova, Masakari and libvirt show of them. It changes nothing. */

import { mapWithLimit } from '../../../../../common/concurrency-limit.ts';
import { isRetryable } from '../../../../../common/errors.ts';
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import { type EpochMs, parseInstants, toIso } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import type { Cloud } from '../../../../openstack/fleet/cloud.ts';
import { type GuestEnd, guestEndProbe, parseGuestEnd } from '../../../machine/probes/guest-end.ts';
import type { Symptom, WatchedServer } from '../../../tables/watched-servers.ts';
import { type NoticedLoss } from '../../../tables/watched-servers.ts';
import { isWithinWatch } from '../blame-losses.ts';
import {
  findPastHarm,
  findSymptom,
  listActionsDuringWatch,
  type PastAction,
  unlessCausedByUser,
  type WatchSettings,
} from '../judge-servers.ts';
import type { InspectedServer } from './read-servers.ts';

export interface ServerHistory {
  /** Newest first. */
  readonly actions: readonly PastAction[];
  /** When Masakari was told that the guest had failed. */
  readonly failedAt?: EpochMs | undefined;
  /** Absent unless the guest has stopped without a request, and its hypervisor has answered. */
  readonly end?: GuestEnd | undefined;
  readonly isHostSilent?: boolean;
}

/** The histories by server id, so that a server costs one request for each of its changes. */
export type KnownHistories = Map<string, { readonly fingerprint: string; readonly history: ServerHistory }>;

interface Observation {
  readonly servers: readonly InspectedServer[];
  readonly known: KnownHistories;
  readonly now: EpochMs;
  readonly settings: WatchSettings;
  readonly signal: AbortSignal;
}

export interface ServerFindings {
  readonly losses: readonly NoticedLoss[];
  /** The ids of the servers whose symptom a user or the guest itself has caused. They need no further watch. */
  readonly changedByUsers: readonly string[];
  /** The ids of the servers that were deleted without a sign of harm. */
  readonly deleted: readonly string[];
}

const AT_ONCE = 8;
const LOG_PROBE_MS = 30_000;
/** Masakari stops a server within this time after it has heard of the failure. */
const RECOVERY_MS = 10 * MINUTE_MS;

export async function inspectServers(
  clients: Clients,
  watchList: ReadonlyMap<string, WatchedServer>,
  { servers, known, now, settings, signal }: Observation,
): Promise<ServerFindings> {
  for (const id of known.keys()) if (!watchList.has(id)) known.delete(id);
  const listed = new Map(servers.filter(({ id }) => watchList.has(id)).map((server) => [server.id, server]));
  const losses: NoticedLoss[] = [];
  const changedByUsers: string[] = [];
  const deleted: string[] = [];
  const existing = [...watchList.values()].filter(({ isDeleted }) => !isDeleted);
  await mapWithLimit(existing, AT_ONCE, async (watched) => {
    const server = listed.get(watched.id);
    const presentSymptom = server && findSymptom(watched, server, { now, settings });
    if (server !== undefined && presentSymptom === undefined && !hasChanged(watched, server)) return;
    const symptom = judgeHistory(
      watched,
      presentSymptom,
      await readHistoryUnlessKnown(clients, { known, signal }, watched, server),
    );
    if (symptom !== undefined) losses.push({ ...watched, symptom, noticedAt: now });
    else if (server === undefined) deleted.push(watched.id);
    // Nova sets the task before it records the action, so a server with a task is looked at again.
    else if (presentSymptom !== undefined && server.task === undefined) changedByUsers.push(watched.id);
  });
  return { losses: losses.filter(isWithinWatch), changedByUsers, deleted };
}

/** The harm that the server has come to, if any. `present` is the symptom that it shows now. */
export function judgeHistory(
  watched: WatchedServer,
  present: Symptom | undefined,
  { actions, failedAt, end, isHostSilent }: ServerHistory,
): Symptom | undefined {
  const symptom =
    (present && unlessCausedByUser(present, actions)) ?? findPastHarm(watched, actions, failedAt);
  if (symptom?.kind !== 'stopped') return symptom;
  if (end === undefined) return isHostSilent ? { ...symptom, isHostSilent } : symptom;
  if (end.kind === 'shut-itself-down') return undefined;
  if (end.kind === 'qemu-lost') return { ...symptom, isQemuLost: true };
  return { ...symptom, missingRule: end.missingRule && `/usr/bin/${end.missingRule.join(' ')}` };
}

export async function readServerHistory(
  clients: Clients,
  watched: WatchedServer,
  signal: AbortSignal,
): Promise<ServerHistory> {
  const history = await readCloudHistory(clients.cloud, watched);
  if (!hasStoppedUnasked(watched, history)) return history;
  try {
    const options = { timeoutMs: LOG_PROBE_MS, signal };
    const answer = await clients.host(watched.hypervisor).run(guestEndProbe(watched.id), options);
    return { ...history, end: parseGuestEnd(answer, watched.since - MINUTE_MS) };
  } catch (error) {
    signal.throwIfAborted();
    return { ...history, isHostSilent: isRetryable(error) };
  }
}

function hasStoppedUnasked({ since }: WatchedServer, { actions, failedAt }: ServerHistory): boolean {
  const isStopByNova = ({ action, byNova, at = since }: PastAction) =>
    byNova && action === 'stop' && at > since - MINUTE_MS;
  return failedAt !== undefined || actions.some(isStopByNova);
}

/** Masakari stops a server as any user would, so it is asked about each stop by somebody else. */
async function readCloudHistory(cloud: Cloud, watched: WatchedServer): Promise<ServerHistory> {
  const actions = parseInstants(await cloud.actions(watched.id), { at: true });
  for (const { action, ours, byNova, at } of listActionsDuringWatch(watched, actions)) {
    if (action !== 'stop' || ours || byNova) continue;
    const from = Math.max(at - RECOVERY_MS, watched.since - MINUTE_MS);
    const failure = (await cloud.failedGuests(toIso(from))).find(({ serverId }) => serverId === watched.id);
    if (failure !== undefined) return { actions, failedAt: Date.parse(failure.at) };
  }
  return { actions };
}

function hasChanged({ since, hypervisor }: WatchedServer, server: InspectedServer): boolean {
  const isUpdated = server.updatedAt !== undefined && server.updatedAt > since;
  return server.hypervisor !== hypervisor || isUpdated;
}

async function readHistoryUnlessKnown(
  clients: Clients,
  { known, signal }: Pick<Observation, 'known' | 'signal'>,
  watched: WatchedServer,
  server: InspectedServer | undefined,
): Promise<ServerHistory> {
  const fingerprint = [watched.since, server?.status, server?.hypervisor, server?.updatedAt].join(' ');
  const earlier = known.get(watched.id);
  const isIdle = server?.task === undefined;
  if (isIdle && earlier?.fingerprint === fingerprint) return earlier.history;
  const history = await readServerHistory(clients, watched, signal);
  const isComplete = history.end !== undefined || !hasStoppedUnasked(watched, history);
  if (isIdle && isComplete) known.set(watched.id, { fingerprint, history });
  return history;
}
