/** Gives each hypervisor its date from the stored forecast, as far as that still holds. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { startOfRestarts } from '../../names/reason-times.ts';
import { claimedUntil, LONG_AGO, type Timetable } from '../../options/timetable.ts';
import { isRetirement, listOpenHosts, type Maintenance } from '../../tables/maintenances.ts';
import { findComingRestarts } from '../fleet/coming-restarts.ts';
import { isPending } from '../fleet/fleet-outlook.ts';
import type { HypervisorStatus } from '../fleet/hypervisor-status.ts';
import { hasChoiceAfter, hasLostDateAfter } from '../fleet/new-replies.ts';
import { needsSomebody } from '../fleet/obstacles.ts';
import type { StoredFacts } from '../fleet/stored-facts.ts';
import { checkValidity } from '../fleet/validity.ts';
import { wouldSkipSameRuns } from './forecast-validity.ts';
import type { ParsedForecast } from './parse-forecast.ts';
import { NEEDS_SOMEBODY, NO_FORECAST, type PatchEstimate, patchedBy } from './patch-estimate.ts';

interface EstimateFacts {
  readonly campaignTimetable: Timetable;
  readonly observed: ReadonlyMap<string, StoredFacts>;
  readonly maintenances: readonly Maintenance[];
  readonly now: EpochMs;
}

/**
 * Returns the estimate of each hypervisor that still needs a reboot or could not be checked, by name. `forecast` is
 * undefined if there is none that still holds for the campaign as a whole.
 */
export function estimatePatchDates(
  hypervisors: readonly HypervisorStatus[],
  forecast: ParsedForecast | undefined,
  facts: EstimateFacts,
): Map<string, PatchEstimate> {
  const estimates = new Map<string, PatchEstimate>();
  for (const hypervisor of hypervisors) {
    const { isRetirement: isRetiring, stage } = facts.observed.get(hypervisor.name)?.maintenance ?? {};
    if (isRetiring && stage === 'ready') continue;
    if (needsSomebody(hypervisor)) estimates.set(hypervisor.name, estimateObstructed(hypervisor, facts));
    else if (isPending(hypervisor))
      estimates.set(hypervisor.name, estimatePatchDate(hypervisor, forecast, facts));
  }
  return estimates;
}

/** A server whose owner has to do something, such as unlock it, is not simply expected to end. */
function estimateObstructed(
  { name, obstacles }: HypervisorStatus,
  { observed }: EstimateFacts,
): PatchEstimate {
  const { wait, requests } = observed.get(name) ?? {};
  const hasRequest = (id = ''): boolean => wait === undefined && requests?.has(id) === true;
  const lasting = obstacles.filter(({ who }) => who !== 'nobody');
  return lasting.every(
    ({ code, who, server }) => code === 'device' && who === 'owner' && !hasRequest(server?.id),
  )
    ? { kind: 'needs-somebody', awaitedServers: lasting.length }
    : NEEDS_SOMEBODY;
}

function estimatePatchDate(
  status: HypervisorStatus,
  forecast: ParsedForecast | undefined,
  facts: EstimateFacts,
): PatchEstimate {
  const { name, unpatchedSince, obstacles } = status;
  if (forecast === undefined || obstacles.some(({ code }) => code === 'new-reply')) return NO_FORECAST;
  // A dry run with other options renews the plan, but not the forecast.
  const observed = facts.observed.get(name);
  if (hasLostDateAfter(observed, forecast.at)) return NO_FORECAST;
  if (checkValidity(forecast, { unpatchedSince }) === 'predates-need') return NO_FORECAST;
  if (hasNewClaim(status, forecast, facts) || hasNewRetirement(status, forecast, facts)) return NO_FORECAST;
  const coming = observed && findComingRestarts(name, observed, facts.now);
  if (coming && hasChoiceAfter(coming, observed, forecast.at) && startOfRestarts(coming) > facts.now)
    return patchedBy(startOfRestarts(coming));
  const estimate = findDate(forecast, name, facts.now);
  const restartsFrom = obstacles.find(({ restarts }) => restarts !== undefined)?.restarts?.from;
  return forecast.restarts?.[name]?.length ? notBeforeRestarts(estimate, restartsFrom) : estimate;
}

/** Whether a hypervisor that awaits a campaign has been claimed or released in a way that the forecast does not know. */
export function hasNewClaim(
  hypervisor: HypervisorStatus,
  forecast: ParsedForecast | undefined,
  { campaignTimetable, observed, now }: EstimateFacts,
): boolean {
  if (forecast === undefined || !isPending(hypervisor)) return false;
  const { name } = hypervisor;
  const assumedClaim = forecast.claimedUntil?.[name] ?? LONG_AGO;
  return !wouldSkipSameRuns(campaignTimetable, now, assumedClaim, claimedUntil(observed.get(name) ?? {}));
}

/** A retiring hypervisor is rebooted only if its guests stay beyond a deadline, which an older forecast has not asked. */
export function hasNewRetirement(
  hypervisor: HypervisorStatus,
  forecast: ParsedForecast,
  { maintenances }: EstimateFacts,
): boolean {
  const isNew = (row: Maintenance): boolean => isRetirement(row) && row.changedAt > forecast.at;
  return (
    isPending(hypervisor) &&
    maintenances.some((row) => isNew(row) && listOpenHosts(row).includes(hypervisor.name))
  );
}

/** Campaigns may take another order, so a hypervisor whose own date has passed is expected by the end. */
function findDate({ dates, finishAt }: ParsedForecast, name: string, now: EpochMs): PatchEstimate {
  if (!Object.hasOwn(dates, name) || finishAt === null) return NO_FORECAST;
  const comingDate = [dates[name]!, finishAt].find((date) => date > now);
  return comingDate === undefined ? NO_FORECAST : patchedBy(comingDate);
}

/** A notice that the relay has accepted late puts off the restarts on which the forecast has counted. */
function notBeforeRestarts(estimate: PatchEstimate, restartsFrom: EpochMs | undefined): PatchEstimate {
  if (estimate.kind !== 'dated' || restartsFrom === undefined) return estimate;
  return restartsFrom > estimate.at ? patchedBy(restartsFrom) : estimate;
}
