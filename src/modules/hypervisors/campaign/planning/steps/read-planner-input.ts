/** Reads the planner's input from the cloud and the tables. */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { withCandidates } from '../../../../openstack/fleet/candidates.ts';
import type { Fleet } from '../../../../openstack/fleet/cloud.ts';
import { listServersThatKeepFailing } from '../../../drain/failed-migrations/failed-departures.ts';
import { readFailedDepartures } from '../../../drain/failed-migrations/steps/record-departures.ts';
import { findOccupied } from '../../../drain/steps/find-occupied.ts';
import { findAboveCapacity, findResizedAway } from '../../../drain/steps/find-undrainable.ts';
import { readDevicesIfNeeded } from '../../../drain/targets/steps/cold-targets.ts';
import { readAvoidedTargets } from '../../../drain/targets/steps/record-arrivals.ts';
import { readConsentsInForce } from '../../../notices/consent/steps/read-consent.ts';
import { readUnsentQuestions } from '../../../notices/consent/steps/read-unsent-questions.ts';
import { readNoticesSoFar } from '../../../notices/steps/read-notices.ts';
import type { CampaignSite } from '../../../options/campaign-options.ts';
import { cloudForRules } from '../../../options/rule-references.ts';
import { readUrgencies } from '../../../outlook/deadlines/steps/read-urgencies.ts';
import { readPendingReboots } from '../../../outlook/fleet/steps/read-needs.ts';
import { listDueBeforeRetirement } from '../../../planner/due-before-retirement.ts';
import { withOutageClaims } from '../../../planner/outage-claims.ts';
import type { RebootPlanInput } from '../../../planner/reboot-plan.ts';
import { readExclusions } from '../../../planner/steps/read-exclusions.ts';
import { readLastResort } from '../../../reboot/steps/readiness/read-last-resort.ts';
import { BANDWIDTH } from '../../../tables/bandwidth.ts';
import { holdSource, readHolds, readMaintenances } from '../../../tables/read-holds.ts';
import { failedDrainSinceBoot } from '../../../tables/reboots.ts';
import { SERVER_LIFETIMES } from '../../../tables/servers.ts';
import { withRememberedKinds } from '../../../tables/steps/read-kinds.ts';
import { readPlannedOutages } from '../../../tables/steps/read-planned-outages.ts';
import { LOST_SERVERS, listLostAfterWork } from '../../../tables/watched-servers.ts';
import { findHarmedGuests } from '../../go-back/steps/find-harmed-guests.ts';
import { findAwaitingFirstBoot } from './await-first-boot.ts';
import { readStartLimits } from './read-start-limits.ts';

/** The module that `scope.compute` loads to make a plan in another thread. */
export const PLANNER = import.meta.resolve('../../../planner/reboot-order.ts');

/** What a plan is made for. */
export interface PlannerInputSubject {
  readonly site: CampaignSite;
  readonly needs: RebootPlanInput['needs'];
  /** Limits the plan to these hypervisors. */
  readonly only?: readonly string[];
  /** The deadline of the option `by`. */
  readonly deadline?: EpochMs;
}

