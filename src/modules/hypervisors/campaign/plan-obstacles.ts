/** Turns a plan into the rows that say why it leaves each hypervisor out. */

import type { HeldHypervisor, RebootPlan, RebootQuestion } from '../reboot/plan/reboot-plan.ts';
import { withWhy } from '../state/describe-reason.ts';
import { NO_HOLDS, openRebootBreaker } from '../state/exclusions.ts';
import { labelFor } from '../state/obstacles.ts';
import { endsByItself } from '../state/present-reasons.ts';
import type { Unchecked } from '../state/unchecked.ts';
import type { PlanObstacle } from '../tables/plan-obstacles.ts';

/** For every hypervisor that the plan considered, its obstacle or undefined. */
export function obstaclesIn(
  { waits, held }: Pick<RebootPlan, 'waits' | 'held'>,
  { needs, holds = NO_HOLDS }: Pick<RebootQuestion, 'needs' | 'holds'>,
  waitTerms: NonNullable<PlanObstacle['waitTerms']>,
): [name: string, obstacle: PlanObstacle | undefined][] {
  const breaker = openRebootBreaker(holds);
  const stopped = waits.map((wait) =>
    breaker && wait.hasConsent ? { ...wait, reasons: [...(wait.reasons ?? []), breaker] } : wait,
  );
  const found = new Map<string, HeldHypervisor>([...held, ...stopped].map((one) => [one.name, one]));
  const awaited = new Set([...waits, ...held.filter(({ isBlocked }) => isBlocked)].map(({ name }) => name));
  return Object.entries(needs).map(([name, need]) => {
    const own = found.get(name);
    // While the breaker is open, no later campaign takes the hypervisor.
    const isStopped = breaker !== undefined && (own === undefined || own.reasons?.every(endsByItself));
    const { why = '', reasons = [] } = (isStopped ? withWhy([breaker], holds.zone) : own) ?? {};
    if (need.need !== 'yes' || reasons.length === 0) return [name, undefined];
    const label = labelFor(reasons) ?? 'skipped';
    return [name, { label, why, reasons, bootId: need.bootId, ...(awaited.has(name) && { waitTerms }) }];
  });
}

/** Splits held hypervisors into those that need a reboot and those that could not be checked. */
export function partsOf({ held }: Pick<RebootPlan, 'held'>): {
  readonly held: readonly HeldHypervisor[];
  readonly unchecked: readonly Unchecked[];
} {
  const isUnchecked = (entry: HeldHypervisor): entry is HeldHypervisor & { unchecked: string } =>
    entry.unchecked !== undefined;
  return {
    held: held.filter((entry) => !isUnchecked(entry)),
    unchecked: held.filter(isUnchecked).map(({ name, why, unchecked: cause }) => ({ name, why, cause })),
  };
}
