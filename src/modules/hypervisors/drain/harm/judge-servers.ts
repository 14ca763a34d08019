/** Decides whether a server that Nightshift has moved or restarted is lost, and whether Nightshift's work is to blame. */
import { DAY_MS, HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Breaker } from '../../../../core/breakers/breakers.ts';
import type { Server, ServerAction } from '../../../openstack/fleet/cloud.ts';
import type { LostServer, Symptom, WatchedServer } from '../../tables/watched-servers.ts';

/** Servers are watched long enough for the campaign after a long weekend to check them. */
export const WATCHED_FOR_MS = 5 * DAY_MS;
/** Nova compares the power states every ten minutes, so it has shown an early death well within this time. */
const SOON_MS = HOUR_MS;
/** Nova cannot tell a crash from `poweroff` in the guest, so some late shutdowns a day are normal in a large cloud. */
const NORMAL_SHUTDOWN_SHARE = 0.02;

const DEFAULT_WATCH_SECONDS = 65;
/** Only a simulated cloud whose time runs faster is polled this often, so the watch is shortened with it. */
const SIMULATION_POLL_MS = 100;

export interface WatchSettings {
  readonly watchSeconds?: number;
  readonly pollMs: number;
}

/** How long a server must stay well before anything is concluded from that. */
export function watchMs({ watchSeconds, pollMs }: WatchSettings): number {
  if (watchSeconds !== undefined) return watchSeconds * 1000;
  const msPerSecond = pollMs <= SIMULATION_POLL_MS ? pollMs : 1000;
  return DEFAULT_WATCH_SECONDS * msPerSecond;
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
  const hasSettled = task === undefined && now - watched.since >= watchMs(settings);
  return isGuestPaused && hasSettled && !watched.wasPaused ? { kind: 'paused' } : undefined;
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
  const left = later.findIndex(({ action }) => RELOCATIONS.has(action));
  return left === -1 ? later : later.slice(0, left);
}

/** Harm that the server no longer shows, because it was repaired or deleted. `failedAt` comes from Masakari. */
export function findPastHarm(
  watched: WatchedServer,
  actions: readonly PastAction[],
  failedAt: EpochMs | undefined,
): Symptom | undefined {
  const during = listActionsDuringWatch(watched, actions);
  const at = during.find(({ action, byNova }) => byNova && action === 'stop')?.at ?? failedAt;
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

export type NoticedLoss = Omit<LostServer, 'isBlamed'>;

/** The server has died with its hypervisor. The verdict on that machine then decides what stops. */
export function isHostFailure({ symptom }: NoticedLoss): boolean {
  return symptom.kind === 'host-crashed' || symptom.kind === 'evacuated';
}

/** Other losses may be the owner's own doing, such as `poweroff` in the guest. */
export function isOurHarm(loss: LostServer): boolean {
  return loss.isBlamed || isHostFailure(loss);
}

/** The time of a stop or a crash is recorded. For other symptoms, the time of the check has to do. */
export function timeOfLoss({ symptom, noticedAt }: NoticedLoss): EpochMs {
  return ('at' in symptom ? symptom.at : undefined) ?? noticedAt;
}

/** Whether the server was lost before its watch expired. Expired rows stay in the table until a run deletes them. */
export function isWithinWatch(loss: NoticedLoss): boolean {
  return timeOfLoss(loss) - loss.since < WATCHED_FOR_MS;
}

/** Decides for each loss whether Nightshift's work is blamed. `earlier` are the losses that are already recorded. */
export function judgeLosses(
  found: readonly NoticedLoss[],
  { earlier, watchedCount }: { readonly earlier: readonly LostServer[]; readonly watchedCount: number },
): LostServer[] {
  // Losses that passed as coincidences may add up to a pattern. Blamed ones have already opened the breakers.
  const knownLosses = [...found, ...earlier.filter(({ isBlamed }) => !isBlamed)].filter(
    (loss) => !isHostFailure(loss),
  );
  return found.map((loss) => ({
    ...loss,
    isBlamed: !isHostFailure(loss) && isBlamedOnWork(loss, { knownLosses, watchedCount }),
  }));
}

/** The move or restart is blamed if the loss came soon after it, or if more servers were lost that day than chance explains. */
export function isBlamedOnWork(
  loss: NoticedLoss,
  {
    knownLosses,
    watchedCount,
  }: { readonly knownLosses: readonly NoticedLoss[]; readonly watchedCount: number },
): boolean {
  if (timeOfLoss(loss) - loss.since < SOON_MS) return true;
  const lossesThatDay = knownLosses.filter(
    (other) => Math.abs(timeOfLoss(other) - timeOfLoss(loss)) < DAY_MS,
  );
  return lossesThatDay.length > Math.max(1, NORMAL_SHUTDOWN_SHARE * watchedCount);
}

/**
 * Whether a run that was under way when the loss was noticed may move no further server. A fresh loss stops it even if
 * that may be a coincidence, because it may also be the first of many.
 */
export function stopsMigrations(loss: LostServer, breaker: Breaker | undefined, now: EpochMs): boolean {
  if (isHostFailure(loss)) return false;
  const isAcknowledged = breaker?.state === 'closed' && breaker.since >= loss.noticedAt;
  return !isAcknowledged && (loss.isBlamed || now - timeOfLoss(loss) < SOON_MS);
}
