/** Brings the counts, the headline and the advice of the stored forecast up to date with the fleet. */

import type { Present } from '../../../../common/time/instant.ts';
import { renderSections } from '../../../../core/reports/render-text.ts';
import { type ReportSection, withoutEmptySections } from '../../../../core/reports/report.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import { NEVER } from '../../options/timetable.ts';
import type { ForecastRecord } from '../../tables/forecasts.ts';
import type { DueMachine } from '../deadlines/deadline-outlook.ts';
import { delaySection } from '../deadlines/describe-delays.ts';
import type { HypervisorStatus } from '../fleet/hypervisor-status.ts';
import { needsSomebody } from '../fleet/obstacles.ts';
import { groupObstructed, isObstructedSection, obstructedSections } from '../fleet/obstructed.ts';
import { summarizeForecast } from './forecast-summary.ts';
import type { ForecastChange } from './forecast-validity.ts';
import type { ParsedForecast } from './parse-forecast.ts';
import type { PatchEstimate } from './patch-estimate.ts';

interface CurrentFleet extends Present {
  readonly hypervisors: readonly HypervisorStatus[];
  readonly estimates: ReadonlyMap<string, PatchEstimate>;
  readonly dueMachines: readonly DueMachine[];
  /** Why the stored forecast no longer holds. */
  readonly change: ForecastChange | undefined;
}

const WHY_OUTDATED: Readonly<Record<ForecastChange | 'fleet', string>> = {
  settings: 'The configuration has changed since this forecast was made.',
  fleet: 'The fleet has changed since this forecast was made.',
  pause: 'The schedule has been paused or unpaused since this forecast was made.',
  'missed-run': 'A scheduled campaign was skipped or has failed since this forecast was made.',
  stopped: 'No date can be given until campaigns continue.',
};

/** Keeps the stored dates and advice, and computes the counts, the headline and the obstacles anew. */
export function applyForecastToFleet(stored: ParsedForecast, fleet: CurrentFleet): ForecastRecord {
  const { estimates, dueMachines } = fleet;
  const { at, latestFinishAt: finishIfSlow } = stored;
  const summary = summarizeForecast({ at, estimates, dueMachines, finishIfSlow }, fleet);
  // The outcome of the last deadline stays until there is work again.
  const isFinished = stored.remaining === 0 && estimates.size === 0 && dueMachines.length === 0;
  const { deadline, onTime } = isFinished ? stored : summary;
  const needingSomebody = groupObstructed(fleet.hypervisors).filter(needsSomebody);
  const advice = listAdvice(stored, fleet);
  const sections = withoutEmptySections([
    delaySection(dueMachines, fleet.now),
    ...advice.filter(({ key }) => key !== 'basis'),
    ...obstructedSections(needingSomebody, fleet.now),
    ...advice.filter(({ key }) => key === 'basis'),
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
  if (change === undefined && coversAll) return stored.sections.filter(isAdvice);
  // A forecast that was made during a pause without an end has no dates, and a new one would have none either.
  const isStopped = change === 'stopped' || (change === undefined && stored.pausedUntil === NEVER);
  const renew = { label: 'To renew it with a dry run', command: `nightshift run ${CAMPAIGN_JOB}` };
  const item = isStopped
    ? { text: WHY_OUTDATED.stopped }
    : { text: WHY_OUTDATED[change ?? 'fleet'], actions: [renew] };
  return [{ key: 'outdated', items: [item] }];
}
