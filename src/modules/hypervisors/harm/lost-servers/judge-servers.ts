/** Decides whether a server that Nightshift has moved or restarted is lost: it shows a symptom that no user has caused. */
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Server, ServerAction } from '../../../openstack/fleet/cloud.ts';
import type { Symptom, WatchedServer } from '../../tables/watched-servers.ts';

/** Servers are watched long enough for the campaign after a long weekend to check them. */
export const WATCHED_FOR_MS = 5 * DAY_MS;
const DEFAULT_WATCH_SECONDS = 65;
/** Only a simulated cloud whose time runs faster is polled this often, so the watch is shortened with it. */
const SIMULATION_POLL_MS = 100;

export interface WatchSettings {
  readonly watchSeconds?: number;
  readonly pollMs: number;
  /** `false` turns all signs of life off. */
  readonly monitor?: object | false;
}

/** How long a server must stay well before anything is concluded from that. */
export function watchMs({ watchSeconds, pollMs }: WatchSettings): number {
  if (watchSeconds !== undefined) return watchSeconds * 1000;
  return scaledMs(DEFAULT_WATCH_SECONDS, { pollMs });
}

/** How long so many seconds of the cloud's time take. */
export function scaledMs(seconds: number, { pollMs }: WatchSettings): number {
  return seconds * (pollMs <= SIMULATION_POLL_MS ? pollMs : 1000);
}

type SeenServer = Pick<Server, 'hypervisor' | 'status' | 'task' | 'isGuestPaused'>;

/** What Nova shows to be wrong with the server, whoever has caused it. */
export function findSymptom(
  watched: WatchedServer,
  { hypervisor, status, task, isGuestPaused }: SeenServer,
  { now, settings }: { readonly now: EpochMs; readonly settings: WatchSettings },
): Symptom | undefined {
  if (hypervisor !== watched.hypervisor) return undefined;
  if (status === 'ERROR') return { kind: 'error' };
  if (status === 'SHUTOFF' || task === 'powering-off') return { kind: 'stopped' };
  // Every guest is paused at the end of its migration, and during some snapshots.
  const shouldRunByNow = task === undefined && now - watched.since >= watchMs(settings);
  return isGuestPaused && shouldRunByNow && !watched.wasPaused ? { kind: 'paused' } : undefined;
}

export type PastAction = Omit<ServerAction, 'at'> & { readonly at?: EpochMs | undefined };

/** Nova's names for the actions with which a watch begins, and for those that cannot affect a guest. */
const WATCHED_ACTIONS = new Set(['live-migration', 'migrate', 'confirmResize', 'start']);
const HARMLESS_ACTIONS = new Set([
  'lock',
  'unlock',
  'live_migration_cancel',
  'live_migration_force_complete',
]);

/** The symptom, unless a user's action explains it. `actions` are newest first. */
export function unlessCausedByUser(symptom: Symptom, actions: readonly PastAction[]): Symptom | undefined {
  const latest = actions.find(({ action }) => !HARMLESS_ACTIONS.has(action));
  // When Nova finds that a guest no longer runs, it records a stop without a user.
  if (latest?.byNova && latest.action === 'stop') return { kind: 'stopped', at: latest.at };
  // Any other stop was requested by somebody.
  if (symptom.kind === 'stopped') return undefined;
  if (latest === undefined || latest.action === 'create') return symptom;
  const isUntouched = latest.byNova || (latest.ours && WATCHED_ACTIONS.has(latest.action));
  return isUntouched ? symptom : undefined;
}

/** After these, the server may be on a hypervisor that Nightshift has not chosen. */
const RELOCATIONS = new Set(['live-migration', 'migrate', 'resize', 'shelve', 'shelveOffload']);
const STARTS = new Set(['start', 'reboot', 'rebuild']);

type DatedAction = PastAction & { readonly at: EpochMs };

/** What was done to the server where the work has left it, oldest first. `actions` are newest first. */
export function listActionsDuringWatch(
  { since }: WatchedServer,
  actions: readonly PastAction[],
): DatedAction[] {
  const later = actions.filter((action): action is DatedAction => (action.at ?? 0) > since).toReversed();
  const firstRelocation = later.findIndex(({ action }) => RELOCATIONS.has(action));
  return firstRelocation === -1 ? later : later.slice(0, firstRelocation);
}

/** Harm that the server no longer shows, because it was repaired or deleted. `failedAt` comes from Masakari. */
export function findPastHarm(
  watched: WatchedServer,
  actions: readonly PastAction[],
  failedAt: EpochMs | undefined,
): Symptom | undefined {
  const during = listActionsDuringWatch(watched, actions);
  const stopByNova = during.find(({ action, byNova }) => byNova && action === 'stop');
  const at = stopByNova?.at ?? failedAt;
  if (at === undefined) {
    const evacuation = during.find(({ action }) => action === 'evacuate');
    return evacuation && { kind: 'evacuated', at: evacuation.at };
  }
  const laterActions = during.filter((action) => action.at >= at).map(({ action }) => action);
  if (laterActions.includes('delete')) return { kind: 'stopped', at, afterwards: 'deleted' };
  return {
    kind: 'stopped',
    at,
    afterwards: laterActions.some((action) => STARTS.has(action)) ? 'started' : undefined,
  };
}
