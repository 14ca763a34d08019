/** Empties the hypervisors that only need their own servers moved, plus a few other servers to make room. */

import { randomFrom } from '../../../common/random.ts';
import type { DefragmentPolicy } from '../defragment-plan.ts';
import { boundOf } from './bound.ts';
import { CandidatePlan } from './candidate-plan.ts';
import { type Effort, EJECTIONS, tryToEmpty } from './drain.ts';
import { type FinalizeLimits, type FinalPlan, finalize } from './finalize.ts';
import { emptyingCostOf, rankCandidates, type Weights, weightsOf } from './heuristic-weights.ts';
import type { Model } from './model.ts';
import { Placement } from './placement.ts';
import { improveWithSolver } from './solver/improve-with-solver.ts';
import type { Solve } from './solver/program.ts';

export interface CheapWinsLimits extends FinalizeLimits, Pick<DefragmentPolicy, 'makeWay'> {}

/** Limits up to which the solver is used: number of hypervisors, and of columns in the program. */
const SMALL = 40;
const MOST_COLUMNS = 2000;

export interface CheapWinsTools {
  /** Optional: without it, small fleets are treated like large ones. */
  readonly solve?: Solve | undefined;
}

/**
 * Empties all hypervisors that are cheap to empty, one after the other. If there is none, it tries the solver on a
 * small fleet, and then to fill an empty hypervisor.
 *
 * The result depends only on the fleet and the limits, not on seed or time, because one run ends with this
 * check and the next one starts with it. It is never cut short, so it takes seconds on a large fleet.
 */
export function emptyCheapest(model: Model, limits: CheapWinsLimits, { solve }: CheapWinsTools): FinalPlan {
  // If all together cannot be carried out, a single one may.
  return emptySome(model, limits, { solve, enough: [Infinity, 1] });
}

/** Empties at least one hypervisor if any is cheap to empty, but not necessarily all of them. */
export function emptyFirst(model: Model, limits: CheapWinsLimits, { solve }: CheapWinsTools): FinalPlan {
  // The spare capacity to keep is known only after all have been considered.
  return emptySome(model, limits, { solve, enough: limits.keepEmpty > 0 ? [Infinity, 1] : [1] });
}

/** `enough`: numbers of hypervisors to try, in this order, until one of them gives a plan. */
function emptySome(
  model: Model,
  limits: CheapWinsLimits,
  { solve, enough }: CheapWinsTools & { readonly enough: readonly number[] },
): FinalPlan {
  const weights = weightsOf(model);
  const order = rankCandidates(model, emptyingCostOf(model, weights), { capacity: 0, load: 0 });
  let none: FinalPlan | undefined;
  for (const count of enough) {
    const draft = new CandidatePlan(model);
    for (const h of order) {
      if (draft.emptied >= Math.min(count, limits.most)) break;
      emptyOne(draft, h, { limits, weights });
    }
    const isAny = draft.emptied > 0;
    const done = finalize(draft, limits, weights);
    if (done.draft.emptied > 0) return done;
    none ??= done;
    if (!isAny) break;
  }
  return solveSmall(model, limits, { weights, solve }) ?? emptyByExchange(model, limits, weights) ?? none!;
}

/** A partial exchange may gain nothing, so every hypervisor in the exchange must be emptied. */
function emptyByExchange(model: Model, limits: CheapWinsLimits, weights: Weights): FinalPlan | undefined {
  for (const most of [limits.most, 1]) {
    const draft = new CandidatePlan(model);
    fillEmpty(draft, { weights, maxMoves: limits.maxMoves, most });
    if (draft.emptied === 0) break;
    const done = finalize(draft, limits, weights);
    if (done.keptInUse.size === 0) return done;
  }
  return undefined;
}

interface Way {
  readonly limits: CheapWinsLimits;
  readonly weights: Weights;
}

