/** A forecast for the reboot campaign from the current state of the cloud. For use inside a step. */

import { rootJobOf } from '../../../../common/run-names.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { firstStart, type SiteWindow, windowAt } from '../../../../common/time/window.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { OWNER_QUESTIONS } from '../../../openstack/owners/tables.ts';
import { parallelRulesOf } from '../../campaign/campaign-rules.ts';
import { type PlannerInputSubject, readPlannerInput } from '../../campaign/steps/read-planner-input.ts';
import { reviewHypervisors } from '../../campaign/steps/review-hypervisors.ts';
import { rebootRunOf } from '../../compute-service/disable-reason.ts';
import { type Agreements, hasAgreedInAdvance } from '../../drain/drain-policy.ts';
import { loadConsentLookup } from '../../drain/steps/read-consent.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import type { CampaignSite } from '../../options/campaign-options.ts';
import type { RebootPlanInput } from '../../reboot/plan/reboot-plan.ts';
import { earliestDueDates } from '../../state/deadline-outlook.ts';
import type { FleetView } from '../../state/fleet-view.ts';
import type { Obstructed } from '../../state/obstructed.ts';
import { overridesSiteOptions } from '../../state/settings-fingerprints.ts';
import { readConfiguredSite } from '../../state/site.ts';
import { readViewInStep } from '../../state/steps/read-view.ts';
import { claimedUntil, LONG_AGO, pausedUntil } from '../../state/timetable.ts';
import { findRoundStart, readOpenRound } from '../../tables/announced-rounds.ts';
import { FORECASTS, type StoredForecast } from '../../tables/forecasts.ts';
import { MAINTENANCES } from '../../tables/maintenances.ts';
import { markUndrainableAsNotReady, withMaintenancesAsClaims } from '../campaign-backlog.ts';
import { type ForecastInput, forecastCampaign } from '../campaign-forecast.ts';
import { type CampaignRuns, HORIZON_DAYS } from '../campaign-projection.ts';
import { dailyStarts } from '../campaign-speedups.ts';
import { describeCampaignForecast } from '../deadline-report.ts';

const FORECASTER = import.meta.resolve('../campaign-forecast.ts');
/** The time that the health check and the other checks take before a hypervisor is disabled. */
const OVERHEAD_SECONDS = 5;
/** A hypervisor does not answer during its reboot, but is not blocked. */
const NEED_WHILE_BOOTING = {
  need: 'yes',
  why: 'it is rebooting',
  bootId: '',
  running: '',
  next: '',
} as const;

interface ForecastSubject extends PlannerInputSubject {
  /** The hypervisors that have obstacles, if this run has just found that out. */
  readonly obstructed?: readonly Obstructed[];
  /** A deadline for all hypervisors. It replaces the deadlines that the site has set. */
  readonly deadline?: EpochMs;
  /** The start of the round that this run is announcing to customers. */
  readonly roundStart?: EpochMs;
}

export async function makeForecast(
  ctx: Context<unknown>,
  scope: StepScope,
  subject: ForecastSubject,
): Promise<StoredForecast> {
  const { site } = subject;
  const obstructed = subject.obstructed ?? (await reviewHypervisors(ctx, scope, subject));
  const view = await readViewInStep(ctx, scope);
  const { dueDates, beyondReboots } = findDueDates(ctx, view, subject);
  const plannerInput = await readForecastInput(ctx, scope, subject, obstructed);
  const schedule = ctx.scheduleOf?.(CAMPAIGN_JOB);
  const scheduledStarts = await schedule?.startsWithin?.(HORIZON_DAYS * DAY_MS, scope);
  const now = scope.now().getTime();
  const zone = ctx.zone ?? site.window?.zone ?? 'UTC';
  const laterStarts = scheduledStarts ?? listManualStarts(plannerInput.startLimits.window, scope.now(), zone);
  const isRunning = listRebooting(plannerInput).length > 0 || (await isChildOfOpenCampaign(ctx, scope));
  // A campaign that is under way counts as a run that starts now.
  const starts = isRunning ? [now, ...laterStarts] : laterStarts;
  const notBefore = subject.roundStart ?? (await readRoundStart(site, scope, starts[0] ?? now));

  const forecast = await computeForecast(scope, site.options, {
    plannerInput,
    dueDates,
    runs: { starts, notBefore, cron: schedule?.cron, concurrency: ctx.concurrency },
  });
  const owners = forecast.owners === undefined ? {} : await ctx.cloud.owners(forecast.owners.servers);
  const isScheduled = scheduledStarts !== undefined;
  const facts = {
    beyondReboots,
    now,
    zone,
    dueDates,
    owners,
    isScheduled,
    waitRules: site.options,
    obstructed,
  };
  return { ...describeCampaignForecast(forecast, facts), ...listAssumedPauseAndClaims(view), run: ctx.runId };
}

/** Views compare these with the present pause and claims, to find out whether the forecast still holds. */
function listAssumedPauseAndClaims({
  campaignTimetable,
  observed,
}: FleetView): Pick<StoredForecast, 'pausedUntil' | 'claimedUntil'> {
  const claims = Array.from(observed, ([name, facts]) => [name, claimedUntil(facts)] as const);
  return {
    pausedUntil: pausedUntil(campaignTimetable) || undefined,
    claimedUntil: Object.fromEntries(claims.filter(([, until]) => until > LONG_AGO)),
  };
}

