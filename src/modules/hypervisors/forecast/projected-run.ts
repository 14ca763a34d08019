/** One projected run of a campaign: which hypervisors of its plan it reaches, and when each is back in service. */

import type { EpochMs } from '../../../common/time/instant.ts';
import { batchesOf } from '../campaign/parallel/parallel-batches.ts';
import { MAX_PROPOSALS, whyTooManyOutOfService } from '../campaign/parallel/parallel-scheduler.ts';
import type { ParallelLimits } from '../drain/parallel-limits.ts';
import type { ParallelEmpty } from '../options/reboot-options.ts';
import type { AveragePace } from '../reboot/plan/prediction.ts';
import type { PlannedReboot } from '../reboot/plan/reboot-plan.ts';
import type { RebootDurations } from '../tables/reboots.ts';
import type { PossibleDrains } from './possible-drains.ts';
import { BEST_RANK, LEFT_TO_NOVA, type ProjectedLoad } from './projected-load.ts';

export interface RunConditions {
  readonly parallel: ParallelLimits;
  readonly parallelEmpty: ParallelEmpty;
  readonly pace: AveragePace;
  /** Time of a hypervisor's run besides its drain and boot. */
  readonly otherSeconds: number;
  readonly possibleDrains: PossibleDrains;
  /** The kind of each hypervisor. Parallel drains prefer targets of the same kind. */
  readonly kinds: ReadonlyMap<string, string>;
}

/** The start of a run and the limits of its maintenance window. */
export interface RunTimes {
  readonly start: EpochMs;
  /** Until this time, a hypervisor may start even if it is not expected to be back by `backBy`. */
  readonly earlyUntil?: EpochMs;
  readonly startBy: EpochMs;
  readonly backBy: EpochMs;
}

interface ProjectedRun extends RunConditions, RunTimes {
  readonly load: ProjectedLoad;
  /** Hypervisors that need a reboot when the run starts. */
  readonly pending: ReadonlySet<string>;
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
  needSeconds: number,
  at: EpochMs,
  { earlyUntil = 0, startBy, backBy }: RunTimes,
): boolean {
  return at < startBy && (at < earlyUntil || at + needSeconds * 1000 <= backBy);
}

/** Yields the downtimes in the order of their starts, and moves their servers in `run.load`. */
export function* projectRun(
  order: readonly PlannedReboot[],
  run: ProjectedRun,
): Generator<ProjectedDowntime> {
  const parallelQueue: PlannedReboot[] = [];
  const pending = new Set(run.pending);
  let { start } = run;
  for (const batch of batchesOf(order, run.parallelEmpty)) {
    // A batch is one hypervisor, or several empty ones. With parallel drains, the single ones follow after the batches.
    if (run.parallel.hypervisors > 1 && batch.length === 1) {
      parallelQueue.push(...batch);
      continue;
    }
    if (!batch.every((planned) => fitsWindow(run.predictSeconds(planned), start, run))) return;
    const downtimes = batch.map((planned) => projectDowntime(planned, start, run));
    for (const { name } of batch) {
      pending.delete(name);
      run.load.drain(name, (to) => (pending.size === 0 || pending.has(to) ? LEFT_TO_NOVA : BEST_RANK));
    }
    start = Math.max(...downtimes.map(({ end }) => end));
    yield* downtimes;
  }
  yield* projectParallel(parallelQueue, { ...run, start, pending });
}

interface ParallelState {
  now: EpochMs;
  /** The hypervisors whose reboot has not begun. */
  readonly pending: Set<string>;
  /** The hypervisors that are out of service, each with the targets of its servers. */
  readonly outOfService: Map<string, ProjectedDowntime & { readonly targets: ReadonlySet<string> }>;
}

function* projectParallel(order: readonly PlannedReboot[], run: ProjectedRun): Generator<ProjectedDowntime> {
  const queue = new Set(order);
  const state: ParallelState = { now: run.start, pending: new Set(run.pending), outOfService: new Map() };
  for (;;) {
    const next = chooseNext(queue, state, run);
    if (next !== undefined) {
      queue.delete(next);
      yield startDrain(next, state, run);
    } else if (state.outOfService.size > 0) skipToNextEvent(state);
    else return;
  }
}

