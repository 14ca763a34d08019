/** The entry in a plan for a hypervisor that has to stay disabled until its servers have ended or may be restarted. */

import { toIso } from '../../../../common/time/instant.ts';
import type { Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import { expectedEndOf, idleDays } from '../../../openstack/fleet/server-lifetimes.ts';
import type { Reason } from '../../names/reason.ts';
import { withWhy } from '../../obstacles/describe-reason.ts';
import { isAwaited } from '../../obstacles/servers/drain-policy.ts';
import { rebootReason } from '../../tables/disable-reason.ts';
import { failedDrainSinceBoot } from '../../tables/reboots.ts';
import type { WaitingHypervisor } from '../../tables/waiting-hypervisors.ts';
import type { DrainCheckInput, PlannedWait } from '../reboot-plan.ts';
import { drainFailedReason } from '../reboot-sort-order.ts';

/** Returns the run that is keeping the hypervisor disabled for its servers, if there is one. */
export function findWaitingRun(
  { waiting }: DrainCheckInput,
  { name, disabled }: Hypervisor,
): WaitingHypervisor | undefined {
  const known = waiting[name];
  return known !== undefined && disabled === rebootReason(known.run) ? known : undefined;
}

/** If somebody has enabled a hypervisor during its wait, no new wait begins until the run of the old one has ended. */
export function whyNoSecondWait({ waiting }: DrainCheckInput, { name }: Hypervisor): Reason | undefined {
  const known = waiting[name];
  return known && { code: 'enabled-during-wait', facts: { run: known.run } };
}

export function planWaitForServers(
  input: DrainCheckInput,
  {
    hypervisor,
    whyBlocked,
    servers,
  }: { hypervisor: Hypervisor; whyBlocked: Reason; servers: readonly Server[] },
): PlannedWait {
  const { name } = hypervisor;
  const { exclusions, needs } = input;
  const failedDrain = failedDrainSinceBoot(exclusions.records[name], needs[name]);
  const reasons = failedDrain === undefined ? [whyBlocked] : [whyBlocked, drainFailedReason(failedDrain)];
  return {
    name,
    ...withWhy(reasons, exclusions.zone),
    idleDays: estimateIdleDays(input, servers),
    givenBackAt: toIso(failedDrain?.at),
  };
}

/** Estimates how long the devices of a hypervisor will be idle until the last of its blocking servers ends. */
function estimateIdleDays(
  { lifetimes, exclusions, policy }: DrainCheckInput,
  servers: readonly Server[],
): number | undefined {
  const awaited = servers.filter((server) => isAwaited(server, policy));
  const days = idleDays(awaited.map((server) => expectedEndOf(lifetimes, server, exclusions.now)));
  return Number.isFinite(days) ? days : undefined;
}
