/**
 * Lists the reasons why a hypervisor that needs a reboot is not getting one now. Observed reasons follow from the host's
 * own state, and planned reasons were stored by the latest plan of a campaign.
 */

import { formatInstants, toIso } from '../../../../common/time/instant.ts';
import type { Reason } from '../../names/reason.ts';
import { hostMaintenanceWork } from '../../names/work.ts';
import { whenNotified } from '../../notices/notice-records.ts';
import { findCommonRestartTime } from '../../notices/restart-dates/restart-time.ts';
import { endsByItself, isLaterTurn } from '../../obstacles/ends-by-itself.ts';
import { findHostReasons } from '../../obstacles/kinds/host-obstacles.ts';
import type { PlannedRestarts } from '../../obstacles/servers/describe-restarts.ts';
import { isUnchecked } from '../../obstacles/unchecked.ts';
import { whyStopped } from '../../planner/exclusions.ts';
import { updateOf } from '../../tables/reboot-need.ts';
import { failedDrainSinceBoot, hasFailedOnSeveralNights } from '../../tables/reboots.ts';
import { applyNewReplies, findIntendedStart } from './new-replies.ts';
import type { StoredFacts } from './stored-facts.ts';

export function listReasons(facts: StoredFacts): Reason[] {
  const observed = findObservedReasons(facts);
  // A maintenance moves or stops the servers that were in the way of the last plan.
  const planned = facts.maintenance === undefined ? findPlannedReasons(facts, observed) : [];
  const reasons = [...observed, ...planned];
  return (
    withOpenBreaker(reasons, facts) ?? [...findOutOfReach(reasons, facts), ...orFailedDrain(reasons, facts)]
  );
}

/** An open breaker replaces the reasons that end by themselves. Undefined if there is none, or something else needs a person. */
function withOpenBreaker(reasons: readonly Reason[], facts: StoredFacts): Reason[] | undefined {
  const breaker = findOpenBreaker(facts);
  const lastingReasons = reasons.filter((reason) => !endsByItself(reason));
  const needsNobodyElse = lastingReasons.every((reason) => haveAllOwnersAgreed(reason, facts));
  return breaker !== undefined && needsNobodyElse ? [...lastingReasons, breaker] : undefined;
}

/** "A later campaign takes it" would mislead if the forecast has found that no scheduled campaign ever does. */
function findOutOfReach(reasons: readonly Reason[], { whyOutOfReach }: StoredFacts): Reason[] {
  if (whyOutOfReach === undefined || !reasons.every(isLaterTurn)) return [];
  return [{ code: 'out-of-reach', facts: whyOutOfReach }];
}

/** An earlier failed drain is mentioned only if there is no other reason. */
function orFailedDrain(reasons: readonly Reason[], facts: StoredFacts): readonly Reason[] {
  return reasons.length > 0 ? reasons : findFailedDrain(facts);
}

/** Whether no server blocks the hypervisor any more, or every owner has already agreed to a restart. */
function haveAllOwnersAgreed({ code, facts }: Reason, { wait }: StoredFacts): boolean {
  if (code === 'awaiting-turn') return true;
  if (code !== 'servers-block') return false;
  return facts.servers.every(({ id, hasAgreed }) => hasAgreed || wait?.agreed?.[id] !== undefined);
}

/** Stands for a job that is armed everywhere, so that arming is no obstacle. */
const IGNORE_ARMING = true;

function findObservedReasons({
  seen,
  claim,
  maintenance,
  activeRun,
  isReserved,
  site,
}: StoredFacts): Reason[] {
  const { answer: need, aggregates } = seen;
  // While a maintenance or another run holds the hypervisor, arming does not matter. Nor does it matter that the host
  // is disabled or down, because that run may be the cause.
  const host = { rules: site.rules, need, aggregates, armed: IGNORE_ARMING };
  if (maintenance !== undefined) {
    const { by, reason, until, stage, isRetirement } = maintenance;
    const isOutage = hostMaintenanceWork(maintenance) === 'outage' || undefined;
    const isOverdue = stage === 'returning' || stage === 'late' || undefined;
    return [
      {
        code: 'in-maintenance',
        facts: { by, reason, until: toIso(until ?? undefined), isOverdue, isRetirement, isOutage },
      },
      // It may be switched off on purpose, and the maintenance itself reports a host that does not return.
      ...(need !== undefined && isUnchecked(need) ? [] : findHostReasons(host)),
    ];
  }
  if (activeRun !== undefined) return findHostReasons({ ...host, claim });
  return findHostReasons({
    ...host,
    claim,
    // Arming is an obstacle only for a host that is known to be ready for its reboot.
    armed: need?.need === 'yes' ? site.armed : IGNORE_ARMING,
    disabled: isReserved ? undefined : seen.disabled,
    isServiceDown: !seen.up,
  });
}

