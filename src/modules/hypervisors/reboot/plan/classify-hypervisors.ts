/** The first stage of a plan: looks at each hypervisor by itself, without asking whether its servers find room. */

import { formatInstants } from '../../../../common/time/instant.ts';
import type { Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import type { Reason } from '../../names/reason.ts';
import { withRoles } from '../../roles/host-roles.ts';
import { withWhy } from '../../state/describe-reason.ts';
import { causeOf, isUnchecked } from '../../state/unchecked.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import { WAITING_INSTANTS } from '../../tables/waiting-hypervisors.ts';
import { estimateReboot } from './estimate-reboot.ts';
import type { LeftOutHypervisor, PlannedReboot, PlannedWait, RebootPlanInput } from './reboot-plan.ts';
import { findRunningWait, plannedWait, whyNoSecondWait } from './reboot-waits.ts';
import { whyLeftOut, whyNoticeIsPending, whyOwnersRefused, whyServersBlock } from './why-left-out.ts';

/** Divides the hypervisors that need a reboot into those that can go, those that servers block, and those that are left out. */
export function classifyHypervisors(
  input: RebootPlanInput,
  serversByHost: ReadonlyMap<string, readonly Server[]>,
) {
  const { fleet, needs, only } = input;
  const { zone } = input.exclusions;
  const ready: PlannedReboot[] = [];
  const waits: PlannedWait[] = [];
  const held: LeftOutHypervisor[] = [];

  for (const hypervisor of fleet.hypervisors) {
    const { name } = hypervisor;
    const need = needs[name];
    if (need === undefined || need.need === 'no' || only?.includes(name) === false) continue;
    const servers = serversByHost.get(name) ?? [];
    const runningWait = findRunningWait(input, hypervisor);
    const blockingServers = whyServersBlock(input, servers);
    if (runningWait !== undefined) {
      const reason: Reason = blockingServers ?? { code: 'awaiting-turn', facts: {} };
      waits.push({ name, ...withWhy([reason], zone), ...formatInstants(runningWait, WAITING_INSTANTS) });
      continue;
    }
    const heldEntry = findHeld(input, { hypervisor, need, servers, blockingServers });
    if (heldEntry !== undefined) held.push(heldEntry);
    else if (blockingServers !== undefined)
      waits.push(plannedWait(input, { hypervisor, whyBlocked: blockingServers, servers }));
    else ready.push(estimateReboot(input, { hypervisor, why: withRoles(need), servers }));
  }
  return { ready, waits, held };
}

/** Returns the hypervisor's entry for `held` if the campaign may neither drain it nor wait for it. */
function findHeld(
  input: RebootPlanInput,
  {
    hypervisor,
    need,
    servers,
    blockingServers,
  }: {
    hypervisor: Hypervisor;
    need: RebootNeed;
    servers: readonly Server[];
    blockingServers: Reason | undefined;
  },
): LeftOutHypervisor | undefined {
  const { name } = hypervisor;
  const { zone } = input.exclusions;
  const notice = whyNoticeIsPending(input, servers);
  const reason =
    whyLeftOut(input, hypervisor, servers) ??
    whyNoSecondWait(input, hypervisor) ??
    notice?.reason ??
    whyOwnersRefused(input, servers);
  if (reason === undefined) return undefined;
  // Servers take longest to clear, so people should not learn of them only when the first reason is gone.
  const reasons =
    blockingServers === undefined || blockingServers.code === reason.code
      ? [reason]
      : [reason, blockingServers];
  const { why: whyOfFirstReason } = withWhy([reason], zone);
  const held = { name, why: whyOfFirstReason, reasons };
  // If the host could not be checked, a claim, a breaker or a disabled service is given as the cause where there is
  // one.
  if (isUnchecked(need))
    return { ...held, unchecked: reason.code === 'need-unclear' ? causeOf(need) : held.why };
  const isHeldForNotice = notice !== undefined && reason.code === 'notice-period';
  // `tell` lists the servers whose owners have yet to be notified.
  return isHeldForNotice ? { ...held, tell: notice.unnotified } : held;
}
