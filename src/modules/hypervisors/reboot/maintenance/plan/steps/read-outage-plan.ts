/** Plans an outage from the cloud as it is now. Changes nothing there. For use inside a step. */

import type { StepScope } from '../../../../../../core/context.ts';
import { withCandidates } from '../../../../../openstack/fleet/candidates.ts';
import type { Cloud, Server } from '../../../../../openstack/fleet/cloud.ts';
import { listServersThatKeepFailing } from '../../../../drain/failed-migrations/failed-departures.ts';
import { readFailedDepartures } from '../../../../drain/failed-migrations/steps/record-departures.ts';
import { readPreferences } from '../../../../drain/targets/steps/migration-target.ts';
import type { OtherOutage, OutagePlan, OutageRequest } from '../../../../names/outage-plan.ts';
import { roomRules } from '../../../../options/capacity-options.ts';
import type { MaintenanceContext } from '../../../../options/maintenance-options.ts';
import { ownerRulesOf } from '../../../../options/owner-options.ts';
import { BANDWIDTH } from '../../../../tables/bandwidth.ts';
import { withRememberedKinds } from '../../../../tables/steps/read-kinds.ts';
import { recordKinds } from '../../../../tables/steps/record-seen.ts';
import { type OutageInput, planOutage } from '../plan-outage.ts';
import { needsDevice } from '../share-room.ts';

const PLANNER = import.meta.resolve('../plan-outage.ts');

export async function readOutagePlan(
  ctx: MaintenanceContext,
  scope: StepScope,
  request: OutageRequest,
  others: readonly OtherOutage[],
): Promise<OutagePlan> {
  return scope.compute(PLANNER, planOutage, await readInput(ctx, scope, request, others));
}

async function readInput(
  { acting, cloud, options, window }: MaintenanceContext,
  scope: StepScope,
  request: OutageRequest,
  others: readonly OtherOutage[],
): Promise<OutageInput> {
  const sources = new Set([request, ...others].flatMap(({ hosts }) => hosts));
  const tracked = await withRememberedKinds(scope, await cloud.trackedFleet(request.hosts));
  if (acting) await recordKinds(scope, tracked);
  const fleet = await withCandidates(cloud, tracked, ({ hypervisor }) => sources.has(hypervisor));
  const leaving = fleet.servers.filter(({ hypervisor }) => sources.has(hypervisor));
  const failures = await readFailedDepartures(scope);
  return {
    request,
    others,
    fleet,
    encrypted: await findEncrypted(cloud, leaving),
    devices: request.isFinal && leaving.some(needsDevice) ? await cloud.devices() : undefined,
    policy: {
      ...options,
      failures,
      serversThatKeepFailing: listServersThatKeepFailing(fleet.servers, failures),
    },
    preferences: await readPreferences(scope, { settings: { ...options, avoid: [] } }),
    headroom: { ...roomRules(options).headroom, hypervisors: options.headroom.hypervisors },
    speeds: { rules: options, measured: Object.fromEntries(await scope.table(BANDWIDTH).all()) },
    now: scope.now().getTime(),
    noticeHours: ownerRulesOf(options)?.noticeHours ?? 0,
    parallel: options.parallel,
    rackPrefixes: options.rackPrefixes,
    window,
  };
}

/** The ids of the servers that have a volume which is encrypted, or cannot be checked. */
async function findEncrypted(
  cloud: Pick<Cloud, 'unencryptedVolumes'>,
  servers: readonly Server[],
): Promise<string[]> {
  const unencrypted = new Set(await cloud.unencryptedVolumes(servers.flatMap(({ volumes = [] }) => volumes)));
  return servers.flatMap(({ id, volumes = [] }) => (volumes.every((one) => unencrypted.has(one)) ? [] : id));
}
