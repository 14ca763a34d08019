/** Times of patch notices: when mail may be sent, and when reminders and escalations of a finding are due. */

import { formatInstant } from '../../../common/format.ts';
import { memoize } from '../../../common/memoize.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../common/time/duration.ts';
import { instantOf, localDay, midnightBefore, wallClockAt } from '../../../common/time/local-time.ts';
import {
  endOfWork,
  isWorkingDay,
  parseGrace,
  parseOffset,
  parseRemind,
  type WorkingTime,
} from '../../../common/time/working-time.ts';
import type { EvaluatedFinding } from '../findings/finding-history.ts';
import { toIsoSeconds } from '../findings/finding-lifecycle.ts';
import { type Policy, workingTimeOf } from '../policy/policy.ts';
import { graceHours } from '../policy/rule-schema.ts';
import type { NoticeTimes } from './notice-log.ts';

type DueFinding = Pick<EvaluatedFinding, 'due' | 'rule' | 'extendedTo'>;

/** Times for one run. Numbers are milliseconds since 1970, strings ISO 8601 in UTC. */
export interface NoticeClock {
  readonly now: Date;
  /** `now` to the second, as stored in rows. */
  readonly at: string;
  /** `20261127`: the current day in the policy's time zone. Nobody gets two notices of one kind in a day. */
  readonly period: string;
  readonly zone: string;
  /** The next midnight in that zone. */
  readonly endOfDay: number;
  /**
   * The times to store for a finding that is notified now. `first` is the time of its first notice, and `since` that of
   * the notice that warned of the present deadline. Both default to now.
   */
  readonly notifiedNow: (first?: string, since?: string) => NoticeTimes;
  /**
   * The deadline for an owner who was warned at that time. It is the due date if that leaves half of the time that the
   * rule allows. Otherwise it is no earlier than the end of the next working day.
   */
  readonly askedBy: (finding: DueFinding, notifiedAt: string) => string;
  /** The deadline that leaves half of the rule's time after that warning. Undefined if the due date does. */
  readonly extension: (finding: DueFinding, notifiedAt: string) => string | undefined;
  /** The number of digests from now until that time. */
  readonly digestsUntil: (end: number) => number;
  /**
   * When an escalation step takes effect. Its `at` is `first` for the time of the warning, a negative offset from the
   * due date, or a positive offset from the owner's deadline (`askedBy`).
   */
  readonly stepAt: (at: string, finding: DueFinding, notifiedAt: string) => number;
  /** As `stepAt`, for others than the owner. If she was warned too late for the due date, a step before it waits for her deadline. */
  readonly escalatesAt: NoticeClock['stepAt'];
  /** When the next reminder is due; undefined for never. */
  readonly remindAt: (remind: string, notifiedAt: string) => number | undefined;
  /** Why nothing is sent at this hour, and until when. Undefined if mail may be sent. */
  readonly closed: (urgency: 'critical' | 'usual') => SendingPause | undefined;
}

interface SendingPause {
  readonly hold: 'digest' | 'quiet hours';
  readonly why: string;
  readonly until: Date;
}

/** If the policy leaves no day for digests in this period, they are sent on any day. */
const SEARCHED_DAYS = 366;
const NEXT_WORKING_DAY = { count: 1, working: true };

export function noticeClock(policy: Policy, siteZone: string, now: Date): NoticeClock {
  const time = workingTimeOf(policy, siteZone);
  const { zone } = time;
  const nextWorkingDay = memoize((notifiedAt: string) =>
    toIsoSeconds(endOfWork(new Date(notifiedAt), NEXT_WORKING_DAY, time)),
  );
  const fairDeadline = memoize((grace: string | undefined) =>
    memoizePairs((due, notifiedAt) => {
      return leavesHalf(grace, due, notifiedAt) || due > nextWorkingDay(notifiedAt)
        ? due
        : nextWorkingDay(notifiedAt);
    }),
  );
  const askedBy: NoticeClock['askedBy'] = ({ due, extendedTo = due, rule }, notifiedAt) =>
    fairDeadline(rule?.grace)(extendedTo, notifiedAt);
  const afterHalf = memoizePairs((grace, notifiedAt) => {
    const half = { count: Math.ceil(graceMs(grace) / 2 / DAY_MS), working: grace.endsWith('wd') };
    return toIsoSeconds(endOfWork(new Date(notifiedAt), half, time));
  });
  const at = toIsoSeconds(now);
  const sharedTimes = memoizePairs(
    (first, since): NoticeTimes => ({ first, at, ...(since !== first && { again: since }) }),
  );
  const momentOf = memoizePairs((offset, from) =>
    offset === 'first' ? Date.parse(from) : offsetFrom(from, offset, time),
  );
  const stepAt: NoticeClock['stepAt'] = (at, finding, notifiedAt) => {
    if (at === 'first') return momentOf(at, notifiedAt);
    return momentOf(
      at,
      at.startsWith('-') ? (finding.extendedTo ?? finding.due) : askedBy(finding, notifiedAt),
    );
  };
  return {
    now,
    at,
    notifiedNow: (first = at, since = first) => sharedTimes(first, since),
    period: localDay(now.getTime(), zone).replaceAll('-', ''),
    zone,
    endOfDay: instantOf(midnightBefore(wallClockAt(now.getTime(), zone)) + DAY_MS, zone),
    askedBy,
    extension: ({ due, rule }, notifiedAt) =>
      rule === undefined || leavesHalf(rule.grace, due, notifiedAt)
        ? undefined
        : afterHalf(rule.grace, notifiedAt),
    digestsUntil: memoize((end: number) => {
      let count = 0;
      for (const digest of digestsFromToday(policy, time, now)) {
        if (digest.getTime() > end) break;
        if (digest > now) count += 1;
      }
      return count;
    }),
    stepAt,
    escalatesAt: (at, finding, notifiedAt) => {
      const deadline = askedBy(finding, notifiedAt);
      const isWarnedLate = deadline > (finding.extendedTo ?? finding.due);
      return isWarnedLate && at.startsWith('-') ? Date.parse(deadline) : stepAt(at, finding, notifiedAt);
    },
    remindAt: memoizePairs((remind, notifiedAt) => {
      const days = parseRemind(remind);
      return days && startOfDay(endOfWork(new Date(notifiedAt), days, time), zone);
    }),
    closed: (urgency) =>
      inQuietHours(policy, zone, { now, urgency }) ?? beforeDigest(policy, time, { now, urgency }),
  };
}

