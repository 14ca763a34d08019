/** Plans an outage from the cloud as it is now. Changes nothing. For use inside a step. */

import { mapWithLimit } from '../../../../../../common/concurrency-limit.ts';
import type { StepScope } from '../../../../../../core/context.ts';
import { withCandidates } from '../../../../../openstack/fleet/candidates.ts';
import { listServersThatKeepFailing } from '../../../../drain/failed-migrations/failed-departures.ts';
import { readFailedDepartures } from '../../../../drain/failed-migrations/steps/record-departures.ts';
import { readPreferences } from '../../../../drain/targets/steps/migration-target.ts';
import type { OtherOutage, OutagePlan, OutageRequest } from '../../../../names/outage-plan.ts';
import { roomRules } from '../../../../options/capacity-options.ts';
import type { MaintenanceContext } from '../../../../options/maintenance-options.ts';
import { ownerRulesOf } from '../../../../options/owner-options.ts';
import { BANDWIDTH } from '../../../../tables/bandwidth.ts';
import { withRememberedKinds } from '../../../../tables/steps/read-kinds.ts';
import { type OutageInput, planOutage } from '../plan-outage.ts';

const PLANNER = import.meta.resolve('../plan-outage.ts');
const REQUESTS_AT_ONCE = 8;

/** Each volume costs a request, so only the servers that would go off are asked about. Those found then get room first. */
export async function readOutagePlan(
  ctx: MaintenanceContext,
  scope: StepScope,
  request: OutageRequest,
  others: readonly OtherOutage[],
): Promise<OutagePlan> {
  const input = await readInput(ctx, scope, request, others);
  const asked = new Set<string>();
  const encrypted: string[] = [];
  for (;;) {
    const plan = await scope.compute(PLANNER, planOutage, { ...input, encrypted });
    const unasked = listStoppable(plan).filter((id) => !asked.has(id));
    const answers = await mapWithLimit(unasked, REQUESTS_AT_ONCE, (id) =>
      ctx.cloud.mayHaveEncryptedVolume(id),
    );
    if (!answers.includes(true)) return plan;
    for (const id of unasked) asked.add(id);
    encrypted.push(...unasked.filter((_, i) => answers[i]));
  }
}

/** The ids of the servers that go off, or would with a further flag. */
function listStoppable({ servers }: OutagePlan): string[] {
  return servers.flatMap(({ id, fate }) => {
    const lacksFlag =
      fate.kind === 'left-to-you' && (fate.ban === 'no-permission' || fate.ban === 'no-notice');
    return fate.kind === 'goes-off' || lacksFlag ? id : [];
  });
}

async function readInput(
  { cloud, options, window }: MaintenanceContext,
  scope: StepScope,
  request: OutageRequest,
  others: readonly OtherOutage[],
): Promise<Omit<OutageInput, 'encrypted'>> {
  const sources = new Set([request, ...others].flatMap(({ hosts }) => hosts));
  const tracked = await withRememberedKinds(scope, await cloud.trackedFleet(request.hosts));
  const fleet = await withCandidates(cloud, tracked, ({ hypervisor }) => sources.has(hypervisor));
  const failures = await readFailedDepartures(scope);
  return {
    request,
    others,
    fleet,
    policy: {
      ...options,
      failures,
      serversThatKeepFailing: listServersThatKeepFailing(fleet.servers, failures),
    },
    preferences: await readPreferences(scope, { settings: { ...options, avoid: [], isPersonsDrain: true } }),
    headroom: { ...roomRules(options).headroom, hypervisors: options.headroom.hypervisors },
    speeds: { rules: options, measured: Object.fromEntries(await scope.table(BANDWIDTH).all()) },
    now: scope.now().getTime(),
    noticeHours: ownerRulesOf(options)?.noticeHours ?? 0,
    window,
  };
}
