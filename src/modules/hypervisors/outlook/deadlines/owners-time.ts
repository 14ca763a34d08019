/**
 * How long a machine may wait for owners who have been asked. "At risk" means that an operator should act now, so it
 * begins when their time is over, or earlier if an operator could no longer meet the deadline after that.
 */

import { DAY_MS, HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { HypervisorObstacle } from '../../obstacles/obstacle-types.ts';
import { NEVER, nextStart, type Timetable } from '../../options/timetable.ts';

/** An operator hears of a risk on the next morning, and acts during that day. */
const OPERATORS_TIME_MS = DAY_MS;
/** A run may reach the machine at the very end of its night. */
const NIGHT_MS = 8 * HOUR_MS;

export interface OwnersTimeFacts {
  readonly obstacles: readonly Pick<HypervisorObstacle, 'who' | 'ownerHasUntil'>[];
  readonly dueAt: EpochMs;
  readonly timetable: Timetable;
  /** What may lie between the first run without the obstacle and the reboot: a notice period, and the trial of a ring. */
  readonly leadMs: number;
  readonly now: EpochMs;
}

/** Undefined unless only owners who have been asked are in the way. The time may have passed. */
export function findEndOfOwnersTime(facts: OwnersTimeFacts): EpochMs | undefined {
  const dates = facts.obstacles
    .filter(({ who }) => who !== 'nobody')
    .map(({ ownerHasUntil }) => ownerHasUntil);
  if (dates.length === 0 || !dates.every((date) => date !== undefined)) return undefined;
  let end = Math.min(...dates, facts.dueAt);
  while (end > facts.now && !canStillMeetDeadline(end + OPERATORS_TIME_MS, facts)) end -= DAY_MS;
  return end;
}

function canStillMeetDeadline(removedAt: EpochMs, { timetable, leadMs, dueAt }: OwnersTimeFacts): boolean {
  const firstRun = nextStart(timetable, removedAt);
  return firstRun !== NEVER && nextStart(timetable, firstRun + leadMs) + NIGHT_MS <= dueAt;
}
