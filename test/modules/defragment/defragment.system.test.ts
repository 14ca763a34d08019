/** The defragmentation planner empties the cheapest hypervisors and keeps the rules, on any fleet. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { pickIndex, randomFrom } from '../../../src/common/random.ts';
import { planDefragmentation } from '../../../src/modules/defragment/defragment.ts';
import type { DefragmentPlan, DefragmentPolicy } from '../../../src/modules/defragment/defragment-plan.ts';
import { withoutRoomOn, withSoftGroupsApart } from '../../../src/modules/defragment/fleet-snapshot.ts';
import { checkPlan } from '../../../src/modules/defragment/plan-check.ts';
import { loadSolver } from '../../../src/modules/defragment/planner/solver/highs.ts';
import type { FleetFile } from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { generateFleet } from '../../suites/bench/fleet-generator.ts';
import { bestOf, serversWithTarget } from './planner/support/all-states.ts';
import { emptiedByGreedy } from './planner/support/greedy.ts';
import { POLICY } from './planner/support/policy.ts';
import { fleetOf, type Given, hypervisor, server, smallFleets } from './planner/support/small-fleets.ts';

const GIB = 1024;
const solve = await loadSolver();

function planOf(fleet: FleetFile, policy: Partial<DefragmentPolicy> = {}): DefragmentPlan {
  return planDefragmentation(fleet, { ...POLICY, ...policy }, { solve, isOver: () => false });
}

/** The fleet after the plan. */
function after(fleet: FleetFile, plan: DefragmentPlan): FleetFile {
  const moved = new Map(plan.waves.flat().map((move) => [move.server, move]));
  return {
    ...fleet,
    servers: fleet.servers.map((one) => {
      const move = moved.get(one.id);
      return move === undefined
        ? one
        : { ...one, hypervisor: move.to, ...(move.toCells === undefined ? {} : { cells: move.toCells }) };
    }),
  };
}

const whyOf = ({ held }: DefragmentPlan, name: string) =>
  held.find((one) => ('hypervisor' in one ? one.hypervisor : one.server) === name)?.why;

/** hv0 with one small server, hv1 and hv2 with two each; hv0 or more can be emptied. */
const THREE = fleetOf(
  [hypervisor('hv0'), hypervisor('hv1'), hypervisor('hv2')],
  [
    server('a', 'hv0', 1),
    server('b', 'hv1', 2),
    server('c', 'hv1', 2),
    server('d', 'hv2', 3),
    server('e', 'hv2', 2),
  ],
);

