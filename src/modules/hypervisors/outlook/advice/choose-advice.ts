/** Chooses the smallest change of settings with which a campaign meets its deadlines. */

import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Assumption } from '../forecast/projector.ts';
import { HORIZON_DAYS } from '../forecast/scenario.ts';
import { NO_CHANGES, type SettingSteps, type Speedup, type Speedups } from './speedup.ts';

/** A time for each hypervisor. */
type Dates = Readonly<Record<string, EpochMs>>;

/** Returns when each hypervisor would be back in service after these changes. */
type Predict = (changes: readonly Speedup[], assumption: Assumption) => Dates;

/** Returns whether these changes reach the goal. */
type Goal = (changes: readonly Speedup[]) => boolean;

interface Lateness {
  /** How many miss their due date. */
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

  const dueDates = keepReachable(allDueDates, speedups, predict);
  const latenessWith = (changes: readonly Speedup[]) => measureLateness(predict(changes, 'usual'), dueDates);
  if (latenessWith(NO_CHANGES).hypervisors === 0) return undefined;

  // A longer window reaches into the working day, so it is advised only if nothing else saves a deadline.
  const withWindow = [...speedups.bySetting, speedups.longerWindows];
  const fewestLate = (settings: readonly SettingSteps[]) => latenessWith(largestSteps(settings)).hypervisors;
  const needsWindow = fewestLate(withWindow) < fewestLate(speedups.bySetting);
  const changeable = needsWindow ? withWindow : speedups.bySetting;
  const largest = largestSteps(changeable);

  // The advice aims at the most ambitious goal that the largest changes can reach.
  const { allowsSecondNotice, leavesSpareDay, isOnTimeIfSlow } = defineGoals(dueDates, predict);
  const goals = needsWindow ? [isOnTimeIfSlow] : [allowsSecondNotice, leavesSpareDay, isOnTimeIfSlow];
  const comesClosest: Goal = (changes) => !isLater(latenessWith(changes), latenessWith(largest));
  const meetsGoal = goals.find((goal) => goal(largest)) ?? comesClosest;

  const smallest = shrinkChanges(changeable, meetsGoal);
  const isImprovement = isLater(latenessWith(NO_CHANGES), latenessWith(smallest));
  if (!isImprovement) return undefined;
  const gentler = smallest.map((change) => change.gentler ?? change);
  const changes = meetsGoal(gentler) ? gentler : smallest;
  return { changes, isEnough: latenessWith(changes).hypervisors === 0 };
}

/** A hypervisor that gets no date even with every change is beyond the help of settings. */
function keepReachable(dueDates: Dates, { bySetting, longerWindows }: Speedups, predict: Predict): Dates {
  const bestDates = predict(largestSteps([...bySetting, longerWindows]), 'usual');
  return Object.fromEntries(Object.entries(dueDates).filter(([name]) => name in bestDates));
}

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

function largestSteps(settings: readonly SettingSteps[]): Speedup[] {
  return settings.flatMap((steps) => steps.slice(-1));
}

/** Starts with every setting at its largest step, and takes each back as far as the goal allows, the riskiest first. */
function shrinkChanges(settings: readonly SettingSteps[], meetsGoal: Goal): Speedup[] {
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

function isLater(a: Lateness, b: Lateness): boolean {
  return a.hypervisors === b.hypervisors ? a.days > b.days : a.hypervisors > b.hypervisors;
}
