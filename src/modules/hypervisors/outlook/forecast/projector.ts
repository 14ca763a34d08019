/**
 * A projection is a simulation of a campaign's coming runs. A forecast needs many of them, under changed settings and at
 * different speeds, and this file prepares and caches them.
 */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { comingNights } from '../../notices/restart-dates/restart-nights.ts';
import { LONG_AGO } from '../../options/timetable.ts';
import { type AveragePace, averagePace } from '../../planner/prediction.ts';
import type { RebootPlanInput } from '../../planner/reboot-plan.ts';
import type { AdviceChoice } from '../../tables/forecasts.ts';
import { NO_CHANGES, type Speedup } from '../advice/speedup.ts';
import { type Backlog, planBacklog, withSecondNotice } from './campaign-backlog.ts';
import { type Projection, projectCampaign } from './campaign-projection.ts';
import { countPossibleDrains, type DrainRules, type PossibleDrains } from './possible-drains.ts';
import type { Scenario } from './scenario.ts';

export interface ForecastInput {
  /** The input of the planner: the fleet, the needs of its hypervisors and the site's rules. */
  readonly plannerInput: RebootPlanInput;
  /** The schedule and the limits as they are configured. Advice is found by trying changes to them. */
  readonly scenario: Scenario;
  /** The site's rules for parallel drains. */
  readonly rules: DrainRules;
  /** The earliest due date of each hypervisor that has one. */
  readonly dueDates: Readonly<Record<string, EpochMs>>;
  /** The part of a drain that does not depend on its size. */
  readonly fixedDrainSeconds: number;
  /** The time that a hypervisor takes besides its drain and its boot. */
  readonly overheadSeconds: number;
  /** These figures replace the averages of the recent reboots. */
  readonly pace?: Partial<AveragePace>;
  /** What the last forecast has advised. It is tried before any search. */
  readonly earlierAdvice?: AdviceChoice | undefined;
  /** Somebody is waiting for the dates, so a long search for advice is left to a second forecast. */
  readonly mayPostponeAdvice?: boolean | undefined;
}

export type Assumption =
  /** Drains and reboots take as long as they have so far. */
  | 'usual'
  | 'fast'
  | 'slow'
  /** The campaign is slow, and its restarts must be announced twice. */
  | 'second-notice';

/** In a slow campaign, drains and reboots take this much longer than they have so far. */
const SLOW_FACTOR = 1.2;

/** The default of `mbPerSecond` suits a network of 1 Gbit/s, and most clouds have at least ten times that. */
const FAST_NETWORK_FACTOR = 10;

export interface Projector {
  readonly pace: AveragePace;
  /** The work that is left with the site's own settings. */
  readonly backlog: Backlog;
  /** With `until`, hypervisors of later runs may lack their dates. */
  readonly project: (changes: readonly Speedup[], assumption: Assumption, until?: EpochMs) => Projection;
}

/** Plans take seconds on a large cloud, so none is made twice. */
export function createProjector(input: ForecastInput): Projector {
  const { plannerInput, rules, overheadSeconds } = input;
  const { records } = plannerInput.exclusions;
  const paces = varyPace({ ...averagePace(records, input.fixedDrainSeconds), ...input.pace });
  const cachedBacklog = createCache<Backlog>();
  const cachedDrains = createCache<PossibleDrains>();
  const playedSoFar = createCache<Map<EpochMs, Projection>>();

  // A plan depends on the schedule only through the dates of notices.
  const hasNotices = plannerInput.lastResort !== undefined || Boolean(plannerInput.notice?.noticeHours);
  const backlogFor = (scenario: Scenario): Backlog =>
    cachedBacklog([scenario.makeRoom, hasNotices && [scenario.starts, scenario.window?.times.days]], () =>
      planScenario(plannerInput, scenario),
    );
  const configuredBacklog = backlogFor(applyChanges(input.scenario, NO_CHANGES));

  const project: Projector['project'] = (changes, assumption, until = Infinity) => {
    const scenario = applyChanges(input.scenario, changes);
    const limits = scenario.parallel;
    const possibleDrains = cachedDrains(limits, () =>
      countPossibleDrains(plannerInput, configuredBacklog, { ...rules, limits }),
    );
    const conditions = {
      ...scenario,
      plannerInput,
      pace: paces[assumption],
      overheadSeconds,
      possibleDrains,
    };
    const backlog =
      assumption === 'second-notice'
        ? withSecondNotice(backlogFor(scenario), plannerInput)
        : backlogFor(scenario);
    const played = playedSoFar([scenario, assumption], () => new Map());
    for (const [end, projection] of played) if (end >= until) return projection;
    const projection = projectCampaign(backlog, conditions, until);
    const isComplete = projection.ends.length === backlog.queue.length;
    played.set(isComplete ? Infinity : until, projection);
    return projection;
  };
  return { pace: paces.usual, backlog: configuredBacklog, project };
}

function planScenario(
  plannerInput: RebootPlanInput,
  { makeRoom, starts, window, notifiesAt }: Scenario,
): Backlog {
  const { now } = plannerInput.exclusions;
  // Restarts can be announced only for the nights in which the campaign runs.
  const lastResort = plannerInput.lastResort && {
    ...plannerInput.lastResort,
    nights: comingNights(starts, window, now),
  };
  const rules = { ...plannerInput.rules, makeRoom };
  return planBacklog({ ...plannerInput, rules, lastResort }, notifiesAt ?? starts[0] ?? now);
}

function varyPace(usual: AveragePace): Record<Assumption, AveragePace> {
  const slow = {
    ...usual,
    drainFactor: SLOW_FACTOR * usual.drainFactor,
    bootSeconds: SLOW_FACTOR * usual.bootSeconds,
  };
  const fast = { ...usual, drainFactor: usual.drainFactor / FAST_NETWORK_FACTOR };
  return { usual, fast, slow, 'second-notice': slow };
}

function createCache<Value>(): (key: unknown, compute: () => Value) => Value {
  const values = new Map<string, Value>();
  return (key, compute) => {
    const text = JSON.stringify(key);
    if (!values.has(text)) values.set(text, compute());
    return values.get(text)!;
  };
}

function applyChanges(configured: Scenario, changes: readonly Speedup[]): Scenario {
  const changed = changes.reduce((scenario, { apply }) => apply(scenario), configured);
  const { starts, notBefore: roundStart = LONG_AGO } = changed;
  return { ...changed, starts: starts.filter((start) => start >= roundStart) };
}

/** Before the first reboot, the pace is only a guess. */
export function isPaceMeasured({ reboots }: AveragePace): boolean {
  return reboots > 0;
}
