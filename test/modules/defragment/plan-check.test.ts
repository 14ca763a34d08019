/** The plan checker accepts legal plans with correct totals, and finds each violation that a plan causes. */
import { describe, expect, it } from 'vitest';
import type { DefragmentPlan, PlannedMove } from '../../../src/modules/defragment/defragment-plan.ts';
import { checkPlan, type PlanLimits } from '../../../src/modules/defragment/plan-check.ts';
import { type FleetFile, parseFleet } from '../../../src/modules/openstack/fleet/fleet-file.ts';

type Given = Record<string, unknown>;
interface Small {
  hypervisors: Given[];
  servers: Given[];
  groups: Given[];
  [key: string]: unknown;
}

function hypervisor(name: string, more: Given = {}): Given {
  const cell = { vcpus: 8, ramMb: 32_768 };
  return {
    name,
    vcpus: 16,
    ramMb: 65536,
    diskGb: 500,
    numa: [cell, cell],
    az: 'a',
    cell: 'c1',
    cpu: ['AVX2'],
    traits: ['T'],
    extra: [2],
    ...more,
  };
}

/** 8 GiB of memory and 2 vCPU. */
function server(id: string, hypervisor: string, more: Given = {}): Given {
  return { id, hypervisor, vcpus: 2, ramMb: 8192, diskGb: 10, ...more };
}

/** hv1 has four servers: two in an affinity group, one bound to a NUMA cell, and one with anti-affinity to x2. */
function small(): Small {
  return {
    format: 'fleet/1',
    name: 'small',
    takenAt: '2026-11-24T03:00:00Z',
    extraResources: ['VGPU'],
    isolatedAggregates: ['gpu'],
    hypervisors: [
      ...['hv1', 'hv2', 'hv3', 'hv4'].map((name) => hypervisor(name)),
      hypervisor('hv5', { enabled: false }),
    ],
    servers: [
      server('a1', 'hv1'),
      server('a2', 'hv1'),
      server('n1', 'hv1', {
        vcpus: 4,
        ramMb: 16384,
        numa: 1,
        cells: [0],
      }),
      server('x1', 'hv1'),
      server('b', 'hv2'),
      server('x2', 'hv3'),
    ],
    groups: [
      {
        id: 'pair',
        policy: 'affinity',
        members: ['a1', 'a2'],
      },
      {
        id: 'apart',
        policy: 'anti-affinity',
        members: ['x1', 'x2'],
      },
    ],
  };
}

const toHv2 = (server: string): PlannedMove => ({ server, from: 'hv1', to: 'hv2' });

/** Empties hv1 onto hv2 in two waves. */
const plan: DefragmentPlan = {
  format: 'plan/1',
  fleet: 'small',
  seed: 1,
  waves: [
    [
      toHv2('a1'),
      {
        ...toHv2('n1'),
        toCells: [1],
      },
    ],
    [
      toHv2('a2'),
      {
        ...toHv2('x1'),
        seconds: 14.4,
      },
    ],
  ],
  emptied: ['hv1'],
  emptyBefore: 1,
  emptyAfter: 2,
  bound: 2,
  moves: 4,
  ramMovedMb: 40960,
  makespanSeconds: 35.2,
  makespanBound: 30,
  held: [
    {
      hypervisor: 'hv2',
      why: 'it takes the servers of hv1',
    },
    {
      hypervisor: 'hv3',
      why: 'not worth the moves',
    },
    {
      hypervisor: 'hv5',
      why: 'disabled',
    },
    {
      server: 'x2',
      why: 'stays',
    },
  ],
  warnings: [],
};

const fleet = (data: Small = small()): FleetFile => parseFleet(JSON.stringify(data), 'small.json');

/** The fleet with changes to some of its objects. */
function where(names: string | readonly string[], more: Given, data = small()): Small {
  const change = (row: Given): Given =>
    [names].flat().includes(String(row['name'] ?? row['id'])) ? { ...row, ...more } : row;
  return {
    ...data,
    hypervisors: data.hypervisors.map(change),
    servers: data.servers.map(change),
    groups: data.groups.map(change),
  };
}

function withY2(): Small {
  const data = small();
  return { ...data, servers: [...data.servers, server('y2', 'hv3')] };
}

function whys(data: Small, edited: DefragmentPlan = plan, limits: PlanLimits = {}): string[] {
  return checkPlan(fleet(data), edited, limits).violations.map(
    ({ wave, move, why }) => `${wave ?? '–'} ${move?.server ?? '–'}: ${why}`,
  );
}

