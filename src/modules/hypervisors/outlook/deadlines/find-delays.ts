/** Finds the deadlines that a freeze, a pause, a claim, repeated failures or the calendar rule out. It needs no forecast. */

import { memoize } from '../../../../common/memoize.ts';
import { mayBeSameHost } from '../../../../common/names.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import {
  findStopOfAllRuns,
  firstStartFrom,
  NEVER,
  pausedUntil,
  type Timetable,
} from '../../options/timetable.ts';
import type { StoredFacts } from '../fleet/stored-facts.ts';
import { NEEDS_SOMEBODY, NO_FORECAST } from '../forecast/patch-estimate.ts';
import { type DueMachine, isExpectedLate } from './deadline-outlook.ts';
import type { PatchDelay } from './patch-delay.ts';

/** The job that patches a machine, with the facts that decide when it can next do so. */
interface JobFacts {
  readonly now: EpochMs;
  readonly timetable: Timetable;
  readonly observed: ReadonlyMap<string, Pick<StoredFacts, 'claim' | 'maintenance' | 'plan'>>;
  readonly firstStart: (from: EpochMs) => EpochMs;
}

interface DelayFacts extends Pick<JobFacts, 'now' | 'observed'> {
  readonly campaignTimetable: Timetable;
  readonly controllerTimetable: Timetable;
}

export type AddDelays = (machines: readonly DueMachine[]) => DueMachine[];

/** Returns a function that adds its delay to each machine that has one. It caches the starts of the schedules. */
export function createDelayAdder({
  now,
  observed,
  campaignTimetable,
  controllerTimetable,
}: DelayFacts): AddDelays {
  const toJobFacts = (timetable: Timetable): JobFacts => ({
    now,
    observed,
    timetable,
    firstStart: memoize((from: EpochMs) => firstStartFrom(timetable.schedule, from)),
  });
  const [campaign, controllerJob] = [toJobFacts(campaignTimetable), toJobFacts(controllerTimetable)];
  return (machines) =>
    machines.map((machine) =>
      machine.isController
        ? addDelay(withoutPausedDate(machine, controllerTimetable), controllerJob)
        : addDelay(machine, campaign),
    );
}

/** A delayed machine misses its deadline unless somebody acts. It keeps its date only if that already says so. */
function addDelay(machine: DueMachine, facts: JobFacts): DueMachine {
  const delay = findDelay(machine, facts);
  if (delay === undefined) return machine;
  return { ...machine, delay, estimate: isExpectedLate(machine) ? machine.estimate : NEEDS_SOMEBODY };
}

function findDelay(machine: DueMachine, facts: JobFacts): PatchDelay | undefined {
  if (machine.needsMoreThanReboot) return undefined;
  const stop = findStopOfAllRuns(facts.timetable);
  if (stop !== undefined) return { job: facts.timetable.job, ...stop };
  return (
    findPause(machine, facts) ??
    findClaimOrMaintenance(machine, facts) ??
    findClaimedRoom(machine, facts) ??
    findOutageAhead(machine, facts) ??
    findLackOfRun(machine, facts)
  );
}

function findPause(machine: DueMachine, facts: JobFacts): PatchDelay | undefined {
  const { job, stoppedBy, isRunning } = facts.timetable;
  const pause = stoppedBy.find(({ kind }) => kind === 'pause');
  if (pause === undefined || isRunning) return undefined;
  return makesLate(pausedUntil(facts.timetable), machine, facts) ? { job, ...pause } : undefined;
}

function findClaimOrMaintenance(machine: DueMachine, facts: JobFacts): PatchDelay | undefined {
  const { name } = machine;
  const { job } = facts.timetable;
  const { claim, maintenance } = facts.observed.get(name) ?? {};
  if (claim !== undefined && makesLate(claim.until, machine, facts))
    return { job, kind: 'claim', key: claim.key ?? name, by: claim.by, until: claim.until };
  if (maintenance?.until && makesLate(maintenance.until, machine, facts))
    return { job, kind: 'maintenance', hypervisor: name, until: maintenance.until };
  return undefined;
}

function findClaimedRoom(machine: DueMachine, facts: JobFacts): PatchDelay | undefined {
  const reason = facts.observed.get(machine.name)?.plan?.reasons?.find((one) => one.code === 'room-claimed');
  const delays = (reason?.facts.claims ?? []).flatMap(({ key, by }) => {
    // The claim may have been shortened or ended since the plan.
    const claim = facts.observed.entries().find(([name]) => mayBeSameHost(name, key))?.[1].claim;
    return claim
      ? ({ job: facts.timetable.job, kind: 'claim', key, by, until: claim.until, hasRoom: true } as const)
      : [];
  });
  return delays.find(({ until }) => makesLate(until, machine, facts));
}

function findOutageAhead(machine: DueMachine, facts: JobFacts): PatchDelay | undefined {
  const reason = facts.observed.get(machine.name)?.plan?.reasons?.find((one) => one.code === 'outage-ahead');
  if (reason === undefined) return undefined;
  const until = Date.parse(reason.facts.until);
  return makesLate(until, machine, facts)
    ? { job: facts.timetable.job, kind: 'outage', outages: reason.facts.outages, until }
    : undefined;
}

/** Whether a pause, a claim or a maintenance that ends at `until` keeps the machine from its deadline. */
function makesLate(until: EpochMs, machine: DueMachine, { now, firstStart }: JobFacts): boolean {
  const skipsARun = firstStart(until) > firstStart(now);
  const missesDeadline = firstStart(until) > machine.dueAt || isExpectedLate(machine);
  return skipsARun && missesDeadline;
}

function findLackOfRun(
  { dueAt, estimate }: DueMachine,
  { timetable, now, firstStart }: JobFacts,
): PatchDelay | undefined {
  const { job, schedule, isRunning } = timetable;
  const hasExtraSchedules = schedule?.schedules !== undefined;
  // A forecast has better advice, and the runs of extra schedules may or may not take the machine.
  if (estimate.kind !== 'no-forecast' || isRunning || hasExtraSchedules || dueAt < now) return undefined;
  const next = firstStart(now);
  return next > dueAt ? { job, kind: 'no-run', next: next === NEVER ? undefined : next } : undefined;
}

/** The forecast for controllers is the end of the next run, which may have been paused since. */
function withoutPausedDate(machine: DueMachine, timetable: Timetable): DueMachine {
  const isPaused = machine.estimate.kind === 'dated' && machine.estimate.at < pausedUntil(timetable);
  return isPaused ? { ...machine, estimate: NO_FORECAST } : machine;
}