describe('planDefragmentation', () => {
  it('empties the hypervisor that needs the fewest migrations', () => {
    const plan = planOf(THREE);

    expect(plan).toMatchObject({ emptied: ['hv0'], emptyBefore: 0, emptyAfter: 1, bound: 1, moves: 1 });
    expect(plan.waves).toEqual([[expect.objectContaining({ server: 'a', from: 'hv0' })]]);
    expect(plan.held).toEqual([
      {
        hypervisor: 'hv1',
        code: 'no-room',
        why: 'the other hypervisors in use have no room for its 3 servers (1 moved there by this plan): they are short of 2 vCPUs and 8 GiB',
      },
      {
        hypervisor: 'hv2',
        code: 'no-room',
        why: 'the other hypervisors in use have no room for its 2 servers: they are short of 2 vCPUs and 8 GiB',
      },
    ]);
  });

  it.each<[string, Partial<DefragmentPolicy>, Partial<DefragmentPlan>, string]>([
    [
      'no migrations are allowed',
      { maxMoves: 0 },
      { emptyAfter: 0, moves: 0, bound: 0 },
      'the migration limit (0) has been reached',
    ],
    [
      'enough hypervisors are already empty',
      { wanted: 0 },
      { emptyAfter: 0, moves: 0, bound: 0 },
      'the target number of empty hypervisors (0) is reached without it',
    ],
    [
      'hv0 is not a candidate',
      { worth: ['hv1'] },
      { emptied: ['hv1'], moves: 2 },
      'it is not a candidate for emptying in this run',
    ],
    [
      'too much memory would have to move',
      { maxGibPerHypervisor: 3 },
      { emptyAfter: 0, moves: 0 },
      'emptying it would move 4 GiB, which is more than maxGibPerHypervisor=3 allows',
    ],
  ])(
    'the defragmentation planner does not empty the hypervisor hv0 when %s, and says why',
    (_, policy, expected, why) => {
      const plan = planOf(THREE, policy);

      expect(plan).toMatchObject(expected);
      expect(whyOf(plan, 'hv0')).toBe(why);
    },
  );

  it.each<[string, Given, Given, string, string | undefined]>([
    [
      'is disabled',
      { enabled: false, disabledReason: 'disk swap, ask Kim' },
      {},
      'disabled: "disk swap, ask Kim"',
      undefined,
    ],
    ['is down', { up: false }, {}, 'down', undefined],
    [
      'has a server with a device',
      {},
      { pinned: 'pci-passthrough' },
      '1 of its servers cannot move (pci-passthrough)',
      'cannot move (pci-passthrough)',
    ],
    [
      'has a server that is locked',
      {},
      { locked: true },
      '1 of its servers cannot move (locked)',
      'cannot move (locked)',
    ],
    [
      'has a server that cannot be moved',
      {},
      { movable: false },
      '1 of its servers cannot move (not movable)',
      'cannot move (not movable)',
    ],
    [
      'has a server that needs a trait which no other hypervisor has',
      { traits: ['X'] },
      { requiredTraits: ['X'] },
      'no other hypervisor in use can take its server',
      'the server is not allowed on any other hypervisor',
    ],
    [
      'has a server bound to its zone',
      { az: 'az1' },
      { az: 'az1' },
      'no other hypervisor in use can take its server',
      'the server is not allowed on any other hypervisor',
    ],
    [
      'is alone in its Nova cell',
      { cell: 'c2' },
      {},
      'no other hypervisor in use can take its server',
      'the server is not allowed on any other hypervisor',
    ],
    [
      'has a newer CPU',
      { cpu: ['HW_CPU_X86_AVX512F'] },
      {},
      'no other hypervisor in use can take its server',
      'the server is not allowed on any other hypervisor',
    ],
  ])('does not empty a hypervisor that %s', (_, hypervisorMore, serverMore, why, serverWhy) => {
    const fleet = fleetOf(
      [hypervisor('hv0', hypervisorMore), hypervisor('hv1')],
      [
        server('a', 'hv0', 1, serverMore),
        ...['b', 'c', 'd'].map((id) => server(id, 'hv1', 2, { pinned: 'gpu' })),
      ],
    );
    const plan = planOf(fleet);

    expect(plan).toMatchObject({ emptyAfter: 0, moves: 0, emptied: [], bound: 0 });
    expect(whyOf(plan, 'hv0')).toBe(why);
    expect(whyOf(plan, 'a')).toBe(serverWhy);
    expect(whyOf(plan, 'hv1')).toBe('3 of its servers cannot move (gpu)');
  });

  it('does not migrate a recently moved server again during its cool-down period', () => {
    const moved = { lastMovedAt: '2026-11-21T00:30:00Z' };
    const fleet = {
      ...fleetOf(
        [hypervisor('hv0'), hypervisor('hv1')],
        [server('a', 'hv0', 1, moved), server('b', 'hv1', 4, { pinned: 'gpu' })],
      ),
      takenAt: '2026-11-21T03:45:00Z',
    };

    expect(whyOf(planOf(fleet, { coolDownHours: 24 }), 'hv0')).toBe(
      '1 of its servers cannot move (last moved 3 h ago, within the cool-down of 24 h)',
    );
    expect(planOf(fleet, { coolDownHours: 3 }).emptied).toEqual(['hv0']);
  });

  it('stops at the target number of empty hypervisors, including hypervisors that were already empty', () => {
    const fleet = fleetOf(
      [...Array(6).keys()].map((h) => hypervisor(`hv${h}`)),
      [0, 1, 2, 3, 4].map((h) => server(`s${h}`, `hv${h}`, 1)),
    );

    expect(planOf(fleet, { wanted: 3 })).toMatchObject({ emptyBefore: 1, emptyAfter: 3, moves: 2, bound: 3 });
    expect(planOf(fleet)).toMatchObject({ emptyAfter: 5, moves: 4, bound: 5 });
    expect(planOf(fleet, { wanted: 1 }).moves).toBe(0);
  });

  describe('with a large empty hypervisor', () => {
    const withLarge = (vcpus: number) =>
      fleetOf(
        [hypervisor('hv0', { vcpus, ramMb: 256 * GIB }), hypervisor('hv1'), hypervisor('hv2')],
        [server('a', 'hv1', 5), server('b', 'hv2', 5)],
      );

    it('fills a large empty hypervisor if that empties two other hypervisors', () => {
      const fleet = withLarge(10);
      const plan = planOf(fleet);

      expect(plan).toMatchObject({
        emptied: ['hv1', 'hv2'],
        emptyBefore: 1,
        emptyAfter: 2,
        bound: 2,
        moves: 2,
      });
      expect(whyOf(plan, 'hv0')).toBe(
        'it is empty now, but filling it allows at least two other hypervisors to be emptied',
      );
      expect(checkPlan(fleet, plan).violations).toEqual([]);
      expect(planOf(after(fleet, plan)).moves).toBe(0);
    });

    it.each<[string, number, Partial<DefragmentPolicy>]>([
      ['it has room for the servers of only one other hypervisor', 9, {}],
      ['only one migration is allowed', 10, { maxMoves: 1 }],
      ['only one other hypervisor is a candidate', 10, { worth: ['hv1'] }],
      ['enough hypervisors are already empty', 10, { wanted: 1 }],
      ['too much memory would move for one additional empty hypervisor', 10, { maxGibPerHypervisor: 30 }],
    ])('does not fill a large empty hypervisor if %s', (_, vcpus, policy) => {
      expect(planOf(withLarge(vcpus), policy)).toMatchObject({ emptyAfter: 1, moves: 0 });
    });
  });

  it('says why an empty hypervisor is no target', () => {
    const plan = planOf(fleetOf([hypervisor('hv0'), hypervisor('hv1')], [server('a', 'hv0', 1)]));

    expect(whyOf(plan, 'hv0')).toBe(
      'no other hypervisor in use can take its server, and filling an empty one instead would gain nothing',
    );
  });

  it('gives anti-affinity as the reason, not lack of room, when anti-affinity keeps a server from moving', () => {
    const group = { id: 'g', policy: 'anti-affinity', members: ['a', 'b'] };
    const plan = planOf(
      fleetOf(
        [hypervisor('hv0'), hypervisor('hv1')],
        [server('a', 'hv0', 1), server('b', 'hv1', 1)],
        [group],
      ),
    );

    expect(whyOf(plan, 'a')).toBe(
      'the server is allowed on 1 other hypervisor in use, but anti-affinity prevents a move there',
    );
  });

  it('moves an affinity group together, but does not move a group that is already split', () => {
    const hypervisors = [hypervisor('hv0'), hypervisor('hv1')];
    const servers = [
      server('a', 'hv0', 1),
      server('b', 'hv0', 1),
      server('c', 'hv1', 3),
      server('d', 'hv1', 3),
    ];
    const together = (members: string[]) => [{ id: 'g', policy: 'affinity', members }];

    const whole = planOf(fleetOf(hypervisors, servers, together(['a', 'b'])));
    expect(whole).toMatchObject({ emptied: ['hv0'], moves: 2 });
    const broken = planOf(fleetOf(hypervisors, servers, together(['a', 'c'])));
    expect(broken.moves).toBe(0);
    expect(broken.warnings).toEqual([
      'an affinity group is already split across several hypervisors, so its members are not moved: a, c',
    ]);
  });

  it.each([
    { policy: 'soft-anti-affinity', to: 'hv2' },
    { policy: 'soft-affinity', to: 'hv1' },
  ])('respects a $policy group if that needs no extra migrations', ({ policy, to }) => {
    const crowd = [...Array(6).keys()].map((i) => server(`p${i}`, `hv${i + 3}`, 8, { pinned: 'gpu' }));
    const plan = planOf(
      fleetOf(
        [...Array(9).keys()].map((h) => hypervisor(`hv${h}`)),
        [
          server('a', 'hv0', 2),
          server('b', 'hv1', 4, { pinned: 'gpu' }),
          server('c', 'hv2', 4, { pinned: 'gpu' }),
          ...crowd,
        ],
        [{ id: 'g', policy, members: ['a', 'b'] }],
      ),
    );

    expect(plan.waves.flat()).toEqual([expect.objectContaining({ server: 'a', to })]);
  });

  it('plans around existing violations of placement rules, with a warning for each', () => {
    const fleet = fleetOf(
      [
        hypervisor('hv0', { vcpus: 2 }),
        hypervisor('hv1'),
        hypervisor('hv2', { numa: [{ vcpus: 4, ramMb: 16 * GIB }] }),
      ],
      [
        server('a', 'hv0', 2),
        server('b', 'hv0', 2),
        server('c', 'hv1', 1),
        server('d', 'hv2', 2, { numa: 1 }),
      ],
      [{ id: 'g', policy: 'anti-affinity', members: ['a', 'b'] }],
    );
    const plan = planOf(fleet);

    expect(checkPlan(fleet, plan).violations).toEqual([]);
    expect(plan.warnings).toEqual([
      'no servers are moved to 1 overcommitted hypervisor: hv0',
      'the NUMA placement of 1 server is unknown, so their hypervisors receive no servers that need NUMA cells: d',
      'anti-affinity is already violated in 1 server group, and the plan does not make this worse: g',
    ]);
  });

  it('keeps enough spare capacity for a failure of the fullest hypervisor, and counts empty hypervisors as spare capacity', () => {
    const packed = (spare: Given[]) =>
      fleetOf(
        [hypervisor('hv0', { vcpus: 16, ramMb: 64 * GIB }), hypervisor('hv1'), hypervisor('hv2'), ...spare],
        [server('a', 'hv0', 6), server('b', 'hv1', 5), server('c', 'hv2', 5)],
      );

    expect(planOf(packed([]))).toMatchObject({ emptied: ['hv1', 'hv2'] });
    const plan = planOf(packed([]), { keepEmpty: 1 });
    expect(plan).toMatchObject({ emptied: [], moves: 0 });
    expect(whyOf(plan, 'hv1')).toBe(
      'emptying it would leave too little spare capacity to survive the failure of 1 hypervisor (option keepEmpty)',
    );
    expect(planOf(packed([hypervisor('hv3')]), { keepEmpty: 1 })).toMatchObject({ emptyAfter: 3 });
  });

  it("avoids the tightest fit for a server if that would leave a hypervisor's remaining resources unusable", () => {
    const random = randomFrom(1);
    const hypervisors = [...Array(40).keys()].map((h) =>
      hypervisor(`hv${h}`, { vcpus: 400, ramMb: 400, diskGb: 400 }),
    );
    const size = () => 1 + pickIndex(random, 19);
    const servers = [...Array(1100).keys()].map((s) =>
      server(`s${s}`, `hv${s % 40}`, 1, { vcpus: size(), ramMb: size(), diskGb: size() }),
    );
    const plan = planDefragmentation(
      fleetOf(hypervisors, servers),
      { ...POLICY, iterations: 1 },
      { isOver: () => false },
    );

    expect(plan.emptyAfter).toBe(plan.bound);
  });

  it('returns a valid defragmentation plan immediately when the time limit is reached', () => {
    const plan = planDefragmentation(THREE, POLICY, { isOver: () => true });

    expect(checkPlan(THREE, plan).violations).toEqual([]);
    expect(plan.emptyAfter).toBe(1);
  });
});

