/** The search for room for a hypervisor's guests, and the explanation when there is none. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type {
  Fleet,
  Hypervisor,
  Resources,
  Server,
  ServerGroup,
} from '../../../../src/modules/openstack/fleet/cloud.ts';
import { findRoom, tiedByAffinity } from '../../../../src/modules/openstack/fleet/find-room.ts';
import { group, hypervisor, server, size } from '../../../support/builders.ts';

function fleet(hypervisors: Hypervisor[], servers: Server[], groups: ServerGroup[] = []): Fleet {
  return { takenAt: '2026-11-24T22:00:00Z', hypervisors, servers, groups };
}

/** Room for this much memory, and plenty of the rest. */
function roomFor(name: string, ramGib: number, more: Partial<Hypervisor> = {}): Hypervisor {
  return hypervisor(name, { capacity: { ramMb: ramGib * 1024, vcpus: 1000, diskGb: 100_000 }, ...more });
}

describe('findRoom', () => {
  const full = roomFor('hv1', 0);

  it('places a large server on the hypervisor with more free room, and a small server on the hypervisor with less', () => {
    const guests = [server('small', 'hv1', { size: size(8) }), server('large', 'hv1', { size: size(32) })];

    const room = findRoom(fleet([full, roomFor('hv2', 32), roomFor('hv3', 8)], guests), full, guests);

    expect(room).toEqual({
      found: true,
      places: new Map([
        ['large', 'hv2'],
        ['small', 'hv3'],
      ]),
    });
  });

  it('spreads the servers over the emptiest hypervisors, instead of filling the fullest one', () => {
    const guests = [0, 1, 2, 3].map((n) => server(`g${n}`, 'hv1', { size: size(8) }));
    const targets = [roomFor('hv2', 64, { used: size(32) }), roomFor('hv3', 64), roomFor('hv4', 64)];

    const room = findRoom(fleet([full, ...targets], guests), full, guests);

    expect(room.found && [...room.places.values()]).toEqual(['hv3', 'hv4', 'hv3', 'hv4']);
  });

  it('tries other placements if the first choice leaves no room for the remaining servers', () => {
    const guests = [6, 5, 5].map((gib, n) => server(`g${n}`, 'hv1', { size: size(gib) }));

    // The 6 first goes into the 10, which leaves a 5 without a place. The only solution is 6 in 6 and 5 + 5 in 10.
    const room = findRoom(fleet([full, roomFor('hv2', 6), roomFor('hv3', 10)], guests), full, guests);

    expect(room.found).toBe(true);
  });

  it('finds the tightest fit where spreading the servers wastes the gaps', () => {
    const tens = (value: number): number[] => Array.from({ length: 10 }, () => value);
    const guests = [...tens(6), ...tens(5), ...tens(5)].map((gib, n) =>
      server(`g${n}`, 'hv1', { size: size(gib) }),
    );
    const targets = [...tens(6), ...tens(10)].map((gib, n) => roomFor(`target${n}`, gib));

    expect(findRoom(fleet([full, ...targets], guests), full, guests).found).toBe(true);
  });

  it('the capacity check always succeeds if there are no servers to place', () => {
    expect(findRoom(fleet([full], []), full, [])).toEqual({ found: true, places: new Map() });
  });

  it.each([
    { what: 'down', is: { up: false } },
    { what: 'disabled', is: { disabled: 'disk swap' } },
    { what: 'full according to Placement', is: { used: { ramMb: 100 * 1024, vcpus: 0, diskGb: 0 } } },
  ])('does not place a server on a hypervisor that is $what', ({ is }) => {
    const guests = [server('g', 'hv1')];

    const room = findRoom(fleet([full, roomFor('hv2', 100, is)], guests), full, guests);

    expect(room).toEqual({
      found: false,
      why: 'no other hypervisor has 8 GiB of memory, 2 vCPU, 10 GiB of disk free for g',
    });
  });

  const lacks = 'no other hypervisor has 8 GiB of memory, 2 vCPU, 10 GiB of disk free for g';

  it.each([
    {
      what: 'a server whose pinned zone Nova does not report',
      zone: {},
      why: `${lacks}. Other zones have room, but this version of Nova does not report which servers may leave zone nova`,
    },
    {
      what: 'a pinned server',
      zone: { zone: 'nova' },
      why: `${lacks}. Other zones have room, but Nova keeps g in zone nova`,
    },
  ])(
    'does not move $what out of its availability zone, and gives the zone as the reason',
    ({ zone, why }) => {
      const guests = [server('g', 'hv1', zone)];

      const room = findRoom(fleet([full, roomFor('hv2', 100, { zone: 'az2' })], guests), full, guests);

      expect(room).toEqual({ found: false, why });
    },
  );

  it("does not give a server's availability zone as the reason for lack of room if all zones are full", () => {
    const guests = [server('g', 'hv1')];
    const others = [roomFor('hv2', 1), roomFor('hv3', 1, { zone: 'az2' })];

    expect(findRoom(fleet([full, ...others], guests), full, guests)).toEqual({ found: false, why: lacks });
  });

  it('moves a server to another availability zone only if the server is not pinned to its zone', () => {
    const guests = [server('bound', 'hv1', { zone: 'nova' }), server('free', 'hv1', { zone: null })];
    const others = [roomFor('hv2', 8), roomFor('hv3', 100, { zone: 'az2' })];

    const room = findRoom(fleet([full, ...others], guests), full, guests);

    expect(room).toEqual({
      found: true,
      places: new Map([
        ['bound', 'hv2'],
        ['free', 'hv3'],
      ]),
    });
  });

  it('reports how much capacity is missing to place all servers', () => {
    const guests = [server('a', 'hv1'), server('b', 'hv1'), server('c', 'hv1')];

    const room = findRoom(fleet([full, roomFor('hv2', 10)], guests), full, guests);

    expect(room).toEqual({
      found: false,
      why: 'the other hypervisors are short of 14 GiB of memory for 3 running servers',
    });
  });

  it('reports when there is enough free capacity in total, but it is too fragmented', () => {
    const guests = [server('a', 'hv1'), server('b', 'hv1'), server('c', 'hv1')];

    const room = findRoom(fleet([full, roomFor('hv2', 14), roomFor('hv3', 14)], guests), full, guests);

    expect(room).toEqual({
      found: false,
      why: 'the free capacity on the other hypervisors is too fragmented for 3 running servers',
    });
  });

  const quorum = [server('db-1', 'hv1'), server('db-2', 'hv2'), server('db-3', 'hv3')];
  const apart = [full, roomFor('hv2', 100), roomFor('hv3', 100)];

  it.each([
    {
      what: 'has too few hypervisors left',
      groups: [group('db-quorum', ['db-1', 'db-2', 'db-3'])],
      why: 'server group db-quorum needs 3 hypervisors, but only 2 would be left',
    },
    {
      what: 'keeps its members together',
      groups: [group('pair', ['db-1'], { policy: 'affinity' })],
      why: 'server group pair (affinity) ties db-1 to this hypervisor',
    },
  ])('finds no target for a server whose hard server group $what', ({ groups, why }) => {
    expect(findRoom(fleet(apart, quorum, groups), full, [quorum[0]!])).toEqual({ found: false, why });
  });

  it.each([
    {
      what: 'a soft group',
      groups: [group('soft', ['db-1', 'db-2', 'db-3'], { policy: 'soft-anti-affinity' })],
    },
    {
      what: 'a group that allows two members per hypervisor',
      groups: [group('two', ['db-1', 'db-2', 'db-3'], { maxPerHost: 2 })],
    },
  ])('finds a target for a server in $what', ({ groups }) => {
    expect(findRoom(fleet(apart, quorum, groups), full, [quorum[0]!]).found).toBe(true);
  });

  it('moves a member of a split affinity group to the hypervisor that hosts the rest of the group', () => {
    const together = group('pair', ['db-1', 'db-3'], { policy: 'affinity' });

    const room = findRoom(fleet(apart, quorum, [together]), full, [quorum[0]!]);

    expect(room).toEqual({ found: true, places: new Map([['db-1', 'hv3']]) });
  });

  it('finds a placement whenever one exists, without overfilling a hypervisor or violating a hard server group', async () => {
    await fc.assert(
      fc.property(crowded, ({ fleet, guests }) => {
        const from = fleet.hypervisors[0]!;

        const room = findRoom(fleet, from, guests);

        if (room.found) expect(faultsOf(fleet, guests, room.places)).toEqual([]);
        expect(room.found).toBe(somePlacement(fleet, guests));
      }),
      { numRuns: 300 },
    );
  });
});

