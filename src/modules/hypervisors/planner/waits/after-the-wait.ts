/**
 * During a wait, a hypervisor stays disabled until its blocking servers have ended or their owners have agreed to a
 * restart. Once all have agreed, the drain looks certain. These functions let the planner look past the end of such a
 * wait, so that it can report any other obstacle now.
 */

import type { BlockingServer } from '../../names/reason.ts';
import { endsByItself } from '../../obstacles/ends-by-itself.ts';
import {
  isUnderWay,
  type LeftOutHypervisor,
  type PlannedWait,
  type RebootPlanInput,
} from '../reboot-plan.ts';

/** Marks the waits in which the owners of all servers that cannot be moved have agreed to a restart. */
export function markConsents({ waiting }: RebootPlanInput, waits: readonly PlannedWait[]): PlannedWait[] {
  return waits.map((wait) => {
    const agreed = waiting[wait.name]?.agreed ?? {};
    const hasConsent = listBlockingServers(wait).every(({ id, hasAgreed }) => hasAgreed || id in agreed);
    return hasConsent ? { ...wait, hasConsent } : wait;
  });
}

/** The input as it will be when the waits with consent have ended. Undefined if none is under way. */
export function afterWaits(
  input: RebootPlanInput,
  waits: readonly PlannedWait[],
): RebootPlanInput | undefined {
  const ending = waits.filter((wait) => isUnderWay(wait) && wait.hasConsent);
  if (ending.length === 0) return undefined;
  const names = new Set(ending.map(({ name }) => name));
  const stopped = new Set(ending.flatMap(listBlockingServers).map(({ id }) => id));
  const { fleet } = input;
  const hypervisors = fleet.hypervisors.map((host) => {
    const { disabled: _, ...enabled } = host;
    return names.has(host.name) ? enabled : host;
  });
  const servers = fleet.servers.map((server) =>
    stopped.has(server.id) ? { ...server, status: 'SHUTOFF' } : server,
  );
  const waiting = Object.entries(input.waiting).filter(([name]) => !names.has(name));
  return { ...input, fleet: { ...fleet, hypervisors, servers }, waiting: Object.fromEntries(waiting) };
}

/** Adds to each running wait the obstacles that will outlast it. `leftOut` comes from a plan made with `afterWaits`. */
export function withLaterObstacles(
  waits: readonly PlannedWait[],
  leftOut: readonly LeftOutHypervisor[],
): PlannedWait[] {
  return waits.map((wait) => {
    if (!isUnderWay(wait)) return wait;
    const leftOutAfterWait = leftOut.find(({ name }) => name === wait.name);
    const lastingReasons = leftOutAfterWait?.reasons?.filter((reason) => !endsByItself(reason)) ?? [];
    return lastingReasons.length === 0
      ? wait
      : { ...wait, reasons: [...(wait.reasons ?? []), ...lastingReasons] };
  });
}

function listBlockingServers({ reasons = [] }: PlannedWait): BlockingServer[] {
  return reasons.flatMap((reason) => (reason.code === 'servers-block' ? reason.facts.servers : []));
}
