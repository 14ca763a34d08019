/** A forecast assumes that campaigns run and make changes. This says so beside a date, if the site has not arranged that. */

import { hasOnlyDryRuns } from '../../options/timetable.ts';
import type { FleetView } from './fleet-view.ts';

/** Returns an empty text if the date needs nobody to act. */
export function describeDateCondition({ campaignTimetable }: Pick<FleetView, 'campaignTimetable'>): string {
  const { schedule, isRunning } = campaignTimetable;
  if (schedule === undefined || isRunning) return '';
  if (schedule.cron === undefined) return 'That date assumes that a campaign is started every day.';
  if (!hasOnlyDryRuns(campaignTimetable)) return '';
  return 'That date assumes real campaigns, but the scheduled ones are only dry runs.';
}