/** Faults of a placement, checked without the code under test. */
function faultsOf(fleet: Fleet, guests: readonly Server[], places: ReadonlyMap<string, string>): string[] {
  const home = new Map(fleet.servers.map((s) => [s.id, s.hypervisor]));
  const faults = guests.filter(({ id }) => !places.has(id)).map(({ id }) => `${id} has no place`);
  for (const [id, to] of places) home.set(id, to);
  for (const hv of fleet.hypervisors) {
    const arrived = guests.filter(({ id }) => places.get(id) === hv.name);
    if (arrived.length === 0) continue;
    if (hv === fleet.hypervisors[0] || !hv.up || hv.disabled !== undefined)
      faults.push(`${hv.name} is no target`);
    for (const kind of ['ramMb', 'vcpus', 'diskGb'] satisfies (keyof Resources)[]) {
      const sum = arrived.reduce((total, guest) => total + guest.size[kind], hv.used[kind]);
      if (sum > hv.capacity[kind]) faults.push(`${hv.name} is overfilled`);
    }
    for (const { policy, members, maxPerHost, name } of fleet.groups) {
      const aboard = members.filter((id) => home.get(id) === hv.name).length;
      const moved = arrived.some(({ id }) => members.includes(id));
      if (moved && policy === 'anti-affinity' && aboard > maxPerHost) faults.push(`${name} is broken`);
    }
  }
  return faults;
}

