/** Finds the deadlines that a freeze, a pause, a claim, repeated failures or the calendar rule out. It needs no forecast. */

import { memoize } from '../../../common/memoize.ts';
import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import type { DueMachine } from './deadline-outlook.ts';
import type { HoldUp } from './hold-up.ts';
import type { StoredFacts } from './stored-facts.ts';
import { findFullStop, firstStartFrom, NEVER, pausedUntil, type Timetable } from './timetable.ts';

interface HoldUpFacts {
  readonly now: EpochMs;
  readonly timetables: { readonly campaign: Timetable; readonly roll: Timetable };
  readonly observed: ReadonlyMap<string, Pick<StoredFacts, 'claim' | 'maintenance'>>;
}

/** Returns a function that adds its hold-up to each machine that has one. Such a machine is late unless somebody acts. */
export function createHoldUpFinder(facts: HoldUpFacts): (machines: readonly DueMachine[]) => DueMachine[] {
  const forHypervisors = holdUpFinder(facts.timetables.campaign, facts);
  const forControllers = holdUpFinder(facts.timetables.roll, facts);
  return (machines) =>
    machines.map((judged) => {
      const machine = judged.isController ? withoutSkippedDate(judged, facts.timetables.roll) : judged;
      const holdUp = (machine.isController ? forControllers : forHypervisors)(machine);
      if (holdUp === undefined) return machine;
      return { ...machine, holdUp, prospect: isLate(machine) ? machine.prospect : 'stuck' };
    });
}

/** A job's timetable, with the facts from which its hold-ups follow. */
interface JobFacts extends Omit<HoldUpFacts, 'timetables'> {
  readonly timetable: Timetable;
  /** `firstStartFrom` for the job's schedule. It remembers its answers, because most machines ask the same. */
  readonly firstStart: (from: EpochMs) => EpochMs;
}

function holdUpFinder(timetable: Timetable, { now, observed }: HoldUpFacts) {
  const firstStart = memoize((from: EpochMs) => firstStartFrom(timetable.schedule, from));
  const facts = { timetable, now, observed, firstStart };
  const fullStop = findFullStop(timetable);
  return (machine: DueMachine): HoldUp | undefined => {
    if (machine.needsMoreThanReboot) return undefined;
    if (fullStop !== undefined) return { job: timetable.job, ...fullStop };
    return findEndangeringWait(machine, facts) ?? findLackOfRun(machine, facts);
  };
}

/** A pause, a claim or a maintenance matters if it skips a run, and the machine is then late. */
function findEndangeringWait(
  machine: DueMachine,
  { timetable, now, observed, firstStart }: JobFacts,
): HoldUp | undefined {
  const { name, due } = machine;
  const { job, standstills, isRunning } = timetable;
  const endangers = (until: EpochMs): boolean =>
    firstStart(until) > firstStart(now) && (firstStart(until) > due || isLate(machine));

  const pause = standstills.find(({ kind }) => kind === 'pause');
  if (pause !== undefined && !isRunning && endangers(pausedUntil(timetable))) return { job, ...pause };
  const { claim, maintenance } = observed.get(name) ?? {};
  if (claim !== undefined && endangers(claim.until))
    return { job, kind: 'claim', key: claim.key ?? name, by: claim.by, until: toIso(claim.until) };
  if (maintenance?.until && endangers(Date.parse(maintenance.until)))
    return { job, kind: 'maintenance', hypervisor: name, until: maintenance.until };
  return undefined;
}

function findLackOfRun(
  { due, prospect }: DueMachine,
  { timetable, now, firstStart }: JobFacts,
): HoldUp | undefined {
  const { job, schedule, isRunning } = timetable;
  // With a date, the forecast has better advice. Runs of the further schedules may or may not take the machine.
  if (prospect !== 'undated' || isRunning || schedule?.schedules !== undefined || due < now) return undefined;
  const next = firstStart(now);
  return next > due ? { job, kind: 'no-run', next: next === NEVER ? undefined : next } : undefined;
}

/** The forecast for controllers is the end of the next run, which may have been paused since. */
function withoutSkippedDate(machine: DueMachine, roll: Timetable): DueMachine {
  const isSkipped = typeof machine.prospect === 'number' && machine.prospect < pausedUntil(roll);
  return isSkipped ? { ...machine, prospect: 'undated' } : machine;
}

function isLate({ prospect, due }: DueMachine): boolean {
  return typeof prospect === 'number' && prospect > due;
}
