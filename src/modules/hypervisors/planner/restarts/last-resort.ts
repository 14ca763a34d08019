/** The last resort: which servers are restarted in place, because they cannot leave a hypervisor that has a due date. */

import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { findExcess } from '../../../openstack/fleet/above-capacity.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import type { Reason } from '../../names/reason.ts';
import type { RestartProhibition } from '../../names/restart-prohibition.ts';
import { whyUnsafeToRestart } from '../../notices/restart-dates/restart-notices.ts';
import { byNotice, decideDrain, mayUnpauseBriefly } from '../../obstacles/servers/drain-policy.ts';
import { isErased } from '../erased-hosts.ts';
import type { DrainCheckInput, LastResort } from '../reboot-plan.ts';

export type RestartInput = Pick<
  DrainCheckInput,
  'fleet' | 'policy' | 'exclusions' | 'urgencies' | 'lastResort'
>;

/** The site must have turned it on, and the hypervisor must have a due date or restarts that are already announced. */
export function allowsLastResort(
  { lastResort, urgencies, policy }: RestartInput,
  hypervisor: string,
): boolean {
  // A server that is restarted in place would be erased.
  if (isErased(policy, hypervisor)) return false;
  if (lastResort?.announcedOn === hypervisor) return true;
  return lastResort !== undefined && urgencies[hypervisor]?.dueAt !== undefined;
}

/** A waiting hypervisor is left to its owners, so no plan chooses servers to restart there. */
export function mayPlanLastResort(input: DrainCheckInput, hypervisor: string): boolean {
  const isAlreadyWaiting = hypervisor in input.waiting;
  return allowsLastResort(input, hypervisor) && !isAlreadyWaiting;
}

/** `together` lists the servers that stop for the same reboot. */
export function findRestartProhibition(
  input: RestartInput,
  server: Server,
  together: readonly Server[],
): RestartProhibition | undefined {
  const { fleet, lastResort, policy } = input;
  const status = lastResort?.statuses[server.id];
  return (
    whyUnsafeToRestart(server, together, { fleet, policy }) ??
    (status?.kind === 'prohibited' ? status.prohibition : undefined)
  );
}

/** The running servers that do not leave, however much room there is. */
export function listUnmovable(
  { policy }: Pick<RestartInput, 'policy'>,
  servers: readonly Server[],
): Server[] {
  return servers.filter((server) => ['blocks', 'stop'].includes(decideDrain(server, policy).does));
}

/**
 * Returns the planner's input with a drain policy that stops every blocking server for which the last resort is
 * possible.
 */
export function withBlockingServersRestarted(
  input: DrainCheckInput,
  serversByHost: ReadonlyMap<string, readonly Server[]>,
): DrainCheckInput {
  const { needs, policy } = input;
  const restarted = Object.keys(needs)
    .filter((name) => mayPlanLastResort(input, name))
    .flatMap((name) => chooseServersToRestart(input, name, serversByHost.get(name) ?? []));
  if (restarted.length === 0) return input;
  // `agreed` lists the servers that a drain may stop. A notice stands in for consent, but never replaces a real one.
  const agreed = { ...byNotice(restarted), ...policy.agreed };
  return { ...input, policy: { ...policy, agreed } };
}

/** Returns the planner's input with a drain policy that counts on unpausing the forgotten paused servers for a moment. */
export function withPausedServersMovable(input: DrainCheckInput): DrainCheckInput {
  const { fleet, policy } = input;
  const toUnpause = fleet.servers
    .filter((server) => mayUnpauseBriefly(server, policy) && mayPlanLastResort(input, server.hypervisor))
    .map(({ id }) => id);
  return toUnpause.length === 0 ? input : { ...input, policy: { ...policy, toUnpause } };
}

/** Returns the servers to restart on a blocked hypervisor: all that cannot leave, unless that is prohibited. */
function chooseServersToRestart(
  input: DrainCheckInput,
  hypervisor: string,
  servers: readonly Server[],
): Server[] {
  const refused = listRefusedByPlacement(input, hypervisor, servers);
  const staying = [...listUnmovable(input, servers), ...refused];
  const isBlocked =
    refused.length > 0 || staying.some((server) => decideDrain(server, input.policy).does === 'blocks');
  return isBlocked
    ? staying.filter((server) => findRestartProhibition(input, server, staying) === undefined)
    : [];
}

/** Lists the servers that would be migrated, if their hypervisor were not above its capacity. */
function listRefusedByPlacement(
  { fleet, policy, undrainable }: DrainCheckInput,
  hypervisor: string,
  servers: readonly Server[],
): Server[] {
  if (undrainable[hypervisor]?.code !== 'above-capacity') return [];
  const host = fleet.hypervisors.find(({ name }) => name === hypervisor)!;
  return servers
    .filter((server) => ['live', 'cold'].includes(decideDrain(server, policy).does))
    .filter(({ size }) => findExcess(host, [size]).length > 0);
}

/**
 * Returns why a drain would be futile. Excess usage is no obstacle if every server that it keeps from leaving is
 * restarted. `input` must come from `withBlockingServersRestarted`, whose policy stops those servers instead of
 * migrating them.
 */
export function whyUndrainable(
  input: DrainCheckInput,
  hypervisor: string,
  servers: readonly Server[],
): Reason | undefined {
  const reason = input.undrainable[hypervisor];
  if (reason?.code !== 'above-capacity' || !allowsLastResort(input, hypervisor)) return reason;
  return listRefusedByPlacement(input, hypervisor, servers).length > 0 ? reason : undefined;
}

/** Those of the servers that `withBlockingServersRestarted` has chosen. */
export function listRestartedBlockingServers({ policy }: RestartInput, servers: readonly Server[]): Server[] {
  return servers.filter(({ id }) => policy.agreed?.[id]?.by === 'notice');
}

/** The earliest time at which the server may be restarted, if any notice that it lacks is sent as soon as possible. */
export function earliestRestart(lastResort: LastResort, { id }: Pick<Server, 'id'>): EpochMs {
  const status = lastResort.statuses[id];
  if (status?.kind === 'announced') return status.from;
  const afterNotice = endOfNewNotice(lastResort);
  return status?.kind === 'unannounced' ? Math.max(afterNotice, status.from) : afterNotice;
}

export function endOfNewNotice({ notifiesAt, noticeHours }: LastResort): EpochMs {
  return notifiesAt + noticeHours * HOUR_MS;
}
