/** The upper bound on emptied hypervisors is never below the result of an exhaustive search. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { boundOf, withEmptyAsCandidates } from '../../../../src/modules/defragment/planner/bound.ts';
import { modelOf } from '../../../../src/modules/defragment/planner/model.ts';
import { loadSolver } from '../../../../src/modules/defragment/planner/solver/highs.ts';
import { bestOf } from './support/all-states.ts';
import { fleetOf, type Given, hypervisor, server, smallFleets } from './support/small-fleets.ts';

const GIB = 1024;
const solve = await loadSolver();
const boundFor = (hypervisors: Given[], servers: Given[], maxMoves = Infinity) =>
  boundOf(
    modelOf(fleetOf(hypervisors, servers), { coolDownHours: 0, maxGibPerHypervisor: Infinity }),
    maxMoves,
    solve,
  );
const each = (count: number, of: (i: number) => Given) => [...Array(count).keys()].map(of);

describe('boundOf', () => {
  const four = each(4, (h) => hypervisor(`hv${h}`));

  it.each<[string, number, number]>([
    [
      'by capacity: 12 of 32 vCPUs need two of the four hypervisors',
      boundFor(
        four,
        each(4, (i) => server(`s${i}`, `hv${i}`, 3)),
      ),
      2,
    ],
    [
      'by server size: two servers with 5 vCPUs cannot share a hypervisor with 8',
      boundFor(
        four,
        each(4, (i) => server(`s${i}`, `hv${i}`, 5)),
      ),
      0,
    ],
    [
      'by the migration limit: each hypervisor needs two migrations, and five are allowed',
      boundFor(
        four,
        each(8, (i) => server(`s${i}`, `hv${i % 4}`, 1)),
        5,
      ),
      2,
    ],
    [
      'by NUMA cells: only one server with 3 vCPUs fits into each of two cells',
      boundFor(
        each(4, (h) =>
          hypervisor(`hv${h}`, {
            vcpus: 12,
            ramMb: 48 * GIB,
            numa: [0, 1].map(() => ({ vcpus: 5, ramMb: 20 * GIB })),
          }),
        ),
        each(6, (i) => server(`s${i}`, `hv${i % 4}`, 3, { numa: 1, cells: [i < 4 ? 0 : 1] })),
      ),
      1,
    ],
    [
      'for each zone separately, because zones cannot share capacity',
      boundFor(
        each(4, (h) => hypervisor(`hv${h}`, { az: `az${h % 2}` })),
        each(4, (i) => server(`s${i}`, `hv${i}`, i % 2 === 0 ? 2 : 5, { az: `az${i % 2}` })),
      ),
      1,
    ],
  ])(
    'calculates an upper bound on the number of hypervisors that can be emptied (%s)',
    (_, bound, expected) => expect(bound).toBe(expected),
  );

  it('the upper bound on empty hypervisors is never below the result of an exhaustive search', async () => {
    await fc.assert(
      fc.property(smallFleets({ hypervisors: [2, 4], servers: [3, 6] }), fc.nat(6), (fleet, maxMoves) => {
        const model = modelOf(fleet, { coolDownHours: 0, maxGibPerHypervisor: Infinity });
        const most = Math.max(
          ...bestOf(fleet).map(({ emptied, moves }) => (moves <= maxMoves ? emptied : 0)),
        );

        const empty = model.wasEmpty.filter(Boolean).length;
        expect(boundOf(withEmptyAsCandidates(model), maxMoves, solve)).toBeGreaterThanOrEqual(empty + most);
        expect(boundOf(model, maxMoves)).toBeGreaterThanOrEqual(boundOf(model, maxMoves, solve));
      }),
    );
  });
});