/** Applies the rules of the real scheduler in a simplified form. Returns undefined if no drain may start now. */
function chooseNext(
  queue: ReadonlySet<PlannedReboot>,
  { now, pending, outOfService }: ParallelState,
  run: ProjectedRun,
): PlannedReboot | undefined {
  const { parallel: limits, possibleDrains } = run;
  if (outOfService.size >= limits.hypervisors) return undefined;
  const migrating = [...outOfService.values()].filter(({ drainedAt }) => drainedAt > now);
  const domains = [...outOfService.values()].map(({ planned }) => planned.domains);
  const isCloudBusy =
    outOfService.size >= possibleDrains.outOfService || migrating.length >= possibleDrains.migrating;
  const isRebooted = (name: string) => !pending.has(name) && !outOfService.has(name);
  const hasRoom = ({ after, makesRoom, restartsForRoom }: PlannedReboot): boolean => {
    // A drain that moves or restarts servers to get its room must be the only one.
    if (makesRoom !== undefined || restartsForRoom) return outOfService.size === 0;
    // `after` names the hypervisor whose reboot makes the room.
    return after === undefined || isRebooted(after);
  };
  const mayStart = (planned: PlannedReboot): boolean =>
    fitsWindow(run.predictSeconds(planned), now, run) &&
    (planned.guests === 0 || !isCloudBusy) &&
    hasRoom(planned) &&
    migrating.every(({ targets }) => !targets.has(planned.name)) &&
    whyTooManyOutOfService(planned.domains, domains, { limits }) === undefined;
  // With moveOnce, an additional drain may send servers only to hypervisors that need no reboot any more.
  const mustMoveOnce = limits.moveOnce && outOfService.size > 0;
  const candidates = queue.values().filter(mayStart).take(MAX_PROPOSALS);
  return candidates.find(({ name }) => !mustMoveOnce || run.load.fitsOn(name, isRebooted));
}

function startDrain(
  planned: PlannedReboot,
  { now, pending, outOfService }: ParallelState,
  run: ProjectedRun,
): ProjectedDowntime {
  const { name } = planned;
  const downtime = projectDowntime(planned, now, run);
  const mustMoveOnce = run.parallel.moveOnce && outOfService.size > 0;
  const targets = run.load.drain(name, (target) => {
    if (outOfService.has(target) || (mustMoveOnce && pending.has(target))) return LEFT_TO_NOVA;
    // A target of the same kind matters more than one that has been rebooted.
    const isSameKind = run.kinds.get(target) === run.kinds.get(name);
    return (isSameKind ? 0 : 2) + (pending.has(target) ? 1 : 0);
  });
  pending.delete(name);
  outOfService.set(name, { ...downtime, targets });
  return downtime;
}

/** Advances the time to the next end of a drain or a reboot. */
function skipToNextEvent(state: ParallelState): void {
  const events = [...state.outOfService.values()].map(({ drainedAt, end }) =>
    drainedAt > state.now ? drainedAt : end,
  );
  state.now = Math.min(...events);
  for (const [name, { end }] of state.outOfService) if (end <= state.now) state.outOfService.delete(name);
}

function projectDowntime(
  planned: PlannedReboot,
  start: EpochMs,
  { pace, otherSeconds, load }: ProjectedRun,
): ProjectedDowntime {
  const { bootSeconds, drainFactor, settleSeconds } = pace;
  const plannedSeconds = load.current(planned).drainSeconds;
  const drainSeconds = plannedSeconds === 0 ? 0 : settleSeconds + plannedSeconds * drainFactor;
  const drainedAt = start + Math.round(drainSeconds * 1000);
  const end = drainedAt + Math.round((bootSeconds + otherSeconds) * 1000);
  return { planned, took: { plannedSeconds, drainSeconds, bootSeconds }, drainedAt, end };
}
