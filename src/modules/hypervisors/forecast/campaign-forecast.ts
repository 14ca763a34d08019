/** The forecast for a campaign: when it ends, and which changes would meet a deadline that it misses. */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import { hypervisorKindOf } from '../campaign/parallel/choose-targets.ts';
import { comingNights } from '../drain/restart-nights.ts';
import { Verdict } from '../names/verdict.ts';
import { type AveragePace, averagePace } from '../reboot/plan/prediction.ts';
import type { RebootPlanInput } from '../reboot/plan/reboot-plan.ts';
import type { AdvisedSettings } from '../tables/forecasts.ts';
import type { RebootRecords } from '../tables/reboots.ts';
import {
  type Backlog,
  fleetAfterCurrentWork,
  listRestarts,
  planBacklog,
  withOwnersHelp,
  withSecondNotice,
} from './campaign-backlog.ts';
import { type Projection, projectCampaign, type Scenario } from './campaign-projection.ts';
import { listSpeedups, NO_CHANGES, type Speedup } from './campaign-speedups.ts';
import { type Assumption, chooseAdvice } from './choose-advice.ts';
import { countPossibleDrains, type DrainRules, type PossibleDrains } from './possible-drains.ts';
import { estimateWaits, type WaitOutlook } from './wait-outlook.ts';

export interface ForecastInput {
  /** The input of the planner: the fleet, the needs of its hypervisors and the site's rules. */
  readonly plannerInput: RebootPlanInput;
  /** The schedule and the limits as they are configured. Advice is found by trying changes to them. */
  readonly scenario: Scenario;
  readonly rules: DrainRules;
  /** The earliest due date of each hypervisor that has one. */
  readonly dueDates: Readonly<Record<string, EpochMs>>;
  /** The part of a drain that does not depend on its size. */
  readonly settleSeconds: number;
  /** The time that a hypervisor takes besides its drain and its boot. */
  readonly otherSeconds: number;
  /** These figures replace the averages of the recent reboots. */
  readonly pace?: Partial<AveragePace>;
}

export interface Suggestion {
  /** The changes in words. They have to be made together. */
  readonly changes: readonly string[];
  readonly settings: AdvisedSettings;
  /** A longer window that is needed as well, but only if migrations turn out to be as slow as assumed. */
  readonly ifSlow?: AdvisedSettings;
  readonly finish: EpochMs;
  /** Whether every hypervisor then meets its due date. */
  readonly isEnough: boolean;
  /** The number of hypervisors that stay blocked. */
  readonly blocked: number;
}

export interface CampaignForecast extends Projection {
  readonly pace: AveragePace;
  /** When the campaign ends if drains are slow and some fail. Absent until a reboot has been measured. */
  readonly finishIfSlow?: EpochMs;
  readonly waits: WaitOutlook;
  /** The names of the servers that are shut down or migrated cold, for each hypervisor that has any. */
  readonly restarts: Readonly<Record<string, readonly string[]>>;
  /** Whether a hypervisor is rebooted only in the last run before its due date. */
  readonly lacksSpareRun?: boolean;
  /** The servers whose owners can unblock a hypervisor, and the outcome if they do so before the next run. */
  readonly owners?: {
    readonly servers: readonly Server[];
    readonly finish?: EpochMs;
    readonly blocked: number;
  };
  /** The change that meets the deadline or comes closest to it. It assumes that those owners help. */
  readonly suggestion?: Suggestion;
}

/** In a slow campaign, drains and reboots take this much longer than they have so far. */
const SLOW_FACTOR = 1.2;
/** The default of `mbPerSecond` suits a network of 1 Gbit/s, and most clouds have at least ten times that. */
const FAST_NETWORK_FACTOR = 10;

