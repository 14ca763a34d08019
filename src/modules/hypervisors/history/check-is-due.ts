/** Decides whether the deadlines need a check outside a campaign. At a healthy site, they never do. */

import { HOUR_MS } from '../../../common/time/duration.ts';
import type { FleetView } from '../state/fleet-view.ts';
import type { DeadlineReport } from '../tables/deadlines.ts';
import { hasNewRisk } from './deadline-news.ts';

/** A shorter freeze or pause usually belongs to an incident, and its command has already named the deadline. */
const SHORT_STANDSTILL_MS = 2 * HOUR_MS;

export function isCheckDue(view: FleetView, reported: ReadonlyMap<string, DeadlineReport>): boolean {
  const { campaign, rule, fixes, watched, due, now } = view;
  if (rule === undefined && fixes.length === 0 && watched.length === 0) return false;
  if (campaign.standstills.length > 0)
    return campaign.standstills.some(({ since }) => now - Date.parse(since) >= SHORT_STANDSTILL_MS);
  if (campaign.isRunning) return false;
  const lacksForecast = due.some(({ prospect, isController }) => prospect === 'undated' && !isController);
  return lacksForecast || hasNewRisk(view, reported);
}

/** Whether operators have changed something since the forecast was made, so that another check today is worthwhile. */
export function needsNewForecast({ campaign, due, isForecastOutdated }: FleetView): boolean {
  return isForecastOutdated && !campaign.isRunning && due.some(({ isController }) => !isController);
}
