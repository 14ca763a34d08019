/** The nights for which a restart can be announced. */

import { DAY_MS, HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { firstOfEachOpening, type SiteWindow, windowAt } from '../../../../common/time/window.ts';
import { LONG_AGO, SAME_RUN_MS } from '../../options/timetable.ts';

export interface RestartNight {
  /** When the campaign starts. */
  readonly start: EpochMs;
  /** No new work starts after this time. */
  readonly startBy: EpochMs;
  readonly end: EpochMs;
}

export const NIGHTS_AHEAD = 100;
/** A notice also covers so many further nights, so that one failure or a slow night does not cost a new notice period. */
export const RESERVE_NIGHTS = 2;

/** `scheduled`: the coming starts of the campaign. Without any, somebody is expected to start it once a day. */
export function comingNights(
  scheduled: readonly EpochMs[],
  window: SiteWindow | undefined,
  now: EpochMs,
): RestartNight[] {
  const daily = Array.from({ length: NIGHTS_AHEAD }, (_, day) => now + day * DAY_MS);
  const starts = scheduled.length > 0 ? scheduled : daily.map((at) => nextOpening(window, at));
  if (window === undefined) return nightsWithoutWindow(starts);
  return firstOfEachOpening(window, starts).map(({ start, opening }) => ({
    start,
    startBy: opening.startBy.getTime(),
    end: opening.backBy.getTime(),
  }));
}

/** Starts that count as the same run are one night, so that a frequent schedule does not slow down the plan. */
function nightsWithoutWindow(starts: readonly EpochMs[]): RestartNight[] {
  const nights: RestartNight[] = [];
  for (const start of starts) {
    if (start < (nights.at(-1)?.startBy ?? start)) continue;
    nights.push({ start, startBy: start + SAME_RUN_MS, end: start + DAY_MS });
  }
  return nights;
}

function nextOpening(window: SiteWindow | undefined, at: EpochMs): EpochMs {
  if (window === undefined) return at;
  const { mayStart, current, next } = windowAt(window.times, window.zone, at);
  return (mayStart ? current : next)?.opensAt.getTime() ?? at;
}

/** The period to announce for a restart that must not come before `earliest`. */
export function periodFrom(
  nights: readonly RestartNight[],
  earliest: EpochMs,
): { from: EpochMs; until: EpochMs } {
  const covered = nights.filter(({ startBy }) => earliest < startBy).slice(0, 1 + RESERVE_NIGHTS);
  const from = Math.max(earliest, covered[0]?.start ?? earliest);
  return { from, until: covered.at(-1)?.end ?? from + DAY_MS };
}

/** The start of the last night that ends by the due date, or `LONG_AGO` if there is none. */
export function lastNightBefore(nights: readonly RestartNight[], dueAt = Infinity): EpochMs {
  return nights.findLast(({ end }) => end <= dueAt)?.start ?? LONG_AGO;
}

/** The last night in which a notice that expires at `until` meets the due date, if a new notice would come too late. */
export function lastChanceOfNotice(
  nights: readonly RestartNight[],
  {
    until,
    dueAt,
    noticeHours,
  }: { readonly until: EpochMs; readonly dueAt: EpochMs; readonly noticeHours: number },
): EpochMs | undefined {
  const night = lastNightBefore(nights, Math.min(until, dueAt));
  if (night === LONG_AGO) return undefined;
  const endOfNewNotice = nights[0]!.start + noticeHours * HOUR_MS;
  return lastNightBefore(nights, dueAt) < endOfNewNotice ? night : undefined;
}
