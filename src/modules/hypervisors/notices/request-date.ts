/** The date by which an owner is asked to remove an obstacle, such as a lock. After that date, an operator must act. */

import { DAY_MS, HOUR_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { endOfWork, OFFICE_HOURS } from '../../../common/time/working-time.ts';
import type { EntryOf } from '../names/list-entry.ts';
import { LONG_AGO } from '../options/timetable.ts';
import { lastNightBefore, type RestartNight } from './restart-dates/restart-nights.ts';

/** Without an announced restart, her date leaves room for a weekend, a notice period and a bad night. */
const RESERVE_MS = 7 * DAY_MS;
/** An operator needs this long to act in her place. */
const OPERATORS_TIME_MS = DAY_MS;

type RequestDate = Pick<EntryOf<'request'>, 'by' | 'isOverdue'>;

export interface RequestFacts {
  readonly now: EpochMs;
  readonly zone: string;
  /** The due date of the hypervisor. */
  readonly dueAt: EpochMs | undefined;
  readonly nights: readonly RestartNight[];
  /** The period for which a restart of the server has been announced. */
  readonly restart?: { readonly from: EpochMs; readonly until: EpochMs } | undefined;
  /** The notice period, if the server has to be restarted once the obstacle is gone, and otherwise 0. */
  readonly noticeHours: number;
  /** What the same request has said before. */
  readonly earlier?: RequestDate | undefined;
}

/**
 * An owner has until the day before her restart, and at least a working day if the deadline allows it. One who has let
 * her date pass gets no new one, because nothing would happen on that day either.
 */
export function chooseRequestDate(facts: RequestFacts): RequestDate {
  const { now, zone, dueAt, restart, earlier = {} } = facts;
  if (dueAt === undefined) return {};
  const latest = findLastChance(facts, dueAt) - OPERATORS_TIME_MS;
  const noSoonerThan = (at: EpochMs): EpochMs => Math.max(dueAt - RESERVE_MS, Math.min(at, latest));
  const beforeRestart = (restart?.from ?? LONG_AGO) - OPERATORS_TIME_MS;

  const hasHadDate = earlier.isOverdue === true || earlier.by !== undefined;
  if (!hasHadDate && now < dueAt) {
    const workingDay = endOfWork(new Date(now), { count: 1, working: true }, { ...OFFICE_HOURS, zone });
    return { by: Math.max(noSoonerThan(Math.max(beforeRestart, workingDay.getTime())), now + DAY_MS) };
  }
  const by = noSoonerThan(Math.max(beforeRestart, earlier.by ?? LONG_AGO));
  // A date that was chosen to give her time holds to its end. An ordinary one passes with the night of its day.
  const wasGivenTime = by === earlier.by && by > dueAt - RESERVE_MS;
  const hasTimeLeft = wasGivenTime ? by > now : by >= now + DAY_MS;
  return hasTimeLeft ? { by } : { isOverdue: true };
}

/** The start of the last campaign that can still meet the deadline if it finds the obstacle gone. */
function findLastChance({ nights, restart, noticeHours }: RequestFacts, dueAt: EpochMs): EpochMs {
  const withItsNotice =
    restart === undefined ? LONG_AGO : lastNightBefore(nights, Math.min(dueAt, restart.until));
  const lastNotice = lastNightBefore(nights, dueAt) - noticeHours * HOUR_MS;
  const withNewNotice = nights.findLast(({ start }) => start <= lastNotice)?.start ?? LONG_AGO;
  return Math.max(withItsNotice, withNewNotice);
}
