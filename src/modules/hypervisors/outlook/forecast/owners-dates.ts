/** The dates that owners get. They come from the forecast, which knows the rings and the limits of the coming nights. */

import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { RestartNight } from '../../notices/restart-dates/restart-nights.ts';
import { mayRestartNow } from '../../notices/restart-dates/restart-notices.ts';
import { SAME_NIGHT_MS } from '../../notices/restart-dates/revised-dates.ts';
import { withWhy } from '../../obstacles/describe-reason.ts';
import { LONG_AGO } from '../../options/timetable.ts';
import { averagePace } from '../../planner/prediction.ts';
import { planReboots } from '../../planner/reboot-order.ts';
import {
  type LeftOutHypervisor,
  movesServers,
  type RebootPlan,
  type RebootPlanInput,
} from '../../planner/reboot-plan.ts';
import { withoutOverdueDates } from '../../planner/restarts/overdue-dates.ts';
import { NO_CHANGES } from '../advice/speedup.ts';
import type { Backlog } from './campaign-backlog.ts';
import type { Projection } from './campaign-projection.ts';
import { fleetAfterCurrentWork } from './forecast-assumptions.ts';
import { type Assumption, createProjector, type ForecastInput, isPaceMeasured } from './projector.ts';

/** A later date keeps room for longer, which can delay other hypervisors in turn. */
const MAX_PROJECTIONS = 3;

export type ExpectedNights = Pick<Projection, 'nights' | 'blocked' | 'heldByRings'>;

/** Whether an owner may be about to get a date. Other plans are spared the cost of a forecast. */
export function needsDates(input: RebootPlanInput, { announcements, order }: RebootPlan): boolean {
  if (announcements === undefined) return false;
  const tonight = new Set(order.map(({ name }) => name));
  const isDateMissed = input.fleet.servers.some(
    ({ id, hypervisor }) =>
      mayRestartNow(input.lastResort?.statuses[id], input.exclusions.now) && !tonight.has(hypervisor),
  );
  return announcements.length > 0 || isDateMissed || withoutOverdueDates(input) !== input;
}

export function expectNights(forecast: ForecastInput, assumption: Assumption = 'usual'): ExpectedNights {
  const input = { ...forecast.plannerInput, fleet: fleetAfterCurrentWork(forecast.plannerInput) };
  let assumed: Projection['nights'] = {};
  for (let count = 1; ; count += 1) {
    const { project, backlog } = createProjector({
      ...forecast,
      plannerInput: withNights(input, assumed),
    });
    const { nights, blocked, heldByRings } = project(NO_CHANGES, assumption);
    const isSettled = backlog.queue.every(
      ({ name, restarts }) => !restarts || nights[name] === assumed[name],
    );
    const keepsRoom = backlog.queue.some(({ restartsForRoom }) => restartsForRoom);
    if (!keepsRoom || count === MAX_PROJECTIONS || isSettled) return { nights, blocked, heldByRings };
    assumed = chooseAssumedNights(backlog.queue, assumed, nights);
  }
}

/**
 * A hypervisor can be ahead of others in a ring, and yet have to leave them their room. Each side would then put off the
 * other without end. So the nights of those that wait for room are kept, and the others are dated anew.
 */
function chooseAssumedNights(
  queue: Backlog['queue'],
  assumed: Projection['nights'],
  nights: Projection['nights'],
): Projection['nights'] {
  const slipped = queue.filter(({ name }) => (nights[name] ?? LONG_AGO) > (assumed[name] ?? Infinity));
  const waitingForRoom = slipped.filter(({ name, notBefore }) => notBefore >= assumed[name]! + SAME_NIGHT_MS);
  if (waitingForRoom.length === 0 || waitingForRoom.length === slipped.length) return nights;
  return Object.fromEntries(waitingForRoom.map(({ name }) => [name, nights[name]!]));
}

/**
 * Gives the restarts of a plan the nights of the forecast. A hypervisor that no run is going to reach gets no notice.
 * Tonight's order stays as it is, because no estimate may hold back work that can be done.
 */
export function withOwnersDates(
  plan: RebootPlan,
  input: RebootPlanInput,
  forecast: ForecastInput,
): RebootPlan {
  const { nights, blocked } = expectNights(forecast);
  const dated = planReboots(withNights(withoutOverdueDates(input, nights), nights));
  const unreached = new Map(blocked.flatMap(({ name, why, reasons }) => (reasons ? [] : [[name, why]])));
  const guessed = findGuessedDates(plan, forecast, nights);
  const restarting = new Map(dated.held.filter(awaitsRestart).map((held) => [held.name, held]));
  const redate = (held: LeftOutHypervisor): LeftOutHypervisor => {
    if (!awaitsRestart(held) || held.laterTonight !== undefined) return held;
    const finding = unreached.get(held.name);
    if (finding === undefined) return restarting.get(held.name) ?? held;
    return { name: held.name, ...withWhy([{ code: 'ring', facts: { finding } }], input.exclusions.zone) };
  };
  return {
    ...plan,
    held: plan.held.map(redate),
    announcements: dated.announcements?.filter(
      ({ hypervisor }) => !unreached.has(hypervisor) && !guessed.has(hypervisor),
    ),
  };
}

/**
 * Before the first reboot, the speed of migrations is a guess, and usually far too low. An owner's date binds the
 * campaign, so a date that rests on this guess is given only after the coming run has measured the speed.
 */
function findGuessedDates(
  { order }: RebootPlan,
  forecast: ForecastInput,
  nights: Projection['nights'],
): Set<string> {
  const { plannerInput, fixedDrainSeconds, scenario } = forecast;
  const isMeasured = isPaceMeasured(averagePace(plannerInput.exclusions.records, fixedDrainSeconds));
  if (isMeasured || !movesServers(order)) return new Set();
  const afterNextNotice =
    (scenario.starts[0] ?? Infinity) + (plannerInput.lastResort?.noticeHours ?? 0) * HOUR_MS;
  const { nights: ifFast } = expectNights(forecast, 'fast');
  const guessed = Object.entries(nights).filter(
    ([name, night]) => night > (ifFast[name] ?? night) && night >= afterNextNotice,
  );
  return new Set(guessed.map(([name]) => name));
}

/** The new date of a restart that has missed its night. There is none while somebody has to act, such as after a stop. */
export function chooseNextNight(
  { nights, blocked }: Pick<ExpectedNights, 'nights' | 'blocked'>,
  hypervisor: string,
  coming: readonly RestartNight[],
): EpochMs | undefined {
  const obstacle = blocked.find(({ name }) => name === hypervisor);
  // A host that has merely not answered usually does by the next night, and a new notice would cost days.
  if (obstacle !== undefined && obstacle.reasons?.[0]?.code !== 'need-unclear') return undefined;
  return coming.find(({ startBy }) => startBy > (nights[hypervisor] ?? LONG_AGO))?.start;
}

function awaitsRestart({ reasons }: LeftOutHypervisor): boolean {
  return reasons?.[0]?.code === 'restart-planned';
}

function withNights(
  input: RebootPlanInput,
  expectedNights: Readonly<Record<string, EpochMs>>,
): RebootPlanInput {
  return { ...input, lastResort: input.lastResort && { ...input.lastResort, expectedNights } };
}
