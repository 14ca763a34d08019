/** The planner's placement state: where servers fit, the choice of NUMA cells, and exact undo. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { modelOf } from '../../../../src/modules/defragment/planner/model.ts';
import { Placement } from '../../../../src/modules/defragment/planner/placement.ts';
import type { FleetFile } from '../../../../src/modules/openstack/fleet/fleet-file.ts';
import { fleetOf, type Given, hypervisor, server, smallFleets } from './support/small-fleets.ts';

const GIB = 1024;
const POLICY = { coolDownHours: 0, maxGibPerHypervisor: Infinity };
const placed = (fleet: FleetFile) => new Placement(modelOf(fleet, POLICY));
const halves = [0, 1].map(() => ({ vcpus: 4, ramMb: 16 * GIB }));

/** Whether `a` of hv0 fits on hv1, where `b` is. */
function fits(
  a: Given,
  to: Given = {},
  { b = {}, from = {}, groups = [] as Given[], more = {} } = {},
): boolean {
  const fleet = fleetOf(
    [hypervisor('hv0', from), hypervisor('hv1', to)],
    [server('a', 'hv0', 4, a), server('b', 'hv1', 4, b)],
    groups,
  );
  return placed({ ...fleet, ...more }).fits(0, 1);
}

describe('Placement', () => {
  it.each<[string, boolean]>([
    ['that needs exactly the free capacity', fits({})],
    ['that fits because of the allocation ratio', fits({ vcpus: 12 }, { cpuRatio: 2 })],
    ['on the only free NUMA cell', fits({ numa: 1 }, { numa: halves }, { b: { numa: 1, cells: [0] } })],
    [
      'in an isolated aggregate to which it is assigned',
      fits({ aggregate: 'gpu' }, { aggregates: ['gpu'] }, { more: { isolatedAggregates: ['gpu'] } }),
    ],
    ['on a CPU with additional features', fits({}, { cpu: ['X', 'Y'] }, { from: { cpu: ['X'] } })],
    [
      'next to a member of its anti-affinity group if the group allows two per host',
      fits({}, {}, { groups: [{ id: 'g', policy: 'anti-affinity', maxPerHost: 2, members: ['a', 'b'] }] }),
    ],
    [
      'next to a member of its soft anti-affinity group',
      fits({}, {}, { groups: [{ id: 'g', policy: 'soft-anti-affinity', members: ['a', 'b'] }] }),
    ],
  ])('the planner allows placing a server %s', (_, does) => expect(does).toBe(true));

  it.each<[string, boolean]>([
    ['that needs one vCPU more than is free', fits({ vcpus: 5 })],
    ['that needs one GiB more than is free', fits({ ramMb: 17 * GIB })],
    ['if the capacity that it needs is reserved', fits({}, { reservedRamMb: 1 * GIB })],
    ['if a fraction of a unit is missing', fits({}, { vcpus: 7, cpuRatio: 1.1 })],
    [
      'that needs two NUMA cells if only one is free',
      fits({ numa: 2 }, { numa: halves }, { b: { numa: 1, cells: [0] } }),
    ],
    ['that needs a NUMA cell on a hypervisor without NUMA cells', fits({ numa: 1 })],
    [
      'that needs a NUMA cell next to a server whose NUMA placement is unknown',
      fits({ numa: 1 }, { numa: halves }, { b: { numa: 1, vcpus: 1 } }),
    ],
    [
      'in an isolated aggregate',
      fits({}, { aggregates: ['gpu'] }, { more: { isolatedAggregates: ['gpu'] } }),
    ],
    ['outside its aggregate', fits({ aggregate: 'gpu' })],
    ['on a hypervisor that lacks a required trait', fits({ requiredTraits: ['X'] })],
    ['outside its zone', fits({ az: 'az1' }, { az: 'az2' })],
    ['in another Nova cell', fits({}, { cell: 'c2' })],
    ['on a CPU that lacks a feature', fits({}, { cpu: ['Y'] }, { from: { cpu: ['X', 'Y'] } })],
    ['on a disabled hypervisor', fits({}, { enabled: false })],
    ['on a hypervisor that is down', fits({}, { up: false })],
    [
      'next to a member of its anti-affinity group',
      fits({}, {}, { groups: [{ id: 'g', policy: 'anti-affinity', members: ['a', 'b'] }] }),
    ],
  ])('the planner refuses to place a server %s', (_, does) => expect(does).toBe(false));

  it('takes additional resource classes into account when placing a server', () => {
    const fleet = {
      ...fleetOf([hypervisor('hv0'), hypervisor('hv1')], [server('a', 'hv0', 1), server('b', 'hv0', 1)]),
      extraResources: ['PGPU'],
    };
    const [hv0, hv1] = fleet.hypervisors;
    const [a, b] = fleet.servers;
    const placement = placed({
      ...fleet,
      hypervisors: [
        { ...hv0!, extra: [4] },
        { ...hv1!, extra: [1] },
      ],
      servers: [
        { ...a!, extra: [1] },
        { ...b!, extra: [2] },
      ],
    });

    expect([placement.fits(0, 1), placement.fits(1, 1)]).toEqual([true, false]);
  });

  it('chooses the NUMA cells with the fewest free vCPUs, and breaks ties by the lowest index', () => {
    const fleet = fleetOf(
      [hypervisor('hv0', { vcpus: 12, numa: [4, 3, 2, 3].map((vcpus) => ({ vcpus, ramMb: 16 * GIB })) })],
      [server('a', 'hv0', 3, { numa: 1, cells: [0] }), server('b', 'hv0', 4, { numa: 2, cells: [1, 3] })],
    );
    const placement = placed(fleet);
    placement.take(0);
    placement.take(1);

    expect(placement.cellsFor(placement.model.kindOf[0]!, 0)).toBe(0b0010);
    expect(placement.cellsFor(placement.model.kindOf[1]!, 0)).toBe(0b0110);
  });

  it('a placement of servers returns to its original state when any sequence of changes is undone', async () => {
    await fc.assert(
      fc.property(
        smallFleets({ hypervisors: [3, 5], servers: [5, 9] }),
        fc.array(fc.tuple(fc.nat(8), fc.nat(4)), { maxLength: 12 }),
        (fleet, moves) => {
          const placement = placed(fleet);
          const { model } = placement;
          const figures = () => [
            placement.free,
            placement.cellFreeVcpus,
            placement.cellFreeRamMb,
            placement.count,
            placement.at,
          ];
          const before = structuredClone(figures());
          for (const [s, h] of moves) {
            if (s >= model.serverCount || h >= model.hypervisorCount || !placement.fits(s, h)) continue;
            placement.take(s);
            placement.put(s, h);
          }
          expect(new Set(placement.copy().on(0))).toEqual(new Set(placement.on(0)));
          for (const s of model.home.keys()) placement.take(s);
          for (const [s, h] of model.home.entries()) placement.put(s, h, model.cellsAtHome[s]);
          expect(figures()).toEqual(before);
        },
      ),
    );
  });
});
