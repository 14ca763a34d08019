/**
 * Reduces a plan to what can be carried out move by move: hypervisors that block it or exceed the budget stay in
 * use.
 */
import { joinClauses } from '../../../common/text/sentence.ts';
import type { ConcurrencyLimits } from '../move-order.ts';
import type { CandidatePlan } from './candidate-plan.ts';
import { keepInUse, returnHome } from './improve.ts';
import { type Sequence, sequence } from './ordering/sequence.ts';

export interface FeasibleSequence {
  readonly sequence: Sequence;
  /** Hypervisors that are not emptied after all, and why. */
  readonly keptInUse: ReadonlyMap<number, string>;
}

/** Changes the draft into what the sequence leads to. Terminates because each round empties fewer hypervisors. */
export function makeFeasible(
  draft: CandidatePlan,
  limits: ConcurrencyLimits & { readonly maxMoves: number },
): FeasibleSequence {
  const { model, placement } = draft;
  const keptInUse = new Map<number, string>();
  for (;;) {
    const found = sequence(model, model.home, placement.at, limits);
    const moves = movesOf(found);
    if (found.dropped.length === 0 && moves <= limits.maxMoves) return { sequence: found, keptInUse };
    const stuck = new Map(
      found.dropped.map(({ server, why }) => [
        model.home[server]!,
        joinClauses(
          `no valid order of migrations was found to empty it, because ${model.fleet.servers[server]!.id} cannot move`,
          why,
        ),
      ]),
    );
    if (stuck.size === 0)
      for (const h of dearest(draft, moves - limits.maxMoves))
        stuck.set(
          h,
          `emptying it needs temporary migrations, which would exceed the limit of ${limits.maxMoves} migrations`,
        );
    if (!keepAllInUse(draft, stuck, keptInUse)) return { sequence: empty(draft, keptInUse), keptInUse };
  }
}

export function movesOf({ waves }: Pick<Sequence, 'waves'>): number {
  return waves.reduce((sum, wave) => sum + wave.length, 0);
}

/** Returns false if none of them was to be emptied: then servers that only make room are the obstacle. */
function keepAllInUse(
  draft: CandidatePlan,
  stuck: ReadonlyMap<number, string>,
  keptInUse: Map<number, string>,
): boolean {
  const before = draft.emptied;
  for (const [h, why] of stuck) {
    if (draft.model.isCandidate[h] === 0 || draft.placement.count[h] !== 0) continue;
    keepInUse(draft, h);
    keptInUse.set(h, why);
  }
  returnHome(draft);
  return draft.emptied < before;
}

/** The emptied hypervisors with the most servers, enough of them to save the excess moves. */
function dearest({ model, placement }: CandidatePlan, excess: number): number[] {
  const servers = (h: number) => model.initialServers.start[h + 1]! - model.initialServers.start[h]!;
  const emptied = [...model.isCandidate.keys()]
    .filter((h) => model.isCandidate[h] === 1 && placement.count[h] === 0)
    .toSorted((a, b) => servers(b) - servers(a) || a - b);
  let left = excess;
  return emptied.filter((h) => {
    const isNeeded = left > 0;
    left -= servers(h);
    return isNeeded;
  });
}

/** Last resort: a plan without moves. */
function empty(draft: CandidatePlan, keptInUse: Map<number, string>): Sequence {
  const { model, placement } = draft;
  for (const [h, is] of model.isCandidate.entries())
    if (is === 1 && placement.count[h] === 0) {
      keepInUse(draft, h);
      keptInUse.set(h, 'no valid order of migrations was found to empty it');
    }
  for (const [s, home] of model.home.entries())
    if (placement.at[s] !== home) draft.move(s, home, model.cellsAtHome[s]);
  return { waves: [], detours: 0, dropped: [] };
}
