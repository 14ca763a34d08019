/** Orders in which to try emptying hypervisors, derived from the relaxed program over all cuts. */
import { boundTogether } from '../bound.ts';
import type { Model } from '../model.ts';
import { addCut, type Cut } from '../solver/cuts.ts';
import { Entries, ProgramDraft, type Solve } from '../solver/program.ts';

/** How far below the bound to aim, as shares of it: real servers do not fill every gap. */
const AIMS = [0, 0.005, 0.01, 0.02, 0.04];

/**
 * One order of the candidates per aim. The relaxed program minimizes the moves to empty that many hypervisors under all
 * cuts; its reduced costs rate each hypervisor by its servers and its capacity.
 */
export function* relaxedOrders(model: Model, cuts: readonly Cut[], solve: Solve): Generator<number[]> {
  const candidates = [...model.isCandidate.keys()].filter((h) => model.isCandidate[h] === 1);
  const bound = boundTogether(cuts, candidates, solve);
  const aims = new Set(AIMS.map((less) => Math.round(bound * (1 - less))));
  for (const aim of aims) {
    const { status, reducedCost } = solve(fewestMoves(model, { cuts, candidates, aim }), { isRelaxed: true });
    if (status !== 'optimal') continue;
    yield [...candidates.keys()]
      .toSorted((a, b) => reducedCost[a]! - reducedCost[b]! || a - b)
      .map((i) => candidates[i]!);
  }
}

function fewestMoves(
  { initialServers }: Model,
  {
    cuts,
    candidates,
    aim,
  }: { readonly cuts: readonly Cut[]; readonly candidates: readonly number[]; readonly aim: number },
) {
  const draft = new ProgramDraft();
  const all = new Entries();
  for (const [i, h] of candidates.entries()) {
    draft.column(initialServers.start[h + 1]! - initialServers.start[h]!, 1);
    all.add(i, 1);
  }
  draft.row(aim, Infinity, all);
  for (const cut of cuts) addCut(draft, cut, candidates);
  return draft.done();
}
