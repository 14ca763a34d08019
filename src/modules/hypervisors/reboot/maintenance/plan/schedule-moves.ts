/** Dates the steps of an outage, and gives each of its moves a night. */

import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import { type SiteWindow, windowAt } from '../../../../../common/time/window.ts';
import { sum } from '../../../../../common/totals.ts';
import { NEVER, type OutagePlan, type OutageRequest, type OutageTimes } from '../../../names/outage-plan.ts';

const STOP_LEAD_MS = 30 * MINUTE_MS;
/** A conditional notice needs time to be delivered. */
export const LAST_CALL_LEAD_MS = 2 * HOUR_MS;
/** The nights are chosen for this multiple of the estimate, which leaves time for slow and repeated migrations. */
const RESERVE = 2;
const LOOK_AHEAD_MS = 30 * DAY_MS;

interface Terms {
  readonly now: EpochMs;
  readonly noticeHours: number;
  /** Undefined if servers may move at any time. */
  readonly window: SiteWindow | undefined;
}

interface Night {
  readonly at: EpochMs;
  readonly startBy: EpochMs;
  readonly backBy: EpochMs;
}

export function findFixedTimes(from: EpochMs, noticeHours: number): Omit<OutageTimes, 'closeAt'> {
  const stopAt = from - STOP_LEAD_MS;
  const noticeBy = stopAt - noticeHours * HOUR_MS;
  return { stopAt, noticeBy, lastCallAt: noticeBy - LAST_CALL_LEAD_MS };
}

export interface LaneMove {
  readonly lane: number;
  readonly ms: number;
  readonly notBefore?: EpochMs;
}

/** `isAnnounced`: its owner has been told of a night, which is in `notBefore`. */
export type RestartMove = LaneMove & { readonly notBefore: EpochMs; readonly isAnnounced: boolean };

/** The moves of each lane are made one after the other. `nights` has the start of each one's night, or undefined if none has time. */
export function scheduleMoves(
  moves: readonly LaneMove[],
  { from, closedAt }: Pick<OutageRequest, 'from' | 'closedAt'>,
  { now, noticeHours, window }: Terms,
): {
  readonly times: OutageTimes & Pick<OutagePlan, 'arrivalsUntil'>;
  readonly nights: readonly (EpochMs | undefined)[];
} {
  const times = findFixedTimes(from, noticeHours);
  const starts = listLatestStarts(moves, window, now, times.lastCallAt);
  const closeAt = closedAt ?? Math.max(now, Math.min(times.lastCallAt, ...starts));
  const all = listNights(window, Math.max(now, closeAt), times.stopAt);
  const nights = assignNights(moves, all);
  const lastNightAt = window === undefined ? times.lastCallAt : (all.at(-1)?.at ?? now);
  const arrivalsUntil = nights.includes(undefined) ? now : Math.min(times.lastCallAt, lastNightAt);
  return { times: { ...times, closeAt, arrivalsUntil }, nights };
}

/** A retirement closes its hosts at once, and has no shutdown. */
export function findFinalTimes(closeAt: EpochMs): OutageTimes {
  return { closeAt, lastCallAt: NEVER, noticeBy: NEVER, stopAt: NEVER };
}

/** The moves of a retirement that disturb nobody get the first nights, and go on after its date. */
export function scheduleQuietMoves(moves: readonly LaneMove[], from: EpochMs, { now, window }: Terms) {
  return assignNights(moves, listNights(window, now, Math.max(from, now) + LOOK_AHEAD_MS));
}

/** Its restarts get the last nights that suffice, apart from one day in which operators can deal with failures. */
export function scheduleRestarts(moves: readonly RestartMove[], from: EpochMs, { now, window }: Terms) {
  const start = Math.min(...listLatestStarts(moves, window, now, from - DAY_MS));
  return assignNights(
    moves.map((move) => (move.isAnnounced ? move : { ...move, notBefore: Math.max(move.notBefore, start) })),
    listNights(window, now, from),
  );
}

function assignNights(moves: readonly LaneMove[], all: readonly Night[]): (EpochMs | undefined)[] {
  const lanes = new Set(moves.map(({ lane }) => lane));
  const open = new Map(lanes.values().map((lane) => [lane, all.map((night) => ({ ...night, busyMs: 0 }))]));
  return moves.map(({ lane, ms, notBefore = 0 }) => {
    const night = open.get(lane)!.find(({ at, busyMs, startBy, backBy }) => {
      const start = Math.max(at, notBefore) + busyMs;
      return start < startBy && start + ms <= backBy;
    });
    if (night === undefined) return undefined;
    night.busyMs += ms;
    return Math.max(night.at, notBefore);
  });
}

function listLatestStarts(
  moves: readonly LaneMove[],
  window: SiteWindow | undefined,
  now: EpochMs,
  end: EpochMs,
): EpochMs[] {
  return Array.from(Map.groupBy(moves, ({ lane }) => lane).values(), (own) =>
    findLatestStart(sum(own.map(({ ms }) => ms)), window, now, end),
  );
}

/** The latest start from which the moves should be over by `end`. */
function findLatestStart(
  durationMs: number,
  window: SiteWindow | undefined,
  now: EpochMs,
  end: EpochMs,
): EpochMs {
  let neededMs = RESERVE * durationMs;
  if (window === undefined) return end - Math.max(DAY_MS, neededMs);
  for (const { at, startBy } of listNights(window, now, end).toReversed()) {
    neededMs -= startBy - at;
    if (neededMs <= 0) return at;
  }
  return now;
}

/** The parts of the window's openings that lie between the two instants. */
function listNights(window: SiteWindow | undefined, from: EpochMs, to: EpochMs): Night[] {
  if (window === undefined) return [{ at: from, startBy: to, backBy: to }];
  const nights: Night[] = [];
  for (let at = from; at < to;) {
    const { current, mayStart, next } = windowAt(window.times, window.zone, at);
    if (current !== undefined && mayStart)
      nights.push({
        at,
        startBy: Math.min(to, current.startBy.getTime()),
        backBy: Math.min(to, current.backBy.getTime()),
      });
    at = next?.opensAt.getTime() ?? to;
  }
  return nights;
}
