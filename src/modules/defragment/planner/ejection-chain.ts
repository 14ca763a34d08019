/** The ejection chains of a defragmentation: one smaller server makes way, and the candidates come in random order. */

import { pickIndex, type Random } from '../../../common/random.ts';
import { type Arrangement, ejectFor, type Way } from '../../openstack/fleet/ejection-chain.ts';
import type { CandidatePlan } from './candidate-plan.ts';
import type { Weights } from './heuristic-weights.ts';
import type { Model } from './model.ts';
import type { Placement } from './placement.ts';
import { bestFor, NOWHERE } from './room.ts';

/** Maximum number of hypervisors considered, to limit the time per server on a large fleet. */
const LOOKED_AT = 1500;

/**
 * Moves the server to a hypervisor from which a smaller one moves elsewhere. Of the first few options found, it takes
 * the one with the fewest additional moves, then the smallest server to eject. Returns false, and changes nothing, if
 * there is no option.
 */
export function eject(draft: CandidatePlan, server: number, weights: Weights, random: Random): boolean {
  const { model } = draft;
  if (isInGroup(model, server)) return false;
  return ejectFor(arrangementOf(draft, weights), server, {
    ways: waysFor(draft, server, weights, random),
    costOf: ({ others }) => draft.moves * 1e3 + weights.size[model.kindOf[others[0]!]!]!,
  });
}

function arrangementOf(draft: CandidatePlan, { scarcity }: Weights): Arrangement<number, number> {
  return {
    fits: (server, to) => draft.placement.fits(server, to),
    placeFor(server, from) {
      draft.close(from);
      const further = bestFor(draft, server, scarcity);
      draft.open(from);
      return further === NOWHERE ? undefined : further;
    },
    move: (server, to) => draft.move(server, to),
    mark: () => draft.mark(),
    undo: (mark) => draft.undo(mark),
  };
}

/** Yields hypervisors with a smaller server on them without which this one would fit, from a random start. */
function* waysFor(
  draft: CandidatePlan,
  server: number,
  weights: Weights,
  random: Random,
): Generator<Way<number, number>> {
  const { model, placement, isClosed } = draft;
  const { size } = weights;
  const { kinds, kindOf, canMove } = model;
  const kind = kindOf[server]!;
  const reach = kinds.reach[kinds.reachOf[kind]!]!;
  const from = pickIndex(random, reach.length);
  for (let i = 0; i < Math.min(reach.length, LOOKED_AT); i++) {
    const to = reach[(from + i) % reach.length]!;
    if (isClosed[to] === 1) continue;
    // Collected first, because the caller changes the placement between two yields.
    const others: number[] = [];
    for (let other = placement.first[to]!; other >= 0; other = placement.next[other]!)
      if (size[kindOf[other]!]! < size[kind]! && hasRoomWithout(placement, kind, to, kindOf[other]!))
        others.push(other);
    for (const other of others)
      if (canMove[other] === 1 && !isInGroup(model, other)) yield { to, others: [other] };
  }
}

function hasRoomWithout({ model, free }: Placement, kind: number, to: number, other: number): boolean {
  const { kinds, resourceCount } = model;
  for (let r = 0; r < resourceCount; r++) {
    const want = kinds.demand[kind * resourceCount + r]!;
    const gain = kinds.demand[other * resourceCount + r]!;
    if (want > 0 && free[to * resourceCount + r]! + gain < want) return false;
  }
  return true;
}

/** Servers of an affinity group are not moved one by one. */
export function isInGroup({ units, unitOf }: Model, server: number): boolean {
  const unit = unitOf[server]!;
  return units.start[unit + 1]! - units.start[unit]! > 1;
}
