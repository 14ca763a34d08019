/** The cheapest hypervisors are emptied first, within the limits on their number and cost. */
import { describe, expect, it } from 'vitest';
import { planDefragmentation } from '../../../../src/modules/defragment/defragment.ts';
import { emptyCheapest, emptyFirst } from '../../../../src/modules/defragment/planner/cheap-wins.ts';
import { modelOf } from '../../../../src/modules/defragment/planner/model.ts';
import { loadSolver } from '../../../../src/modules/defragment/planner/solver/highs.ts';
import { POLICY } from './support/policy.ts';
import { fleetOf, hypervisor, server } from './support/small-fleets.ts';

const GIB = 1024;
const LIMITS = { ...POLICY, most: Infinity };
const solve = await loadSolver();

/** Only hv0 can be emptied, by moving its one server of 3 vCPUs. All hypervisors have 8 vCPUs. */
function tight(...taken: readonly number[]) {
  const others = ['hv1', 'hv2', 'hv3', 'hv4', 'hv5'];
  return fleetOf(
    [hypervisor('hv0', { vcpus: 4, ramMb: 16 * GIB }), ...others.map((name) => hypervisor(name))],
    [
      server('a', 'hv0', 3),
      ...others.flatMap((name) => taken.map((vcpus, i) => server(`${name}-${i}`, name, vcpus))),
    ],
  );
}

const ONE_MAKES_WAY = tight(5, 1);
const TWO_MAKE_WAY = tight(5, 1, 1);

describe('emptyCheapest', () => {
  it.each([
    { fleet: ONE_MAKES_WAY, others: 1, makeWay: 0, emptied: 0 },
    { fleet: ONE_MAKES_WAY, others: 1, makeWay: 1, emptied: 1 },
    { fleet: TWO_MAKE_WAY, others: 2, makeWay: 1, emptied: 0 },
    { fleet: TWO_MAKE_WAY, others: 2, makeWay: 2, emptied: 1 },
  ])(
    'empties $emptied hypervisor(s) if $others other server(s) must first move to make room (option makeWay: $makeWay)',
    ({ fleet, others, makeWay, emptied }) => {
      const model = modelOf(fleet, POLICY);
      const done = emptyCheapest(model, { ...LIMITS, makeWay }, { solve });

      expect({ emptied: done.draft.emptied, moves: done.draft.moves }).toEqual(
        emptied === 0 ? { emptied: 0, moves: 0 } : { emptied: 1, moves: 1 + others },
      );
      expect(emptyFirst(model, { ...LIMITS, makeWay }, { solve }).draft.emptied).toBe(emptied);
    },
  );

  it('empties no more hypervisors than requested', () => {
    const model = modelOf(ONE_MAKES_WAY, POLICY);

    expect(emptyCheapest(model, { ...LIMITS, most: 0 }, { solve }).draft.moves).toBe(0);
  });
});

describe('planDefragmentation', () => {
  it('moves no servers if emptying any hypervisor would exceed the migration cost limit, but moves servers if there is no limit', () => {
    const plan = (makeWay: number) =>
      planDefragmentation(TWO_MAKE_WAY, { ...POLICY, makeWay }, { solve, isOver: () => false });

    expect(plan(1)).toMatchObject({ moves: 0, emptied: [], waves: [] });
    expect(plan(Infinity)).toMatchObject({ moves: 3, emptied: ['hv0'] });
  });
});
