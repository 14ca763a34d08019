/**
 * The one view of the fleet: states, obstacles, fixes, deadlines and counts, derived from dated observations and the
 * present configuration. The terminal, the console, the API, the mails and the metrics show nothing else.
 */

import { byName } from '../../../../common/names.ts';
import type { EpochMs, Present } from '../../../../common/time/instant.ts';
import { isHeldByFreeze, type JobActivity } from '../../../../core/engine/job-activity.ts';
import { findUntriedTrial } from '../../harm/trial/untried-trial.ts';
import { CAMPAIGN_JOB, ROLL_SERVICES_JOB } from '../../names/jobs.ts';
import type { UntriedStarts } from '../../names/untried-starts.ts';
import { Verdict } from '../../names/verdict.ts';
import type { PlannedRestarts } from '../../obstacles/servers/describe-restarts.ts';
import type { SiteSettings } from '../../options/site.ts';
import type { Timetable } from '../../options/timetable.ts';
import { CLAIMS, type Claims } from '../../tables/claims.ts';
import { DEADLINES, isLongOverdue, type WatchedDeadline } from '../../tables/deadlines.ts';
import { FORECASTS, type ForecastRecord } from '../../tables/forecasts.ts';
import { startOf } from '../../tables/maintenance-periods.ts';
import type { Maintenance } from '../../tables/maintenances.ts';
import { readMaintenances } from '../../tables/read-holds.ts';
import { WATCHED_MACHINES } from '../../tables/watched-machines.ts';
import type { DueMachine } from '../deadlines/deadline-outlook.ts';
import { type AddDelays, createDelayAdder } from '../deadlines/find-delays.ts';
import { applyForecastToFleet } from '../forecast/apply-forecast.ts';
import { estimatePatchDates, hasNewClaim, hasNewRetirement } from '../forecast/estimate-patch-dates.ts';
import { type ForecastChange, findForecastChange } from '../forecast/forecast-validity.ts';
import { parseForecast } from '../forecast/parse-forecast.ts';
import type { PatchEstimate } from '../forecast/patch-estimate.ts';
import { type FixStatus, fixStatuses } from '../required-fixes/fix-evidence.ts';
import { type RuleStatus, ruleStatus } from '../standing-rule/rule-status.ts';
import { createOwnersTimeAdder, withOwnersTime } from './apply-owners-time.ts';
import { findComingRestarts } from './coming-restarts.ts';
import { type ControllerStatus, readControllers } from './controller-status.ts';
import { HYPERVISOR_STATES, type HypervisorStatus } from './hypervisor-status.ts';
import { hypervisorStatus } from './judge-hypervisor.ts';
import { listMachines, type Machine } from './machines.ts';
import { hasReplyAfter } from './new-replies.ts';
import { findPossibleErasures, type PossibleErasures } from './possible-erasures.ts';
import { type KindProgress, listRollouts } from './rollouts.ts';
import { awaitsCorrectedKernel } from './stopped-kernel.ts';
import { type FactSource, readStoredFacts, type StoredFacts } from './stored-facts.ts';
import { findCampaignDelay, planTonight, type TonightsPlan } from './tonight.ts';

export interface FleetView extends Present {
  readonly site: SiteSettings;
  /** Those with problems come first, and the others follow by name. */
  readonly hypervisors: readonly HypervisorStatus[];
  readonly controllers: readonly ControllerStatus[];
  /** Hypervisors and controllers alike. */
  readonly machines: readonly Machine[];
  /** What has been observed of each hypervisor, for details and history. */
  readonly observed: ReadonlyMap<string, StoredFacts>;
  /** The fix with the earliest deadline comes first. */
  readonly fixes: readonly FixStatus[];
  /** The standing rule, if the site has set `patchWithin`. */
  readonly rule: RuleStatus | undefined;
  /** The deadlines that were given with the option `by`, each with the machines that have yet to meet it. */
  readonly manualDeadlines: readonly (WatchedDeadline & { readonly dueMachines: readonly DueMachine[] })[];
  /** Every open deadline of every machine. */
  readonly dueMachines: readonly DueMachine[];
  /** The servers that will be restarted because they cannot be moved, for each hypervisor that has any. */
  readonly restarts: readonly (PlannedRestarts & { readonly hypervisor: string })[];
  readonly claims?: Claims;
  /** Also the outages that are only planned. The one that begins first comes first. */
  readonly maintenances?: readonly Maintenance[];
  readonly isFrozen?: boolean;
  /** Empty at a site without rings. */
  readonly rollouts?: readonly KindProgress[];
  /** Why the latest trial has started no test server, unless the site has turned the test off. */
  readonly untriedStarts?: UntriedStarts | undefined;
  readonly forecast: ForecastRecord | undefined;
  /** The names of the servers that the forecast expects to be restarted, by hypervisor. */
  readonly expectedRestarts?: Readonly<Record<string, readonly string[]>>;
  /** The settings, a pause, a claim, a retirement or an owner's reply have changed since the forecast was made. */
  readonly isForecastOutdated: boolean;
  readonly campaignTimetable: Timetable;
  readonly tonight: TonightsPlan;
  readonly possibleErasures?: PossibleErasures | undefined;
}

