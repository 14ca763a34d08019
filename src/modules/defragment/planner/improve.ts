/**
 * One step of the local search: keeps some hypervisors in use, empties others, and accepts the change if it is no
 * worse.
 */

import { pickIndex, type Random } from '../../../common/random.ts';
import type { CandidatePlan } from './candidate-plan.ts';
import { tryToEmpty } from './drain.ts';
import { isInGroup } from './ejection-chain.ts';
import type { Weights } from './heuristic-weights.ts';

export interface ImproveContext {
  readonly maxMoves: number;
  readonly most: number;
  readonly random: Random;
  readonly weights: Weights;
  /** Candidates, the most promising first. Changes are tried around the boundary between emptied and used ones. */
  readonly order: readonly number[];
  /** Worse results are undone if they are worth less than this. */
  readonly floor: number;
}

/** During the search, one more empty hypervisor is worth this many moves. */
const MOVES_PER_HYPERVISOR = 20;

export function worth({ emptied, moves }: Pick<CandidatePlan, 'emptied' | 'moves'>): number {
  return emptied * MOVES_PER_HYPERVISOR - moves;
}

/** Maximum number of emptied hypervisors that one step puts back into use. */
const GIVEN_BACK = 3;
/** Additional hypervisors that the step then tries to empty. */
const TRIED = 5;
/** How far from the boundary between emptied and used hypervisors changes are tried, as shares of the order. */
const REACHES = [0.25, 1];

/** Makes one change and undoes it if the result is worse and below the floor. */
export function changeOnce(
  draft: CandidatePlan,
  { random, weights, maxMoves, most, order, floor }: ImproveContext,
): void {
  const { placement } = draft;
  const before = { emptied: draft.emptied, moves: draft.moves, cost: draft.cost };
  const emptied = order.filter((h) => placement.count[h] === 0);
  const used = order.filter((h) => placement.count[h]! > 0);
  const reach = REACHES[pickIndex(random, REACHES.length)]!;
  const near = (all: readonly number[]) => Math.floor(all.length * reach * random() ** 2 + random() * 4);
  draft.begin();
  const back = emptied.length === 0 ? 0 : pickIndex(random, GIVEN_BACK + 1);
  for (let i = 0; i < back; i++) {
    const h = emptied[emptied.length - 1 - Math.min(emptied.length - 1, near(emptied))]!;
    if (placement.count[h] === 0) keepInUse(draft, h);
  }
  for (let i = 0; i < back + TRIED && draft.emptied < most && used.length > 0; i++) {
    const h = used[Math.min(used.length - 1, near(used))]!;
    if (placement.count[h]! > 0) tryToEmpty(draft, h, { weights, maxMoves, random });
  }
  returnHome(draft);
  if (compareWorth(draft, before) < 0 && worth(draft) < floor) draft.undo(0);
}

/** Positive if `one` is better: more hypervisors emptied, then fewer moves, then lower cost. */
export function compareWorth(one: Worth, other: Worth): number {
  return one.emptied - other.emptied || other.moves - one.moves || other.cost - one.cost;
}

type Worth = Pick<CandidatePlan, 'emptied' | 'moves' | 'cost'>;

/** Keeps a hypervisor in use that was to be emptied, with its original servers. */
export function keepInUse(draft: CandidatePlan, hypervisor: number): void {
  const { initialServers, cellsAtHome } = draft.model;
  draft.open(hypervisor);
  for (let i = initialServers.start[hypervisor]!; i < initialServers.start[hypervisor + 1]!; i++) {
    const server = initialServers.items[i]!;
    draft.move(server, hypervisor, cellsAtHome[server]);
  }
}

/** Cancels moves of servers whose original hypervisor is not emptied and still has room. */
export function returnHome(draft: CandidatePlan): void {
  const { model, placement, isClosed } = draft;
  for (const [s, home] of model.home.entries()) {
    if (placement.at[s] === home || isClosed[home] === 1 || isInGroup(model, s)) continue;
    if (placement.fits(s, home)) draft.move(s, home);
  }
}
