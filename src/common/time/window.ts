/**
 * Maintenance windows: whether a window is open, until when work may start, and when it must be finished.
 *
 * A window belongs to the day on which it opens: Mon–Thu 22:00–05:00 covers Friday 02:00, because it opened
 * on Thursday. `days` and `except` refer to that day only. If a clock change skips the entire time in which
 * work may start, work may start for the same duration right after the gap.
 */

import { formatEstimate, formatInstant } from '../format.ts';
import { DAY_MS, MINUTE_MS } from './duration.ts';
import type { EpochMs } from './instant.ts';
import { instantOf, type WallClock, wallClockAt } from './local-time.ts';

export const WEEKDAYS = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'] as const;
type Weekday = (typeof WEEKDAYS)[number];

/** Days from the first to the last, both included, as `2026-12-24`. */
export interface DayRange {
  readonly from: string;
  readonly to: string;
}

/** Times of day such as `22:00`. Those that are not later than `open` belong to the next day. */
export interface Window {
  readonly open: string;
  /** From this time on nothing new is started. */
  readonly startBy: string;
  /** By this time everything is finished. */
  readonly backBy: string;
  readonly days: readonly Weekday[];
  readonly except: readonly DayRange[];
}

/** A window of the configuration, with its time zone. */
export interface SiteWindow {
  readonly name: string;
  readonly times: Window;
  readonly zone: string;
}

interface Opening {
  /** The day on which it opens, `2026-11-24`. */
  readonly day: string;
  readonly opensAt: Date;
  readonly startBy: Date;
  readonly backBy: Date;
}

export interface WindowState {
  /** The current opening: `now` is between `opensAt` and just before `backBy`. */
  readonly current?: Opening;
  /** Whether work may start now: the window is open and `startBy` has not passed. */
  readonly mayStart: boolean;
  /** The next opening after `now`; absent if there is none within two years. */
  readonly next?: Opening;
}

const SEARCHED_DAYS = 2 * 366;
/** All openings have the same length, except in nights with a clock change. */
const TRIED_OPENINGS = 4;

export function windowAt(window: Window, zone: string, now: Date | EpochMs): WindowState {
  const today = Math.floor(wallClockAt(now.valueOf(), zone) / DAY_MS) * DAY_MS;
  let current: Opening | undefined;
  // Starts with yesterday, whose window may extend into today.
  for (let day = today - DAY_MS; day <= today + SEARCHED_DAYS * DAY_MS; day += DAY_MS) {
    if (!opensOn(window, day)) continue;
    const opening = openingOf(window, zone, day);
    if (opening.opensAt > now) return stateOf(now, current, opening);
    if (now < opening.backBy) current = opening;
  }
  return stateOf(now, current, undefined);
}

/**
 * Why work that takes `needMs` may not begin now; undefined if it may. It must begin before `startBy` and
 * finish by `backBy`.
 */
export function whyNotNow(window: SiteWindow, now: Date | EpochMs, needMs: number): string | undefined {
  const { name, times, zone } = window;
  const { current, mayStart } = windowAt(times, zone, now);
  if (current !== undefined && !mayStart)
    return `no new work may start after ${timeOf(wallClockAt(current.startBy.getTime(), zone))} (window ${name})`;
  return whyNotBack(window, now, needMs);
}

/** Why work that has begun, and takes `needMs` more, would not finish by `backBy`; undefined if it would. */
export function whyNotBack(
  { name, times, zone }: SiteWindow,
  now: Date | EpochMs,
  needMs: number,
): string | undefined {
  const { current, next } = windowAt(times, zone, now);
  if (current === undefined)
    return `outside the window ${name}${next ? `, which opens ${formatInstant(next.opensAt, zone)}` : ''}`;
  if (now.valueOf() + needMs <= current.backBy.getTime()) return undefined;
  return `it takes ${formatEstimate(needMs)} and would not be finished by ${times.backBy} (window ${name})`;
}

/**
 * The earliest time after `from` at which work that takes `needMs` may begin; undefined if no opening is long
 * enough.
 */
export function firstStart({ times, zone }: SiteWindow, from: Date, needMs: number): Date | undefined {
  let at = from;
  for (let opening = 0; opening < TRIED_OPENINGS; opening += 1) {
    const { current, mayStart, next } = windowAt(times, zone, at);
    if (current !== undefined && mayStart && at.getTime() + needMs <= current.backBy.getTime()) return at;
    if (next === undefined) return undefined;
    at = next.opensAt;
  }
  return undefined;
}

/**
 * The first of the sorted `starts` in each opening at which work may begin. It looks at the window only once per
 * opening, because a frequent schedule has enough starts to block the daemon for longer than its lease.
 */
export function firstOfEachOpening(
  { times, zone }: SiteWindow,
  starts: readonly EpochMs[],
): { readonly start: EpochMs; readonly opening: Opening }[] {
  const firsts = [];
  let nextOpensAt = -Infinity;
  for (const start of starts) {
    if (start < nextOpensAt) continue;
    const { current, mayStart, next } = windowAt(times, zone, start);
    if (current !== undefined && mayStart) firsts.push({ start, opening: current });
    nextOpensAt = next?.opensAt.getTime() ?? Infinity;
  }
  return firsts;
}

/** Why these three times do not form a valid window; undefined if they do. Each must be a valid time of day. */
export function windowFault(window: Pick<Window, 'open' | 'startBy' | 'backBy'>): string | undefined {
  if (lasts(window.open, window.startBy) <= lasts(window.open, window.backBy)) return undefined;
  return `startBy (${window.startBy}) is not between open (${window.open}) and backBy (${window.backBy})`;
}

function stateOf(now: Date | EpochMs, current: Opening | undefined, next: Opening | undefined): WindowState {
  return {
    ...(current && { current }),
    mayStart: current !== undefined && now < current.startBy,
    ...(next && { next }),
  };
}

function opensOn(window: Window, day: WallClock): boolean {
  return (
    window.days.includes(WEEKDAYS[new Date(day).getUTCDay()]!) &&
    !window.except.some(({ from, to }) => from <= dateOf(day) && dateOf(day) <= to)
  );
}

function openingOf(window: Window, zone: string, day: WallClock): Opening {
  const open = day + minutesOf(window.open) * MINUTE_MS;
  const startsMs = lasts(window.open, window.startBy) * MINUTE_MS;
  const [opensAt, startBy, backBy] = [
    instantOf(open, zone),
    instantOf(open + startsMs, zone),
    instantOf(open + lasts(window.open, window.backBy) * MINUTE_MS, zone),
  ];
  const isSkipped = startBy === opensAt;
  return {
    day: dateOf(day),
    opensAt: new Date(opensAt),
    startBy: new Date(isSkipped ? Math.min(opensAt + startsMs, backBy) : startBy),
    backBy: new Date(backBy),
  };
}

/** Minutes from `open` to the next time the clock shows `end`: 1 to 1440. */
function lasts(open: string, end: string): number {
  const minutes = minutesOf(end) - minutesOf(open);
  return minutes > 0 ? minutes : minutes + 24 * 60;
}

export function minutesOf(time: string): number {
  return Number(time.slice(0, 2)) * 60 + Number(time.slice(3));
}

function dateOf(day: WallClock): string {
  return new Date(day).toISOString().slice(0, 10);
}

/** `04:00` */
function timeOf(wall: WallClock): string {
  return new Date(wall).toISOString().slice(11, 16);
}
