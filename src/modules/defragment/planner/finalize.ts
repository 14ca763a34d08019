/** Turns a candidate plan into one that can be carried out, with spare capacity reserved and all moves in order. */
import type { DefragmentPolicy } from '../defragment-plan.ts';
import { CandidatePlan } from './candidate-plan.ts';
import { enforceMaxCost } from './enforce-max-cost.ts';
import type { Weights } from './heuristic-weights.ts';
import { type FeasibleSequence, makeFeasible } from './make-feasible.ts';
import { reserveSpareCapacity } from './reserve-spare-capacity.ts';

export interface FinalizeLimits
  extends Pick<
    DefragmentPolicy,
    'maxMoves' | 'keepEmpty' | 'parallel' | 'outPerHypervisor' | 'inPerHypervisor'
  > {
  /** Maximum number of hypervisors to empty. */
  readonly most: number;
}

/** A plan that can be carried out, with its order of moves. */
export interface FinalPlan extends FeasibleSequence {
  readonly draft: CandidatePlan;
}

/** Changes the draft. `keptInUse` has the reason for each hypervisor not emptied after all; if none is, nothing moves. */
export function finalize(draft: CandidatePlan, limits: FinalizeLimits, weights: Weights): FinalPlan {
  const keptInUse = new Map<number, string>();
  const add = (some: ReadonlyMap<number, string>): boolean => {
    for (const [h, why] of some) keptInUse.set(h, why);
    return some.size > 0;
  };
  add(enforceMaxCost(draft));
  add(reserveSpareCapacity(draft, limits.keepEmpty, weights));
  let settled = makeFeasible(draft, limits);
  add(settled.keptInUse);
  // Servers that were moved to make room may be unable to return when a hypervisor is kept in use after all.
  while (add(enforceMaxCost(draft))) {
    settled = makeFeasible(draft, limits);
    add(settled.keptInUse);
  }
  const { sequence } = settled;
  const done = { draft, sequence, keptInUse };
  if (draft.emptied > 0) return done;
  return { ...done, draft: new CandidatePlan(draft.model), sequence: { waves: [], detours: 0, dropped: [] } };
}
