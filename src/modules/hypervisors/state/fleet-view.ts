/**
 * The one view of the fleet: states, obstacles, fixes, deadlines and counts, derived from dated observations and the
 * present configuration. The terminal, the console, the API, the mails and the metrics show nothing else.
 */

import { byName } from '../../../common/names.ts';
import type { EpochMs, Present } from '../../../common/time/instant.ts';
import type { JobActivity } from '../../../core/engine/job-activity.ts';
import { CAMPAIGN_JOB, ROLL_JOB } from '../names/jobs.ts';
import { Verdict } from '../names/verdict.ts';
import { CLAIMS, currentClaim } from '../tables/claims.ts';
import { DEADLINES, type WatchedDeadline } from '../tables/deadlines.ts';
import { FIX_EVIDENCE } from '../tables/fix-evidence.ts';
import { FORECASTS, type ForecastRecord } from '../tables/forecasts.ts';
import { WATCHED_MACHINES } from '../tables/watched-machines.ts';
import { type ControllerStatus, readControllers } from './controller-status.ts';
import { listOpenCrashes, type OpenCrash } from './crashes.ts';
import type { DueMachine, Prospect } from './deadline-outlook.ts';
import type { PlannedRestarts } from './describe-restarts.ts';
import { createHoldUpFinder } from './find-hold-ups.ts';
import { type FixStatus, fixStatuses } from './fixes/fix-evidence.ts';
import { findForecastChange } from './forecast-validity.ts';
import { HYPERVISOR_STATES, type HypervisorStatus, hypervisorStatus } from './hypervisor-status.ts';
import { listMachines } from './machines.ts';
import { findProspects, hasNewClaim, presentForecast } from './present-forecast.ts';
import { findComingRestarts } from './present-reasons.ts';
import { type RuleStatus, ruleStatus } from './rule/rule-status.ts';
import type { SiteSettings } from './site.ts';
import { type FactSource, readStoredFacts, type StoredFacts } from './stored-facts.ts';
import type { Timetable } from './timetable.ts';
import { planTonight, type TonightsPlan } from './tonight.ts';

export interface FleetView extends Present {
  readonly site: SiteSettings;
  /** Those with problems come first, and the others follow by name. */
  readonly hypervisors: readonly HypervisorStatus[];
  readonly controllers: readonly ControllerStatus[];
  /** What has been observed of each hypervisor, for details and history. */
  readonly observed: ReadonlyMap<string, StoredFacts>;
  /** The fix with the earliest deadline comes first. */
  readonly fixes: readonly FixStatus[];
  /** The standing rule, if the site has set `patchWithin`. */
  readonly rule: RuleStatus | undefined;
  /** The deadlines that were given with the option `by`, each with the machines that have yet to meet it. */
  readonly watched: readonly (WatchedDeadline & { readonly open: readonly DueMachine[] })[];
  /** Every open deadline of every machine. */
  readonly due: readonly DueMachine[];
  /** The servers that the last resort will restart, for each hypervisor that has any. */
  readonly restarts: readonly (PlannedRestarts & { readonly hypervisor: string })[];
  /** The machines that have crashed after their reboot, unless an operator has claimed or drained them. */
  readonly crashes: readonly OpenCrash[];
  readonly forecast: ForecastRecord | undefined;
  /** The settings, a pause or a claim have changed since the forecast was made. */
  readonly isForecastOutdated: boolean;
  readonly campaign: Timetable;
  readonly tonight: TonightsPlan;
}

const IDLE: JobActivity = { isRunning: false, standstills: [] };