function leavesHalf(grace: string | undefined, due: string, notifiedAt: string): boolean {
  return grace !== undefined && Date.parse(due) - Date.parse(notifiedAt) >= graceMs(grace) / 2;
}

/** Working days count as whole days. */
function graceMs(grace: string): number {
  const hours = graceHours(grace);
  return hours === undefined ? parseGrace(grace)!.count * DAY_MS : hours * HOUR_MS;
}

/** A step before the due date takes effect at the start of its day, one after it at the end of work. */
function offsetFrom(due: string, offset: string, time: WorkingTime): number {
  const end = endOfWork(new Date(due), parseOffset(offset)!, time);
  if (offset.startsWith('-')) return startOfDay(end, time.zone);
  // The due date of an exemption may be after the end of work.
  return Math.max(end.getTime(), Date.parse(due));
}

type SendTime = { readonly now: Date; readonly urgency: 'critical' | 'usual' };

function inQuietHours(
  { quietHours }: Policy,
  zone: string,
  { now, urgency }: SendTime,
): SendingPause | undefined {
  if (quietHours === undefined || (quietHours.exceptCritical && urgency === 'critical')) return undefined;
  const { from, to } = quietHours;
  const wall = wallClockAt(now.getTime(), zone);
  // The local time as HH:MM. Quiet hours that end before they begin span midnight.
  const time = new Date(wall).toISOString().slice(11, 16);
  const isQuiet = from < to ? from <= time && time < to : from <= time || time < to;
  if (!isQuiet) return undefined;
  const until = new Date(atTime(midnightBefore(wall) + (time < to ? 0 : DAY_MS), to, zone));
  return { hold: 'quiet hours', why: `quiet hours last until ${formatInstant(until, zone)}`, until };
}

function beforeDigest(
  { digest }: Policy,
  time: WorkingTime,
  { now, urgency }: SendTime,
): SendingPause | undefined {
  if (urgency === 'critical' && digest.criticalImmediately) return undefined;
  const [until] = digestsFromToday({ digest }, time, now);
  if (until === undefined || until <= now) return undefined;
  return { hold: 'digest', why: `the next digest is on ${formatInstant(until, time.zone)}`, until };
}

function* digestsFromToday(
  { digest }: Pick<Policy, 'digest'>,
  time: WorkingTime,
  now: Date,
): Generator<Date> {
  const today = midnightBefore(wallClockAt(now.getTime(), time.zone));
  for (let n = 0; n <= SEARCHED_DAYS; n += 1) {
    const at = new Date(atTime(today + n * DAY_MS, digest.at, time.zone));
    if (isWorkingDay(at, { ...time, days: digest.days })) yield at;
  }
}

/** Caches results: many findings share few dates. */
function memoizePairs<T>(answer: (first: string, second: string) => T): (first: string, second: string) => T {
  const known = memoize((first: string) => memoize((second: string) => answer(first, second)));
  return (first, second) => known(first)(second);
}

function startOfDay(instant: Date, zone: string): number {
  return instantOf(midnightBefore(wallClockAt(instant.getTime(), zone)), zone);
}

function atTime(day: number, time: string, zone: string): number {
  return instantOf(day + (Number(time.slice(0, 2)) * 60 + Number(time.slice(3))) * MINUTE_MS, zone);
}
