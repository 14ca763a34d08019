/** Order in which to empty hypervisors, derived from the relaxed program by server class. */

import { randomFrom } from '../../../../common/random.ts';
import type { Model } from '../model.ts';
import { Placement } from '../placement.ts';
import { classModelOf } from './class-model.ts';
import { programScopeOf } from './classes.ts';
import type { Solve } from './program.ts';

/** Hypervisors per program. This size takes seconds to solve; ten times as many take minutes. */
const BLOCK = 1000;

interface GuideLimits {
  readonly maxMoves: number;
  readonly isOver?: () => boolean;
}

/**
 * Candidates: first those that the program empties, then those that it comes closest to emptying. A greedy search in
 * this order comes within a few hypervisors of the program. A large fleet is split into similar blocks, each with its
 * share of the budget. Undefined if the solver was stopped or failed.
 */
export function classOrder(model: Model, limits: GuideLimits, solve: Solve): number[] | undefined {
  const start = new Placement(model);
  const ranks: Rank[] = [];
  for (const block of blocksOf(model)) {
    const found = ranksIn(start, { ...limits, block }, solve);
    if (found === undefined) return undefined;
    ranks.push(...found);
  }
  return ranks
    .toSorted((a, b) => b.share - a.share || a.price - b.price || a.hypervisor - b.hypervisor)
    .map(({ hypervisor }) => hypervisor);
}

interface Rank {
  readonly hypervisor: number;
  /** The share of it that the program empties. */
  readonly share: number;
  /** What emptying more of it would cost; lower is closer. */
  readonly price: number;
}

function ranksIn(
  start: Placement,
  { block, maxMoves, ...limits }: GuideLimits & { readonly block: readonly number[] },
  solve: Solve,
): Rank[] | undefined {
  const initialServers = block.reduce((sum, h) => sum + start.count[h]!, 0);
  if (initialServers === 0) return [];
  const { program, emptied } = classModelOf(programScopeOf(start, block), {
    maxMoves: Math.round((maxMoves * initialServers) / start.model.serverCount),
    isSketch: true,
  });
  const { status, x, reducedCost } = solve(program, { isRelaxed: true, ...limits });
  if (status !== 'optimal') return undefined;
  return block
    .filter((h) => emptied[h]! >= 0)
    .map((h) => ({ hypervisor: h, share: x[emptied[h]!]!, price: reducedCost[emptied[h]!]! }));
}

/** Splits the fleet at random into as few blocks of equal size as possible. */
function blocksOf({ canTake, hypervisorCount }: Model): number[][] {
  const random = randomFrom(hypervisorCount);
  const dealt = [...canTake.keys()]
    .filter((h) => canTake[h] === 1)
    .map((h) => ({ h, turn: random() }))
    .toSorted((a, b) => a.turn - b.turn);
  const count = Math.ceil(dealt.length / BLOCK);
  return Array.from({ length: count }, (_, block) =>
    dealt.filter((_, i) => i % count === block).map(({ h }) => h),
  );
}