/** Exhaustive search. */
function somePlacement(fleet: Fleet, guests: readonly Server[], chosen: readonly string[] = []): boolean {
  if (chosen.length === guests.length) {
    return faultsOf(fleet, guests, new Map(guests.map(({ id }, n) => [id, chosen[n]!]))).length === 0;
  }
  return fleet.hypervisors.slice(1).some(({ name }) => somePlacement(fleet, guests, [...chosen, name]));
}

/** Up to four guests on the first of up to four hypervisors, members of up to two groups with others. */
const crowded = fc
  .record({
    guests: fc.array(fc.integer({ min: 1, max: 6 }), { maxLength: 4 }),
    targets: fc.array(
      fc.record({
        ramGib: fc.integer({ min: 0, max: 14 }),
        state: fc.constantFrom({}, {}, {}, { up: false }, { disabled: '' }),
      }),
      { maxLength: 3 },
    ),
    groups: fc.array(
      fc.record({
        members: fc.uniqueArray(fc.constantFrom('g0', 'g1', 'g2', 'g3', 'o1', 'o2', 'o3')),
        maxPerHost: fc.integer({ min: 1, max: 2 }),
      }),
      { maxLength: 2 },
    ),
  })
  .map(({ guests, targets, groups }) => {
    const hypervisors = [
      roomFor('hv0', 0),
      ...targets.map(({ ramGib, state }, n) => roomFor(`hv${n + 1}`, ramGib, state)),
    ];
    const aboard = guests.map((gib, n) => server(`g${n}`, 'hv0', { size: size(gib) }));
    const others = targets.map((_, n) => server(`o${n + 1}`, `hv${n + 1}`, { status: 'SHUTOFF' }));
    const bound = groups.map(({ members, maxPerHost }, n) => group(`group${n}`, members, { maxPerHost }));
    return { fleet: fleet(hypervisors, [...aboard, ...others], bound), guests: aboard };
  });

it('treats only members of hard affinity groups as tied to their hypervisors', () => {
  const groups = [
    group('pair', ['a', 'b'], { policy: 'affinity' }),
    group('apart', ['c', 'd']),
    group('near', ['e', 'f'], { policy: 'soft-affinity' }),
  ];

  expect(tiedByAffinity({ groups })).toEqual({
    a: 'server group pair (affinity) ties it to its hypervisor',
    b: 'server group pair (affinity) ties it to its hypervisor',
  });
});
