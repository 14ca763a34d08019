/** Plans which servers move where, and in which order, so that as many hypervisors as possible become empty. */

import type { FleetFile } from '../openstack/fleet/fleet-file.ts';
import type { DefragmentPlan, DefragmentPolicy } from './defragment-plan.ts';
import { boundServers, makespanOf } from './plan-clock.ts';
import { balanceLoad } from './planner/balance-load.ts';
import { bestDraft } from './planner/best-draft.ts';
import { boundOf, withEmptyAsCandidates } from './planner/bound.ts';
import { emptyFirst } from './planner/cheap-wins.ts';
import { existingViolations } from './planner/existing-violations.ts';
import { plannedMove } from './planner/explain/in-names.ts';
import { heldBy } from './planner/explain/reasons.ts';
import { type FinalPlan, finalize } from './planner/finalize.ts';
import { weightsOf } from './planner/heuristic-weights.ts';
import { movesOf } from './planner/make-feasible.ts';
import { type Model, modelOf } from './planner/model.ts';
import { makespanBound } from './planner/ordering/makespan.ts';
import { classBound } from './planner/solver/class-bound.ts';
import type { Solve } from './planner/solver/program.ts';
import { untilStable } from './planner/until-stable.ts';

export interface DefragmentTools {
  /** Solver for linear programs. Optional: without it the bound is less tight. */
  readonly solve?: Solve;
  /** Called between rounds: true ends the search with the best plan found so far. */
  readonly isOver: () => boolean;
  /** Receives the number of completed rounds of improvement. */
  readonly progress?: (rounds: number) => void;
}

/**
 * Optimizes in this order: most hypervisors empty, fewest moves, lowest cost, lowest load on the busiest of the
 * remaining hypervisors. Every intermediate state is legal, even while a migrating server occupies both hosts.
 * Existing violations are not corrected, with a warning. Never throws on a fleet that was parsed.
 *
 * Idempotent: applied to the result of its own plan it finds nothing to do, however early the search was cut off.
 * It starts only if at least one hypervisor is cheap to empty (`makeWay`) and ends when none is left. Both checks
 * are the same and depend on the fleet and the policy alone. If the move budget ends a plan, the next one continues.
 */
export function planDefragmentation(
  fleet: FleetFile,
  policy: DefragmentPolicy,
  tools: DefragmentTools,
): DefragmentPlan {
  const model = modelOf(fleet, policy);
  const emptyBefore = model.wasEmpty.reduce((sum, is) => sum + is, 0);
  const most = policy.wanted === 'max' ? Infinity : Math.max(0, policy.wanted - emptyBefore);
  const { done, bound } = planWithin(model, { ...policy, most }, tools);
  const { draft, sequence, keptInUse } = done;
  const moves = movesOf(sequence);
  const mayGainByFilling = emptyBefore > 0 && bound < most;
  const together = boundServers(fleet);
  return {
    format: 'plan/1',
    fleet: fleet.name,
    seed: policy.seed,
    waves: sequence.waves.map((wave) => wave.map((move) => plannedMove(fleet, move))),
    emptied: fleet.hypervisors
      .filter((_, h) => isEmptied(model, draft.placement.count, h))
      .map(({ name }) => name),
    emptyBefore,
    emptyAfter: emptyBefore + draft.emptied,
    bound: mayGainByFilling
      ? Math.min(emptyBefore + most, boundWithFilling(model, policy, tools))
      : emptyBefore + bound,
    moves,
    ramMovedMb: sequence.waves.flat().reduce((sum, { server }) => sum + fleet.servers[server]!.ramMb, 0),
    makespanSeconds: makespanOf(sequence.waves, {
      limits: policy,
      isBound: ({ server }) => together.has(fleet.servers[server]!.id),
    }),
    makespanBound: makespanBound(sequence.waves.flat(), policy),
    held: heldBy({ draft, policy, weights: weightsOf(model), moves, keptInUse }),
    warnings: [...model.warnings, ...existingViolations(model)],
  };
}

type PlanningLimits = DefragmentPolicy & { readonly most: number };

function planWithin(
  model: Model,
  limits: PlanningLimits,
  tools: DefragmentTools,
): { readonly done: FinalPlan; readonly bound: number } {
  if (limits.makeWay !== Infinity) {
    const first = emptyFirst(model, limits, tools);
    if (first.draft.emptied === 0)
      return { done: first, bound: Math.min(limits.most, boundOf(model, limits.maxMoves, tools.solve)) };
  }
  const { draft, bound } = bestDraft(model, { ...limits, ...tools });
  balanceLoad(draft, tools.isOver);
  const done = finalize(draft, limits, weightsOf(model));
  return { done: untilStable(done, limits, tools), bound };
}

/** The most hypervisors that can be empty in the end, if those that are empty now may be filled. */
function boundWithFilling(
  model: Model,
  { maxMoves }: DefragmentPolicy,
  { solve, isOver }: DefragmentTools,
): number {
  const open = withEmptyAsCandidates(model);
  const byClass = solve && !isOver() ? classBound(open, maxMoves, solve) : undefined;
  return Math.min(boundOf(open, maxMoves, solve), byClass ?? Infinity);
}

function isEmptied({ canTake, wasEmpty }: Model, count: Int32Array, h: number): boolean {
  return canTake[h] === 1 && wasEmpty[h] === 0 && count[h] === 0;
}
