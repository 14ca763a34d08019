/** Keeps hypervisors in use so that the fullest ones of each pool may fail and their servers still find room. */
import { formatCount } from '../../../common/format.ts';
import { CandidatePlan } from './candidate-plan.ts';
import { drain } from './drain.ts';
import type { Weights } from './heuristic-weights.ts';
import { keepInUse } from './improve.ts';

/**
 * Keeps hypervisors in use, those with the most servers first, until `lost` hypervisors of each pool may fail at once.
 * Empty ones count as room. Returns the hypervisors that it kept, with the reason.
 */
export function reserveSpareCapacity(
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
  return fullest.every((h) => drain(trial, h, { weights, maxMoves: Infinity }));
}
