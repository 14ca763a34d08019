/** The first stage of a plan: looks at each hypervisor by itself, without asking whether its servers find room. */

import { toIso } from '../../../common/time/instant.ts';
import type { Hypervisor, Server } from '../../openstack/fleet/cloud.ts';
import { withRoles } from '../machine/roles/host-roles.ts';
import type { Reason } from '../names/reason.ts';
import { withWhy } from '../obstacles/describe-reason.ts';
import { causeOf, isUnchecked } from '../obstacles/unchecked.ts';
import type { RebootNeed } from '../tables/reboot-need.ts';
import { whyServersBlock } from './blocking-servers.ts';
import { estimateReboot } from './estimate-reboot.ts';
import type { DrainCheckInput, LeftOutHypervisor, PlannedReboot, PlannedWait } from './reboot-plan.ts';
import { withServersToNotify } from './reboot-plan.ts';
import { findWait, planWaitForServers, whyNobodyIsAsked, whyNoSecondWait } from './waits/wait-for-servers.ts';
import { whyLeftOut, whyNoticeIsPending, whyOwnersRefused } from './why-left-out.ts';

/**
 * Divides the hypervisors that need a reboot into those that can go, those that servers block, and those that are left
 * out.
 */
export function classifyHypervisors(
  input: DrainCheckInput,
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
    const isSelected = only?.includes(name) ?? true;
    if (!isSelected || need === undefined || need.need === 'no') continue;
    const servers = serversByHost.get(name) ?? [];
    const wait = findWait(input, hypervisor);
    const whyBlocked = whyServersBlock(input, servers);
    if (wait !== undefined && whyBlocked !== undefined) {
      waits.push({ name, ...withWhy([whyBlocked], zone), run: wait.run, since: toIso(wait.since) });
      continue;
    }
    const leftOut = findLeftOut(input, { hypervisor, need, servers, whyBlocked });
    if (leftOut !== undefined) held.push(leftOut);
    else if (whyBlocked !== undefined)
      waits.push(planWaitForServers(input, { hypervisor, whyBlocked, servers }));
    else ready.push(estimateReboot(input, { hypervisor, why: withRoles(need), servers }));
  }
  return { ready, waits, held };
}

interface Candidate {
  readonly hypervisor: Hypervisor;
  readonly need: RebootNeed;
  readonly servers: readonly Server[];
  /** Set if servers on it can neither leave nor stay. */
  readonly whyBlocked: Reason | undefined;
}

/** Says why the campaign leaves the hypervisor out. Undefined if it may drain it, or wait for its servers. */
function findLeftOut(
  input: DrainCheckInput,
  { hypervisor, need, servers, whyBlocked }: Candidate,
): LeftOutHypervisor | undefined {
  const notice = whyNoticeIsPending(input, servers);
  const reason =
    whyLeftOut(input, hypervisor, servers) ??
    whyNoSecondWait(input, hypervisor) ??
    notice?.reason ??
    whyOwnersRefused(input, servers) ??
    (whyBlocked && whyNobodyIsAsked(input, servers));
  if (reason === undefined) return undefined;

  // Servers take longest to clear, so people should not learn of them only when the first reason is gone.
  const isAlsoBlocked = whyBlocked !== undefined && whyBlocked.code !== reason.code;
  const { why } = withWhy([reason], input.exclusions.zone);
  const leftOut = {
    name: hypervisor.name,
    why,
    reasons: isAlsoBlocked ? [reason, whyBlocked] : [reason],
  };
  if (isUnchecked(need)) {
    // A claim, a breaker or a disabled service explains more than the failed check.
    const cause = reason.code === 'need-unclear' ? causeOf(need) : why;
    return { ...leftOut, unchecked: cause };
  }
  const awaitsNotice = notice !== undefined && reason.code === 'notice-period';
  return awaitsNotice ? withServersToNotify(leftOut, notice.unnotified) : leftOut;
}