/** One of them needs a temporary move. */
const TINY = await fc.sample(smallFleets({ hypervisors: [3, 5], servers: [5, 7] }), { seed: 7, numRuns: 60 });

describe('planDefragmentation on small pools', () => {
  it.each(TINY.map((fleet, i) => ({ pool: i + 1, fleet })))(
    'empties as many hypervisors with as few migrations as an exhaustive search does (pool $pool)',
    ({ fleet }) => {
      const best = bestOf(fleet).at(-1)!;
      const plan = planOf(fleet);

      expect({ emptied: plan.emptyAfter - plan.emptyBefore, moves: plan.moves }).toEqual({
        emptied: best.emptied,
        moves: best.moves,
      });
      expect(checkPlan(fleet, plan).violations).toEqual([]);
    },
  );
});

describe('planDefragmentation on any fleet', () => {
  const fleets = smallFleets({ hypervisors: [6, 10], servers: [14, 30] });
  const budgets = fc.constantFrom(3, 8, Infinity);
  const runs = { numRuns: 60 };

  it('every defragmentation plan is valid, has correct totals, and stays within the migration limit and the upper bound on empty hypervisors', async () => {
    await fc.assert(
      fc.property(fleets, budgets, (fleet, maxMoves) => {
        const plan = planOf(fleet, { maxMoves });
        expect(checkPlan(fleet, plan, { ...POLICY, maxMoves }).violations).toEqual([]);
        expect(plan.emptyAfter).toBeLessThanOrEqual(plan.bound);
        const held = plan.held.flatMap((one) => ('hypervisor' in one ? [one.hypervisor] : []));
        expect(new Set(held).size).toBe(held.length);
        expect(plan.emptyAfter + held.length).toBe(fleet.hypervisors.length);
      }),
      runs,
    );
  });

  it('with the preferences of a campaign, moves no server to a closed hypervisor or to a member of its soft group', async () => {
    await fc.assert(
      fc.property(fleets, (fleet) => {
        const members = fleet.servers.filter((_, i) => i % 4 === 0).map(({ id }) => id);
        const group = { id: 'soft', policy: 'soft-anti-affinity', maxPerHost: 1, members } as const;
        const file = withoutRoomOn(withSoftGroupsApart({ ...fleet, groups: [group] }, 1), ['hv0', 'hv1']);

        const plan = planOf(file);

        expect(checkPlan(file, plan).violations).toEqual([]);
        const end = after(fleet, plan).servers.filter(({ id }) => members.includes(id));
        for (const { server, to } of plan.waves.flat()) {
          expect(['hv0', 'hv1']).not.toContain(to);
          const home = end.find(({ id }) => id === server)?.hypervisor;
          expect(end.filter(({ hypervisor }) => hypervisor === home).length).toBeLessThanOrEqual(1);
        }
      }),
      runs,
    );
  });

  it('correctly counts the servers that do not fit on any other hypervisor in use', async () => {
    await fc.assert(
      fc.property(fleets, (fleet) => {
        const plan = planDefragmentation(fleet, POLICY, { isOver: () => false });
        const end = after(fleet, plan);
        const movable = serversWithTarget(end);
        for (const { name } of fleet.hypervisors) {
          const why = whyOf(plan, name) ?? '';
          if (!/in use|there is room/.test(why)) continue;
          const stuck = end.servers.filter((one) => one.hypervisor === name && !movable.has(one.id));
          const counted = why.replace('can take its server', 'can take 1');
          expect(Number(/can take (?:any of its )?(\d+)/.exec(counted)?.[1] ?? 0), why).toBe(stuck.length);
        }
      }),
      { numRuns: 200 },
    );
  });

  it('never moves more memory per emptied hypervisor than maxGibPerHypervisor allows', async () => {
    await fc.assert(
      fc.property(fleets, fc.integer({ min: 1, max: 40 }), (fleet, gib) => {
        const plan = planOf(fleet, { maxGibPerHypervisor: gib });
        const moved = new Set(plan.waves.flat().map(({ server }) => server));
        const cost = fleet.servers.reduce((sum, each) => sum + (moved.has(each.id) ? each.cost : 0), 0);

        expect(cost).toBeLessThanOrEqual(gib * GIB * plan.emptied.length);
        expect(checkPlan(fleet, plan, POLICY).violations).toEqual([]);
      }),
      runs,
    );
  });

  it('the defragmentation planner never empties fewer hypervisors than a greedy algorithm', async () => {
    await fc.assert(
      fc.property(fleets, budgets, (fleet, maxMoves) => {
        const plan = planOf(fleet, { maxMoves });
        expect(plan.emptied.length).toBeGreaterThanOrEqual(emptiedByGreedy(fleet, maxMoves));
      }),
      runs,
    );
  });

  const policies = fc.record({
    keepEmpty: fc.constantFrom(0, 1),
    wanted: fc.constantFrom('max' as const, 3),
    makeWay: fc.constantFrom(0, 3, 10),
  });
  const realistic = fc
    .record({ seed: fc.nat(), hypervisors: fc.integer({ min: 12, max: 50 }) })
    .map(generateFleet);

  it.each([
    { kind: 'small', some: fleets, numRuns: 100 },
    { kind: 'realistic', some: realistic, numRuns: 25 },
  ])(
    'plans no further migrations for a $kind fleet that it has already defragmented, even if the first search was interrupted',
    async ({ some, numRuns }) => {
      const patience = fc.constantFrom(0, 3, 40, Infinity);
      await fc.assert(
        fc.property(some, policies, fc.constantFrom(1, 20), patience, (fleet, policy, iterations, asked) => {
          let asks = 0;
          const first = planDefragmentation(
            fleet,
            { ...POLICY, ...policy, iterations },
            { solve, isOver: () => asks++ >= asked },
          );
          expect(checkPlan(fleet, first, POLICY).violations).toEqual([]);

          const second = planOf(after(fleet, first), { ...policy, seed: 2 });

          expect(second).toMatchObject({ moves: 0, emptied: [], emptyAfter: first.emptyAfter });
        }),
        { numRuns },
      );
    },
  );

  it('returns the same defragmentation plan for the same seed', async () => {
    await fc.assert(
      fc.property(fleets, fc.nat(), (fleet, seed) => {
        expect(planOf(fleet, { seed })).toEqual(planOf(fleet, { seed }));
      }),
      { numRuns: 20 },
    );
  });
});