describe('a valid plan', () => {
  it('a correct defragmentation plan passes validation, including its totals', () => {
    expect(checkPlan(fleet(), plan)).toEqual({
      ok: true,
      violations: [],
      outcome: {
        emptied: ['hv1'],
        emptyBefore: 1,
        emptyAfter: 2,
        moves: 4,
        ramMovedMb: 40_960,
        makespanSeconds: 20.8 + 14.4,
      },
    });
  });

  it('a defragmentation plan that reaches the limits exactly still passes validation', () => {
    const limits = { maxMoves: 4, parallel: 2, outPerHypervisor: 2, inPerHypervisor: 2, coolDownHours: 24 };

    expect(whys(small(), plan, limits)).toEqual([]);
  });
});

describe('the check of placement rules', () => {
  const full = { ramMb: 48 * 1024 - 1 };
  it.each<[string, Small, string[]]>([
    [
      'reports a violation when a pinned server is moved',
      where('a1', { pinned: 'sriov' }),
      ['1 a1: a1 cannot be moved: sriov'],
    ],
    [
      'reports a violation when a server that is not movable is moved',
      where('a1', { movable: false }),
      ['1 a1: a1 cannot be moved'],
    ],
    [
      'reports a violation when a locked server is moved',
      where('x1', { locked: true }),
      ['2 x1: x1 is locked'],
    ],
    [
      'reports a violation when a server needs another zone',
      where('x1', { az: 'b' }),
      ['2 x1: x1 must stay in zone b, but hv2 is in a'],
    ],
    [
      'reports a violation when the target is in another zone',
      where('hv2', { az: 'b' }, where('n1', { az: 'a' })),
      ['1 n1: n1 must stay in zone a, but hv2 is in b'],
    ],
    [
      'reports a violation when the target is in another cell',
      where('hv2', { cell: 'c2' }),
      ['1 a1', '1 n1', '2 a2', '2 x1'].map(
        (at) => `${at}: ${at.slice(2)} must stay in cell c1, but hv2 is in c2`,
      ),
    ],
    [
      'reports a violation when the target is in an isolated aggregate',
      where('hv2', { aggregates: ['gpu'] }, where(['a1', 'a2', 'n1'], { aggregate: 'gpu' })),
      ['2 x1: hv2 is in the isolated aggregate gpu, which x1 is not assigned to'],
    ],
    [
      'reports a violation when the target is outside the aggregate that a server requires',
      where('hv2', { aggregates: ['ssd'] }, where('x1', { aggregate: 'nvme' })),
      ['2 x1: x1 requires aggregate nvme, but hv2 is not in it'],
    ],
    [
      'reports a violation when the target lacks a trait that a server requires',
      where('x1', { requiredTraits: ['T', 'U'] }),
      ['2 x1: x1 needs U, which hv2 does not have'],
    ],
    [
      'reports a violation when the target has an older CPU',
      where('hv1', { cpu: ['AVX2', 'AVX512'] }),
      ['1 a1', '1 n1', '2 a2', '2 x1'].map(
        (at) => `${at}: the CPU of hv2 lacks AVX512, which the CPU of hv1 has`,
      ),
    ],
    [
      'reports a violation when the target has 1 MiB too little memory',
      where('hv2', full),
      ['2 x1: hv2 has no room for x1: it is short of 0.1 GiB of memory'],
    ],
    [
      'reports a violation when the required memory is reserved on the target',
      where('hv2', { reservedRamMb: 20_480 }),
      ['2 x1: hv2 has no room for x1: it is short of 4 GiB of memory'],
    ],
    [
      'reports a violation when a server only fits if a capacity of 11.2 vCPUs is rounded up',
      where('hv2', { vcpus: 16, cpuRatio: 0.7 }),
      ['2 x1: hv2 has no room for x1: it is short of 1 vCPU'],
    ],
    [
      'reports a violation when the target has too little disk space',
      where('hv2', { diskGb: 45 }),
      ['2 x1: hv2 has no room for x1: it is short of 5 GiB of disk'],
    ],
    [
      'reports a violation when the target has too little of an additional resource class',
      where(['b', 'a1', 'x1'], { extra: [1] }),
      ['2 x1: hv2 has no room for x1: it is short of 1 VGPU'],
    ],
    [
      'reports a violation when the NUMA cell is already in use',
      where('b', { numa: 1, cells: [1], vcpus: 5 }),
      ['1 n1: hv2 has no room for n1: no room on cell 1'],
    ],
    [
      'reports a violation when the memory of the NUMA cell is already in use',
      where('b', { numa: 1, cells: [1], ramMb: 16_385 }, where('hv2', { ramMb: 131_072 })),
      ['1 n1: hv2 has no room for n1: no room on cell 1'],
    ],
    [
      'reports a violation when the usage of the NUMA cells on the target is unknown',
      where('b', { numa: 1 }),
      ['1 n1: hv2 has no room for n1: the usage of its NUMA cells is unknown'],
    ],
    [
      'reports a violation when the target already has a member of the same anti-affinity group',
      where('apart', { members: ['x1', 'b'] }),
      ['2 x1: the anti-affinity group apart allows 1 member on hv2, and b is already there'],
    ],
    [
      'reports a violation when the target already has the two members that an anti-affinity group allows',
      where('apart', { members: ['b', 'n1', 'x1'], maxPerHost: 2 }),
      ['2 x1: the anti-affinity group apart allows 2 members on hv2, and b and n1 are already there'],
    ],
    [
      'reports a violation when a member of the same anti-affinity group is still migrating away from the target',
      where('apart', { members: ['a1', 'n1'] }),
      ['1 n1: the anti-affinity group apart allows 1 member on hv2, and a1 is already there'],
    ],
  ])('checks a defragmentation plan against the placement rules (%s)', (_, data, found) => {
    expect(whys(data).toSorted()).toEqual(found.toSorted());
  });

  it.each<[string, Given, string]>([
    ['disabled', { enabled: false }, 'hv2 is disabled and cannot receive servers'],
    ['down', { up: false }, 'hv2 is down and cannot receive servers'],
  ])('a defragmentation plan fails validation if a target hypervisor is %s', (_, more, why) => {
    expect(whys(where('hv2', more)).filter((line) => line.includes(why))).toHaveLength(4);
  });

  it('a defragmentation plan fails validation if a source hypervisor is down', () => {
    expect(whys(where('hv1', { up: false }))).toContain(
      '1 a1: hv1 is down, so its servers cannot be migrated',
    );
  });

  it('reports a violation when a server is moved again during its cool-down', () => {
    const data = where('a1', { lastMovedAt: '2026-11-23T23:30:00Z' });

    expect(whys(data, plan, { coolDownHours: 3 })).toEqual([]);
    expect(whys(data, plan, { coolDownHours: 4 })).toEqual([
      '1 a1: a1 was moved 3 h ago, and the cooldown is 4 h',
    ]);
  });
});

