/** The changes of settings that a forecast suggests when a deadline is at risk. */

import { fingerprint } from '../../../../common/fingerprint.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { AdviceChoice, AdvisedSettings } from '../../tables/forecasts.ts';
import type { Backlog } from '../forecast/campaign-backlog.ts';
import type { Projection } from '../forecast/campaign-projection.ts';
import { type ForecastInput, isPaceMeasured, type Projector } from '../forecast/projector.ts';
import { fewerRings, listSpeedups } from './campaign-speedups.ts';
import { chooseAdvice, confirmAdvice, largestSteps, measureLateness, type Predict } from './choose-advice.ts';
import { NO_CHANGES, type Speedup, type Speedups } from './speedup.ts';

export interface Suggestion {
  /** The changes in words. They have to be made together. */
  readonly changes: readonly string[];
  readonly settings: AdvisedSettings;
  /** A longer window that is needed as well, but only if migrations turn out to be as slow as assumed. */
  readonly settingsIfSlow?: AdvisedSettings;
  readonly finish: EpochMs;
  /** Whether every hypervisor then meets its due date. */
  readonly isEnough: boolean;
  /** The due dates are met without the changes, but not if a restart needs a second notice. */
  readonly isPrecaution?: boolean;
  readonly stillBlockedCount: number;
  readonly choice: AdviceChoice;
}

/** Returns undefined if the campaign is fast enough, or if no setting helps. */
export function suggestChanges(
  { backlog, pace, project }: Projector,
  input: ForecastInput,
): Suggestion | undefined {
  const { scenario, plannerInput, earlierAdvice } = input;
  const dueDates = listOpenDueDates(input, backlog);
  const countLate = (changes: readonly Speedup[]) =>
    measureLateness(project(changes, 'usual').dates, dueDates).hypervisors;
  const isPrecaution = meetsDueDates(project(NO_CHANGES, 'usual'), dueDates) && mayNeedSecondNotice(backlog);
  const usualSpeedups = listSpeedups(scenario, backlog, plannerInput);
  const speedups = isPrecaution
    ? { ...usualSpeedups, longerWindows: [] }
    : withFewerRings(usualSpeedups, input, countLate);
  const basis = fingerprintBasis(input, dueDates, pace, speedups);
  const predict: Predict = (changes, assumption, until) =>
    project(changes, isPrecaution ? 'second-notice' : assumption, until).dates;
  const confirmed =
    earlierAdvice?.basis === basis ? confirmAdvice(earlierAdvice, speedups, dueDates, predict) : undefined;
  const advice = confirmed ?? chooseAdvice(speedups, dueDates, predict);
  if (advice === undefined || (isPrecaution && !advice.isEnough)) return undefined;

  // A longer window costs working hours. If only a guessed migration speed calls for it, it is advised as a fallback.
  const longerWindow = advice.changes.find((change) => speedups.longerWindows.includes(change));
  const otherChanges = advice.changes.filter((change) => change !== longerWindow);
  const isSpeedGuessed = !isPaceMeasured(pace) && input.pace === undefined;
  const mayKeepWindow =
    longerWindow !== undefined && isSpeedGuessed && meetsDueDates(project(otherChanges, 'fast'), dueDates);
  const certainChanges = mayKeepWindow ? otherChanges : advice.changes;
  const { ends, blocked } = project(advice.changes, 'usual');
  return {
    changes: advice.changes.map(({ instruction }) => instruction),
    settings: Object.fromEntries(certainChanges.flatMap(({ settings }) => Object.entries(settings))),
    settingsIfSlow: mayKeepWindow ? longerWindow.settings : undefined,
    finish: ends.at(-1)!,
    isEnough: advice.isEnough,
    isPrecaution,
    stillBlockedCount: blocked.length,
    choice: { ...advice.choice, basis },
  };
}

/** False if the campaign is fast enough, so that `suggestChanges` has nothing to search for. */
export function mayNeedChanges({ backlog, project }: Projector, input: ForecastInput): boolean {
  const { hypervisors: late } = measureLateness(
    project(NO_CHANGES, 'usual').dates,
    listOpenDueDates(input, backlog),
  );
  return late > 0 || mayNeedSecondNotice(backlog);
}

/** Room shrinks and grows, so a round that restarts servers for lack of it often needs a second notice. */
function mayNeedSecondNotice({ queue }: Backlog): boolean {
  return queue.some(({ restartsForRoom }) => restartsForRoom);
}

/** A trial is given up only for a hypervisor that nothing else gets done in time, and never for a margin. */
function withFewerRings(
  speedups: Speedups,
  { scenario, plannerInput }: ForecastInput,
  countLate: (changes: readonly Speedup[]) => number,
): Speedups {
  const steps = scenario.keepsCalendar ? [] : fewerRings(plannerInput);
  if (steps.length === 0 || countLate(NO_CHANGES) === 0) return speedups;
  const largest = largestSteps([...speedups.bySetting, speedups.longerWindows]);
  const isNeeded = countLate(largest) > 0 && countLate([...largest, ...steps]) < countLate(largest);
  return isNeeded ? { ...speedups, bySetting: [...speedups.bySetting, steps] } : speedups;
}

/** With other settings, a later deadline or a measured pace, the earlier advice may be more than is needed. */
function fingerprintBasis(
  { scenario, plannerInput }: ForecastInput,
  dueDates: ForecastInput['dueDates'],
  pace: Projector['pace'],
  speedups: Speedups,
): string {
  const deadlines = [...new Set(Object.values(dueDates))].toSorted((a, b) => a - b);
  const { window, cron, concurrency } = scenario;
  return fingerprint(
    JSON.stringify([
      speedups.bySetting.length,
      plannerInput.rules,
      window,
      cron,
      concurrency,
      deadlines,
      isPaceMeasured(pace),
    ]),
  );
}

/** A date that has passed must not hide the advice for the dates that can still be met, so it counts only if all have. */
function listOpenDueDates(
  { dueDates, plannerInput }: ForecastInput,
  { queue, blocked }: Backlog,
): ForecastInput['dueDates'] {
  const notRebooted = new Set([...queue, ...blocked].map(({ name }) => name));
  const open = Object.entries(dueDates).filter(([name]) => notRebooted.has(name));
  const future = open.filter(([, dueAt]) => dueAt > plannerInput.exclusions.now);
  return Object.fromEntries(future.length > 0 ? future : open);
}

export function meetsDueDates({ dates }: Projection, dueDates: ForecastInput['dueDates']): boolean {
  return Object.entries(dates).every(([name, end]) => end <= (dueDates[name] ?? Infinity));
}
