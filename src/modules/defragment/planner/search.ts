/** Heuristic search for the hypervisors to empty: many greedy starts, then local improvement of the best. */

import { type Random, randomFrom } from '../../../common/random.ts';
import { CandidatePlan } from './candidate-plan.ts';
import { tryToEmpty } from './drain.ts';
import { emptyingCostOf, rankCandidates, type Weights, weightsOf } from './heuristic-weights.ts';
import { changeOnce, compareWorth, returnHome, worth } from './improve.ts';
import type { Model } from './model.ts';
import { relaxedOrders } from './ordering/relaxed-order.ts';
import { classOrder } from './solver/class-guide.ts';
import { hasClasses } from './solver/classes.ts';
import { cutsOf } from './solver/cuts.ts';
import type { Solve } from './solver/program.ts';

export interface SearchLimits {
  readonly maxMoves: number;
  /** Maximum number of hypervisors to empty. */
  readonly most: number;
  readonly seed: number;
  readonly iterations: number;
  readonly isOver: () => boolean;
  readonly progress?: (rounds: number) => void;
  readonly solve?: Solve;
}

/** Weights of capacity and load in the order of a start; the number of servers has the rest. */
const SHARES = [
  { capacity: 0, load: 0 },
  { capacity: 0.3, load: 0 },
  { capacity: 0.6, load: 0 },
  { capacity: 0.85, load: 0 },
  { capacity: 1, load: 0 },
  { capacity: 0, load: 0.6 },
  { capacity: 0, load: 1 },
  { capacity: 0.3, load: 0.4 },
];
const SHARPNESS = [0.5, 2];
/** Maximum of starts × servers × hypervisors; takes some seconds. */
const STARTS_WORK = 3e9;
/** Number of starts that are improved before one of them is selected. */
const FINALISTS = 3;
/** Shares of the remaining rounds: HEAT for each finalist, then LIKELIEST for the most promising; the best gets the rest. */
const HEAT = 0.1;
const LIKELIEST = 0.6;
/** Rounds after which a search that has become worse is reset to its best state. */
const STRAY = 1000;

interface Start {
  readonly weights: Weights;
  readonly order: readonly number[];
}

interface Started extends Start {
  readonly draft: CandidatePlan;
}

/** The best plan found until the rounds are done or `isOver`. */
export function search(model: Model, limits: SearchLimits): CandidatePlan {
  if (limits.most <= 0 || !model.isCandidate.includes(1)) return new CandidatePlan(model);
  const random = randomFrom(limits.seed);
  const finalists: Started[] = [];
  const count = Math.max(2, Math.floor(STARTS_WORK / (model.serverCount * model.hypervisorCount)));
  for (const start of startsFor(model, limits).take(count)) {
    if (limits.isOver() && finalists.length > 0) break;
    finalists.push({ ...start, draft: startFrom(model, start, limits) });
    finalists.sort((a, b) => compareWorth(b.draft, a.draft));
    thin(finalists);
  }
  let done = 0;
  const go = (one: Started, share: number) => {
    const rounds = Math.floor((limits.iterations - done) * share);
    refine(one, { ...limits, random, done, rounds });
    done += rounds;
  };
  for (const one of finalists) go(one, HEAT);
  go(
    finalists.reduce((best, one) => (worth(one.draft) > worth(best.draft) ? one : best)),
    LIKELIEST,
  );
  const best = () => finalists.reduce((best, one) => (compareWorth(one.draft, best.draft) > 0 ? one : best));
  go(best(), 1);
  return best().draft;
}

/** Keeps the best plan, and those that empty fewer hypervisors with fewer moves. */
function thin(finalists: Started[]): void {
  let fewest = Infinity;
  const kept = finalists.filter(({ draft }) => {
    const isKept = draft.moves < fewest;
    fewest = Math.min(fewest, draft.moves);
    return isKept;
  });
  finalists.splice(0, finalists.length, ...kept.slice(0, FINALISTS));
}

function* startsFor(model: Model, { maxMoves, solve, isOver }: SearchLimits): Generator<Start> {
  const weightings = SHARPNESS.map((sharpness) => weightsOf(model, sharpness));
  if (solve !== undefined) {
    const byClass = hasClasses(model) ? classOrder(model, { maxMoves, isOver }, solve) : undefined;
    if (byClass !== undefined) yield { weights: weightings[0]!, order: byClass };
    for (const order of relaxedOrders(model, cutsOf(model, maxMoves), solve))
      yield { weights: weightings[0]!, order };
  }
  for (const weights of [...weightings, balancing(weightings[0]!)]) {
    const costs = emptyingCostOf(model, weights);
    for (const share of SHARES) yield { weights, order: rankCandidates(model, costs, share) };
  }
}

function balancing({ scarcity, size }: Weights): Weights {
  return { scarcity: { ...scarcity, isBalancing: true }, size };
}

function startFrom(model: Model, { weights, order }: Start, { maxMoves, most }: SearchLimits): CandidatePlan {
  const draft = new CandidatePlan(model);
  for (const h of order) {
    if (draft.emptied >= most) break;
    tryToEmpty(draft, h, { weights, maxMoves });
    draft.begin();
  }
  returnHome(draft);
  return draft;
}

/** Rounds may trade hypervisors for moves. Resets to the best state regularly and at the end. */
function refine(
  { draft, weights, order }: Started,
  limits: SearchLimits & { readonly random: Random; readonly done: number; readonly rounds: number },
): void {
  let best = draft.copy();
  for (let round = 0; round < limits.rounds && !limits.isOver(); round++) {
    if (round % STRAY === 0 && compareWorth(best, draft) > 0) draft.restore(best);
    changeOnce(draft, { ...limits, weights, order, floor: worth(best) });
    if (compareWorth(draft, best) > 0) best = draft.copy();
    limits.progress?.(limits.done + round + 1);
  }
  if (compareWorth(best, draft) > 0) draft.restore(best);
}
