/**
 * Computes when a job is due. Cron expressions apply in the job's own time zone. On days when the clocks
 * change they behave as in cron(8): a time that is skipped is due once, right after the gap, and one that
 * occurs twice is due only the first time. Expressions whose minutes or hours begin with `*` follow the wall
 * clock.
 */

import { type CronTimes, parseCron } from '../../common/time/cron.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../common/time/duration.ts';
import {
  instantsOf,
  midnightBefore,
  type Offsets,
  offsetsIn,
  type WallClock,
  wallClockAt,
} from '../../common/time/local-time.ts';
import { type SiteWindow, windowAt } from '../../common/time/window.ts';

export interface Schedule {
  /** Five fields, or a name such as `@daily`. */
  readonly cron: string;
  /** IANA name of the time zone in which the fields apply. */
  readonly zone: string;
  /** If a run of the job is still open: skip this instant, or queue its run until that one has ended. */
  readonly overlap: 'skip' | 'queue';
  /** After an outage: run nothing that is late, the last missed instant, or that one only while its window is open. */
  readonly catchUp: 'none' | 'last' | 'window';
  /** The maintenance window of the job. */
  readonly window?: SiteWindow | undefined;
}

/** The longest gap between two 29 Februaries that are Sundays, across a century without a leap day. */
const FARTHEST_MS = 41 * 366 * DAY_MS;

/** Every instant in (after, upTo], oldest first. If there are more than `most`, the newest of them. */
export function dueInstants(
  schedule: Pick<Schedule, 'cron' | 'zone'>,
  { after, upTo, most = 1000 }: { after: Date; upTo: Date; most?: number },
): Date[] {
  const due: Date[] = [];
  for (const instant of instantsIn(schedule, after, upTo)) {
    due.push(instant);
    if (due.length > most) due.shift();
  }
  return due;
}

/** The next instants after `from`, oldest first. */
export function nextInstants(schedule: Pick<Schedule, 'cron' | 'zone'>, from: Date, count: number): Date[] {
  return [...instantsIn(schedule, from, new Date(from.getTime() + FARTHEST_MS)).take(count)];
}

function* instantsIn(
  { cron, zone }: Pick<Schedule, 'cron' | 'zone'>,
  after: Date,
  upTo: Date,
): Generator<Date> {
  const times = parseCron(cron);
  let last = after.getTime();
  for (let day = midnightBefore(wallClockAt(last, zone)); day < upTo.getTime() + DAY_MS; day += DAY_MS) {
    if (!isDueOn(times, day)) continue;
    const offsets = offsetsIn(zone, day - DAY_MS, day + 2 * DAY_MS);
    const found = instantsOn(times, day, offsets, last);
    // If the clocks are set back, the repeated times come before times that are later on the clock.
    const inOrder = offsets.before > offsets.after ? [...found].toSorted((a, b) => a - b) : found;
    for (const instant of inOrder) {
      if (instant > upTo.getTime()) return;
      // Two skipped times are the same instant.
      if (instant > last) yield new Date((last = instant));
    }
  }
}

function isDueOn({ days, months, weekdays, needsBoth }: CronTimes, day: WallClock): boolean {
  const date = new Date(day);
  if (!months.includes(date.getUTCMonth() + 1)) return false;
  const length = new Date(Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + 1, 0)).getUTCDate();
  const byDay = days.includes(date.getUTCDate()) || days.includes(date.getUTCDate() - length - 1);
  const byWeekday = weekdays.includes(date.getUTCDay());
  return needsBoth ? byDay && byWeekday : byDay || byWeekday;
}

/** The instants of one day, except in hours that had ended by `from`. */
function* instantsOn(
  { minutes, hours, followsClock }: CronTimes,
  day: WallClock,
  offsets: Offsets,
  from: number,
): Generator<number> {
  const latest = Math.min(offsets.before, offsets.after);
  for (const hour of hours) {
    const start = day + hour * HOUR_MS;
    if (start + HOUR_MS - latest <= from) continue;
    for (const minute of minutes) {
      const shown = instantsOf(start + minute * MINUTE_MS, offsets);
      if (followsClock) yield* shown;
      else yield shown[0] ?? offsets.changesAt;
    }
  }
}

/** A due instant and what happens to it. */
export interface Due {
  readonly instant: Date;
  /** Why it is not run; absent if it is. */
  readonly missed?: string;
}

/** An instant counts as late if no daemon checked the schedule for this long. */
export const LATE_MS = 60_000;

interface Tick {
  readonly after: Date;
  readonly now: Date;
  /** Since when the schedule has had its present window, arming and `catchUp`. */
  readonly ruleSince?: Date | undefined;
}

/** Decides which of the instants in (after, now] are run, and why the others are not. */
export function planTick(schedule: Schedule, tick: Tick): Due[] {
  const { after, now } = tick;
  const due = dueInstants(schedule, { after, upTo: now });
  const last = due.at(-1);
  const catchesUp = last !== undefined && mayStartLate(schedule, last, tick);
  return due.map((instant) => {
    const late = now.getTime() - instant.getTime() > LATE_MS;
    if (!late || (instant === last && catchesUp)) return { instant };
    const why = 'no daemon was able to start it when it was due';
    return { instant, missed: catchesUp ? `${why}; only the most recent missed run is started` : why };
  });
}

/**
 * Under the rule `window`, a late run may do only what it could have done on time: it was due in the present opening
 * of the window, and under the present settings.
 */
function mayStartLate({ catchUp, window }: Schedule, instant: Date, { now, ruleSince = now }: Tick): boolean {
  if (catchUp !== 'window') return catchUp === 'last';
  if (window === undefined || instant < ruleSince) return false;
  const { current, mayStart } = windowAt(window.times, window.zone, now);
  return current !== undefined && mayStart && current.opensAt <= instant;
}
