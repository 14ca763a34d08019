/** Turns a candidate plan into one that can be carried out, with spare capacity reserved and all moves in order. */

import { formatCount } from '../../../common/format.ts';
import type { DefragmentPolicy } from '../defragment-plan.ts';
import { CandidatePlan } from './candidate-plan.ts';
import { tryToEmpty } from './drain.ts';
import type { Weights } from './heuristic-weights.ts';
import { keepInUse, returnHome } from './improve.ts';
import { type FeasibleSequence, makeFeasible } from './make-feasible.ts';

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

const MB_PER_GIB = 1024;

/**
 * Keeps hypervisors in use, the most expensive first, until the average cost of the remaining ones is acceptable. The
 * search checks the cost of each, but the solver does not, and servers that made way for a hypervisor that is kept
 * in use may be unable to return. Returns the hypervisors that it kept, with the reason.
 */
function enforceMaxCost(draft: CandidatePlan): ReadonlyMap<number, string> {
  const { model, placement } = draft;
  const { initialServers, cost, mostCost, isCandidate } = model;
  const keptInUse = new Map<number, string>();
  if (mostCost === Infinity) return keptInUse;
  const own = (h: number): number =>
    initialServers.items
      .subarray(initialServers.start[h], initialServers.start[h + 1])
      .reduce((sum, s) => sum + cost[s]!, 0);
  const emptied = [...isCandidate.keys()].filter((h) => isCandidate[h] === 1 && placement.count[h] === 0);
  for (const h of emptied.toSorted((a, b) => own(b) - own(a) || a - b)) {
    if (draft.cost <= mostCost * draft.emptied) break;
    keepInUse(draft, h);
    returnHome(draft);
    keptInUse.set(
      h,
      `emptying it would move more memory than maxGibPerHypervisor=${mostCost / MB_PER_GIB} allows, including the servers that have to move to make room`,
    );
  }
  return keptInUse;
}

/**
 * Keeps hypervisors in use, those with the most servers first, until `lost` hypervisors of each pool may fail at once.
 * Empty ones count as room. Returns the hypervisors that it kept, with the reason.
 */
function reserveSpareCapacity(
  draft: CandidatePlan,
  lost: number,
  weights: Weights,
): ReadonlyMap<number, string> {
  const { model, placement } = draft;
  const keptInUse = new Map<number, string>();
  if (lost === 0) return keptInUse;
  const emptied = [...model.isCandidate.keys()].filter(
    (h) => model.isCandidate[h] === 1 && placement.count[h] === 0,
  );
  const servers = (h: number) => model.initialServers.start[h + 1]! - model.initialServers.start[h]!;
  for (const [pool, all] of Map.groupBy(emptied, (h) => model.poolOf[h]!))
    for (const h of all.toSorted((a, b) => servers(b) - servers(a) || a - b)) {
      if (hasRoom(draft, { pool, lost, weights })) break;
      keepInUse(draft, h);
      keptInUse.set(
        h,
        `emptying it would leave too little spare capacity to survive the failure of ${formatCount(lost, 'hypervisor')} (option keepEmpty)`,
      );
    }
  return keptInUse;
}

/** Simulates the evacuation of the fullest hypervisors to the others of the pool. */
function hasRoom(
  { model, placement }: CandidatePlan,
  { pool, lost, weights }: { readonly pool: number; readonly lost: number; readonly weights: Weights },
): boolean {
  const trial = new CandidatePlan(model);
  for (const [s, h] of placement.at.entries())
    if (model.poolOf[h] === pool && h !== model.home[s]) trial.move(s, h, placement.cells[s]);
  const members = [...model.canTake.keys()].filter((h) => model.poolOf[h] === pool && model.canTake[h] === 1);
  for (const h of members) trial.open(h);
  const { resourceCount } = model;
  const load = (h: number) => {
    let sum = 0;
    for (let r = 0; r < resourceCount; r++) {
      const i = h * resourceCount + r;
      sum += weights.scarcity.weights[pool * resourceCount + r]! * (model.capacity[i]! - placement.free[i]!);
    }
    return sum;
  };
  const fullest = members.toSorted((a, b) => load(b) - load(a) || a - b).slice(0, lost);
  for (const h of fullest) trial.close(h);
  return fullest.every((h) => tryToEmpty(trial, h, { weights, maxMoves: Infinity }));
}
