/** Chooses the target for a server: the tightest fit, or the one that keeps free resources in proportion. */
import type { CandidatePlan } from './candidate-plan.ts';
import type { Model } from './model.ts';
import { poolTotals } from './pool-totals.ts';

/** Weight per unit of each resource, at pool × resourceCount + resource. */
export interface Scarcity {
  readonly weights: Float64Array;
  /** Prefers targets that have most of what the server needs most, so that no resource runs out before the others. */
  readonly isBalancing?: boolean;
}

export const NOWHERE = -1;
/** Maximum number of hypervisors with room that are compared, starting with the fullest. */
const ENOUGH = 1000;
/** Weight of a member of a soft group, in average hypervisors of leftover capacity. */
const SOFT_GROUP_WEIGHT = 0.2;

/** Weights each resource by its utilization in the pool, normalized to an average hypervisor. */
export function scarcityOf(model: Model, sharpness: number): Scarcity {
  const { total, used, members } = poolTotals(model);
  const weights = total.map((all, i) => {
    if (all <= 0) return 0;
    const pool = Math.floor(i / model.resourceCount);
    return Math.min(1, used[i]! / all) ** sharpness / (all / members[pool]!);
  });
  return { weights };
}

/** Size of a server of the kind, in average hypervisors of the pool. */
export function sizeOfKind(
  { resourceCount, kinds }: Model,
  kind: number,
  { weights, pool }: Scarcity & { readonly pool: number },
): number {
  let size = 0;
  for (let r = 0; r < resourceCount; r++)
    size += weights[pool * resourceCount + r]! * kinds.demand[kind * resourceCount + r]!;
  return size;
}

/**
 * The open hypervisor on which the server fits best, preferring its original one; NOWHERE if none fits. If very many
 * have room, only those with the least of the scarcest resource are compared.
 */
export function bestFor(draft: CandidatePlan, server: number, scarcity: Scarcity): number {
  const { model, placement, isClosed, shelves } = draft;
  const { kinds, resourceCount } = model;
  const { free, at } = placement;
  const kind = model.kindOf[server]!;
  const home = model.home[server]!;
  if (isClosed[home] === 0 && at[server] !== home && placement.fits(server, home)) return home;
  const mayGo = kinds.mayGo[kinds.reachOf[kind]!]!;
  const pool = model.poolOf[home]!;
  const vcpus = kinds.demand[kind * resourceCount]!;
  const ramMb = kinds.demand[kind * resourceCount + 1]!;
  const preferences = softGroupPreferences(draft, server);
  const prices = pricesOf(model, kind, pool, scarcity);
  let best = NOWHERE;
  let least = Infinity;
  let found = 0;
  const end = shelves.endOf(pool);
  for (let shelf = shelves.shelfFor(pool, kind); shelf < end && found < ENOUGH; shelf++)
    for (let h = shelves.first(shelf); h >= 0; h = shelves.after(h)) {
      const has = h * resourceCount;
      if (mayGo[h] === 0 || free[has]! < vcpus || free[has + 1]! < ramMb) continue;
      found++;
      let left = preferences?.get(h) ?? 0;
      for (let r = 0; r < resourceCount; r++) left += prices[r]! * free[has + r]!;
      if (left >= least || h === at[server] || !placement.fits(server, h)) continue;
      least = left;
      best = h;
    }
  return best;
}

/**
 * What a free unit of each resource counts against a target. When balancing, the best target is the one whose free
 * resources have the highest covariance with the demand.
 */
function pricesOf(
  { kinds, resourceCount }: Model,
  kind: number,
  pool: number,
  scarcity: Scarcity,
): Float64Array {
  const weights = scarcity.weights.subarray(pool * resourceCount, (pool + 1) * resourceCount);
  if (!scarcity.isBalancing) return weights;
  const demand = weights.map((weight, r) => weight * kinds.demand[kind * resourceCount + r]!);
  const mean = demand.reduce((sum, one) => sum + one, 0) / (weights.filter(Boolean).length || 1);
  return weights.map((weight, r) => weight * (mean - demand[r]!));
}

/** Bonus or penalty for hypervisors with members of the server's soft groups, added to their leftover capacity. */
function softGroupPreferences(
  { model, placement }: CandidatePlan,
  server: number,
): Map<number, number> | undefined {
  const { soft, softOf } = model;
  const [from, to] = [softOf.start[server]!, softOf.start[server + 1]!];
  if (from === to) return undefined;
  const preferences = new Map<number, number>();
  for (let i = from; i < to; i++) {
    const { isTogether, members } = soft[softOf.items[i]!]!;
    for (const member of members) {
      const there = placement.at[member]!;
      if (member !== server)
        preferences.set(
          there,
          (preferences.get(there) ?? 0) + (isTogether ? -SOFT_GROUP_WEIGHT : SOFT_GROUP_WEIGHT),
        );
    }
  }
  return preferences;
}
