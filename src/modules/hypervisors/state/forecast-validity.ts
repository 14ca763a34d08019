/** Decides whether the stored forecast of the campaign still holds after what has happened since. */

import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { StoredForecast } from '../tables/forecasts.ts';
import type { SiteSettings } from './site.ts';
import { findFullStop, firstStartFrom, pausedUntil, type Timetable } from './timetable.ts';
import { judgeValidity } from './validity.ts';

/** The daemon needs a moment to start a run that is due. */
const START_DELAY_MS = 5 * MINUTE_MS;

/** What has changed. Every campaign renews the forecast, so `missed-run` is a run that did not start or did not finish. */
export type ForecastChange = 'settings' | 'standstill' | 'pause' | 'missed-run';

export function findForecastChange(
  forecast: StoredForecast,
  {
    site,
    campaign,
    now,
  }: { readonly site: SiteSettings; readonly campaign: Timetable; readonly now: EpochMs },
): ForecastChange | undefined {
  if (judgeValidity(forecast, { fingerprint: site.fingerprints?.forecast }) !== 'valid') return 'settings';
  if (findFullStop(campaign) !== undefined) return 'standstill';
  const { pausedUntil: assumedPause = 0 } = forecast;
  if (!skipSameRuns(campaign, now, assumedPause, pausedUntil(campaign))) return 'pause';
  if (campaign.isRunning || campaign.schedule?.cron === undefined) return undefined;
  const assumedRun = firstStartFrom(campaign.schedule, Math.max(Date.parse(forecast.at) + 1, assumedPause));
  return assumedRun < now - START_DELAY_MS ? 'missed-run' : undefined;
}

/** Whether it makes no difference which of two times a pause or a claim ends at. */
export function skipSameRuns(
  { schedule, isRunning }: Timetable,
  now: EpochMs,
  a: EpochMs,
  b: EpochMs,
): boolean {
  const [first, second] = [Math.max(now, a), Math.max(now, b)];
  if (first === second) return true;
  return !isRunning && firstStartFrom(schedule, first) === firstStartFrom(schedule, second);
}
