/** Projects when `roll-services` will have patched the controllers: one member of each cluster first, and the others later. */

import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import {
  firstOfEachOpening,
  firstStart,
  type SiteWindow,
  whyNotBack,
} from '../../../../common/time/window.ts';
import { findFollowersTime } from '../../planner/cluster-trial.ts';
import type { ControllerForecast } from '../../tables/controllers.ts';

/** Reboots of controllers are not timed, so each is assumed to take the default of `backWithinMinutes`. */
const REBOOT_MS = 30 * MINUTE_MS;

export interface ControllerQueue {
  /** No run starts earlier. That is the present, or the end of a pause. */
  readonly from: EpochMs;
  /** The coming starts of the job's schedule. */
  readonly starts: readonly EpochMs[];
  readonly window: SiteWindow | undefined;
  readonly trialMs: number;
  /** The members of each cluster that need an update or a reboot. */
  readonly due: readonly (readonly string[])[];
  /** For each of those that are waiting, when the trial that it awaits began. */
  readonly waiting: ReadonlyMap<string, EpochMs>;
  /** Whether members that may go from this time on will find an untried change, so that only one goes in each window. */
  readonly takeTurns: (from: EpochMs) => boolean;
}

export function projectControllers(queue: ControllerQueue): Omit<ControllerForecast, 'at' | 'fingerprint'> {
  const { starts, window, due, waiting } = queue;
  const durationMs = Math.max(1, new Set(due.flat()).size) * REBOOT_MS;
  const scheduled =
    window === undefined
      ? starts[0]
      : firstOfEachOpening(window, starts).find(
          ({ start }) => whyNotBack(window, start, durationMs) === undefined,
        )?.start;

  /** The end of the work of members that follow a trial, with `turns` as the most windows that they can need. */
  function follow(trialSince: EpochMs, turns: number): EpochMs | undefined {
    const start = findFollowUp(queue, trialSince);
    if (start === undefined) return undefined;
    return turns > 1 && queue.takeTurns(start) ? follow(start + REBOOT_MS, turns - 1) : start + durationMs;
  }

  const followers = Math.max(0, ...due.map((members) => members.length - 1));
  const isOneRun = followers === 0 || queue.trialMs === 0;
  const mostWaiting = Math.max(
    0,
    ...due.map((members) => members.filter((name) => waiting.has(name)).length),
  );
  return {
    finishAt: scheduled && (isOneRun ? scheduled + durationMs : follow(scheduled + REBOOT_MS, followers)),
    followersAt: waiting.size === 0 ? undefined : follow(Math.max(...waiting.values()), mostWaiting),
  };
}

/** The daemon starts a run as soon as it may, unless the schedule has one later in the same window. */
function findFollowUp(
  { from, starts, window, trialMs }: ControllerQueue,
  trialSince: EpochMs,
): EpochMs | undefined {
  const readyAt = Math.max(from, findFollowersTime(trialSince, trialMs, window));
  if (!Number.isFinite(readyAt)) return undefined;
  if (window === undefined) return readyAt;
  const earliest = firstStart(window, new Date(readyAt), REBOOT_MS)?.getTime();
  if (earliest === undefined) return undefined;
  const next = starts.find((start) => start >= earliest);
  const openings = next === undefined ? [] : firstOfEachOpening(window, [next]);
  return openings.find(({ opening }) => opening.opensAt.getTime() <= earliest)?.start ?? earliest;
}
