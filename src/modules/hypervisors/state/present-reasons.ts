/** Why a hypervisor is not being rebooted now, from the newest stored facts about it. */

import { HOUR_MS } from '../../../common/time/duration.ts';
import { asReason, type Reason } from '../names/reason.ts';
import type { SeenHypervisor } from '../tables/last-seen.ts';
import type { PlanObstacle } from '../tables/plan-obstacles.ts';
import { givenBackOf } from '../tables/reboots.ts';
import type { StoredFacts } from './stored-facts.ts';

/** These have tables of their own, which may be newer than the latest plan. */
const KNOWN_ELSEWHERE = new Set<Reason['code']>([
  'claimed',
  'disabled',
  'service-down',
  'need-unclear',
  'drain-failed',
]);

/** A second try in the same night is not a repetition. */
const SAME_NIGHT_MS = 12 * HOUR_MS;

export function presentReasons(facts: StoredFacts): Reason[] {
  const reasons = [...whyOutOfService(facts), ...whyUnclear(facts.seen), ...whyNotPlanned(facts)];
  const fallback = reasons.length === 0 ? whyGivenBack(facts) : undefined;
  const outOfReach = reasons.every(isLaterTurn) ? asReason('out-of-reach', facts.outOfReach) : undefined;
  return [outOfReach, ...reasons, fallback].filter((one) => one !== undefined);
}

/** Whether the reason only says that a later campaign takes the hypervisor. */
function isLaterTurn({ code }: Reason): boolean {
  return code === 'ring' || code === 'window' || code === 'budget' || code === 'room-later';
}

export function endsByItself(reason: Reason): boolean {
  return isLaterTurn(reason) || reason.code === 'notice-period';
}

/** The verdict of the latest plan, unless the host has booted or has been enabled since. */
export function presentPlan(
  obstacle: PlanObstacle | undefined,
  { bootId, disabled }: { readonly bootId: string | undefined; readonly disabled?: string | undefined },
): PlanObstacle | undefined {
  const isEnabledSince = obstacle?.whileDisabled === true && disabled === undefined;
  return obstacle?.bootId === bootId && !isEnabledSince ? obstacle : undefined;
}

export function planOf({ seen: { answer, disabled }, obstacle }: StoredFacts): PlanObstacle | undefined {
  return presentPlan(obstacle, { bootId: answer?.need === 'yes' ? answer.bootId : undefined, disabled });
}

function whyOutOfService({ seen, claim, maintenance, holder, isReserved }: StoredFacts): Reason[] {
  if (maintenance !== undefined) {
    const { by, reason, until } = maintenance;
    return [{ code: 'in-maintenance', facts: { by, reason, ...(until !== null && { until }) } }];
  }
  const reasons: Reason[] = [];
  if (claim !== undefined)
    reasons.push({ code: 'claimed', facts: { by: claim.by, until: claim.until, reason: claim.reason } });
  if (seen.disabled !== undefined && holder === undefined && !isReserved)
    reasons.push({ code: 'disabled', facts: { reason: seen.disabled } });
  if (!seen.up && holder === undefined) reasons.push({ code: 'service-down', facts: {} });
  return reasons;
}

function whyUnclear({ answer }: SeenHypervisor): Reason[] {
  return answer?.need === 'unclear' ? [{ code: 'need-unclear', facts: { finding: answer.why } }] : [];
}

function whyNotPlanned(facts: StoredFacts): readonly Reason[] {
  const plan = planOf(facts);
  if (plan?.reasons !== undefined)
    return plan.reasons.filter((reason) => !KNOWN_ELSEWHERE.has(reason.code) && !isResetSince(reason, facts));
  const finding = plan?.why ?? (facts.wait && 'it is waiting for servers that cannot be migrated');
  const isSaidAlready = whyOutOfService(facts).length > 0;
  return finding === undefined || isSaidAlready ? [] : [{ code: 'unexplained', facts: { finding } }];
}

function isResetSince({ code, facts }: Reason, { breakers }: StoredFacts): boolean {
  if (code !== 'breaker-open') return false;
  const breaker = breakers?.get(facts.name);
  return breaker?.state === 'closed' && breaker.since >= facts.since;
}

function whyGivenBack({ seen, reboot }: StoredFacts): Reason | undefined {
  const back = givenBackOf(reboot, seen.answer);
  if (back === undefined) return undefined;
  const { at, why, firstAt: since = at } = back;
  const isRepeated = Date.parse(at) - Date.parse(since) > SAME_NIGHT_MS;
  return { code: 'drain-failed', facts: { at, why, since, isRepeated } };
}
