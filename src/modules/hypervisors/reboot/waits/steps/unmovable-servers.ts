/** Finds the servers that cannot be live-migrated off a hypervisor, and for which it therefore has to wait. */

import { DAY_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { findGroupTies, type GroupTies, isHardGroup } from '../../../../openstack/fleet/group-ties.ts';
import { readColdTargets } from '../../../drain/targets/steps/cold-targets.ts';
import type { ServerCause } from '../../../names/server-cause.ts';
import {
  type DrainDecision,
  type DrainPolicy,
  decideDrain,
  findTie,
  isAwaited,
} from '../../../obstacles/servers/drain-policy.ts';
import { ownPreferenceOf } from '../../../obstacles/servers/drain-preference.ts';
import { ownerRulesOf } from '../../../options/owner-options.ts';
import type { Wait } from '../wait-terms.ts';

export interface UnmovableServer {
  readonly server: Server;
  readonly decision: DrainDecision;
  /** Why it cannot be live-migrated. */
  readonly cause: ServerCause;
  /**
   * Whether the hypervisor waits for the server to end or for its owner to agree to a restart. This is also true if its drain
   * policy is `stop`, because the owner must be notified first.
   */
  readonly needsConsent: boolean;
}

/** Free devices and the members of server groups, which take lists of the whole cloud to find. */
type CloudFacts = Pick<DrainPolicy, 'coldTargets' | 'groupTies'>;

type Scope = Pick<StepScope, 'now' | 'table'>;

interface CachedFacts {
  /** The servers that the facts were read for, as JSON. */
  readonly key: string;
  readonly at: EpochMs;
  readonly facts: CloudFacts;
}

/** The latest reading for each hypervisor. A process that has none reads again. */
const cache = new Map<string, CachedFacts>();

/**
 * Returns the servers that cannot be live-migrated, or undefined while a cell is down and hides them. A reading of the rest
 * of the cloud is reused for `maxAgeMs`.
 */
export async function readUnmovableServers(
  { site: ctx, name }: Wait,
  scope: Scope,
  maxAgeMs = 0,
): Promise<readonly UnmovableServer[] | undefined> {
  const servers: Server[] = [];
  for (const { id, status } of (await ctx.cloud.occupancy(name)).servers) {
    if (status === 'UNKNOWN') return undefined;
    const server = await ctx.cloud.server(id);
    if (server !== undefined) servers.push(server);
  }
  const policy = {
    ...ctx.options,
    ...(await readCloudFacts(ctx, scope, { name, servers, maxAgeMs })),
  };
  return servers.flatMap((server) => {
    const cause = findCause(server, policy);
    if (cause === undefined) return [];
    const decision = decideDrain(server, policy);
    return [{ server, decision, cause, needsConsent: decision.does === 'stop' || isAwaited(server, policy) }];
  });
}

async function readCloudFacts(
  ctx: Wait['site'],
  scope: Scope,
  { name, servers, maxAgeMs }: { name: string; servers: readonly Server[]; maxAgeMs: number },
): Promise<CloudFacts> {
  const at = scope.now().getTime();
  const key = JSON.stringify(servers);
  const cached = cache.get(name);
  if (cached?.key === key && Math.abs(at - cached.at) < maxAgeMs) return cached.facts;
  const coldTargets = await readColdTargets(ctx, scope, { name, servers }, ctx.options);
  const facts = { coldTargets, groupTies: await readGroupTies(ctx, servers) };
  for (const [hypervisor, reading] of cache) if (at - reading.at > DAY_MS) cache.delete(hypervisor);
  cache.set(name, { key, at, facts });
  return facts;
}

/** Judges the server as if it were idle, so that a snapshot of a locked server does not end the wait. */
function findCause(found: Server, policy: DrainPolicy): ServerCause | undefined {
  const server = { ...found, task: undefined };
  const hasBusyStatus = decideDrain(server, policy).does === 'waits';
  const idle = hasBusyStatus ? { ...server, status: 'ACTIVE' } : server;
  const decision = decideDrain(idle, policy);
  if (decision.does === 'blocks' && decision.isAwaited) return decision.cause;
  const own = ownPreferenceOf(server);
  // An owner agrees to a restart by changing the drain policy from `ask` to `stop`. The server still cannot be moved.
  const hasSaidYes = decision.does === 'stop' && own?.preference === 'stop';
  return findTie(server, policy) ?? (hasSaidYes ? { code: 'policy-ask', says: own.says } : undefined);
}

/** Reads the fleet only if owners are asked and one of the servers is in a hard group. */
async function readGroupTies(
  { cloud, options }: Wait['site'],
  servers: readonly Server[],
): Promise<GroupTies> {
  if (!ownerRulesOf(options)?.ask) return {};
  const members = new Set((await cloud.serverGroups()).filter(isHardGroup).flatMap((group) => group.members));
  return servers.some(({ id }) => members.has(id)) ? findGroupTies(await cloud.trackedFleet(), options) : {};
}