/** Returns the earliest due date of each hypervisor, and apart from those the deadlines that no reboot would meet. */
function findDueDates(
  ctx: Context<unknown>,
  { dueMachines }: FleetView,
  { site, needs, deadline }: ForecastSubject,
) {
  if (deadline !== undefined)
    return {
      dueDates: Object.fromEntries(Object.keys(needs).map((name) => [name, deadline])),
      beyondReboots: [],
    };
  // A trial, which is a run with other options than the site's, may install updates that the site's rules do not.
  const beyondReboots = overridesSiteOptions(ctx, site.options, 'need')
    ? []
    : dueMachines.filter((machine) => machine.needsMoreThanReboot);
  return {
    dueDates: earliestDueDates(dueMachines.filter((machine) => !beyondReboots.includes(machine))),
    beyondReboots,
  };
}

/** Unlike tonight's plan, a forecast looks past the maintenances, reboots and waits that will end by themselves. */
async function readForecastInput(
  ctx: Context<unknown>,
  scope: StepScope,
  subject: ForecastSubject,
  obstructed: readonly Obstructed[],
): Promise<RebootPlanInput> {
  const maintenances = await scope.table(MAINTENANCES).all();
  const input = withMaintenancesAsClaims(await readPlannerInput(ctx, scope, subject), maintenances);
  const needs = { ...subject.needs };
  for (const name of listRebooting(input))
    if (needs[name]?.need === 'unclear') needs[name] = NEED_WHILE_BOOTING;
  return {
    ...input,
    policy: { ...input.policy, agreed: await readAgreements(ctx, scope, input) },
    needs: markUndrainableAsNotReady(needs, obstructed),
  };
}

/** Without a schedule, somebody is assumed to start the campaign as soon as possible, and then once a day. */
function listManualStarts(window: SiteWindow | undefined, now: Date, zone: string): number[] {
  const first = (window && firstStart(window, now, 0)) ?? now;
  const opening = (window && windowAt(window.times, window.zone, now).next?.opensAt) ?? now;
  return [first.getTime(), ...dailyStarts(opening.getTime(), first.getTime(), zone)];
}

async function readRoundStart({ options }: CampaignSite, scope: StepScope, nextRun: number) {
  if (options.customers === undefined) return undefined;
  return findRoundStart(await readOpenRound(scope), nextRun, options.noticeHours);
}

/** Stores the forecast that every view shows. It must have been made with the site's settings. */
export function storeForecast(ctx: Context<unknown>, { table }: StepScope, forecast: StoredForecast): void {
  table(FORECASTS).set(CAMPAIGN_JOB, {
    ...forecast,
    fingerprint: readConfiguredSite(ctx).fingerprints?.forecast,
  });
}

interface ForecastRequest {
  readonly plannerInput: RebootPlanInput;
  readonly dueDates: ForecastInput['dueDates'];
  readonly runs: CampaignRuns;
  readonly pace?: ForecastInput['pace'];
}

/** Computes the forecast for a campaign with these options, in another thread. */
export function computeForecast(
  { compute }: StepScope,
  options: CampaignSite['options'],
  request: ForecastRequest,
) {
  const { plannerInput, dueDates, runs, pace } = request;
  const { limit, makeRoom, budgets, ringDays, parallel, parallelEmpty } = options;
  const { window } = plannerInput.startLimits;
  const { clusterOf: _, ...rules } = parallelRulesOf({ options }, plannerInput.policy.serversThatKeepFailing);
  return compute(FORECASTER, forecastCampaign, {
    plannerInput,
    dueDates,
    pace,
    rules,
    scenario: { ...runs, window, limit, makeRoom, budgets, ringDays, parallel, parallelEmpty },
    // A drain ends with two checks that find no guest.
    settleSeconds: (2 * options.pollMs) / 1000,
    otherSeconds: OVERHEAD_SECONDS + options.soakMinutes * 60,
  });
}

/** Lists the hypervisors that a run of the campaign is working on right now. */
function listRebooting({ fleet, waiting, ended }: RebootPlanInput): string[] {
  const rebooting = fleet.hypervisors.filter(({ name, disabled = '' }) => {
    const run = rebootRunOf(disabled);
    if (run === undefined || name in waiting) return false;
    return rootJobOf(run) === CAMPAIGN_JOB && !ended.includes(run);
  });
  return rebooting.map(({ name }) => name);
}

async function isChildOfOpenCampaign(
  { trigger }: Context<unknown>,
  { hasEnded }: StepScope,
): Promise<boolean> {
  const { kind, by: parent = '' } = trigger;
  return kind === 'run' && rootJobOf(parent) === CAMPAIGN_JOB && !(await hasEnded(parent));
}

/** The consents to a restart that drain policies state, and those that the runs of waiting hypervisors have received. */
async function readAgreements(
  ctx: Context<unknown>,
  scope: StepScope,
  { fleet: { servers }, waiting, policy }: RebootPlanInput,
): Promise<Agreements> {
  const questions = await scope.table(OWNER_QUESTIONS).all();
  const asked = servers.filter(({ id, hypervisor }) => questions.has(id) && hypervisor in waiting);
  const inAdvance = servers.filter((server) => hasAgreedInAdvance(server, policy));
  const agreed: Record<string, Agreements[string]> = Object.fromEntries(
    inAdvance.map(({ id, status, locked }) => [id, { by: 'owner', askedIn: { status, locked } }]),
  );
  if (asked.length === 0) return agreed;
  const consentOf = await loadConsentLookup(ctx, scope);
  for (const server of asked) {
    const { answer } = await consentOf(server, waiting[server.hypervisor]!.run);
    if (answer?.kind === 'yes')
      agreed[server.id] = { by: answer.by, askedIn: questions.get(server.id)?.askedIn };
  }
  return agreed;
}