/** Returns the planner's input. Call it inside a step. */
export async function readPlannerInput(
  ctx: Context<unknown>,
  scope: StepScope,
  { site, needs, only, deadline }: PlannerInputSubject,
) {
  const { table } = scope;
  const { limit, maxWaiting, owners, listDomains } = site.options;
  // An unarmed job still shows what it would do.
  const isUnarmedDryRun = !ctx.acting && site.armed === false;
  const armed = isUnarmedDryRun ? true : site.armed;
  const urgencies = await readUrgencies(ctx, scope, deadline);
  const exclusions = withOutageClaims(
    await readExclusions({ ...site, zone: ctx.zone }, scope),
    await readPlannedOutages(scope),
    urgencies,
  );
  const isWanted = (name: string) =>
    needs[name]?.need === 'yes' && (only === undefined || only.includes(name));
  const cloud = cloudForRules(ctx.cloud, site.options);
  const fleet = await withCandidates(cloud, await cloud.trackedFleet(), ({ hypervisor }) =>
    isWanted(hypervisor),
  );
  const holds = await readHolds(holdSource(scope), fleet.hypervisors);
  const { waiting } = holds;
  const lifetimes = Object.fromEntries(await table(SERVER_LIFETIMES).all());
  const policy = await readDrainPolicy(ctx, scope, { site, fleet });
  const measuredSpeeds = Object.fromEntries(await table(BANDWIDTH).all());
  const startLimits = await readStartLimits(ctx, scope, site);
  const search = { fleet, isWanted, policy };
  const undrainable = await findUndrainable(ctx, scope, { ...search, needs, exclusions, listDomains });
  return {
    rules: site.options,
    fleet: await withRememberedKinds(scope, fleet),
    needs,
    urgencies,
    lastResort: await readLastResort(ctx, scope, {
      owners,
      urgencies,
      atOnce: site.options.parallel.hypervisors,
      servers: fleet.servers.filter(({ hypervisor }) => isWanted(hypervisor)),
    }),
    only,
    avoid: [...new Set([...site.options.avoid, ...(await readUnlistedPending(site, scope, needs))])],
    avoided: await readAvoidedTargets(scope, Object.keys(needs).filter(isWanted)),
    armed,
    limit,
    measured: measuredSpeeds,
    ...holds,
    retiring: listDueBeforeRetirement(await readMaintenances(holdSource(scope)), fleet, urgencies),
    consents: await readConsentsInForce(ctx, scope, fleet.servers, waiting),
    maxWaiting,
    lifetimes,
    policy,
    exclusions,
    startLimits,
    undrainable: {
      ...(await findAwaitingFirstBoot(ctx, scope, site, { fleet, needs, waiting, exclusions })),
      ...undrainable,
    },
    lost: listLostAfterWork(await table(LOST_SERVERS).all()),
    notice: await readNoticesSoFar(site.options, scope),
    lacksMail: ctx.lacksMail,
    unsentQuestions: await readUnsentQuestions(scope),
    devices: await readDevicesIfNeeded(ctx.cloud, fleet.servers, policy),
  };
}

/** The site's drain policy, with the servers whose migrations have failed. */
async function readDrainPolicy(
  { ownServer }: Context<unknown>,
  scope: StepScope,
  { site, fleet }: { readonly site: CampaignSite; readonly fleet: Fleet },
) {
  const failures = await readFailedDepartures(scope);
  const serversThatKeepFailing = listServersThatKeepFailing(fleet.servers, failures);
  return { ...site.options, ownServer, serversThatKeepFailing, failures };
}

type UndrainableSearch = Parameters<typeof findResizedAway>[1] &
  Pick<RebootPlanInput, 'needs' | 'exclusions'> & { readonly listDomains: string };

/** Returns why a drain would not empty a hypervisor, for each to which that applies. */
async function findUndrainable(
  ctx: Context<unknown>,
  scope: StepScope,
  { needs, exclusions, listDomains, ...search }: UndrainableSearch,
) {
  const { fleet, isWanted } = search;
  // These hypervisors may have guests that Nova does not list.
  const suspects = Object.entries(needs).flatMap(([name, need]) => {
    const hasDrainFailed = failedDrainSinceBoot(exclusions.records[name], need) !== undefined;
    return isWanted(name) && (hasDrainFailed || (need.need === 'yes' && need.wasOccupied)) ? [name] : [];
  });
  // If a hypervisor has several of these reasons, a later one overwrites an earlier one. Being above capacity comes
  // first, because it is the only reason that restarting servers (the last resort) overcomes.
  return {
    ...(await findAboveCapacity(ctx, scope, search)),
    ...(await findResizedAway(ctx, search)),
    ...(await findHarmedGuests(scope, needs)),
    ...(await findOccupied(ctx, scope, { fleet, suspects, listDomains })),
  };
}

/** The hypervisors that the option `hosts` leaves out, and that needed a reboot when they were last asked. */
async function readUnlistedPending(
  { options }: CampaignSite,
  scope: StepScope,
  needs: RebootPlanInput['needs'],
): Promise<string[]> {
  if (options.hosts.length === 0) return [];
  return (await readPendingReboots(scope)).filter((name) => needs[name] === undefined);
}
