/** Applies the stored forecast to the hypervisors as they are now. */

import { type EpochMs, type Present, parseInstants } from '../../../common/time/instant.ts';
import { renderSections } from '../../../core/reports/render-text.ts';
import { type ReportSection, withoutEmptySections } from '../../../core/reports/report.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import type { ForecastRecord } from '../tables/forecasts.ts';
import { delaySection } from './deadline-advice.ts';
import type { DueMachine } from './deadline-outlook.ts';
import { isPending } from './fleet-outlook.ts';
import { summarizeForecast } from './forecast-summary.ts';
import { type ForecastChange, wouldSkipSameRuns } from './forecast-validity.ts';
import type { HypervisorStatus } from './hypervisor-status.ts';
import { needsSomebody } from './obstacles.ts';
import { groupObstructed, isObstructedSection, obstructedSections } from './obstructed.ts';
import type { ParsedForecast } from './parse-forecast.ts';
import { NEEDS_SOMEBODY, NO_FORECAST, type PatchEstimate, patchedBy } from './patch-estimate.ts';
import type { StoredFacts } from './stored-facts.ts';
import { claimedUntil, LONG_AGO, NEVER, type Timetable } from './timetable.ts';
import { checkValidity } from './validity.ts';

interface CurrentFleet extends Present {
  readonly hypervisors: readonly HypervisorStatus[];
  readonly estimates: ReadonlyMap<string, PatchEstimate>;
  readonly dueMachines: readonly DueMachine[];
  /** Why the stored forecast no longer holds. */
  readonly change: ForecastChange | undefined;
}

interface EstimateFacts {
  readonly campaignTimetable: Timetable;
  readonly observed: ReadonlyMap<string, StoredFacts>;
  readonly now: EpochMs;
}

const WHY_OUTDATED: Readonly<Record<ForecastChange | 'fleet', string>> = {
  settings: 'The configuration has changed since this forecast was made.',
  fleet: 'The fleet has changed since this forecast was made.',
  pause: 'The schedule has been paused or resumed since this forecast was made.',
  'missed-run': 'A scheduled campaign was skipped or has failed since this forecast was made.',
  stopped: 'No date can be given until campaigns continue.',
};

/**
 * Returns the estimate of each hypervisor that still needs a reboot or could not be checked, by name. `forecast` is
 * undefined if there is none that still holds for the campaign as a whole.
 */
export function estimatePatchDates(
  hypervisors: readonly HypervisorStatus[],
  forecast: ParsedForecast | undefined,
  facts: EstimateFacts,
): Map<string, PatchEstimate> {
  const estimatePatchDate = (status: HypervisorStatus): PatchEstimate => {
    const { name, unpatchedSince, obstacles } = parseInstants(status, { unpatchedSince: true });
    if (forecast === undefined || obstacles.some(({ code }) => code === 'new-reply')) return NO_FORECAST;
    if (checkValidity(forecast, { unpatchedSince }) === 'predates-need') return NO_FORECAST;
    if (hasNewClaim(status, forecast, facts)) return NO_FORECAST;
    return notBeforeRestarts(findDate(forecast, name, facts.now), status, forecast);
  };
  const estimates = new Map<string, PatchEstimate>();
  for (const hypervisor of hypervisors) {
    if (needsSomebody(hypervisor)) estimates.set(hypervisor.name, NEEDS_SOMEBODY);
    else if (isPending(hypervisor)) estimates.set(hypervisor.name, estimatePatchDate(hypervisor));
  }
  return estimates;
}

/** Whether a hypervisor that awaits a campaign has been claimed or released in a way that the forecast does not know. */
export function hasNewClaim(
  hypervisor: HypervisorStatus,
  forecast: ParsedForecast | undefined,
  { campaignTimetable, observed, now }: EstimateFacts,
): boolean {
  if (forecast === undefined || !isPending(hypervisor)) return false;
  const { name } = hypervisor;
  const assumedClaim = forecast.claimedUntil?.[name] ?? LONG_AGO;
  return !wouldSkipSameRuns(campaignTimetable, now, assumedClaim, claimedUntil(observed.get(name) ?? {}));
}

/** Campaigns may take another order, so a hypervisor whose own date has passed is expected by the end. */
function findDate({ dates, finishAt }: ParsedForecast, name: string, now: EpochMs): PatchEstimate {
  if (!Object.hasOwn(dates, name) || finishAt === null) return NO_FORECAST;
  const comingDate = [dates[name]!, finishAt].find((date) => date > now);
  return comingDate === undefined ? NO_FORECAST : patchedBy(comingDate);
}

/** A notice that the relay has accepted late puts off the restarts on which the forecast has counted. */
function notBeforeRestarts(
  estimate: PatchEstimate,
  { name, obstacles }: HypervisorStatus,
  forecast: ParsedForecast,
): PatchEstimate {
  const from = obstacles.find(({ restarts }) => restarts !== undefined)?.restarts?.from;
  if (estimate.kind !== 'dated' || from === undefined || !forecast.restarts?.[name]?.length) return estimate;
  return Date.parse(from) > estimate.at ? patchedBy(Date.parse(from)) : estimate;
}

/** Keeps the stored dates and advice, and computes the counts, the headline and the obstacles anew. */
export function applyForecastToFleet(stored: ParsedForecast, fleet: CurrentFleet): ForecastRecord {
  const { estimates, dueMachines } = fleet;
  const { at, latestFinishAt: finishIfSlow } = stored;
  const summary = summarizeForecast({ at, estimates, dueMachines, finishIfSlow }, fleet);
  // The outcome of the last deadline stays until there is work again.
  const isFinished = stored.remaining === 0 && estimates.size === 0 && dueMachines.length === 0;
  const { deadline, onTime } = isFinished ? stored : summary;
  const needingSomebody = groupObstructed(fleet.hypervisors).filter(needsSomebody);
  const sections = withoutEmptySections([
    delaySection(dueMachines, fleet.now),
    ...obstructedSections(needingSomebody, fleet.now),
    ...listAdvice(stored, fleet),
  ]);
  const outOfReach = stored.outOfReach?.filter(({ names }) =>
    names.some((name) => estimates.get(name)?.kind === 'needs-somebody'),
  );
  return {
    ...summary,
    run: stored.run,
    deadline,
    onTime,
    outOfReach,
    sections,
    lines: renderSections(sections, fleet),
  };
}

/** Returns the stored advice, or a hint to renew it if it no longer holds or a hypervisor has no date. */
function listAdvice(stored: ParsedForecast, { change, estimates }: CurrentFleet): readonly ReportSection[] {
  if (estimates.size === 0) return [];
  const coversAll = estimates.values().every(({ kind }) => kind !== 'no-forecast');
  const isAdvice = (section: ReportSection): boolean =>
    !isObstructedSection(section) && section.key !== 'out-of-reach';
  if (change === undefined && coversAll) return stored.sections?.filter(isAdvice) ?? [];
  // A forecast that was made during a pause without an end has no dates, and a new one would have none either.
  const isStopped = change === 'stopped' || (change === undefined && stored.pausedUntil === NEVER);
  const renew = { label: 'To renew it with a dry run', command: `nightshift run ${CAMPAIGN_JOB}` };
  const item = isStopped
    ? { text: WHY_OUTDATED.stopped }
    : { text: WHY_OUTDATED[change ?? 'fleet'], actions: [renew] };
  return [{ key: 'outdated', items: [item] }];
}
