/** The entry in a plan for a hypervisor that has to stay disabled until its servers have ended or may be restarted. */

import { toIso } from '../../../../common/time/instant.ts';
import type { Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import { expectedEndOf, idleDays } from '../../../openstack/fleet/server-lifetimes.ts';
import type { Reason } from '../../names/reason.ts';
import { withWhy } from '../../obstacles/describe-reason.ts';
import { hasAgreedInAdvance, isAwaited } from '../../obstacles/servers/drain-policy.ts';
import { ownerRulesOf } from '../../options/owner-options.ts';
import { isSameReason, rebootReason } from '../../tables/disable-reason.ts';
import { failedDrainSinceBoot } from '../../tables/reboots.ts';
import type { WaitingHypervisor } from '../../tables/waiting-hypervisors.ts';
import { whyServersBlock } from '../blocking-servers.ts';
import type { DrainCheckInput, PlannedWait } from '../reboot-plan.ts';
import { drainFailedReason } from '../reboot-sort-order.ts';
import { listUnmovable } from '../restarts/last-resort.ts';

/** Returns the wait for which the hypervisor is disabled, if there is one. */
export function findWait(
  { waiting }: DrainCheckInput,
  { name, disabled }: Hypervisor,
): WaitingHypervisor | undefined {
  const known = waiting[name];
  return known !== undefined && isSameReason(disabled, rebootReason(known.run)) ? known : undefined;
}

/** If somebody has enabled a hypervisor during its wait, no new wait begins until the daemon has ended the old one. */
export function whyNoSecondWait(input: DrainCheckInput, hypervisor: Hypervisor): Reason | undefined {
  const known = findWait(input, hypervisor) === undefined ? input.waiting[hypervisor.name] : undefined;
  return known && { code: 'enabled-during-wait', facts: { run: known.run } };
}

/**
 * No hypervisor is disabled for a question that cannot be sent. With `otherwise: wait`, it waits for its servers to end
 * anyway, and an owner who has agreed in advance needs no mail if there is no notice period.
 */
export function whyNobodyIsAsked(
  { lacksMail, unsentQuestions = {}, policy }: DrainCheckInput,
  servers: readonly Server[],
): Reason | undefined {
  const owners = ownerRulesOf(policy);
  if (!owners?.ask || owners.otherwise === 'wait') return undefined;
  const needsMail = (server: Server) => owners.noticeHours !== 0 || !hasAgreedInAdvance(server, policy);
  const toAsk = servers.filter((server) => isAwaited(server, policy) && needsMail(server));
  if (lacksMail && toAsk.length > 0) return { code: 'no-relay', facts: {} };
  const unsent = toAsk.map(({ id }) => unsentQuestions[id]).find(Boolean);
  return unsent && { code: 'relay-fails', facts: unsent };
}

/**
 * Returns the input with a drain policy that stops the servers whose owners have agreed, on each hypervisor that nothing
 * else blocks. A server that can be migrated by now, for example because it has been unlocked, is not stopped.
 */
export function withConsents(
  input: DrainCheckInput,
  serversByHost: ReadonlyMap<string, readonly Server[]>,
): DrainCheckInput {
  const { waiting, consents = {} } = input;
  let result = input;
  for (const name of Object.keys(waiting)) {
    const servers = serversByHost.get(name) ?? [];
    const given = listUnmovable(input, servers).flatMap(({ id }) =>
      id in consents ? [[id, consents[id]!] as const] : [],
    );
    const agreed = { ...result.policy.agreed, ...Object.fromEntries(given) };
    const withThese = { ...input, policy: { ...input.policy, agreed } };
    if (given.length > 0 && whyServersBlock(withThese, servers) === undefined) result = withThese;
  }
  return result;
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