function emptyOne(draft: CandidatePlan, h: number, { limits: { maxMoves, makeWay }, weights }: Way): boolean {
  if (makeWay === 0) return tryToEmpty(draft, h, { weights, maxMoves });
  const ejections = makeWay === undefined || makeWay === Infinity ? EJECTIONS : makeWay;
  // Seeded by hypervisor, so that earlier attempts do not influence the result.
  return tryToEmpty(draft, h, { weights, maxMoves, random: randomFrom(h), ejections });
}

function solveSmall(
  model: Model,
  limits: CheapWinsLimits,
  { weights, solve }: CheapWinsTools & { readonly weights: Weights },
): FinalPlan | undefined {
  if (solve === undefined || model.hypervisorCount > SMALL) return undefined;
  const start = new Placement(model);
  const { maxMoves, most, makeWay = EJECTIONS } = limits;
  const bound = Math.min(most, boundOf(model, maxMoves, solve));
  if (bound === 0) return undefined;
  const asked = { maxMoves, most, bound, seed: 0, isOver: () => false, mostColumns: MOST_COLUMNS };
  const { placement } = improveWithSolver(start, asked, solve);
  if (placement === start) return undefined;
  const done = finalize(CandidatePlan.of(placement), limits, weights);
  const { draft } = done;
  return draft.emptied > 0 && draft.moves - ownOf(draft) <= makeWay * draft.emptied ? done : undefined;
}

/** Number of servers that were on the emptied hypervisors. */
function ownOf({ model, placement }: CandidatePlan): number {
  const { isCandidate, initialServers } = model;
  return [...isCandidate.keys()]
    .filter((h) => isCandidate[h] === 1 && placement.count[h] === 0)
    .reduce((sum, h) => sum + initialServers.start[h + 1]! - initialServers.start[h]!, 0);
}

/** An exchange is complete after this many hypervisors could not be emptied. */
const MAX_FAILURES = 20;

type ExchangeLimits = Effort & { readonly most: number };

/** Makes exchanges until the plan has gained `most` empty hypervisors. Fills the largest first, from the least loaded. */
function fillEmpty(draft: CandidatePlan, limits: ExchangeLimits): void {
  const { model } = draft;
  const costs = emptyingCostOf(model, limits.weights);
  const sources = Map.groupBy(rankCandidates(model, costs, { capacity: 0, load: 1 }), (h) => model.poolOf[h]);
  const targets = [...model.wasEmpty.keys()]
    .filter((h) => model.wasEmpty[h] === 1)
    .toSorted((a, b) => costs.capacity[b]! - costs.capacity[a]! || a - b);
  for (const alike of Map.groupBy(targets, (h) => shapeOf(model, h)).values())
    for (const target of alike)
      if (!exchange(draft, target, sources.get(model.poolOf[target]) ?? [], limits)) break;
}

/** Returns false, and changes nothing, unless more hypervisors are empty afterwards. */
function exchange(
  draft: CandidatePlan,
  target: number,
  sources: readonly number[],
  limits: ExchangeLimits,
): boolean {
  const { model, placement, emptied, cost } = draft;
  const mark = draft.mark();
  draft.open(target);
  let failures = 0;
  for (const source of sources) {
    if (draft.emptied >= limits.most || failures === MAX_FAILURES) break;
    if (placement.on(source).some((s) => placement.fits(s, target)) && !tryToEmpty(draft, source, limits))
      failures++;
  }
  const gain = draft.emptied - emptied;
  if (gain > 0 && placement.count[target]! > 0 && draft.cost - cost <= model.mostCost * gain) return true;
  draft.undo(mark);
  return false;
}

/** Empty hypervisors of the same shape are interchangeable. */
function shapeOf({ fleet, capacity, resourceCount, kinds }: Model, h: number): string {
  const resources = capacity.subarray(h * resourceCount, (h + 1) * resourceCount);
  return JSON.stringify([resources.join(), fleet.hypervisors[h]!.numa, kinds.mayGo.map((may) => may[h])]);
}
