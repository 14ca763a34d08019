/** Load balancing never raises the peak, and keeps a plan's gain, move count and cost. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { balanceLoad, loadOf } from '../../../../src/modules/defragment/planner/balance-load.ts';
import { bestDraft } from '../../../../src/modules/defragment/planner/best-draft.ts';
import { modelOf } from '../../../../src/modules/defragment/planner/model.ts';
import type { FleetFile } from '../../../../src/modules/openstack/fleet/fleet-file.ts';
import { upTo } from '../../../support/property-runs.ts';
import { fleetOf, hypervisor, server, smallFleets } from './support/small-fleets.ts';

const LIMITS = { maxMoves: Infinity, most: Infinity, seed: 1, iterations: 20, isOver: () => false };
const drafted = (fleet: FleetFile) =>
  bestDraft(modelOf(fleet, { coolDownHours: 0, maxGibPerHypervisor: Infinity }), LIMITS).draft;

/** Loads of the hypervisors in use, the highest first. */
const loadsOf = (draft: ReturnType<typeof drafted>) =>
  [...draft.placement.count.keys()]
    .filter((h) => draft.placement.count[h]! > 0)
    .map((h) => loadOf(draft, h))
    .toSorted((a, b) => b - a);

describe('balanceLoad', () => {
  it('sends a server that has to move anyway to the least loaded hypervisor', () => {
    const draft = drafted(
      fleetOf(
        [hypervisor('hv0'), hypervisor('hv1'), hypervisor('hv2')],
        [server('a', 'hv0', 2), server('b', 'hv1', 6), server('c', 'hv2', 3)],
      ),
    );
    draft.move(0, 1);
    balanceLoad(draft, () => false);

    expect(draft.placement.at[0]).toBe(2);
    expect(loadsOf(draft)).toEqual([6 / 8, 5 / 8]);
  });

  it('load balancing does not move servers that the plan leaves in place', () => {
    const draft = drafted(
      fleetOf([hypervisor('hv0'), hypervisor('hv1')], [server('a', 'hv0', 6), server('b', 'hv1', 3)]),
    );
    balanceLoad(draft, () => false);

    expect([...draft.placement.at]).toEqual([0, 1]);
  });

  it('load balancing never raises the peak load, and does not change the number of empty hypervisors or the number or cost of migrations', async () => {
    const fleets = smallFleets({ hypervisors: [3, 8], servers: [3, 20] });
    await fc.assert(
      fc.property(fleets, (fleet) => {
        const draft = drafted(fleet);
        const { emptied, moves, cost } = draft;
        const before = loadsOf(draft);
        balanceLoad(draft, () => false);

        expect({ emptied: draft.emptied, moves: draft.moves, cost: draft.cost }).toEqual({
          emptied,
          moves,
          cost,
        });
        const changed = loadsOf(draft).map((load, i) => load - before[i]!);
        expect(changed.find((by) => Math.abs(by) > 1e-9) ?? 0).toBeLessThanOrEqual(0);
      }),
      { numRuns: upTo(150) },
    );
  });
});
