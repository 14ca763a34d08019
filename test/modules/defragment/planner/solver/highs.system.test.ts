/** The HiGHS solver finds the same optimum as brute force, and stops cleanly at a limit or on request. */
import { describe, expect, it } from 'vitest';
import { randomFrom } from '../../../../../src/common/random.ts';
import { loadSolver } from '../../../../../src/modules/defragment/planner/solver/highs.ts';
import {
  Entries,
  type LinearProgram,
  ProgramDraft,
  restrictedTo,
} from '../../../../../src/modules/defragment/planner/solver/program.ts';

const solve = await loadSolver();

/** A knapsack problem: value and weight of items. */
function bag(things: readonly (readonly [worth: number, weight: number])[], room: number): LinearProgram {
  const draft = new ProgramDraft();
  const weights = new Entries();
  for (const [worth, weight] of things) weights.add(draft.column(-worth, 1), weight);
  draft.row(-Infinity, room, weights);
  return draft.done();
}

/** All subsets of the items. */
function bestBag(things: readonly (readonly [number, number])[], room: number): number {
  let best = 0;
  for (let chosen = 0; chosen < 1 << things.length; chosen++) {
    const inside = things.filter((_, i) => (chosen >>> i) & 1);
    if (inside.reduce((sum, [, weight]) => sum + weight, 0) > room) continue;
    best = Math.max(
      best,
      inside.reduce((sum, [worth]) => sum + worth, 0),
    );
  }
  return best;
}

/** Splits several sums in half at once: easy to approximate, hard to prove optimal. */
function hard(): LinearProgram {
  const random = randomFrom(3);
  const draft = new ProgramDraft();
  const columns = Array.from({ length: 40 }, () => draft.column(0, 1));
  for (let row = 0; row < 4; row++) {
    const entries = new Entries();
    let sum = 0;
    for (const column of columns) {
      const factor = Math.floor(random() * 1000);
      sum += factor;
      entries.add(column, factor);
    }
    entries.add(draft.column(1, 1e5), 1);
    entries.add(draft.column(1, 1e5), -1);
    draft.row(Math.floor(sum / 2), Math.floor(sum / 2), entries);
  }
  return draft.done();
}

describe('the solver', () => {
  it('the solver finds the same integer optimum as a brute-force search', () => {
    const random = randomFrom(7);
    for (let round = 0; round < 20; round++) {
      const things = Array.from(
        { length: 10 },
        () => [1 + Math.floor(random() * 40), 1 + Math.floor(random() * 30)] as const,
      );
      const { status, objective, x } = solve(bag(things, 60), {});
      expect(status).toBe('optimal');
      expect(-objective).toBe(bestBag(things, 60));
      expect([...x].filter((value) => value !== 0 && value !== 1)).toEqual([]);
    }
  });

  it('the solver returns a bound and reduced costs for a linear relaxation', () => {
    const { objective, bound, x, reducedCost } = solve(
      bag(
        [
          [60, 10],
          [100, 20],
          [120, 30],
        ],
        50,
      ),
      { isRelaxed: true },
    );
    expect(objective).toBeCloseTo(-240);
    expect(bound).toBeCloseTo(-240);
    expect(x[2]).toBeCloseTo(2 / 3);
    expect(reducedCost[0]).toBeCloseTo(-20);
  });

  it.each([
    { rows: 'are satisfied by zero', lower: -1, status: 'optimal' },
    { rows: 'require a positive value', lower: 1, status: 'infeasible' },
  ])(
    'the solver reports a linear program without variables as $status if its constraints $rows',
    ({ lower, status }) => {
      const draft = new ProgramDraft();
      draft.row(lower, 5, new Entries());
      expect(solve(draft.done(), {}).status).toBe(status);
    },
  );

  it('the solver reports a linear program that has no solution as infeasible', () => {
    const draft = new ProgramDraft();
    const both = new Entries();
    both.add(draft.column(1, 1), 2);
    both.add(draft.column(1, 1), 2);
    draft.row(3, 3, both);
    expect(solve(draft.done(), {}).status).toBe('infeasible');
  });

  it('the solver returns the best known solution when it reaches the node limit, and returns the same solution every time', () => {
    const first = solve(hard(), { nodes: 30, seed: 5 });
    expect(first.status).toBe('feasible');
    expect(first.bound).toBeLessThan(first.objective);
    const start = first.x;
    expect(solve(hard(), { nodes: 30, seed: 5 })).toEqual(first);
    expect(solve(hard(), { nodes: 1, start }).objective).toBeLessThanOrEqual(first.objective);
  });

  it('the solver stops on request, and returns its initial solution', () => {
    const start = solve(hard(), { nodes: 1 }).x;
    let asked = 0;
    const { status, objective } = solve(hard(), {
      start,
      isOver: () => {
        asked++;
        return true;
      },
    });
    expect(asked).toBeGreaterThan(0);
    expect(status).toBe('feasible');
    expect(objective).toBeLessThan(Infinity);
  });

  it('solves a linear program that is reduced to some of its variables, and drops constraints that become empty', () => {
    const draft = new ProgramDraft();
    const [a, b] = [draft.column(-1, 5), draft.column(-1, 5)];
    const onlyA = new Entries();
    onlyA.add(a, 1);
    draft.row(-Infinity, 2, onlyA);
    const onlyB = new Entries();
    onlyB.add(b, 1);
    draft.row(-Infinity, 3, onlyB);
    const rest = restrictedTo(draft.done(), Int32Array.of(b));
    expect(rest.rowUpper).toEqual(Float64Array.of(3));
    expect(solve(rest, {}).objective).toBe(-3);
  });
});