const NO_ACTIVITY: JobActivity = { isRunning: false, stoppedBy: [] };

export async function readFleetView(
  source: FactSource,
  site: SiteSettings,
  now: EpochMs,
): Promise<FleetView> {
  const [stored, forecasts, activity] = await Promise.all([
    readStoredFacts(source, site, now),
    source.rows(FORECASTS),
    source.activityOf(CAMPAIGN_JOB),
  ]);
  const campaignTimetable = buildCampaignTimetable(activity, site, stored);
  const isCampaignDelayed = findCampaignDelay(campaignTimetable, now) !== undefined;
  const observed = new Map(Array.from(stored, ([name, facts]) => [name, { ...facts, isCampaignDelayed }]));
  const names = [...observed.keys()].toSorted(byName);
  const statuses = names.map((name) => hypervisorStatus(name, observed.get(name)!));
  const controllers = await readControllers(source, site, names, now);
  const controllerTimetable = await readControllerTimetable(source, site, controllers);
  const maintenances = (await readMaintenances(source)).toSorted(
    (a, b) => startOf(a) - startOf(b) || byName(a.name, b.name),
  );
  const facts = { site, observed, campaignTimetable, maintenances, now };

  const storedForecast = forecasts.get(CAMPAIGN_JOB);
  const forecast = storedForecast && parseForecast(storedForecast);
  const forecastChange = forecast && findForecastChange(forecast, facts);
  const estimates = estimatePatchDates(statuses, forecastChange ? undefined : forecast, facts);

  const machines = listMachines(statuses, { controllers, observed, estimates });
  const addDelays = createDelayAdder({ ...facts, controllerTimetable });
  const deadlinesByOption = [...(await source.rows(DEADLINES)).values()].filter(
    (row) => !isLongOverdue(row, now),
  );
  const watched = Object.fromEntries(await source.rows(WATCHED_MACHINES));
  const rollouts = site.rules.rings.length === 0 ? [] : listRollouts(observed, watched, now);
  const addOwnersTime = createOwnersTimeAdder(statuses, { ...facts, rollouts });
  const deadlines = judgeDeadlines(machines, {
    site,
    now,
    deadlinesByOption,
    estimates,
    addDelays: (due) => addDelays(due).map(addOwnersTime),
  });
  const hasNews = () =>
    forecast !== undefined &&
    statuses.some(
      (status) =>
        hasNewClaim(status, forecast, facts) ||
        hasNewRetirement(status, forecast, facts) ||
        hasReplyAfter(observed.get(status.name), forecast.at),
    );
  const view = {
    ...facts,
    ...deadlines,
    zone: site.zone,
    hypervisors: withOwnersTime(statuses, deadlines.dueMachines)
      .map((status) => withDate(status, estimates.get(status.name)))
      .toSorted(byState),
    controllers,
    machines,
    restarts: listComingRestarts(names, facts),
    claims: Object.fromEntries(await source.rows(CLAIMS)),
    isFrozen: isHeldByFreeze(activity),
    rollouts,
    untriedStarts: site.rules.canary === false ? undefined : findUntriedTrial(watched)?.reason,
    isForecastOutdated: forecastChange === undefined ? hasNews() : isChangeOfOperator(forecastChange),
    expectedRestarts: forecast?.restarts,
    possibleErasures: findPossibleErasures(statuses, facts),
    tonight: planTonight({
      campaignTimetable,
      estimates: withoutKernelWaits(withoutRepairs(estimates, observed), statuses),
      forecast,
      dueForNewSystem: statuses.flatMap(({ name, newSystem }) => (newSystem === undefined ? [] : name)),
      now,
    }),
  };
  return {
    ...view,
    forecast: forecast && applyForecastToFleet(forecast, { ...view, estimates, change: forecastChange }),
  };
}

