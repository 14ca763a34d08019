/** Chooses the smallest change of settings with which a campaign meets its deadlines. */

import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { AdviceChoice } from '../../tables/forecasts.ts';
import type { Assumption } from '../forecast/projector.ts';
import { HORIZON_DAYS } from '../forecast/scenario.ts';
import { NO_CHANGES, type SettingSteps, type Speedup, type Speedups } from './speedup.ts';

/** A time for each hypervisor. */
type Dates = Readonly<Record<string, EpochMs>>;

/** Returns when each hypervisor would be back in service after these changes. It may leave out those after `until`. */
export type Predict = (changes: readonly Speedup[], assumption: Assumption, until?: EpochMs) => Dates;

/** Returns whether these changes reach the goal. */
type Goal = (changes: readonly Speedup[]) => boolean;

interface Lateness {
  /** How many miss their due date. */
  readonly hypervisors: number;
  /** The delay of the latest one, rounded up. Saving a few hours is not worth a change of settings. */
  readonly days: number;
}

type Choice = Omit<AdviceChoice, 'basis'>;
type Margin = NonNullable<Choice['margin']>;

interface ChosenChanges {
  readonly changes: readonly Speedup[];
  /** Whether every hypervisor that settings can help then meets its due date. */
  readonly isEnough: boolean;
  readonly choice: Choice;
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
  const fewestLate = (settings: readonly SettingSteps[]) =>
    countLate(largestSteps(settings), dueDates, predict);
  const needsWindow = fewestLate(withWindow) < fewestLate(speedups.bySetting);
  const changeable = needsWindow ? withWindow : speedups.bySetting;
  const largest = largestSteps(changeable);

  // The advice aims at the most ambitious goal that the largest changes can reach.
  const goals = defineGoals(dueDates, predict);
  const margins: Margin[] = needsWindow
    ? ['isOnTimeIfSlow']
    : ['allowsSecondNotice', 'leavesSpareDay', 'isOnTimeIfSlow'];
  const margin = margins.find((name) => goals[name](largest));
  const comesClosest: Goal = (changes) =>
    countLate(changes, dueDates, predict) <= latenessWith(largest).hypervisors &&
    !isLater(latenessWith(changes), latenessWith(largest));
  const meetsGoal = margin === undefined ? comesClosest : goals[margin];

  const smallest = shrinkChanges(changeable, meetsGoal);
  const isImprovement = isLater(latenessWith(NO_CHANGES), latenessWith(smallest));
  if (!isImprovement) return undefined;
  const steps = withWindow.map((ofSetting) => ofSetting.findIndex((step) => smallest.includes(step)) + 1);
  const choice = { steps, margin, isGentle: meetsGoal(gentler(smallest)) };
  const changes = listChanges(speedups, choice);
  return { changes, isEnough: latenessWith(changes).hypervisors === 0, choice };
}

/** Returns an earlier choice if it is still needed, and still does what it was chosen for. That spares the search. */
export function confirmAdvice(
  choice: Choice,
  speedups: Speedups,
  allDueDates: Dates,
  predict: Predict,
): ChosenChanges | undefined {
  if (measureLateness(predict(NO_CHANGES, 'usual'), allDueDates).hypervisors === 0) return undefined;

  const changes = listChanges(speedups, choice);
  const dates = predict(changes, 'usual');
  const reachesAll = Object.keys(allDueDates).every((name) => name in dates);
  const dueDates = reachesAll ? allDueDates : keepReachable(allDueDates, speedups, predict);
  const latenessWith = (tried: readonly Speedup[]) => measureLateness(predict(tried, 'usual'), dueDates);
  const lateness = latenessWith(changes);
  if (!isLater(latenessWith(NO_CHANGES), lateness)) return undefined;

  const largest = largestSteps([...speedups.bySetting, speedups.longerWindows]);
  const holds =
    choice.margin === undefined
      ? lateness.hypervisors <= latenessWith(largest).hypervisors
      : defineGoals(dueDates, predict)[choice.margin](changes);
  return holds ? { changes, isEnough: lateness.hypervisors === 0, choice } : undefined;
}

/** A setting has fewer steps when less work is left, so its largest step stands in for those that have gone. */
function listChanges({ bySetting, longerWindows }: Speedups, { steps, isGentle }: Choice): Speedup[] {
  const settings = [...bySetting, longerWindows];
  const changes = largestSteps(settings.map((ofSetting, index) => ofSetting.slice(0, steps[index] ?? 0)));
  return isGentle ? gentler(changes) : changes;
}

function gentler(changes: readonly Speedup[]): Speedup[] {
  return changes.map((change) => change.gentler ?? change);
}

/** A hypervisor that gets no date even with every change is beyond the help of settings. */
function keepReachable(dueDates: Dates, { bySetting, longerWindows }: Speedups, predict: Predict): Dates {
  const bestDates = predict(largestSteps([...bySetting, longerWindows]), 'usual');
  return Object.fromEntries(Object.entries(dueDates).filter(([name]) => name in bestDates));
}

function defineGoals(dueDates: Dates, predict: Predict): Record<Margin, Goal> {
  const isOnTime = (assumption: Assumption, spareMs: number) => (changes: readonly Speedup[]) =>
    measureLateness(predict(changes, assumption, lastOf(dueDates)), dueDates, spareMs).hypervisors === 0;
  return {
    isOnTimeIfSlow: isOnTime('slow', 0),
    leavesSpareDay: isOnTime('slow', DAY_MS),
    // Servers that are created during a notice period may need a notice of their own.
    allowsSecondNotice: isOnTime('second-notice', DAY_MS),
  };
}

/** Slow settings take months, but only the nights before the deadline have to be played to count who misses it. */
function countLate(changes: readonly Speedup[], dueDates: Dates, predict: Predict): number {
  return measureLateness(predict(changes, 'usual', lastOf(dueDates)), dueDates).hypervisors;
}

function lastOf(dates: Dates): EpochMs {
  return Math.max(...Object.values(dates));
}

export function largestSteps(settings: readonly SettingSteps[]): Speedup[] {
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

export function measureLateness(dates: Dates, dueDates: Dates, spareMs = 0): Lateness {
  const delays = Object.entries(dueDates)
    .map(([name, dueAt]) => (dates[name] ?? Infinity) + spareMs - dueAt)
    .filter((delay) => delay > 0);
  const days = Math.ceil(Math.max(0, ...delays) / DAY_MS);
  return { hypervisors: delays.length, days: Math.min(days, HORIZON_DAYS) };
}

function isLater(a: Lateness, b: Lateness): boolean {
  return a.hypervisors === b.hypervisors ? a.days > b.days : a.hypervisors > b.hypervisors;
}
