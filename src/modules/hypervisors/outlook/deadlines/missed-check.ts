/** Notices that a scheduled campaign has not checked the machines. */

import { firstStartFrom, SAME_RUN_MS } from '../../options/timetable.ts';
import type { FleetView } from '../fleet/fleet-view.ts';

/** A campaign was skipped, or has ended before its check. The cause may be over, but the next one can be days away. */
export function hasMissedScheduledCheck({
  observed,
  campaignTimetable: { schedule },
  now,
}: FleetView): boolean {
  if (observed.size === 0) return false;
  const checkedAt = Math.max(...observed.values().map(({ seen }) => seen.at));
  return firstStartFrom(schedule, checkedAt + SAME_RUN_MS) < now - SAME_RUN_MS;
}