export function forecastCampaign(input: ForecastInput): CampaignForecast {
  const { scenario, dueDates } = input;
  const plannerInput = { ...input.plannerInput, fleet: fleetAfterCurrentWork(input.plannerInput) };
  const campaign = createProjector({ ...input, plannerInput });
  const { pace, backlog } = campaign;
  const expected = campaign.project(NO_CHANGES, 'usual');
  const slowEnds = pace.reboots === 0 ? [] : campaign.project(NO_CHANGES, 'slow').ends;
  const finishIfSlow = latestFinish(slowEnds, {
    starts: scenario.starts,
    records: plannerInput.exclusions.records,
  });
  const waits = estimateWaits(plannerInput, backlog.waiting);
  const forecast = { ...expected, pace, finishIfSlow, waits, restarts: listRestarts(plannerInput, backlog) };
  if (Object.keys(dueDates).length === 0) return forecast;

  // Advice on the deadlines assumes that owners shut down the servers that cannot be moved.
  const ownersHelp = withOwnersHelp(plannerInput, backlog);
  const campaignWithHelp =
    ownersHelp.servers.length === 0
      ? campaign
      : createProjector({ ...input, plannerInput: ownersHelp.plannerInput });
  const { dates, ends, blocked } = campaignWithHelp.project(NO_CHANGES, 'usual');
  const servers = ownersHelp.servers.filter(({ hypervisor }) => hypervisor in dates);
  return {
    ...forecast,
    lacksSpareRun: lacksSpareRun(expected, input),
    owners: servers.length === 0 ? undefined : { servers, finish: ends.at(-1), blocked: blocked.length },
    suggestion: suggestChanges(campaignWithHelp, input),
  };
}

interface Projector {
  readonly pace: AveragePace;
  /** The work that is left with the site's own settings. */
  readonly backlog: Backlog;
  readonly project: (changes: readonly Speedup[], assumption: Assumption) => Projection;
}

/** Projects one campaign under changing settings. Plans take seconds on a large cloud, so none is made twice. */
function createProjector(input: ForecastInput): Projector {
  const { plannerInput, rules, otherSeconds } = input;
  const { now, records } = plannerInput.exclusions;
  const usual = { ...averagePace(records, input.settleSeconds), ...input.pace };
  const slow = {
    ...usual,
    drainFactor: SLOW_FACTOR * usual.drainFactor,
    bootSeconds: SLOW_FACTOR * usual.bootSeconds,
  };
  const fast = { ...usual, drainFactor: usual.drainFactor / FAST_NETWORK_FACTOR };
  const paces = { usual, fast, slow, 'second-notice': slow };
  const kinds = new Map(
    plannerInput.fleet.hypervisors.map((host) => [host.name, hypervisorKindOf(host, rules)]),
  );
  const cachedBacklog = createCache<Backlog>();
  const cachedDrains = createCache<PossibleDrains>();
  const cachedProjection = createCache<Projection>();

  const plan = ({ makeRoom, starts, window }: Scenario): Backlog =>
    cachedBacklog([makeRoom, starts, window?.times.days], () => {
      const lastResort = plannerInput.lastResort && {
        ...plannerInput.lastResort,
        nights: comingNights(starts, window, now),
      };
      return planBacklog({ ...plannerInput, makeRoom, lastResort }, starts[0] ?? now);
    });
  const backlog = plan(applyChanges(input.scenario, NO_CHANGES));

  const project: Projector['project'] = (changes, assumption) => {
    const scenario = applyChanges(input.scenario, changes);
    const limits = scenario.parallel;
    const possibleDrains = cachedDrains(limits, () =>
      countPossibleDrains(plannerInput, backlog, { ...rules, limits }),
    );
    const conditions = {
      ...scenario,
      plannerInput,
      kinds,
      pace: paces[assumption],
      otherSeconds,
      possibleDrains,
    };
    const planned = plan(scenario);
    const work = assumption === 'second-notice' ? withSecondNotice(planned, plannerInput) : planned;
    return cachedProjection([scenario, assumption], () => projectCampaign(work, conditions));
  };
  return { pace: usual, backlog, project };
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
  const { starts, notBefore = 0 } = changed;
  return { ...changed, starts: starts.filter((start) => start >= notBefore) };
}

