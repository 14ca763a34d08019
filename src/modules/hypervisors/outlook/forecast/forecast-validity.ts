/** Decides whether the stored forecast of the campaign still holds after what has happened since. */

import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { SiteSettings } from '../../options/site.ts';
import {
  findStopOfAllRuns,
  firstStartFrom,
  LONG_AGO,
  pausedUntil,
  type Timetable,
} from '../../options/timetable.ts';
import { checkValidity } from '../fleet/validity.ts';
import type { ParsedForecast } from './parse-forecast.ts';

/** The daemon needs a moment to start a run that is due. */
const START_DELAY_MS = 5 * MINUTE_MS;

/** What has changed. Every campaign renews the forecast, so `missed-run` is a run that did not start or did not finish. */
export type ForecastChange = 'settings' | 'stopped' | 'pause' | 'missed-run';

export function findForecastChange(
  forecast: ParsedForecast,
  {
    site,
    campaignTimetable,
    now,
  }: { readonly site: SiteSettings; readonly campaignTimetable: Timetable; readonly now: EpochMs },
): ForecastChange | undefined {
  if (checkValidity(forecast, { fingerprint: site.fingerprints?.forecast }) !== 'valid') return 'settings';
  if (findStopOfAllRuns(campaignTimetable) !== undefined) return 'stopped';
  const { pausedUntil: assumedPause = LONG_AGO } = forecast;
  if (!wouldSkipSameRuns(campaignTimetable, now, assumedPause, pausedUntil(campaignTimetable)))
    return 'pause';
  if (campaignTimetable.isRunning || campaignTimetable.schedule?.cron === undefined) return undefined;
  const runAfterForecast = firstStartFrom(
    campaignTimetable.schedule,
    Math.max(forecast.at + 1, assumedPause),
  );
  return runAfterForecast < now - START_DELAY_MS ? 'missed-run' : undefined;
}

/** Whether it makes no difference which of two times a pause or a claim ends at. */
export function wouldSkipSameRuns(
  { schedule, isRunning }: Timetable,
  now: EpochMs,
  assumedEnd: EpochMs,
  actualEnd: EpochMs,
): boolean {
  const [first, second] = [Math.max(now, assumedEnd), Math.max(now, actualEnd)];
  if (first === second) return true;
  return !isRunning && firstStartFrom(schedule, first) === firstStartFrom(schedule, second);
}
