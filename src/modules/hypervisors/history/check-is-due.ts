/** Decides whether the deadlines need a check outside a campaign. At a healthy site, they never do. */

import { HOUR_MS } from '../../../common/time/duration.ts';
import type { FleetView } from '../state/fleet-view.ts';
import type { DeadlineReport } from '../tables/deadlines.ts';
import { isProtected } from '../tables/fix-verdict.ts';
import { hasNewRisk } from './deadline-news.ts';

/** A shorter freeze or pause usually belongs to an incident, and its command has already named the deadline. */
const SHORT_STOP_MS = 2 * HOUR_MS;

/** `reported` has what the latest mail said about each deadline. */
export function isCheckDue(view: FleetView, reported: ReadonlyMap<string, DeadlineReport>): boolean {
  const { campaignTimetable, rule, fixes, manualDeadlines, dueMachines, now } = view;
  const hasDeadlines = rule !== undefined || fixes.length > 0 || manualDeadlines.length > 0;
  if (!hasDeadlines) return false;
  if (campaignTimetable.stoppedBy.length > 0)
    return campaignTimetable.stoppedBy.some(({ since }) => now - since >= SHORT_STOP_MS);
  if (campaignTimetable.isRunning) return false;
  const lacksForecast = dueMachines.some(
    ({ estimate, isController }) => estimate.kind === 'no-forecast' && !isController,
  );
  return lacksForecast || hasNewRisk(view, reported);
}

/** The hypervisors that lack an update, and have no deadline only because they were last seen disabled and empty. */
export function listExempt({ rule, fixes }: FleetView): string[] {
  const lacking = [
    ...(rule?.machines.filter(({ openUpdates }) => openUpdates.length > 0) ?? []),
    ...fixes.flatMap(({ hosts }) => hosts.filter(({ state }) => !isProtected(state))),
  ];
  return [...new Set(lacking.filter(({ isOutOfService }) => isOutOfService).map(({ name }) => name))];
}

/** Whether operators have changed something since the forecast was made, so that another check today is worthwhile. */
export function needsNewForecast({ campaignTimetable, dueMachines, isForecastOutdated }: FleetView): boolean {
  const isHypervisorDue = dueMachines.some(({ isController }) => !isController);
  return isForecastOutdated && !campaignTimetable.isRunning && isHypervisorDue;
}
