/** The last resort: which servers are restarted in place, because they cannot leave a hypervisor that has a due date. */

import { DAY_MS, HOUR_MS } from '../../../../common/time/duration.ts';
import { findExcess } from '../../../openstack/fleet/above-capacity.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { byNotice, decideDrain } from '../../drain/drain-policy.ts';
import { mayRestartNow, whyUnsafeToRestart } from '../../drain/restart-notices.ts';
import type { Reason } from '../../names/reason.ts';
import type { RestartProhibition } from '../../names/restart-prohibition.ts';
import type { LastResort, RebootPlanInput } from './reboot-plan.ts';

type RestartInput = Pick<RebootPlanInput, 'fleet' | 'policy' | 'exclusions' | 'urgencies' | 'lastResort'>;

export function allowsLastResort({ lastResort, urgencies }: RestartInput, hypervisor: string): boolean {
  if (lastResort?.announcedOn === hypervisor) return true;
  return lastResort !== undefined && urgencies[hypervisor]?.dueAt !== undefined;
}

/**
 * Returns what bars the restart of the server, if anything. `together` lists the servers that stop for the same reboot.
 */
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
export function listUnmovable({ policy }: RestartInput, servers: readonly Server[]): Server[] {
  return servers.filter((server) => ['blocks', 'stop'].includes(decideDrain(server, policy).does));
}

/** Returns the planner's input with a drain policy that stops every blocking server for which the last resort is possible. */
export function withBlockingServersRestarted(
  input: RebootPlanInput,
  serversByHost: ReadonlyMap<string, readonly Server[]>,
): RebootPlanInput {
  const { needs, waiting, policy } = input;
  const restarted = Object.keys(needs)
    .filter((name) => allowsLastResort(input, name) && !(name in waiting))
    .flatMap((name) => chooseServersToRestart(input, name, serversByHost.get(name) ?? []));
  if (restarted.length === 0) return input;
  // `agreed` lists the servers that a drain may stop. A notice stands in for consent, but never replaces a real one.
  const agreed = { ...byNotice(restarted), ...policy.agreed };
  return { ...input, policy: { ...policy, agreed } };
}

/** Returns the servers to restart on a blocked hypervisor: all that cannot leave, except those that are barred. */
function chooseServersToRestart(
  input: RebootPlanInput,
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
  { fleet, policy, undrainable }: RebootPlanInput,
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
 * Returns why a drain would be futile. Excess usage is no obstacle if every server that it holds back is restarted.
 * `input` must come from `withBlockingServersRestarted`, whose policy stops those servers instead of migrating them.
 */
export function whyUndrainable(
  input: RebootPlanInput,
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
export function earliestRestart(lastResort: LastResort, { id }: Pick<Server, 'id'>): number {
  const status = lastResort.statuses[id];
  if (status?.kind === 'announced') return status.from;
  return Math.max(endOfNewNotice(lastResort), status?.kind === 'unannounced' ? status.from : 0);
}

export function endOfNewNotice({ notifiesAt, noticeHours }: LastResort): number {
  return notifiesAt + noticeHours * HOUR_MS;
}

/**
 * The servers of the hypervisor that could stay on it so that the others fit elsewhere, the best choice first. Servers
 * that have been announced are preferred, so that the choice lasts from night to night, and then large ones.
 */
export function listRestartCandidates(input: RestartInput, hypervisor: string): Server[] {
  const {
    fleet,
    policy,
    lastResort,
    exclusions: { now },
  } = input;
  if (lastResort === undefined || !allowsLastResort(input, hypervisor)) return [];
  // The sort key puts servers that may be restarted now first, and those without a notice last.
  const daysToWait = (server: Server): number => {
    const status = lastResort.statuses[server.id];
    if (mayRestartNow(status, now)) return -1;
    return status?.kind === 'announced' ? Math.round((status.from - now) / DAY_MS) : Number.MAX_SAFE_INTEGER;
  };
  const servers = fleet.servers.filter((server) => server.hypervisor === hypervisor);
  const preferred = servers
    .filter((server) => decideDrain(server, policy).does === 'live')
    .toSorted((a, b) => daysToWait(a) - daysToWait(b) || b.size.ramMb - a.size.ramMb);
  const stopping = listUnmovable(input, servers);
  const candidates: Server[] = [];
  for (const server of preferred)
    if (findRestartProhibition(input, server, [...stopping, ...candidates]) === undefined)
      candidates.push(server);
  return candidates;
}

/**
 * Takes candidates in order until they are enough, and then drops each one that turns out to be unnecessary. Returns
 * undefined if even all of them are not enough.
 */
export function findSmallestSubset(
  candidates: readonly Server[],
  isEnough: (chosen: readonly Server[]) => boolean,
): Server[] | undefined {
  const last = candidates.findIndex((_, index) => isEnough(candidates.slice(0, index + 1)));
  if (last < 0) return undefined;
  let chosen = candidates.slice(0, last + 1);
  for (const server of candidates.slice(0, last).toReversed()) {
    const others = chosen.filter((other) => other !== server);
    if (isEnough(others)) chosen = others;
  }
  return chosen;
}
