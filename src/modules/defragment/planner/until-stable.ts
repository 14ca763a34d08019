/** Extends a plan until a second run on its result would find nothing to do. */

import { type CheapWinsLimits, type CheapWinsTools, emptyCheapest } from './cheap-wins.ts';
import { fleetAfter } from './explain/in-names.ts';
import type { FinalPlan } from './finalize.ts';
import { returnHome } from './improve.ts';
import { makeFeasible, movesOf } from './make-feasible.ts';
import { type ModelPolicy, modelOf } from './model.ts';

/**
 * Checks the fleet after the plan as the next run will, and adds what is cheap to empty, until nothing is left or the
 * budget is used up. Always completes, however early the search was cut off. Terminates because each round empties more.
 */
export function untilStable(
  done: FinalPlan,
  limits: CheapWinsLimits & ModelPolicy,
  tools: CheapWinsTools,
): FinalPlan {
  for (let all = done; ;) {
    const { model } = all.draft;
    const maxMoves = limits.maxMoves - movesOf(all.sequence);
    const most = limits.most - all.draft.emptied;
    if (most <= 0 || maxMoves <= 0) return all;
    const after = modelOf(fleetAfter(model.fleet, all.sequence), limits);
    const more = emptyCheapest(after, { ...limits, maxMoves, most }, tools);
    if (more.draft.emptied === 0)
      return { ...all, keptInUse: new Map([...all.keptInUse, ...more.keptInUse]) };
    all = joined(all, more, limits);
  }
}

/** Merges two plans with direct moves. If no order of moves allows that, one plan runs after the other. */
function joined(first: FinalPlan, then: FinalPlan, limits: CheapWinsLimits): FinalPlan {
  const draft = first.draft.copy();
  const { model, placement, isClosed } = draft;
  const { at, cells } = then.draft.placement;
  for (const [s, h] of at.entries()) if (placement.at[s] !== h) draft.move(s, h, cells[s]);
  for (const h of isClosed.keys()) {
    if (placement.count[h] === 0) draft.close(h);
    else if (model.canTake[h] === 1) draft.open(h);
  }
  const keptInUse = new Map([...first.keptInUse, ...then.keptInUse]);
  const straight = draft.copy();
  returnHome(straight);
  const settled = makeFeasible(straight, limits);
  if (straight.emptied === draft.emptied) return { draft: straight, sequence: settled.sequence, keptInUse };
  const { waves, detours } = first.sequence;
  const sequence = {
    waves: [...waves, ...then.sequence.waves],
    detours: detours + then.sequence.detours,
    dropped: [],
  };
  return { draft, sequence, keptInUse };
}
