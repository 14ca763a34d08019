/** Decides whether a lost server is blamed on Nightshift's work or on chance, and whether it stops a run. */

import { DAY_MS, HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Breaker } from '../../../../core/breakers/breakers.ts';
import { hasUpdate } from '../../names/update.ts';
import { updateBreaker } from '../../tables/reboot-breakers.ts';
import { isWatched, type WatchedMachines } from '../../tables/watched-machines.ts';
import type { LostServer } from '../../tables/watched-servers.ts';
import { isHostFailure, type NoticedLoss } from '../../tables/watched-servers.ts';
import { chooseSuspected, listSuspectedUpdates } from '../trial/suspected-updates.ts';
import { WATCHED_FOR_MS } from './judge-servers.ts';

/** Nova compares the power states every ten minutes, so it has shown an early death well within this time. */
const SOON_MS = HOUR_MS;

/** Some late losses a day are normal in a large cloud, above all if libvirt's log cannot show which were a `poweroff`. */
const NORMAL_SHUTDOWN_SHARE = 0.02;

/** A hypervisor gets this long to answer the question whether a guest has shut itself down. */
const LOG_AWAITED_MS = 2 * HOUR_MS;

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
  {
    earlier,
    watchedCount,
    machines,
  }: {
    readonly earlier: readonly LostServer[];
    readonly watchedCount: number;
    readonly machines: WatchedMachines;
  },
): LostServer[] {
  // Losses that passed as coincidences may add up to a pattern. Blamed ones have already opened the breakers.
  const knownLosses = [
    ...found,
    ...earlier.filter(({ isBlamed, stopsOnlyUpdate }) => !isBlamed || stopsOnlyUpdate),
  ].filter((loss) => !isHostFailure(loss));
  return found.map((loss) => {
    const isBlamed = !isHostFailure(loss) && isBlamedOnWork(loss, { knownLosses, watchedCount });
    return !isBlamed && hasLostQemuOnTrial(loss, machines)
      ? { ...loss, isBlamed: true, stopsOnlyUpdate: true }
      : { ...loss, isBlamed };
  });
}

/** No owner can cause that, so it stops the update however late in the trial it comes. */
function hasLostQemuOnTrial(loss: NoticedLoss, machines: WatchedMachines): boolean {
  const { symptom, work, hypervisor, image } = loss;
  if (symptom.kind !== 'stopped' || !symptom.isQemuLost || work === 'stayed') return false;
  const [boot, at] = [machines[hypervisor]?.boot, timeOfLoss(loss)];
  return chooseSuspected({ boot: isWatched(boot, at) ? boot : undefined, image }, machines, at).isOnTrial;
}

/** The names of the breakers of the updates that a recorded loss speaks against. */
export function listUpdateBreakersOf(loss: LostServer): string[] {
  return listSuspectedUpdates({ boot: hasUpdate(loss) ? loss : undefined, image: loss.image }).map(
    updateBreaker,
  );
}

/**
 * Whether the verdict on these losses can wait until libvirt's log can be read. That holds only for a single stop that
 * would open no breaker anyway.
 */
export function mayAwaitLog([loss, ...others]: readonly LostServer[]): boolean {
  if (loss === undefined || others.length > 0 || loss.isBlamed) return false;
  const { symptom, noticedAt } = loss;
  if (symptom.kind !== 'stopped' || !symptom.isHostSilent) return false;
  return symptom.at !== undefined && noticedAt - symptom.at < LOG_AWAITED_MS;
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
  return lossesThatDay.length > countNormalLosses(watchedCount);
}

/** How many late losses within a day chance can explain. */
export function countNormalLosses(watchedCount: number): number {
  return Math.max(1, Math.floor(NORMAL_SHUTDOWN_SHARE * watchedCount));
}

/**
 * Whether a run that was under way when the loss was noticed may move no further server. A fresh loss stops it even if
 * that may be a coincidence, because it may also be the first of many.
 */
export function stopsMigrations(loss: LostServer, breaker: Breaker | undefined, now: EpochMs): boolean {
  if (isHostFailure(loss) || loss.isTolerated) return false;
  const isAcknowledged = breaker?.state === 'closed' && breaker.since >= loss.noticedAt;
  return !isAcknowledged && (loss.isBlamed || now - timeOfLoss(loss) < SOON_MS);
}