function suggestChanges({ backlog, pace, project }: Projector, input: ForecastInput): Suggestion | undefined {
  const { scenario, plannerInput } = input;
  const pending = new Set([...backlog.queue, ...backlog.blocked].map(({ name }) => name));
  const openDueDates = Object.entries(input.dueDates).filter(([name]) => pending.has(name));
  // A date that has passed must not hide the advice for the dates that can still be met.
  const futureDueDates = openDueDates.filter(([, dueAt]) => dueAt > plannerInput.exclusions.now);
  const dueDates = Object.fromEntries(futureDueDates.length > 0 ? futureDueDates : openDueDates);
  const speedups = listSpeedups(scenario, backlog, plannerInput);
  const advice = chooseAdvice(
    speedups,
    dueDates,
    (changes, assumption) => project(changes, assumption).dates,
  );
  if (advice === undefined) return undefined;

  // A longer window costs working hours. If only a guessed migration speed calls for it, it is advised as a fallback.
  const longerWindow = advice.changes.find((change) => speedups.window.includes(change));
  const otherChanges = advice.changes.filter((change) => change !== longerWindow);
  const isSpeedGuessed = pace.reboots === 0 && input.pace === undefined;
  const mayKeepWindow =
    longerWindow !== undefined && isSpeedGuessed && meetsDueDates(project(otherChanges, 'fast'), dueDates);
  const certainChanges = mayKeepWindow ? otherChanges : advice.changes;
  const { ends, blocked } = project(advice.changes, 'usual');
  return {
    changes: advice.changes.map(({ what }) => what),
    settings: Object.fromEntries(certainChanges.flatMap(({ settings }) => Object.entries(settings))),
    ifSlow: mayKeepWindow ? longerWindow.settings : undefined,
    finish: ends.at(-1)!,
    isEnough: advice.isEnough,
    blocked: blocked.length,
  };
}

function meetsDueDates({ dates }: Projection, dueDates: ForecastInput['dueDates']): boolean {
  return Object.entries(dates).every(([name, end]) => end <= (dueDates[name] ?? Infinity));
}

function lacksSpareRun(projection: Projection, { dueDates, scenario }: ForecastInput): boolean {
  const hasNoSpareRun = ([name, end]: [string, number]): boolean =>
    name in dueDates && !scenario.starts.some((start) => end < start && start < dueDates[name]!);
  return meetsDueDates(projection, dueDates) && Object.entries(projection.dates).some(hasNoSpareRun);
}

/** The forecast assumes that at least this share of the hypervisors fails. */
const LOWEST_FAILURE_RATE = 0.01;

/** A risk up to which failures are ignored, so that the range holds in nine campaigns of ten. */
const ACCEPTED_RISK = 0.1;

/**
 * Returns when the campaign ends if some hypervisors fail, or undefined if there is nothing to do. `ends` says when
 * each is back without failures, the earliest first. A failure may end a night or leave a hypervisor
 * for the next, so the end moves by the runs that the expected failures take, and at least by one run.
 */
function latestFinish(
  ends: readonly EpochMs[],
  { starts, records }: { readonly starts: readonly EpochMs[]; readonly records: RebootRecords },
): EpochMs | undefined {
  const finish = ends.at(-1);
  if (finish === undefined) return undefined;
  const verdicts = Object.values(records).map(({ verdict }) => verdict);
  const observedRate =
    verdicts.filter((verdict) => verdict !== Verdict.rebooted).length / Math.max(1, verdicts.length);
  const failureRate = Math.max(observedRate, LOWEST_FAILURE_RATE);
  const riskOfAnyFailure = 1 - (1 - failureRate) ** ends.length;
  if (riskOfAnyFailure <= ACCEPTED_RISK) return finish;
  const lastRunIndex = starts.findLastIndex((start) => start <= finish);
  const extraRuns = Math.max(1, Math.ceil(failureRate * (lastRunIndex + 1)));
  const lastStart = starts[lastRunIndex] ?? finish;
  const delayedStart = starts[lastRunIndex + extraRuns] ?? lastStart;
  return finish + delayedStart - lastStart;
}
