/** What is different in the plan for a hypervisor that gets a new system, and so must be left by every server. */

import type { Server } from '../../openstack/fleet/cloud.ts';
import { isOnTrial } from '../harm/trial/stage.ts';
import { judgeBoot } from '../harm/trial/watched-boots.ts';
import type { Reason } from '../names/reason.ts';
import type { ServerCause } from '../names/server-cause.ts';
import { describeUpdate, isSameUpdate } from '../names/update.ts';
import { describeServerCause } from '../obstacles/servers/describe-server-cause.ts';
import { type DrainPolicy, decideDrain, whyStoppedStays } from '../obstacles/servers/drain-policy.ts';
import { isDueForNewSystem, updateOf } from '../tables/reboot-need.ts';
import { isWatched } from '../tables/watched-machines.ts';
import type { DrainCheckInput } from './reboot-plan.ts';

export function withErasedHosts(policy: DrainPolicy, needs: DrainCheckInput['needs']): DrainPolicy {
  const erased = Object.keys(needs).filter((name) => isDueForNewSystem(needs[name]));
  return erased.length === 0 ? policy : { ...policy, erased };
}

export function isErased({ erased }: DrainPolicy, hypervisor: string): boolean {
  return erased?.includes(hypervisor) ?? false;
}

/** Whether the server is off, and has to be migrated all the same. */
export function movesWhileStopped(server: Server, policy: DrainPolicy): boolean {
  return (
    server.status === 'SHUTOFF' &&
    isErased(policy, server.hypervisor) &&
    whyStoppedStays(server, policy) === undefined
  );
}

/** For a server on such a hypervisor. Undefined if it can leave. Nobody is asked or waited for, and nothing is shut down. */
export function whyCannotEscape(server: Server, policy: DrainPolicy): ServerCause | undefined {
  const decision = decideDrain(server, policy);
  if (decision.does === 'live' || decision.does === 'cold') return undefined;
  if (decision.does === 'waits') return decision.cause;
  if (decision.does === 'stop')
    return { code: 'would-be-erased', why: 'is to be shut down instead of migrated' };
  if (decision.does === 'blocks')
    return { code: 'would-be-erased', why: describeServerCause(decision.cause).problem };
  const why =
    server.status === 'SHUTOFF' ? whyStoppedStays(server, policy) : `is ${server.status.toLowerCase()}`;
  return why === undefined ? undefined : { code: 'would-be-erased', why };
}

/** Patching goes first, and a reinstallation would end the trial of an update for which others are waiting. */
export function whyTrialGoesFirst({ needs, exclusions }: DrainCheckInput, name: string): Reason | undefined {
  const { machines, now } = exclusions;
  const boot = machines[name]?.boot;
  if (!isDueForNewSystem(needs[name]) || !isWatched(boot, now)) return undefined;
  const isAwaited = Object.values(needs).some(
    (need) => need.need === 'yes' && !isDueForNewSystem(need) && isSameUpdate(updateOf(need), boot),
  );
  if (!isAwaited || !isOnTrial(judgeBoot(boot, machines, now).stage)) return undefined;
  return {
    code: 'ring',
    facts: {
      finding: `it is trying ${describeUpdate(boot)} for other hypervisors, and is reinstalled after that`,
    },
  };
}
