/** Verifies independently of the planner that a plan is legal and that its totals are correct. */
import { formatCount } from '../../common/format.ts';
import type { FleetFile } from '../openstack/fleet/fleet-file.ts';
import { outcomeOfReplay, type ReplayedTotals, wrongTotals } from './check-plan-totals.ts';
import type { DefragmentPlan, DefragmentPolicy, PlannedMove } from './defragment-plan.ts';
import { openReplay, replayWave, type WaveLimits } from './plan-replay.ts';

/** The limits of a policy that a plan must respect; absent means unlimited. */
export type PlanLimits = WaveLimits & Partial<Pick<DefragmentPolicy, 'maxMoves'>>;

export interface Violation {
  /** Counted from 1; absent if the violation concerns the whole plan. */
  readonly wave?: number;
  readonly move?: PlannedMove;
  readonly why: string;
}

export interface PlanCheck {
  readonly ok: boolean;
  readonly violations: readonly Violation[];
  readonly outcome: ReplayedTotals;
}

/**
 * Replays the plan on the fleet, each migration occupying both hosts until its wave is complete. Existing violations
 * that no move makes worse are not reported.
 */
export function checkPlan(fleet: FleetFile, plan: DefragmentPlan, limits: PlanLimits = {}): PlanCheck {
  const replay = openReplay(fleet);
  const violations: Violation[] = [];
  for (const [w, wave] of plan.waves.entries())
    for (const complaint of replayWave(replay, wave, limits, plan.waves[w + 1]))
      violations.push({ wave: w + 1, ...complaint });
  violations.push(...targetViolations(fleet, plan), ...budgetComplaints(plan, limits));
  const outcome = outcomeOfReplay(replay, plan, limits);
  violations.push(...wrongTotals(replay, plan, { outcome, limits }));
  return { ok: violations.length === 0, violations, outcome };
}

/** No server may end on a hypervisor that the plan empties, nor on an empty one unless more are emptied than filled. */
function targetViolations({ servers }: FleetFile, plan: DefragmentPlan): Violation[] {
  const emptied = new Set(plan.emptied);
  const had = new Set(servers.map(({ hypervisor }) => hypervisor));
  const last = new Map(
    plan.waves.flatMap((wave, w) => wave.map((move) => [move.server, { wave: w + 1, move }] as const)),
  );
  const filled = new Set(last.values().map(({ move }) => move.to)).difference(had);
  return [...last.values()].flatMap(({ wave, move }) => {
    const { server, to } = move;
    if (emptied.has(to))
      return [{ wave, move, why: `${server} ends up on ${to}, which the plan is supposed to empty` }];
    return had.has(to) || emptied.size > filled.size
      ? []
      : [{ wave, move, why: `${server} ends up on ${to}, which was empty before the plan` }];
  });
}

function budgetComplaints({ waves }: DefragmentPlan, { maxMoves = Infinity }: PlanLimits): Violation[] {
  const moves = waves.flat().length;
  return moves > maxMoves
    ? [{ why: `the plan has ${formatCount(moves, 'migration')}, but the limit is ${maxMoves}` }]
    : [];
}
