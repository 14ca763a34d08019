/** Heuristic weights: the order in which hypervisors are emptied and servers are placed. */
import type { Model } from './model.ts';
import { type Scarcity, scarcityOf, sizeOfKind } from './room.ts';

/** Determines which targets are preferred and which kinds of servers are placed first. */
export interface Weights {
  readonly scarcity: Scarcity;
  /** Size by kind: the larger is placed first. */
  readonly size: Float64Array;
}

/** `sharpness`: how strongly scarce resources are weighted. */
export function weightsOf(model: Model, sharpness = 1): Weights {
  const scarcity = scarcityOf(model, sharpness);
  const size = new Float64Array(model.kinds.count).fill(-1);
  for (const [s, kind] of model.kindOf.entries())
    if (size[kind]! < 0)
      size[kind] = sizeOfKind(model, kind, { ...scarcity, pool: model.poolOf[model.home[s]!]! });
  return { scarcity, size };
}

/** Costs of emptying each hypervisor, normalized to a mean of 1. */
export interface EmptyingCost {
  readonly servers: Float64Array;
  readonly capacity: Float64Array;
  readonly load: Float64Array;
}

export function emptyingCostOf(model: Model, { scarcity, size }: Weights): EmptyingCost {
  const { hypervisorCount, resourceCount, poolOf, initialServers, kindOf } = model;
  const servers = new Float64Array(hypervisorCount);
  const capacity = new Float64Array(hypervisorCount);
  const load = new Float64Array(hypervisorCount);
  for (let h = 0; h < hypervisorCount; h++) {
    for (let r = 0; r < resourceCount; r++)
      capacity[h]! +=
        scarcity.weights[poolOf[h]! * resourceCount + r]! * model.capacity[h * resourceCount + r]!;
    for (let i = initialServers.start[h]!; i < initialServers.start[h + 1]!; i++) {
      servers[h]!++;
      load[h]! += size[kindOf[initialServers.items[i]!]!]!;
    }
  }
  for (const figures of [servers, capacity, load]) scale(figures, model.isCandidate);
  return { servers, capacity, load };
}

function scale(figures: Float64Array, isCandidate: Uint8Array): void {
  let sum = 0;
  let count = 0;
  for (const [h, figure] of figures.entries()) {
    sum += isCandidate[h]! * figure;
    count += isCandidate[h]!;
  }
  const mean = sum / count || 1;
  for (const h of figures.keys()) figures[h]! /= mean;
}

/** Candidates, the cheapest to empty first. `share`: weights of capacity and load; the number of servers has the rest. */
export function rankCandidates(
  model: Model,
  { servers, capacity, load }: EmptyingCost,
  share: { readonly capacity: number; readonly load: number },
): number[] {
  const key = servers.map(
    (count, h) =>
      (1 - share.capacity - share.load) * count + share.capacity * capacity[h]! + share.load * load[h]!,
  );
  return [...model.isCandidate.keys()]
    .filter((h) => model.isCandidate[h] === 1)
    .toSorted((a, b) => key[a]! - key[b]! || a - b);
}