/** A run that an operator has started has no plan. */
const WAIT_WITHOUT_PLAN: Reason = {
  code: 'unexplained',
  facts: { finding: 'it is waiting for servers that cannot be migrated' },
};

const AWAITING_TURN: Reason = { code: 'awaiting-turn', facts: {} };

/** An unexplained reason is mentioned only if nothing has been observed that could explain it. */
function findPlannedReasons(facts: StoredFacts, observed: readonly Reason[]): Reason[] {
  const { plan, wait } = facts;
  const ofWait = wait?.readySince === undefined ? WAIT_WITHOUT_PLAN : AWAITING_TURN;
  const reasons = plan?.reasons ?? (wait === undefined ? [] : [ofWait]);
  return reasons
    .filter(({ code }) => code !== 'unexplained' || observed.length === 0)
    .filter((reason) => !isLifted(reason, facts))
    .flatMap((reason) => applyNewReplies(withPresentRestarts(reason, facts), facts, plan?.checkedAt));
}

const LACKS_OF_ROOM = new Set<Reason['code']>(['no-room', 'capacity-missing', 'room-in-pieces']);

/** Whether the breakers that the plan names have been closed since, its claims ended, and its failed hypervisors repaired. */
function isLifted({ code, facts }: Reason, stored: StoredFacts): boolean {
  const { breakers = {}, unrepaired = [] } = stored;
  if (LACKS_OF_ROOM.has(code)) return hasRoomReturned(stored);
  if (code === 'room-claimed') return facts.claims.some(({ key }) => stored.claims?.[key] === undefined);
  if (code === 'breaker-open') return breakers[facts.name]?.state !== 'open';
  return (
    code === 'no-safe-target' &&
    facts.breakers.every((name) => breakers[name]?.state !== 'open') &&
    !facts.unrepaired?.some((name) => unrepaired.includes(name))
  );
}

/** Whether a hypervisor nearby is back in service that the plan had to do without. The next plan looks for room again. */
function hasRoomReturned({ plan, repairsInZone = [] }: StoredFacts): boolean {
  const planned = plan?.checkedAt ?? 0;
  return repairsInZone.some(({ outSince = Infinity, at }) => outSince <= planned && planned < at);
}

function withPresentRestarts(reason: Reason, facts: StoredFacts): Reason {
  return reason.code === 'restart-planned'
    ? { ...reason, facts: withDeliveredNotices(reason.facts, facts) }
    : reason;
}

/** A plan is stored before its notices are sent, so only their receipts show who has been notified, and for which night. */
export function withDeliveredNotices(planned: PlannedRestarts, facts: StoredFacts): PlannedRestarts {
  const { notices, restartTerms, isCampaignDelayed } = facts;
  const intended = findIntendedStart(planned, facts);
  const sent = planned.servers.flatMap(({ id }) => notices?.get(id) ?? []);
  const from = restartTerms === undefined ? intended : findCommonRestartTime(intended, sent, restartTerms);
  const servers = planned.servers.map(({ id, name }) => ({
    id,
    name,
    notifiedAt: whenNotified(notices?.get(id), from),
  }));
  return { ...planned, from: toIso(from), servers, isPostponed: isCampaignDelayed || undefined };
}

export function findOpenBreaker({ seen: { answer, kind }, breakers = {} }: StoredFacts): Reason | undefined {
  if (answer?.need !== 'yes') return undefined;
  return whyStopped({ breakers }, { ...updateOf(answer), kind });
}

function findFailedDrain({ seen, reboot }: StoredFacts): Reason[] {
  const failure = failedDrainSinceBoot(reboot, seen.answer);
  if (failure === undefined) return [];
  const { at, why, firstAt: since = at } = formatInstants(failure, { at: true, firstAt: true });
  return [{ code: 'drain-failed', facts: { at, why, since, isRepeated: hasFailedOnSeveralNights(failure) } }];
}
