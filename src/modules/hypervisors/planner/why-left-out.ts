/** The reasons for which a plan leaves a hypervisor out, apart from a lack of room. */

import { memoizeWeakly } from '../../../common/memoize.ts';
import { toIso } from '../../../common/time/instant.ts';
import type { Fleet, Hypervisor, Server } from '../../openstack/fleet/cloud.ts';
import { kindOf } from '../../openstack/fleet/host-kinds.ts';
import { LIVE_MIGRATION } from '../names/breakers.ts';
import type { Reason } from '../names/reason.ts';
import {
  askedAgainAt,
  findFittingNotice,
  hasMissedOwner,
  unexpiredRefusal,
  whyTooEarly,
} from '../notices/owner-notices.ts';
import { findHostReasons } from '../obstacles/kinds/host-obstacles.ts';
import { decideDrain, isAwaited, losesNetworkWhileMoving } from '../obstacles/servers/drain-policy.ts';
import { ownPreferenceOf } from '../obstacles/servers/drain-preference.ts';
import { isUnchecked } from '../obstacles/unchecked.ts';
import { currentClaim } from '../tables/claims.ts';
import { isSameReason } from '../tables/disable-reason.ts';
import { whyFutile } from '../tables/futile-reboots.ts';
import { updateOf } from '../tables/reboot-need.ts';
import { isReserved } from '../tables/reservations.ts';
import { whyServersBlock } from './blocking-servers.ts';
import { whyTrialGoesFirst } from './erased-hosts.ts';
import { whyBreakerIsOpen, whyExcluded } from './exclusions.ts';
import type { DrainCheckInput } from './reboot-plan.ts';
import { whyUndrainable } from './restarts/last-resort.ts';
import { findWait } from './waits/wait-for-servers.ts';

/** Returns the first reason against rebooting the hypervisor, apart from a lack of room. */
export function whyLeftOut(
  input: DrainCheckInput,
  hypervisor: Hypervisor,
  servers: readonly Server[],
): Reason | undefined {
  const { rules, fleet, needs, armed, ownDisableReason, reserved, exclusions } = input;
  const { name, aggregates, disabled, up } = hypervisor;
  const need = needs[name];
  const isCheckMissing = need !== undefined && isUnchecked(need);
  const isDisabledForUs =
    isSameReason(disabled, ownDisableReason) ||
    isReserved(reserved, hypervisor) ||
    input.retiring?.includes(name) ||
    findWait(input, hypervisor) !== undefined;
  const [hostReason] = findHostReasons({
    rules,
    need,
    aggregates,
    // Being armed matters only for hypervisors that could be checked.
    armed: isCheckMissing ? true : armed,
    claim: currentClaim(exclusions.claims, name, exclusions.now),
    disabled: isDisabledForUs ? undefined : disabled,
    isServiceDown: !up,
  });
  const update = need !== undefined && need.need !== 'unclear' ? updateOf(need) : undefined;
  return (
    hostReason ??
    whyExcluded(exclusions, { name, ...update, kind: kindOf(hypervisor) }) ??
    whyFutile(exclusions.futileReboots[name], need) ??
    whyMigrationIsBroken(input, servers) ??
    whyNotAwaited(input, servers) ??
    whyTrialGoesFirst(input, name) ??
    whyServersAreUnlocated(fleet) ??
    whyUndrainable(input, name, servers)
  );
}

function whyMigrationIsBroken(
  { exclusions, policy }: DrainCheckInput,
  servers: readonly Server[],
): Reason | undefined {
  const stop = whyBreakerIsOpen(exclusions, LIVE_MIGRATION);
  return stop && servers.some((server) => decideDrain(server, policy).does === 'live') ? stop : undefined;
}

/** A hypervisor is waited for only if the policy allows waiting for every server that blocks it. */
function whyNotAwaited(input: DrainCheckInput, servers: readonly Server[]): Reason | undefined {
  const reason = whyServersBlock(input, servers);
  if (reason === undefined) return undefined;
  return reason.facts.servers.every((server) => server.isAwaited) ? undefined : reason;
}

/**
 * Servers whose owners refused a stop. They are not waited for until the owner is asked again or changes the
 * preference.
 */
export function whyOwnersRefused(
  { policy, notice, exclusions }: DrainCheckInput,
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

/** Owners are notified before a stop, a cold migration, a brief unpause or a gap in the network, except those who have already agreed. */
export function whyNoticeIsPending(
  { policy, notice, exclusions, lastResort }: DrainCheckInput,
  servers: readonly Server[],
) {
  if (notice === undefined) return undefined;
  const interrupted = servers.filter((server) => {
    if (policy.toUnpause?.includes(server.id)) {
      // A forecast adds the notice period later, unless that will never begin.
      const sent = findFittingNotice(notice.notices, server, exclusions.now, policy);
      return !lastResort?.looksAhead || (sent !== undefined && hasMissedOwner(sent));
    }
    if (losesNetworkWhileMoving(server, policy)) return true;
    const { does } = decideDrain(server, policy);
    return (does === 'stop' || does === 'cold') && policy.agreed?.[server.id] === undefined;
  });
  return whyTooEarly(interrupted, { ...notice, policy, now: exclusions.now });
}

const countUnlocated = memoizeWeakly(
  (servers: Fleet['servers']) => servers.filter(({ status }) => status === 'UNKNOWN').length,
);

/** No hypervisor can be shown to be empty while Nova does not know where some servers are. */
function whyServersAreUnlocated({ servers }: Fleet): Reason | undefined {
  const unlocated = countUnlocated(servers);
  return unlocated === 0 ? undefined : { code: 'cell-down', facts: { invisibleServers: unlocated } };
}
