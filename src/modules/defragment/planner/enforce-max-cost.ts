/** Keeps hypervisors in use whose emptying would cost more than `maxGibPerHypervisor` allows. */
import type { CandidatePlan } from './candidate-plan.ts';
import { keepInUse, returnHome } from './improve.ts';

const MB_PER_GIB = 1024;

/**
 * Keeps hypervisors in use, the most expensive first, until the average cost of the remaining ones is acceptable. The
 * search checks the cost of each, but the solver does not, and servers that made way for a hypervisor that is kept
 * in use may be unable to return. Returns the hypervisors that it kept, with the reason.
 */
export function enforceMaxCost(draft: CandidatePlan): ReadonlyMap<number, string> {
  const { model, placement } = draft;
  const { initialServers, cost, mostCost, isCandidate } = model;
  const keptInUse = new Map<number, string>();
  if (mostCost === Infinity) return keptInUse;
  const own = (h: number): number =>
    initialServers.items
      .subarray(initialServers.start[h], initialServers.start[h + 1])
      .reduce((sum, s) => sum + cost[s]!, 0);
  const emptied = [...isCandidate.keys()].filter((h) => isCandidate[h] === 1 && placement.count[h] === 0);
  for (const h of emptied.toSorted((a, b) => own(b) - own(a) || a - b)) {
    if (draft.cost <= mostCost * draft.emptied) break;
    keepInUse(draft, h);
    returnHome(draft);
    keptInUse.set(
      h,
      `emptying it would move more memory than maxGibPerHypervisor=${mostCost / MB_PER_GIB} allows, including the servers that have to move to make room`,
    );
  }
  return keptInUse;
}
