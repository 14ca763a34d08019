/** Turns a plan into the rows that say why it leaves each hypervisor out. */

import { needsPlan } from '../../obstacles/kinds/index.ts';
import type { Unchecked } from '../../obstacles/unchecked.ts';
import { chooseLabel } from '../../outlook/fleet/obstacles.ts';
import type { LeftOutHypervisor, RebootPlan, RebootPlanInput } from '../../planner/reboot-plan.ts';
import type { PlanObstacles } from '../../tables/plan-obstacles.ts';

/** Pairs each hypervisor that the plan considered with its obstacle, or with undefined if it has none. */
export function listPlanObstacles(
  { waits, held }: Pick<RebootPlan, 'waits' | 'held'>,
  { needs }: Pick<RebootPlanInput, 'needs'>,
  waitTerms: NonNullable<PlanObstacles['waitTerms']>,
): [name: string, obstacle: Omit<PlanObstacles, 'at'> | undefined][] {
  const leftOut = new Map<string, LeftOutHypervisor>([...held, ...waits].map((entry) => [entry.name, entry]));
  const blockedNames = new Set(
    [...waits, ...held.filter(({ isBlocked }) => isBlocked)].map(({ name }) => name),
  );
  return Object.entries(needs).map(([name, need]) => {
    const { why = '', reasons = [] } = leftOut.get(name) ?? {};
    if (need.need !== 'yes' || reasons.length === 0) return [name, undefined];
    const label = chooseLabel(reasons) ?? 'skipped';
    return [
      name,
      {
        label,
        why,
        reasons: reasons.filter(needsPlan),
        bootId: need.bootId,
        waitTerms: blockedNames.has(name) ? waitTerms : undefined,
      },
    ];
  });
}

/** Splits the hypervisors that the plan leaves out into those that need a reboot and those that could not be checked. */
export function splitHeldHypervisors({ held }: Pick<RebootPlan, 'held'>): {
  readonly held: readonly LeftOutHypervisor[];
  readonly unchecked: readonly Unchecked[];
} {
  const isUnchecked = (entry: LeftOutHypervisor): entry is LeftOutHypervisor & { unchecked: string } =>
    entry.unchecked !== undefined;
  return {
    held: held.filter((entry) => !isUnchecked(entry)),
    unchecked: held.filter(isUnchecked).map(({ name, why, unchecked: cause }) => ({ name, why, cause })),
  };
}
