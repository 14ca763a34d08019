/** A forecast for the reboot campaign from the current state of the cloud. For use inside a step. */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import { armedAsInDryRun, overridesSiteOptions } from '../../../options/settings-fingerprints.ts';
import { readConfiguredSite } from '../../../options/site.ts';
import { claimedUntil, isSet, pausedUntil } from '../../../options/timetable.ts';
import type { AdviceFacts } from '../../../outlook/advice/describe-advice.ts';
import { earliestDueDates } from '../../../outlook/deadlines/deadline-outlook.ts';
import type { FleetView } from '../../../outlook/fleet/fleet-view.ts';
import type { Obstructed } from '../../../outlook/fleet/obstructed.ts';
import { readViewInStep } from '../../../outlook/fleet/steps/read-view.ts';
import type { CampaignForecast } from '../../../outlook/forecast/campaign-forecast.ts';
import { describeCampaignForecast } from '../../../outlook/forecast/describe-forecast.ts';
import { FORECASTS, type StoredForecast } from '../../../tables/forecasts.ts';
import { computeForecast } from './compute-forecast.ts';
import { readComingStarts, readRoundStart } from './read-coming-starts.ts';
import { readForecastInput } from './read-forecast-input.ts';
import { type PlannerInputSubject, readPlannerInput } from './read-planner-input.ts';
import { reviewHypervisors } from './review-hypervisors.ts';

interface ForecastSubject extends PlannerInputSubject {
  /** The hypervisors that have obstacles, if this run has just found that out. */
  readonly obstructed?: readonly Obstructed[];
  /** A deadline for all hypervisors. It replaces the deadlines that the site has set. */
  readonly deadline?: EpochMs;
  /** The start of the round that this run is announcing to customers. */
  readonly roundStart?: EpochMs;
  /** A run starts then, besides those of the schedule. */
  readonly extraStart?: EpochMs | undefined;
  /** Gets the forecast without its advice, if a long search for that is about to begin. */
  readonly beforeAdvice?: (forecast: StoredForecast) => Promise<void>;
}

export async function makeForecast(
  ctx: Context<unknown>,
  scope: StepScope,
  asked: ForecastSubject,
): Promise<StoredForecast> {
  // Arming outdates no forecast, so a run that has just been disarmed must store the same one as a dry run.
  const site = { ...asked.site, armed: armedAsInDryRun(asked.site.armed) };
  const subject = { ...asked, site };
  const obstructed = subject.obstructed ?? (await reviewHypervisors(ctx, scope, subject));
  const view = await readViewInStep(ctx, scope);
  const { dueDates, machinesNeedingMoreThanReboot } = findDueDates(ctx, view, subject);
  const plannerInput = await readForecastInput(
    ctx,
    scope,
    await readPlannerInput(ctx, scope, subject),
    obstructed,
  );
  const zone = ctx.zone ?? site.window?.zone ?? 'UTC';
  const { starts: usual, isScheduled, now } = await readComingStarts(ctx, scope, plannerInput, zone);
  const { extraStart } = subject;
  const starts =
    extraStart === undefined ? usual : [extraStart, ...usual.filter((start) => start > extraStart)];
  const notBefore = subject.roundStart ?? (await readRoundStart(site, scope, starts[0] ?? now));

  const runs = { starts, notBefore, cron: ctx.scheduleOf?.(CAMPAIGN_JOB).cron, concurrency: ctx.concurrency };
  const earlierAdvice = (await scope.table(FORECASTS).get(CAMPAIGN_JOB))?.adviceChoice;
  const request = { plannerInput, dueDates, runs, earlierAdvice };
  const describe = async (forecast: CampaignForecast): Promise<StoredForecast> => {
    const { ownersHelp } = forecast;
    const owners = ownersHelp === undefined ? {} : await responsibleOwners(ctx, scope, ownersHelp.servers);
    const facts = {
      now,
      zone,
      dueDates,
      machinesNeedingMoreThanReboot,
      owners,
      isScheduled,
      obstructed,
      options: site.options,
    };
    return {
      ...describeCampaignForecast(forecast, facts),
      ...listAssumedPauseAndClaims(view),
      run: ctx.runId,
    };
  };

  const { beforeAdvice } = subject;
  const mayPostponeAdvice = beforeAdvice !== undefined;
  const forecast = await computeForecast(scope, site.options, { ...request, mayPostponeAdvice });
  if (!forecast.isAdvicePostponed) return describe(forecast);
  await beforeAdvice?.(await describe(forecast));
  return describe(await computeForecast(scope, site.options, request));
}

/** Views compare these with the present pause and claims, to find out whether the forecast still holds. */
function listAssumedPauseAndClaims({
  campaignTimetable,
  observed,
}: FleetView): Pick<StoredForecast, 'pausedUntil' | 'claimedUntil'> {
  const claims = Array.from(observed, ([name, facts]) => [name, claimedUntil(facts)] as const);
  const endOfPause = pausedUntil(campaignTimetable);
  return {
    pausedUntil: isSet(endOfPause) ? endOfPause : undefined,
    claimedUntil: Object.fromEntries(claims.filter(([, until]) => isSet(until))),
  };
}

/** The deadlines of `machinesNeedingMoreThanReboot` are left out of `dueDates`, because no campaign can meet them. */
function findDueDates(
  ctx: Context<unknown>,
  { dueMachines }: FleetView,
  { site, needs, deadline }: ForecastSubject,
): Required<Pick<AdviceFacts, 'dueDates' | 'machinesNeedingMoreThanReboot'>> {
  if (deadline !== undefined)
    return {
      dueDates: Object.fromEntries(Object.keys(needs).map((name) => [name, deadline])),
      machinesNeedingMoreThanReboot: [],
    };
  // A run with other options than the site's may install updates that the site's campaign does not.
  const hasOwnUpdateOptions = overridesSiteOptions(ctx, site.options, 'need');
  const machinesNeedingMoreThanReboot = hasOwnUpdateOptions
    ? []
    : dueMachines.filter((machine) => machine.needsMoreThanReboot);
  return {
    dueDates: earliestDueDates(
      dueMachines.filter((machine) => !machinesNeedingMoreThanReboot.includes(machine)),
    ),
    machinesNeedingMoreThanReboot,
  };
}

/** Stores the forecast that every view shows. It must have been made with the site's settings. */
export function storeForecast(ctx: Context<unknown>, { table }: StepScope, forecast: StoredForecast): void {
  table(FORECASTS).set(CAMPAIGN_JOB, {
    ...forecast,
    fingerprint: readConfiguredSite(ctx).fingerprints?.forecast,
  });
}