export async function readFleetView(
  source: FactSource,
  site: SiteSettings,
  now: EpochMs,
): Promise<FleetView> {
  const [observed, evidence, forecasts, deadlines, activity] = await Promise.all([
    readStoredFacts(source, site, now),
    source.rows(FIX_EVIDENCE),
    source.rows(FORECASTS),
    readWatchedDeadlines(source, site),
    source.activityOf(CAMPAIGN_JOB),
  ]);
  const storedForecast = forecasts.get(CAMPAIGN_JOB);
  const statuses = Array.from(observed, ([name, facts]) => hypervisorStatus(name, facts)).toSorted((a, b) =>
    byName(a.name, b.name),
  );
  const campaign = campaignTimetable(activity, site, observed);
  const change = storedForecast && findForecastChange(storedForecast, { site, campaign, now });
  const prospects = findProspects(statuses, change ? undefined : storedForecast, { campaign, observed, now });
  const controllers = await readControllers(source, site, [...observed.keys()], now);
  const machines = listMachines(statuses, { controllers, observed, evidence, prospects });
  const rollActivity = controllers.length === 0 ? IDLE : await source.activityOf(ROLL_JOB);
  const roll = { ...rollActivity, job: ROLL_JOB, schedule: site.schedules.roll };
  const withHoldUps = createHoldUpFinder({ now, observed, timetables: { campaign, roll } });
  const fixes = fixStatuses(machines, site, now).map((fix) => ({ ...fix, due: withHoldUps(fix.due) }));
  const plainRule = ruleStatus(machines, site, now);
  const rule = plainRule && { ...plainRule, due: withHoldUps(plainRule.due) };
  const watched = deadlines.map((deadline) => ({
    ...deadline,
    open: withHoldUps(listDueMachines(deadline, prospects)),
  }));
  const due = [
    ...(rule?.due ?? []),
    ...fixes.flatMap((fix) => fix.due),
    ...watched.flatMap(({ open }) => open),
  ];

  const rank = ({ state }: HypervisorStatus): number => HYPERVISOR_STATES.indexOf(state);
  const hypervisors = withVerdictOfRule(statuses, rule).toSorted((a, b) => rank(a) - rank(b));
  const restarts = statuses.flatMap(({ name }) => {
    const coming = findComingRestarts(name, observed.get(name)!, now);
    return coming === undefined ? [] : [{ ...coming, hypervisor: name }];
  });
  const view = {
    site,
    now,
    zone: site.zone,
    hypervisors,
    controllers,
    observed,
    fixes,
    rule,
    watched,
    due,
    restarts,
    isForecastOutdated:
      change === undefined
        ? statuses.some((status) => hasNewClaim(status, storedForecast, { campaign, observed, now }))
        : change === 'settings' || change === 'pause',
    crashes: await readOpenCrashes(source, observed, now),
    campaign,
    tonight: planTonight({ campaign, prospects, forecast: storedForecast, now }),
  };
  return {
    ...view,
    forecast: storedForecast && presentForecast(storedForecast, { ...view, prospects, change }),
  };
}

/** The standing rule also knows the age of its evidence, and counts the patched hypervisors that are out of service. */
function withVerdictOfRule(statuses: HypervisorStatus[], rule: RuleStatus | undefined): HypervisorStatus[] {
  if (rule === undefined) return statuses;
  const patched = new Set(rule.machines.flatMap(({ name, state }) => (state === 'up-to-date' ? [name] : [])));
  return statuses.map((status) => ({ ...status, patched: patched.has(status.name) }));
}

async function readOpenCrashes(
  source: FactSource,
  observed: FleetView['observed'],
  now: EpochMs,
): Promise<OpenCrash[]> {
  const crashes = listOpenCrashes(Object.fromEntries(await source.rows(WATCHED_MACHINES)), now);
  if (crashes.length === 0) return [];
  const claims = Object.fromEntries(await source.rows(CLAIMS));
  return crashes.filter(
    ({ name }) =>
      currentClaim(claims, name, now) === undefined && observed.get(name)?.maintenance === undefined,
  );
}

/** A campaign also fails if one of its hypervisors does. That is no standstill as long as it reboots others. */
function campaignTimetable(
  activity: JobActivity,
  site: SiteSettings,
  observed: FleetView['observed'],
): Timetable {
  const hasRebootedSince = (since: string): boolean =>
    observed
      .values()
      .some(({ reboot }) => reboot?.verdict === Verdict.rebooted && reboot.at > Date.parse(since));
  const standstills = activity.standstills.filter(
    ({ kind, since }) => kind !== 'failures' || !hasRebootedSince(since),
  );
  return { ...activity, standstills, job: CAMPAIGN_JOB, schedule: site.schedules.campaign };
}

/** Reads the deadlines that were given with the option `by`. Earlier releases also stored those of fixes here. */
async function readWatchedDeadlines(source: FactSource, { fixes }: SiteSettings): Promise<WatchedDeadline[]> {
  const open: WatchedDeadline[] = [];
  for (const [run, deadline] of await source.rows(DEADLINES))
    if (!Object.hasOwn(fixes, deadline.by) && (await source.isOpen(run))) open.push(deadline);
  return open;
}

function listDueMachines(
  { at, due }: WatchedDeadline,
  prospects: ReadonlyMap<string, Prospect>,
): DueMachine[] {
  const names = new Set(due ?? prospects.keys());
  return [...prospects]
    .filter(([name]) => names.has(name))
    .map(([name, prospect]) => ({ name, due: at, prospect }));
}