describe('a violation that existed before the plan', () => {
  it.each<[string, Small]>([
    ['an overcommitted source', where('hv1', { ramMb: 16_384 })],
    ['a target that lacks a resource which the server does not need', where(['b', 'hv2'], { extra: [5] })],
    ['an overcommitted hypervisor that the plan does not involve', where('hv3', { ramMb: 1024 })],
    [
      'an anti-affinity violation on a hypervisor that the plan does not involve',
      where('apart', { members: ['x2', 'y2'] }, withY2()),
    ],
    ['an affinity group that is already split', where('pair', { members: ['a1', 'a2', 'x2'] })],
    ['server groups with soft rules', where('apart', { policy: 'soft-anti-affinity', members: ['x1', 'b'] })],
    ['a server that is already outside its zone', where('b', { az: 'z' })],
  ])('tolerates a violation that existed before the plan: %s', (_, data) => {
    const { violations } = checkPlan(fleet(data), plan);

    expect(violations).toEqual([]);
  });

  it('reports an existing violation if a migration makes it worse', () => {
    expect(whys(where('hv2', { ramMb: 4096 }))).toHaveLength(4);
  });
});

describe('the check of the plan itself', () => {
  const [first, second] = plan.waves as [PlannedMove[], PlannedMove[]];
  const edit = (w: number, server: string, more: Partial<PlannedMove>): DefragmentPlan => ({
    ...plan,
    waves: plan.waves.map((wave, i) =>
      i === w ? wave.map((move) => (move.server === server ? { ...move, ...more } : move)) : wave,
    ),
  });

  it.each<[string, DefragmentPlan, string]>([
    [
      'reports a violation when the plan moves an unknown server',
      edit(0, 'a1', { server: 's9' }),
      '1 s9: there is no server with the ID s9',
    ],
    [
      'reports a violation when the plan names an unknown target',
      edit(0, 'a1', { to: 'hv9' }),
      '1 a1: there is no hypervisor named hv9',
    ],
    [
      'reports a violation when a server is not on the source that the plan names',
      edit(0, 'a1', { from: 'hv3' }),
      '1 a1: a1 is on hv1, not on hv3',
    ],
    [
      'reports a violation when a server is moved to its current hypervisor',
      edit(0, 'a1', { to: 'hv1' }),
      '1 a1: a1 is already on hv1',
    ],
    [
      'reports a violation when a server is moved twice in one wave',
      { ...plan, waves: [[...first, { ...toHv2('a1') }], second] },
      '1 a1: a1 is moved twice in one wave',
    ],
    [
      'reports a violation when a server is moved twice from the same source',
      { ...plan, waves: [first, [...second, toHv2('n1')]] },
      '2 n1: n1 is on hv2, not on hv1',
    ],
    [
      'reports a violation when the plan names a NUMA cell that does not exist',
      edit(0, 'n1', { toCells: [2] }),
      '1 n1: hv2 has no room for n1: there is no cell 2',
    ],
    [
      'reports a violation when the plan names too few NUMA cells for a server',
      edit(0, 'n1', { toCells: [] }),
      '1 n1: hv2 has no room for n1: the server needs 1 NUMA cell, but is assigned to none',
    ],
    [
      'reports a violation when the plan names NUMA cells for a server that needs none',
      edit(0, 'a1', { toCells: [0, 1] }),
      '1 a1: hv2 has no room for a1: the server needs no NUMA cells, but is assigned to 0 and 1',
    ],
    [
      'reports a violation when an affinity group is still split after the next wave',
      { ...plan, waves: [first, [], second] },
      '1 –: the affinity group pair would be split across hv2 and hv1',
    ],
    [
      'reports a violation when an affinity group is still split at the end of the plan',
      { ...plan, waves: [first, second.slice(1)] },
      '1 –: the affinity group pair would be split across hv2 and hv1',
    ],
    [
      'reports a violation when the next wave moves the rest of an affinity group to a different hypervisor',
      edit(1, 'a2', { to: 'hv3' }),
      '2 –: the affinity group pair would be split across hv2 and hv3',
    ],
    [
      'reports a violation when a server ends up on a hypervisor that was empty',
      edit(1, 'x1', { to: 'hv4' }),
      '2 x1: x1 ends up on hv4, which was empty before the plan',
    ],
    [
      'reports a violation when a server ends up on a hypervisor that the plan is supposed to empty',
      { ...plan, emptied: ['hv1', 'hv2'] },
      '2 x1: x1 ends up on hv2, which the plan is supposed to empty',
    ],
    [
      'reports a violation when the plan was made for a different fleet',
      { ...plan, fleet: 'other' },
      '– –: the plan was made for the fleet other, but the fleet file describes small',
    ],
    [
      'reports a violation when an emptied hypervisor is not listed',
      { ...plan, emptied: [] },
      '– –: emptied: the list is missing hv1',
    ],
    [
      'reports a violation when a hypervisor is listed as emptied but still has servers',
      { ...plan, waves: [first, second.slice(0, 1)] },
      '– –: emptied: hv1 still has 1 server at the end of the plan',
    ],
    [
      'reports a violation when a hypervisor is listed as emptied but was already empty',
      { ...plan, emptied: ['hv1', 'hv4'] },
      '– –: emptied: hv4 was already empty, or is disabled, down or unknown',
    ],
    [
      'reports a violation when an emptied hypervisor is listed twice',
      { ...plan, emptied: ['hv1', 'hv1'] },
      '– –: emptied: the list contains a hypervisor twice',
    ],
    [
      'reports a violation when the number of empty hypervisors before the plan is wrong',
      { ...plan, emptyBefore: 2 },
      '– –: emptyBefore: the plan says 2, but the actual value is 1',
    ],
    [
      'reports a violation when the number of empty hypervisors after the plan is wrong',
      { ...plan, emptyAfter: 1 },
      '– –: emptyAfter: the plan says 1, but the actual value is 2',
    ],
    [
      'reports a violation when the upper bound is lower than the result of the plan',
      { ...plan, bound: 1 },
      '– –: bound: the plan says that the upper bound is 1, but it leaves 2 hypervisors empty',
    ],
    [
      'reports a violation when the number of migrations is wrong',
      { ...plan, moves: 3 },
      '– –: moves: the plan says 3, but the actual value is 4',
    ],
    [
      'reports a violation when the amount of migrated memory is wrong',
      { ...plan, ramMovedMb: 1 },
      '– –: ramMovedMb: the plan says 1, but the actual value is 40960',
    ],
    [
      'reports a violation when the duration of the plan is wrong',
      { ...plan, makespanSeconds: 31 },
      '– –: makespanSeconds: the plan says 31, but its moves take 35',
    ],
    [
      'reports a violation when the lower bound exceeds the duration of the plan',
      { ...plan, makespanBound: 40 },
      '– –: makespanBound: the lower bound of 40 s is more than the 35.2 s that the plan takes',
    ],
    [
      'reports a violation when the predicted duration of a migration is wrong',
      edit(1, 'a2', { seconds: 9 }),
      '– a2: seconds: the plan says 9, but the expected duration is 14',
    ],
    [
      'reports a violation when the plan does not say why a hypervisor is not emptied',
      { ...plan, held: plan.held.slice(1) },
      '– –: held: no reason is given why these hypervisors are not emptied: hv2',
    ],
    [
      'reports a violation when the plan gives no reason for a disabled hypervisor',
      { ...plan, held: plan.held.filter((each) => !('hypervisor' in each && each.hypervisor === 'hv5')) },
      '– –: held: no reason is given why these hypervisors are not emptied: hv5',
    ],
    [
      'reports a violation when an emptied hypervisor is also listed as not emptied',
      { ...plan, held: [...plan.held, { hypervisor: 'hv1', why: 'full' }] },
      '– –: held: these hypervisors are listed, but they are unknown or empty at the end: hv1',
    ],
    [
      'reports a violation when the plan gives two reasons for one hypervisor',
      { ...plan, held: [...plan.held, { hypervisor: 'hv2', why: 'full' }] },
      '– –: held: these hypervisors are listed twice: hv2',
    ],
    [
      'reports a violation when the plan gives a reason for something that is not in the fleet',
      { ...plan, held: [...plan.held, { server: 's9', why: 'stays' }] },
      '– –: held: these servers are not in the fleet: s9',
    ],
    [
      'reports a violation when a reason is empty',
      { ...plan, held: plan.held.map((each, i) => (i === 0 ? { ...each, why: ' ' } : each)) },
      '– –: held: an entry has an empty reason',
    ],
  ])('checks that a defragmentation plan is internally consistent (%s)', (_, edited, found) => {
    expect(whys(small(), edited)).toContain(found);
  });

  const TOO_SOON = '– –: makespanSeconds: the plan says 35.2, but its moves take 64';
  it.each<[string, PlanLimits, string[]]>([
    ['migrations', { maxMoves: 3 }, ['– –: the plan has 4 migrations, but the limit is 3']],
    [
      'concurrent migrations',
      { parallel: 1 },
      [...[1, 2].map((wave) => `${wave} –: there are 2 concurrent migrations, but the limit is 1`), TOO_SOON],
    ],
    [
      'concurrent migrations from one hypervisor',
      { outPerHypervisor: 1 },
      [
        ...[1, 2].map((wave) => `${wave} –: there are 2 concurrent migrations from hv1, but the limit is 1`),
        TOO_SOON,
      ],
    ],
    [
      'concurrent migrations to one hypervisor',
      { inPerHypervisor: 1 },
      [
        ...[1, 2].map((wave) => `${wave} –: there are 2 concurrent migrations to hv2, but the limit is 1`),
        TOO_SOON,
      ],
    ],
  ])('reports a plan with too many %s', (_, limits, found) => {
    expect(whys(small(), plan, limits)).toEqual(found);
  });

  it('counts a migrating server on both hypervisors until its batch of migrations is complete', () => {
    const data = where('hv2', { ramMb: 40_960 });
    const swap = [{ server: 'b', from: 'hv2', to: 'hv3' }];

    expect(whys(data, { ...plan, waves: [first, [...second, ...swap]] })).toContain(
      '2 x1: hv2 has no room for x1: it is short of 8 GiB of memory',
    );
    expect(
      whys(data, { ...plan, waves: [first, swap, second] }).filter((line) => line.includes('no room')),
    ).toEqual([]);
  });

  it('allows a server to move to an empty hypervisor temporarily', () => {
    const over = [{ server: 'x1', from: 'hv1', to: 'hv4' }];
    const on = [toHv2('a2'), { server: 'x1', from: 'hv4', to: 'hv2' }];
    const detour = {
      ...plan,
      waves: [[...first, ...over], on],
      moves: 5,
      ramMovedMb: 49152,
    };

    expect(whys(small(), detour)).toEqual([]);
  });

  it('assumes the NUMA cells with the fewest free vCPUs if the plan names no cells', () => {
    const n2 = server('n2', 'hv3', { vcpus: 8, ramMb: 16_384, numa: 1, cells: [0] });
    const data = small();
    const waves = [
      [{ server: 'n1', from: 'hv1', to: 'hv2' }],
      [{ server: 'n2', from: 'hv3', to: 'hv2', toCells: [0] }],
    ];

    const found = whys({ ...data, servers: [...data.servers, n2] }, { ...plan, waves });

    expect(found).toContain('2 n2: hv2 has no room for n2: no room on cell 0');
  });
});
