/** The adviser: chooses the smallest change of settings with which a campaign meets its deadlines. */

import { DAY_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { HORIZON_DAYS } from './campaign-projection.ts';
import { NO_CHANGES, type Speedup, type Speedups } from './campaign-speedups.ts';

/** A time for each hypervisor. */
type Dates = Readonly<Record<string, EpochMs>>;

/** How a campaign is assumed to go. With `second-notice`, it is slow, and its restarts must be announced twice. */
export type Assumption = 'usual' | 'fast' | 'slow' | 'second-notice';

/** Returns when each hypervisor would be back in service after these changes. */
type Predict = (changes: readonly Speedup[], assumption: Assumption) => Dates;

interface Lateness {
  readonly hypervisors: number;
  /** The delay of the latest one, rounded up. Saving a few hours is not worth a change of settings. */
  readonly days: number;
}

interface ChosenChanges {
  readonly changes: readonly Speedup[];
  /** Whether every hypervisor that settings can help then meets its due date. */
  readonly isEnough: boolean;
}

/** Returns undefined if the campaign is fast enough, or if no setting helps. */
export function chooseAdvice(
  speedups: Speedups,
  allDueDates: Dates,
  predict: Predict,
): ChosenChanges | undefined {
  if (measureLateness(predict(NO_CHANGES, 'usual'), allDueDates).hypervisors === 0) return undefined;

  const withWindow = [...speedups.settings, speedups.window];
  // A hypervisor that gets no date even with every change is beyond the help of settings, and is ignored.
  const reachable = predict(largestSteps(withWindow), 'usual');
  const dueDates = Object.fromEntries(Object.entries(allDueDates).filter(([name]) => name in reachable));
  const latenessWith = (changes: readonly Speedup[]) => measureLateness(predict(changes, 'usual'), dueDates);
  if (latenessWith(NO_CHANGES).hypervisors === 0) return undefined;

  // A longer window reaches into the working day, so it is advised only if nothing else saves a deadline.
  const needsWindow =
    latenessWith(largestSteps(withWindow)).hypervisors <
    latenessWith(largestSteps(speedups.settings)).hypervisors;
  const settings = needsWindow ? withWindow : speedups.settings;
  const leastLateness = latenessWith(largestSteps(settings));

  const comesClosest = (changes: readonly Speedup[]) =>
    compareLateness(latenessWith(changes), leastLateness) <= 0;
  const { allowsSecondNotice, leavesSpareDay, isOnTimeIfSlow } = defineGoals(dueDates, predict);
  // The advice aims at the most ambitious goal that the largest changes can reach.
  const goals = needsWindow ? [isOnTimeIfSlow] : [allowsSecondNotice, leavesSpareDay, isOnTimeIfSlow];
  const meetsGoal = goals.find((goal) => goal(largestSteps(settings))) ?? comesClosest;

  const smallest = shrinkChanges(settings, meetsGoal);
  if (compareLateness(latenessWith(smallest), latenessWith(NO_CHANGES)) >= 0) return undefined;
  const gentler = smallest.map((change) => change.gentler ?? change);
  const changes = meetsGoal(gentler) ? gentler : smallest;
  return { changes, isEnough: latenessWith(changes).hypervisors === 0 };
}

/** Each goal is a test of whether a set of changes reaches it. */
function defineGoals(dueDates: Dates, predict: Predict) {
  const isOnTime = (assumption: Assumption, spareMs: number) => (changes: readonly Speedup[]) =>
    measureLateness(predict(changes, assumption), dueDates, spareMs).hypervisors === 0;
  return {
    isOnTimeIfSlow: isOnTime('slow', 0),
    leavesSpareDay: isOnTime('slow', DAY_MS),
    // Servers that are created during a notice period may need a notice of their own.
    allowsSecondNotice: isOnTime('second-notice', DAY_MS),
  };
}

function largestSteps(settings: Speedups['settings']): Speedup[] {
  return settings.flatMap((steps) => steps.slice(-1));
}

/** Starts with every setting at its largest step, and takes each back as far as the goal allows, the riskiest first. */
function shrinkChanges(
  settings: Speedups['settings'],
  meetsGoal: (changes: readonly Speedup[]) => boolean,
): Speedup[] {
  let chosen = largestSteps(settings);
  for (const steps of settings.toReversed()) {
    const index = chosen.findIndex((change) => steps.includes(change));
    if (index < 0) continue;
    const smallestFirst = [chosen.toSpliced(index, 1), ...steps.map((step) => chosen.with(index, step))];
    chosen = smallestFirst.find((changes) => meetsGoal(changes)) ?? chosen;
  }
  return chosen;
}

function measureLateness(dates: Dates, dueDates: Dates, spareMs = 0): Lateness {
  const delays = Object.entries(dueDates)
    .map(([name, dueAt]) => (dates[name] ?? Infinity) + spareMs - dueAt)
    .filter((delay) => delay > 0);
  const days = Math.ceil(Math.max(0, ...delays) / DAY_MS);
  return { hypervisors: delays.length, days: Math.min(days, HORIZON_DAYS) };
}

function compareLateness(a: Lateness, b: Lateness): number {
  return a.hypervisors - b.hypervisors || a.days - b.days;
}
