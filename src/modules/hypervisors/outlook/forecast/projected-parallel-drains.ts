/** Projects the parallel drains of one run, with a simplified form of the real scheduler's rules. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Hypervisor } from '../../../openstack/fleet/cloud.ts';
import { BARRED } from '../../drain/targets/target-ranks.ts';
import { findStartable } from '../../planner/next-turns.ts';
import { MAX_PROPOSALS, whyTooManyOutOfService } from '../../planner/parallel/parallel-scheduler.ts';
import { type PlannedReboot, whyDrainedAlone } from '../../planner/reboot-plan.ts';
import {
  fitsWindow,
  type ProjectedDowntime,
  type ProjectedRun,
  projectDowntime,
} from './projected-downtime.ts';

interface ParallelState {
  now: EpochMs;
  /** The hypervisors whose reboot has not begun. */
  readonly notStarted: Set<string>;
  /** The hypervisors that are out of service, each with the targets of its servers. */
  readonly outOfService: Map<string, ProjectedDowntime & { readonly targets: ReadonlySet<string> }>;
}

export function* projectParallelDrains(
  order: readonly PlannedReboot[],
  run: ProjectedRun,
): Generator<ProjectedDowntime> {
  const queue = new Set(order);
  const state: ParallelState = {
    now: run.start,
    notStarted: new Set(run.notRebooted),
    outOfService: new Map(),
  };
  for (;;) {
    const next = chooseNext(queue, state, run);
    if (next !== undefined) {
      queue.delete(next);
      yield startDrain(next, state, run);
    } else if (state.outOfService.size > 0) skipToNextEvent(state);
    else return;
  }
}

/** Returns undefined if no drain may start now. */
function chooseNext(
  queue: ReadonlySet<PlannedReboot>,
  state: ParallelState,
  run: ProjectedRun,
): PlannedReboot | undefined {
  const { now, outOfService } = state;
  const { parallel: limits, possibleDrains } = run;
  if (outOfService.size >= limits.hypervisors || now >= run.startBy) return undefined;
  const migrating = [...outOfService.values()].filter(({ drainedAt }) => drainedAt > now);
  const busyDomains = [...outOfService.values()].map(({ planned }) => planned.domains);
  const isCloudBusy =
    outOfService.size >= possibleDrains.outOfService || migrating.length >= possibleDrains.migrating;
  const isReceivingServers = (name: string) => migrating.some(({ targets }) => targets.has(name));
  const mayStart = (planned: PlannedReboot): boolean =>
    (planned.guests === 0 || !isCloudBusy) &&
    hasRoom(planned, state) &&
    !isReceivingServers(planned.name) &&
    whyTooManyOutOfService(planned.domains, busyDomains, { limits }) === undefined;
  const turns = findStartable(queue, (planned) => fitsWindow(run.predictSeconds(planned), now, run));
  const candidates = turns.filter(mayStart).take(MAX_PROPOSALS);
  return candidates.find(
    ({ name }) => !mustMoveOnce(state, run) || run.load.canDrain(name, describeOthers(state, run)),
  );
}

function hasRoom(planned: PlannedReboot, state: ParallelState): boolean {
  const { after: hypervisorThatFreesRoom } = planned;
  if (whyDrainedAlone(planned) !== undefined) return state.outOfService.size === 0;
  return hypervisorThatFreesRoom === undefined || isRebooted(hypervisorThatFreesRoom, state);
}

function isRebooted(name: string, { notStarted, outOfService }: ParallelState): boolean {
  return !notStarted.has(name) && !outOfService.has(name);
}

/** With the option `moveOnce`, an additional drain may send servers only to hypervisors that need no reboot any more. */
function mustMoveOnce({ outOfService }: ParallelState, { parallel }: ProjectedRun): boolean {
  return parallel.moveOnce === true && outOfService.size > 0;
}

function startDrain(planned: PlannedReboot, state: ParallelState, run: ProjectedRun): ProjectedDowntime {
  const { name } = planned;
  const downtime = projectDowntime(planned, state.now, run);
  const targets = run.load.drain(name, describeOthers(state, run));
  state.notStarted.delete(name);
  state.outOfService.set(name, { ...downtime, targets });
  return downtime;
}

/** What the other drains mean for the targets of this one. Network links are left out. */
function describeOthers(state: ParallelState, run: ProjectedRun) {
  const { notStarted, outOfService } = state;
  const rankFurther = ({ name }: Hypervisor): number => (outOfService.has(name) ? BARRED : 0);
  return { pending: notStarted, rankFurther, mustMoveOnce: mustMoveOnce(state, run) };
}

/** Advances the time to the next end of a drain or a reboot. */
function skipToNextEvent(state: ParallelState): void {
  const events = [...state.outOfService.values()].map(({ drainedAt, end }) =>
    drainedAt > state.now ? drainedAt : end,
  );
  state.now = Math.min(...events);
  for (const [name, { end }] of state.outOfService) if (end <= state.now) state.outOfService.delete(name);
}