interface DeadlineFacts extends Pick<FleetView, 'site' | 'now'> {
  readonly deadlinesByOption: readonly WatchedDeadline[];
  readonly estimates: ReadonlyMap<string, PatchEstimate>;
  readonly addDelays: AddDelays;
}

/** Deadlines have three sources: the standing rule, the required fixes and the option `by`. */
function judgeDeadlines(
  machines: readonly Machine[],
  { site, now, deadlinesByOption, estimates, addDelays }: DeadlineFacts,
): Pick<FleetView, 'rule' | 'fixes' | 'manualDeadlines' | 'dueMachines'> {
  const withDelays = <Source extends Pick<FleetView, 'dueMachines'>>(source: Source): Source => ({
    ...source,
    dueMachines: addDelays(source.dueMachines),
  });
  const ruleWithoutDelays = ruleStatus(machines, site, now);
  const rule = ruleWithoutDelays && withDelays(ruleWithoutDelays);
  const fixes = fixStatuses(machines, site, now).map(withDelays);
  const manualDeadlines = deadlinesByOption.map((deadline) =>
    withDelays({ ...deadline, dueMachines: listDueMachines(deadline, estimates) }),
  );
  const dueMachines = [rule, ...fixes, ...manualDeadlines].flatMap((source) => source?.dueMachines ?? []);
  return { rule, fixes, manualDeadlines, dueMachines };
}

/** Nobody else has to act for a hypervisor that a person has claimed. */
function withoutRepairs(
  estimates: ReadonlyMap<string, PatchEstimate>,
  observed: FleetView['observed'],
): Map<string, PatchEstimate> {
  return new Map(
    [...estimates].filter(([name, { kind }]) => kind !== 'needs-somebody' || !observed.get(name)?.claim),
  );
}

/** No forecast will give a date to a hypervisor that only lacks a corrected kernel. */
function withoutKernelWaits(
  estimates: ReadonlyMap<string, PatchEstimate>,
  statuses: readonly HypervisorStatus[],
): Map<string, PatchEstimate> {
  const waiting = new Set(statuses.filter(awaitsCorrectedKernel).map(({ name }) => name));
  return new Map([...estimates].filter(([name, { kind }]) => kind !== 'no-forecast' || !waiting.has(name)));
}

function isChangeOfOperator(forecastChange: ForecastChange | undefined): boolean {
  return forecastChange === 'settings' || forecastChange === 'pause';
}

function withDate(status: HypervisorStatus, estimate: PatchEstimate | undefined): HypervisorStatus {
  return estimate?.kind === 'dated' ? { ...status, plannedFor: estimate.at } : status;
}

function byState(a: HypervisorStatus, b: HypervisorStatus): number {
  return HYPERVISOR_STATES.indexOf(a.state) - HYPERVISOR_STATES.indexOf(b.state);
}

function listComingRestarts(
  hypervisors: readonly string[],
  { observed, now }: Pick<FleetView, 'observed' | 'now'>,
): FleetView['restarts'] {
  return hypervisors.flatMap((hypervisor) => {
    const restarts = findComingRestarts(hypervisor, observed.get(hypervisor)!, now);
    return restarts === undefined ? [] : [{ ...restarts, hypervisor }];
  });
}

async function readControllerTimetable(
  source: FactSource,
  { schedules }: SiteSettings,
  controllers: readonly ControllerStatus[],
): Promise<Timetable> {
  const activity = controllers.length === 0 ? NO_ACTIVITY : await source.activityOf(ROLL_SERVICES_JOB);
  return { ...activity, job: ROLL_SERVICES_JOB, schedule: schedules.controllerJob };
}

/** A campaign also fails if one of its hypervisors does. That does not stop it as long as it reboots others. */
function buildCampaignTimetable(
  activity: JobActivity,
  site: SiteSettings,
  observed: FleetView['observed'],
): Timetable {
  const hasRebootedSince = (since: EpochMs): boolean =>
    observed.values().some(({ reboot }) => reboot?.verdict === Verdict.rebooted && reboot.at > since);
  const stoppedBy = activity.stoppedBy.filter(
    ({ kind, since }) => kind !== 'failures' || !hasRebootedSince(since),
  );
  return { ...activity, stoppedBy, job: CAMPAIGN_JOB, schedule: site.schedules.campaign };
}

function listDueMachines(
  { at, due }: WatchedDeadline,
  estimates: ReadonlyMap<string, PatchEstimate>,
): DueMachine[] {
  const names = new Set(due);
  return [...estimates]
    .filter(([name]) => names.has(name))
    .map(([name, estimate]) => ({ name, dueAt: at, estimate }));
}
