/** Finds the servers that keep a hypervisor from being drained, and those that have to find room elsewhere. */

import type { Server } from '../../openstack/fleet/cloud.ts';
import { expectedEndOf } from '../../openstack/fleet/server-lifetimes.ts';
import type { BlockingServer, Reason } from '../names/reason.ts';
import type { RestartProhibition } from '../names/restart-prohibition.ts';
import { findClusterObstacle } from '../obstacles/servers/cluster-members.ts';
import {
  type DrainDecision,
  type DrainPolicy,
  decideDrain,
  hasAgreedInAdvance,
  isAwaited,
} from '../obstacles/servers/drain-policy.ts';
import { ownerRulesOf } from '../options/owner-options.ts';
import { isErased, movesWhileStopped, whyCannotEscape } from './erased-hosts.ts';
import type { DrainCheckInput } from './reboot-plan.ts';
import { findRestartProhibition, listUnmovable, mayPlanLastResort } from './restarts/last-resort.ts';

/** The servers that can neither leave nor stay; undefined when there are none. */
export function whyServersBlock(
  input: DrainCheckInput,
  servers: readonly Server[],
): Extract<Reason, { code: 'servers-block' }> | undefined {
  const blocking = servers.flatMap((server) => findIfBlocking(input, server, servers) ?? []);
  return blocking.length === 0 ? undefined : { code: 'servers-block', facts: { servers: blocking } };
}

/** `neighbours` are all servers on its hypervisor. */
function findIfBlocking(
  input: DrainCheckInput,
  server: Server,
  neighbours: readonly Server[],
): BlockingServer | undefined {
  const { policy } = input;
  const trapped = isErased(policy, server.hypervisor) ? whyCannotEscape(server, policy) : undefined;
  if (trapped !== undefined) return asBlocking(input, server, trapped);
  const decision = decideDrain(server, policy);
  if (decision.does === 'live' || decision.does === 'stays') return undefined;
  if (decision.does === 'stop' || decision.does === 'cold')
    return findIfClusterNeeds(input, server, neighbours);

  // Where the last resort applies, the policy already stops every server that may be restarted. So if this one still
  // blocks, something prohibits its restart.
  if (decision.does === 'blocks' && mayPlanLastResort(input, server.hypervisor)) {
    const prohibition = findRestartProhibition(input, server, listUnmovable(input, neighbours));
    return withProhibition(asBlocking(input, server, decision.cause), prohibition);
  }

  // An owner is not asked to agree to a shutdown that the server's cluster would prevent.
  const neededByCluster = isAskedToStop(server, policy)
    ? findIfClusterNeeds(input, server, neighbours)
    : undefined;
  return (
    neededByCluster ?? {
      ...asBlocking(input, server, decision.cause),
      canAsk: decision.does === 'blocks' && decision.canAsk,
      isAwaited: decision.does === 'blocks' && decision.isAwaited,
      hasAgreed: hasAgreedInAdvance(server, policy) ? true : undefined,
    }
  );
}

/** Returns the server if its cluster cannot do without it. */
function findIfClusterNeeds(
  input: DrainCheckInput,
  server: Server,
  neighbours: readonly Server[],
): BlockingServer | undefined {
  const { fleet, policy } = input;
  // Such a server gets one more live migration first. If that succeeds, its cluster is never without it.
  if (policy.serversThatKeepFailing?.includes(server.id)) return undefined;
  const isStopped = (neighbour: Server) =>
    decideDrain(neighbour, policy).does === 'stop' || isAskedToStop(neighbour, policy);
  const stoppedWith = isStopped(server) ? neighbours.filter(isStopped) : [];
  const cause = findClusterObstacle(server, fleet.servers, policy.classes, stoppedWith);
  return cause && asBlocking(input, server, cause);
}

function isAskedToStop(server: Server, policy: DrainPolicy): boolean {
  return ownerRulesOf(policy)?.ask === true && isAwaited(server, policy);
}

/**
 * Names the servers that fit nowhere else and must not be restarted, so that an operator can allow their restart
 * instead of adding capacity.
 */
export function whyNoRestartForRoom(input: DrainCheckInput, prohibited: readonly Server[]): Reason[] {
  const servers = prohibited.map((server): BlockingServer => {
    const neighbours = input.fleet.servers.filter((other) => other.hypervisor === server.hypervisor);
    const prohibition = findRestartProhibition(input, server, neighbours);
    return withProhibition(asBlocking(input, server, { code: 'no-room' }), prohibition);
  });
  return servers.length === 0 ? [] : [{ code: 'servers-block', facts: { servers } }];
}

/** Stored plans call the prohibition `bar`. */
function withProhibition(
  server: BlockingServer,
  prohibition: RestartProhibition | undefined,
): BlockingServer {
  return { ...server, bar: prohibition };
}

/** By default, the owner of a blocking server is not asked, and no run waits for the server to end. */
function asBlocking(
  { lifetimes, exclusions }: DrainCheckInput,
  server: Server,
  cause: BlockingServer['cause'],
): BlockingServer {
  const { id, name, projectId } = server;
  return {
    id,
    name,
    projectId,
    cause,
    canAsk: false,
    isAwaited: false,
    ...(server.status === 'PAUSED' && { isPaused: true }),
    ...expectedEndOf(lifetimes, server, exclusions.now),
  };
}

const MOVES = new Set<DrainDecision['does']>(['live', 'cold']);

/** Servers that need a place on another hypervisor. */
export function listMigratingServers(servers: readonly Server[], policy: DrainPolicy): readonly Server[] {
  return servers.filter(
    (server) => MOVES.has(decideDrain(server, policy).does) || movesWhileStopped(server, policy),
  );
}
