/** Keeps hypervisors in use whose emptying would cost more than `maxGibPerHypervisor` allows. */
import type { CandidatePlan } from './candidate-plan.ts';
import { giveBack, returnHome } from './improve.ts';

const MB_PER_GIB = 1024;

/**
 * Gives hypervisors back, the most expensive first, until the average cost of the remaining ones is acceptable. The
 * search checks the cost of each, but the solver does not, and servers that made way for a hypervisor that is given
 * back may be unable to return. Returns the hypervisors given back, with the reason.
 */
export function enforceMaxCost(draft: CandidatePlan): ReadonlyMap<number, string> {
  const { model, placement } = draft;
  const { aboard, cost, mostCost, isCandidate } = model;
  const givenBack = new Map<number, string>();
  if (mostCost === Infinity) return givenBack;
  const own = (h: number): number =>
    aboard.items.subarray(aboard.start[h], aboard.start[h + 1]).reduce((sum, s) => sum + cost[s]!, 0);
  const emptied = [...isCandidate.keys()].filter((h) => isCandidate[h] === 1 && placement.count[h] === 0);
  for (const h of emptied.toSorted((a, b) => own(b) - own(a) || a - b)) {
    if (draft.cost <= mostCost * draft.emptied) break;
    giveBack(draft, h);
    returnHome(draft);
    givenBack.set(
      h,
      `emptying it would move more memory than maxGibPerHypervisor=${mostCost / MB_PER_GIB} allows, including the servers that have to move to make room`,
    );
  }
  return givenBack;
}
