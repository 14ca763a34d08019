/** How long a hypervisor is out of service in a projected run of a campaign, and whether that fits into the window. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { ParallelLimits } from '../../drain/parallel-limits.ts';
import type { ParallelEmpty } from '../../options/reboot-options.ts';
import type { AveragePace } from '../../planner/prediction.ts';
import type { PlannedReboot } from '../../planner/reboot-plan.ts';
import type { RebootDurations } from '../../tables/reboots.ts';
import type { PossibleDrains } from './possible-drains.ts';
import type { ProjectedLoad } from './projected-load.ts';

export interface RunConditions {
  /** The options of the same names. */
  readonly parallel: ParallelLimits;
  readonly parallelEmpty: ParallelEmpty;
  /** How fast drains and boots have been. */
  readonly pace: AveragePace;
  /** Time of a hypervisor's run besides its drain and boot. */
  readonly overheadSeconds: number;
  /** How many parallel drains the cloud itself allows. */
  readonly possibleDrains: PossibleDrains;
}

/** The start of a run and the limits of its maintenance window. */
export interface RunTimes {
  readonly start: EpochMs;
  /** Until this time, a hypervisor may start even if it is not expected to be back by `backBy`. */
  readonly ignoresEstimateUntil: EpochMs;
  readonly startBy: EpochMs;
  readonly backBy: EpochMs;
}

export interface ProjectedRun extends RunConditions, RunTimes {
  readonly load: ProjectedLoad;
  /** Hypervisors that need a reboot when the run starts. */
  readonly notRebooted: ReadonlySet<string>;
  /** The time that the campaign would allow for a hypervisor, by what it has learnt so far. */
  readonly predictSeconds: (planned: PlannedReboot) => number;
}

/** The time for which one hypervisor is out of service. */
export interface ProjectedDowntime {
  readonly planned: PlannedReboot;
  readonly took: RebootDurations;
  readonly drainedAt: EpochMs;
  readonly end: EpochMs;
}

export function fitsWindow(
  predictedSeconds: number,
  at: EpochMs,
  { ignoresEstimateUntil, startBy, backBy }: RunTimes,
): boolean {
  const isBackInTime = at + predictedSeconds * 1000 <= backBy;
  return at < startBy && (isBackInTime || at < ignoresEstimateUntil);
}

export function projectDowntime(
  planned: PlannedReboot,
  start: EpochMs,
  { pace, overheadSeconds, load }: ProjectedRun,
): ProjectedDowntime {
  const { bootSeconds, drainFactor: slowdown, settleSeconds: fixedSeconds } = pace;
  const plannedSeconds = load.withCurrentEstimate(planned).drainSeconds;
  const drainSeconds = plannedSeconds === 0 ? 0 : fixedSeconds + plannedSeconds * slowdown;
  const drainedAt = start + Math.round(drainSeconds * 1000);
  const end =
    drainedAt + Math.round(((planned.reinstallSeconds ?? 0) + bootSeconds + overheadSeconds) * 1000);
  return { planned, took: { plannedSeconds, drainSeconds, bootSeconds }, drainedAt, end };
}
