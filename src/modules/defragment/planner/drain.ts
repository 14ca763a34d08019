/** Empties one hypervisor within a plan: all of its servers move elsewhere, or none. */

import type { Random } from '../../../common/random.ts';
import type { CandidatePlan } from './candidate-plan.ts';
import { eject } from './ejection-chain.ts';
import type { Weights } from './heuristic-weights.ts';
import { bestFor, NOWHERE } from './room.ts';

/** Default maximum number of servers per hypervisor for which others make way. */
export const EJECTIONS = 3;

export interface Effort {
  readonly weights: Weights;
  /** Maximum number of moves of the whole plan. */
  readonly maxMoves: number;
  /** Random order in which ejections are tried; if absent, no other server makes way. */
  readonly random?: Random;
  /** Maximum number of servers for which others make way; 3 by default. */
  readonly ejections?: number;
}

/** Returns false, and changes nothing, if the hypervisor cannot be emptied within the limits and at an acceptable cost. */
export function tryToEmpty(draft: CandidatePlan, hypervisor: number, effort: Effort): boolean {
  const { weights, maxMoves, random, ejections = EJECTIONS } = effort;
  const { model, placement } = draft;
  if (draft.moves + stillHome(draft, hypervisor) > maxMoves) return false;
  const mark = draft.mark();
  const before = draft.cost;
  draft.close(hypervisor);
  const servers = [...placement.on(hypervisor)].toSorted(
    (a, b) => weights.size[model.kindOf[b]!]! - weights.size[model.kindOf[a]!]! || a - b,
  );
  let left = random === undefined ? 0 : ejections;
  for (const server of servers) {
    if (placement.at[server] !== hypervisor || moveUnit(draft, server, weights)) continue;
    if (left-- > 0 && eject(draft, server, weights, random!)) continue;
    draft.undo(mark);
    return false;
  }
  if (draft.moves <= maxMoves && draft.cost - before <= model.mostCost) return true;
  draft.undo(mark);
  return false;
}

/** Number of servers that have not moved yet: each that leaves is an additional move. */
function stillHome({ model, placement }: CandidatePlan, hypervisor: number): number {
  let count = 0;
  for (const server of placement.on(hypervisor)) if (model.home[server] === hypervisor) count++;
  return count;
}

/** Moves a server with its whole unit to the best hypervisor. Returns false, and changes nothing, if none fits. */
function moveUnit(draft: CandidatePlan, server: number, weights: Weights): boolean {
  const { units, unitOf } = draft.model;
  const unit = unitOf[server]!;
  const from = units.start[unit]!;
  const to = units.start[unit + 1]!;
  if (to - from === 1) {
    const place = bestFor(draft, server, weights.scarcity);
    if (place === NOWHERE) return false;
    draft.move(server, place);
    return true;
  }
  return moveTogether(draft, units.items.subarray(from, to), weights);
}

function moveTogether(draft: CandidatePlan, members: Int32Array, weights: Weights): boolean {
  const { model, placement, isClosed } = draft;
  const { kinds } = model;
  const reach = kinds.reach[kinds.reachOf[model.kindOf[members[0]!]!]!]!;
  let best = NOWHERE;
  let least = Infinity;
  for (const h of reach) {
    if (isClosed[h] === 1 || h === placement.at[members[0]!]) continue;
    const mark = draft.mark();
    const left = putTogether(draft, members, h) ? leftOn(draft, h, weights) : Infinity;
    draft.undo(mark);
    if (left >= least) continue;
    least = left;
    best = h;
  }
  return best !== NOWHERE && putTogether(draft, members, best);
}

function putTogether(draft: CandidatePlan, members: Int32Array, hypervisor: number): boolean {
  for (const server of members) {
    if (!draft.placement.fits(server, hypervisor)) return false;
    draft.move(server, hypervisor);
  }
  return true;
}

function leftOn({ model, placement }: CandidatePlan, h: number, { scarcity }: Weights): number {
  const { resourceCount, poolOf } = model;
  let left = 0;
  for (let r = 0; r < resourceCount; r++)
    left += scarcity.weights[poolOf[h]! * resourceCount + r]! * placement.free[h * resourceCount + r]!;
  return left;
}
