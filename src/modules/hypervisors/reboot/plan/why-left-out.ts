/** Reasons against rebooting a hypervisor tonight, and the servers or owners that it waits for. */

import { toIso } from '../../../../common/time/instant.ts';
import type { Fleet, Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import { expectedEndOf } from '../../../openstack/fleet/server-lifetimes.ts';
import { findClusterObstacle } from '../../drain/cluster-members.ts';
import {
  type DrainDecision,
  type DrainPolicy,
  decideDrain,
  hasAgreedInAdvance,
  isAwaited,
} from '../../drain/drain-policy.ts';
import { ownPreferenceOf } from '../../drain/drain-preference.ts';
import { askedAgainAt, unexpiredRefusal, whyTooEarly } from '../../drain/owner-notices.ts';
import type { BlockingServer, Reason } from '../../names/reason.ts';
import { whyExcluded } from '../../state/exclusions.ts';
import { findHostReasons } from '../../state/obstacle-kinds/host-obstacles.ts';
import { isUnchecked } from '../../state/unchecked.ts';
import { currentClaim } from '../../tables/claims.ts';
import { whyFutile } from '../../tables/futile-reboots.ts';
import { kernelToBoot } from '../../tables/reboot-need.ts';
import { isReserved } from '../../tables/reservations.ts';
import { allowsLastResort, findRestartProhibition, listUnmovable, whyUndrainable } from './last-resort.ts';
import type { RebootPlanInput } from './reboot-plan.ts';

/** Returns the first reason against rebooting the hypervisor, apart from a lack of room. */
export function whyLeftOut(
  input: RebootPlanInput,
  hypervisor: Hypervisor,
  servers: readonly Server[],
): Reason | undefined {
  const { fleet, needs, armed, ownDisableReason, reserved, exclusions } = input;
  const { name, aggregates, disabled, up } = hypervisor;
  const need = needs[name];
  const [hostReason] = findHostReasons({
    need,
    aggregates,
    // Being armed matters only for hypervisors that could be checked.
    armed: need !== undefined && isUnchecked(need) ? true : armed,
    claim: currentClaim(exclusions.claims, name, exclusions.now),
    disabled: disabled === ownDisableReason || isReserved(reserved, hypervisor) ? undefined : disabled,
    isServiceDown: !up,
  });
  const kernel = need !== undefined && need.need !== 'unclear' ? kernelToBoot(need) : undefined;
  return (
    hostReason ??
    whyExcluded(exclusions, { name, kernel }) ??
    whyFutile(exclusions.futileReboots[name], need) ??
    whyNotAwaited(input, servers) ??
    whyServersAreUnlocated(fleet) ??
    whyUndrainable(input, name, servers)
  );
}

/** A hypervisor is waited for only if the policy allows waiting for every server that blocks it. */
function whyNotAwaited(input: RebootPlanInput, servers: readonly Server[]): Reason | undefined {
  const reason = whyServersBlock(input, servers);
  if (reason === undefined) return undefined;
  return reason.facts.servers.every((server) => server.isAwaited) ? undefined : reason;
}

/** The servers that can neither leave nor stay; undefined when there are none. */
export function whyServersBlock(
  input: RebootPlanInput,
  servers: readonly Server[],
): Extract<Reason, { code: 'servers-block' }> | undefined {
  const { policy, lives, exclusions } = input;
  const blocking = servers.flatMap((server): BlockingServer[] => {
    const decision = decideDrain(server, policy);
    if (decision.does === 'stop' || decision.does === 'cold') return blockedByCluster(input, server, servers);
    if (decision.does === 'live' || decision.does === 'stays') return [];
    const { cause } = decision;
    const { id, name, projectId } = server;
    const expectedEnd = expectedEndOf(lives, server, exclusions.now);
    // The last resort restarts blocking servers in place. If one still blocks, something bars that restart, so the
    // campaign neither asks its owner nor waits for it.
    const isLastResort = allowsLastResort(input, server.hypervisor) && !(server.hypervisor in input.waiting);
    if (decision.does === 'blocks' && isLastResort) {
      const bar = findRestartProhibition(input, server, listUnmovable(input, servers));
      return [{ id, name, projectId, cause, canAsk: false, isAwaited: false, bar, ...expectedEnd }];
    }
    // An owner is not asked to agree to a shutdown that the server's cluster would prevent.
    const prevented = isAskedToStop(server, policy) ? blockedByCluster(input, server, servers) : [];
    if (prevented.length > 0) return prevented;
    const canAsk = decision.does === 'blocks' && decision.canAsk;
    const isAwaited = decision.does === 'blocks' && decision.isAwaited;
    const hasAgreed = hasAgreedInAdvance(server, policy) ? true : undefined;
    return [{ id, name, projectId, cause, canAsk, isAwaited, hasAgreed, ...expectedEnd }];
  });
  return blocking.length === 0 ? undefined : { code: 'servers-block', facts: { servers: blocking } };
}

/** Names the servers that fit nowhere else and must not be restarted, because lifting that bar is easier than adding room. */
export function whyNoRestartForRoom(input: RebootPlanInput, barred: readonly Server[]): Reason[] {
  const servers = barred.map((server): BlockingServer => {
    const { id, name, projectId, hypervisor } = server;
    const neighbours = input.fleet.servers.filter((other) => other.hypervisor === hypervisor);
    const bar = findRestartProhibition(input, server, neighbours);
    const expectedEnd = expectedEndOf(input.lives, server, input.exclusions.now);
    return {
      id,
      name,
      projectId,
      cause: { code: 'no-room' },
      canAsk: false,
      isAwaited: false,
      bar,
      ...expectedEnd,
    };
  });
  return servers.length === 0 ? [] : [{ code: 'servers-block', facts: { servers } }];
}

function isAskedToStop(server: Server, policy: DrainPolicy): boolean {
  return policy.owners?.ask === true && isAwaited(server, policy);
}

/** Returns the server if its cluster cannot do without it. `neighbours` are the servers on its hypervisor. */
function blockedByCluster(
  { fleet, policy, lives, exclusions }: RebootPlanInput,
  server: Server,
  neighbours: readonly Server[],
): BlockingServer[] {
  const { id, name, projectId } = server;
  // A server whose migration keeps failing is live-migrated once more, so it may not be interrupted at all.
  if (policy === undefined || policy.serversThatKeepFailing?.includes(id)) return [];
  const isStopped = (neighbour: Server) =>
    decideDrain(neighbour, policy).does === 'stop' || isAskedToStop(neighbour, policy);
  const stoppedWith = isStopped(server) ? neighbours.filter(isStopped) : [];
  const cause = findClusterObstacle(server, fleet.servers, policy.classes, stoppedWith);
  if (cause === undefined) return [];
  const expectedEnd = expectedEndOf(lives, server, exclusions.now);
  return [{ id, name, projectId, cause, canAsk: false, isAwaited: false, ...expectedEnd }];
}

/** Servers whose owners refused a stop. They are not waited for until the owner is asked again or changes the preference. */
export function whyOwnersRefused(
  { policy, notice, exclusions }: RebootPlanInput,
  servers: readonly Server[],
): Reason | undefined {
  const refused = servers.flatMap((server) => {
    const refusal = unexpiredRefusal(notice?.refusals ?? {}, server.id, exclusions.now);
    if (refusal === undefined || !isAwaited(server, policy)) return [];
    const allowsStopNow = ownPreferenceOf(server)?.preference === 'stop';
    if (allowsStopNow) return [];
    return [{ id: server.id, name: server.name, why: refusal.why, askAgainAt: toIso(askedAgainAt(refusal)) }];
  });
  return refused.length === 0 ? undefined : { code: 'stop-refused', facts: { servers: refused } };
}

/** Owners are notified before a stop or a cold migration, except those who have already agreed. */
export function whyNoticeIsPending(
  { policy, notice, exclusions }: RebootPlanInput,
  servers: readonly Server[],
) {
  if (notice === undefined) return undefined;
  const interrupted = servers.filter((server) => {
    const { does } = decideDrain(server, policy);
    return (does === 'stop' || does === 'cold') && policy.agreed?.[server.id] === undefined;
  });
  return whyTooEarly(interrupted, { ...notice, now: exclusions.now });
}

/** No hypervisor can be shown to be empty while Nova does not know where some servers are. */
function whyServersAreUnlocated({ servers }: Fleet): Reason | undefined {
  const invisible = servers.filter((server) => server.status === 'UNKNOWN').length;
  return invisible === 0 ? undefined : { code: 'cell-down', facts: { invisibleServers: invisible } };
}

const MOVES = new Set<DrainDecision['does']>(['live', 'cold']);

/** Servers that need a place on another hypervisor. */
export function listMigratingServers(servers: readonly Server[], policy: DrainPolicy): readonly Server[] {
  return servers.filter((server) => MOVES.has(decideDrain(server, policy).does));
}
