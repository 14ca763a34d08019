/** The rule for targets: its order of weights, and what a whole round does to the load of a pool. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { pickIndex, randomFrom } from '../../../../../src/common/random.ts';
import { parallelRulesOf } from '../../../../../src/modules/hypervisors/campaign/planning/campaign-rules.ts';
import { campaignSettings } from '../../../../../src/modules/hypervisors/options/campaign-options.ts';
import {
  Next,
  nextDrain,
} from '../../../../../src/modules/hypervisors/planner/parallel/parallel-scheduler.ts';
import type { AssignedDrain } from '../../../../../src/modules/hypervisors/planner/parallel/parallel-state.ts';
import { planReboots } from '../../../../../src/modules/hypervisors/planner/reboot-order.ts';
import type { RebootPlanInput } from '../../../../../src/modules/hypervisors/planner/reboot-plan.ts';
import { PlannedFleet } from '../../../../../src/modules/hypervisors/planner/room/planned-fleet.ts';
import type { Hypervisor } from '../../../../../src/modules/openstack/fleet/cloud.ts';
import { withCloudReservations } from '../../../../../src/modules/openstack/fleet/host-types.ts';
import { needsReboot } from '../../../../support/builders.ts';
import { NONE_AVOIDED, rulesWith } from '../../../../support/plan-input.ts';
import { upTo } from '../../../../support/property-runs.ts';
import { NEW, OLD, question, type Site } from '../../support/plan-question.ts';

const GIB = 1024;

/** 128 GiB of physical memory with this allocation ratio, and plenty of the rest. */
function withRatio(ratio: number): Partial<Hypervisor> {
  const capacity = { ramMb: ratio * 128 * GIB, vcpus: 1000, diskGb: 10_000 };
  return ratio === 1 ? { capacity } : { capacity, physicalRamMb: 128 * GIB };
}

const OVERCOMMITS = withRatio(1.5);

const epyc = (model: string, ...features: string[]) => ({
  cpuInfo: { model, features: ['avx2', ...features] },
});
const [NAPLES, ROME, MILAN] = [epyc('EPYC'), epyc('EPYC-Rome', 'clwb'), epyc('EPYC-Milan', 'clwb', 'pku')];

function stopped(hasHarmedArrivals: boolean, ...names: string[]): Site {
  const stoppedKernels = Object.fromEntries(
    names.map((name) => [name, { kernel: '6.1', hasHarmedArrivals }]),
  );
  return { avoided: { ...NONE_AVOIDED, stoppedKernels } };
}

describe('the target of a server of 32 GiB', () => {
  const overcommitting = { from: OVERCOMMITS, a: OVERCOMMITS, b: OVERCOMMITS };

  it.each<[string, usedGib: [a: number, b: number], Site]>([
    ['is the emptier one', [64, 32], {}],
    ['is patched, rather than emptier', [8, 64], { avoid: ['a'] }],
    [
      'has the same CPU, rather than being patched',
      [8, 64],
      { avoid: ['b'], hosts: { from: OLD, a: NEW, b: OLD } },
    ],
    [
      'has the physical memory, rather than being patched',
      [100, 90],
      { avoid: ['b'], hosts: overcommitting },
    ],
    [
      'has the physical memory, rather than the same CPU',
      [100, 90],
      {
        hosts: {
          from: { ...OVERCOMMITS, ...OLD },
          a: { ...OVERCOMMITS, ...OLD },
          b: { ...OVERCOMMITS, ...NEW },
        },
      },
    ],
    [
      'has the same model, rather than being patched',
      [8, 64],
      { avoid: ['b'], hosts: { from: ROME, a: MILAN, b: ROME } },
    ],
    [
      'has a greater CPU, rather than a lesser one',
      [8, 64],
      { avoid: ['b'], hosts: { from: ROME, a: NAPLES, b: MILAN } },
    ],
    [
      'has all features, whatever its model is called',
      [8, 64],
      { hosts: { from: ROME, a: epyc('EPYC-Rome'), b: ROME } },
    ],
    [
      'is patched, even if that has added a feature',
      [8, 64],
      { avoid: ['a'], hosts: { from: NAPLES, a: NAPLES, b: epyc('EPYC-IBPB', 'ibpb') } },
    ],
    ['has a lesser CPU if no other has room', [120, 64], { hosts: { from: ROME, a: ROME, b: NAPLES } }],
    [
      'has no GPU, rather than being patched',
      [8, 64],
      { avoid: ['b'], hosts: { a: { deviceClasses: ['VGPU'] } } },
    ],
    ['has a GPU if no other has room', [120, 64], { hosts: { b: { deviceClasses: ['VGPU'] } } }],
    [
      'is not set aside by metadata',
      [8, 64],
      { avoid: ['b'], hosts: { a: { properties: ['os_distro=windows'] } } },
    ],
    [
      'may be in another rack',
      [64, 8],
      {
        hosts: {
          from: { properties: ['rack=1'] },
          a: { properties: ['rack=1'] },
          b: { properties: ['rack=2'] },
        },
      },
    ],
    ['is the emptier one if both lack physical memory', [120, 100], { avoid: ['b'], hosts: overcommitting }],
    [
      'runs a good kernel, rather than having the physical memory',
      [8, 120],
      { hosts: overcommitting, ...stopped(false, 'from', 'a') },
    ],
    [
      'has the physical memory, even if a server has failed to leave it',
      [100, 90],
      { hosts: overcommitting, avoided: { ...NONE_AVOIDED, lateChoices: ['b'] } },
    ],
    ['runs the same stopped kernel if no other has room', [120, 64], stopped(false, 'from', 'b')],
  ])('%s', (_, [a, b], site) => {
    const asked = question({ from: { web: 32 }, a: { x: a }, b: { y: b } }, { needs: {}, ...site });

    expect(new PlannedFleet(asked).findDrain('from')?.places.get('web')).toBe('b');
  });
});

it('rearranges the servers of a drain if they then all fit into physical memory', () => {
  const load = { from: { large: 24, one: 20, two: 20 }, a: { x: 88 }, b: { y: 104 } };
  const hosts = { from: OVERCOMMITS, a: OVERCOMMITS, b: OVERCOMMITS };

  const drain = new PlannedFleet(question(load, { hosts })).findDrain('from');

  expect(Object.fromEntries(drain!.places)).toEqual({ large: 'b', one: 'a', two: 'a' });
});

describe('a server that fits elsewhere only beyond physical memory', () => {
  const LOAD = { from: { large: 64 }, a: { a1: 40, a2: 32 }, b: { b1: 40, b2: 40 }, c: { c1: 40, c2: 40 } };
  const hosts = Object.fromEntries(Object.keys(LOAD).map((name) => [name, OVERCOMMITS]));

  it('waits for a hypervisor that another drain empties', () => {
    const { order } = planReboots(question(LOAD, { hosts }));

    expect(order.map(({ name }) => name)).toHaveLength(4);
    expect(order.find(({ name }) => name === 'from')?.after).toBe(order[0]!.name);
  });

  it.each([
    ['gets room made for it, if the site allows that', 1, ['a2', 'large'], undefined],
    ['goes there if there is no other way', 0, [], true],
  ])('%s', (_, makeRoom, moved, exceedsLimits) => {
    const asked = question(LOAD, { hosts });

    const drain = new PlannedFleet({ ...asked, rules: { ...asked.rules, makeRoom } }).findDrain('from');

    expect([drain?.firstMoves.map(({ server }) => server.id), drain?.exceedsLimits]).toEqual([
      moved,
      exceedsLimits,
    ]);
  });
});

describe('a cloud whose hypervisors all run a stopped kernel', () => {
  const LOAD = { hv1: { a: 32 }, hv2: { b: 48 }, hv3: { c: 64 } };

  it('gets the corrected kernel, and only the first drain has to use the stopped one', () => {
    const asked = question(LOAD, stopped(false, 'hv1', 'hv2', 'hv3'));
    const planned = new PlannedFleet(asked);

    const targets = planReboots(asked).order.map(
      ({ name }) => new Set(planned.tryReboot(name)!.places.values()),
    );

    expect(targets).toEqual([new Set(['hv2']), new Set(['hv1']), new Set(['hv2'])]);
  });

  it('is promised nothing, and restarts no server, if that kernel has harmed arriving servers', () => {
    const asked = question(LOAD, stopped(true, 'hv1', 'hv2', 'hv3'));

    const { order, held } = planReboots(asked);

    expect([order, held.length]).toEqual([[], 3]);
    expect(held[0]?.reasons).toEqual([
      { code: 'no-safe-target', facts: { breakers: ['kernel 6.1'], hypervisors: ['hv2', 'hv3'] } },
    ]);
    expect(
      new PlannedFleet(asked).findDrainWithRestarts('hv1', asked.fleet.servers.slice(0, 1)),
    ).toBeUndefined();
  });

  it('gets the corrected kernel all the same through a hypervisor that is empty', () => {
    const { order } = planReboots(question({ ...LOAD, hv4: {} }, stopped(true, 'hv1', 'hv2', 'hv3', 'hv4')));

    expect(order.map(({ name }) => name)).toEqual(['hv4', 'hv1', 'hv2', 'hv3']);
  });
});

describe('host types', () => {
  const LOAD = { a1: { large: 100 }, a2: { small: 40 }, a3: { other: 60 }, b1: {} };
  const hostNeeds = [['hosttype=a']];
  const A = { properties: ['hosttype=a'] };
  const SITE = {
    hosts: { a1: A, a2: A, a3: A, b1: { properties: ['hosttype=b'] } },
    servers: { large: { hostNeeds }, small: { hostNeeds }, other: { hostNeeds } },
  };
  const onlyA1 = { ...SITE, needs: { a1: needsReboot() } };

  it('make a hypervisor wait for room in its own type', () => {
    const { order } = planReboots(
      question(LOAD, { ...SITE, needs: { a1: needsReboot(), a2: needsReboot() } }),
    );

    expect(order).toMatchObject([{ name: 'a2' }, { name: 'a1', after: 'a2' }]);
  });

  it('are kept by moving other servers, if that is allowed', () => {
    const drain = new PlannedFleet(
      question(LOAD, { ...onlyA1, rules: rulesWith({ makeRoom: 1 }) }),
    ).findDrain('a1');

    expect(drain?.firstMoves.map(({ to }) => to)).toEqual([
      expect.stringMatching(/^a/),
      expect.stringMatching(/^a/),
    ]);
  });

  it('are left if nothing else fits, and cause no restart', () => {
    const asked = question(LOAD, onlyA1);
    const planned = new PlannedFleet(asked);

    expect(planReboots(asked).order).toMatchObject([{ name: 'a1' }]);
    expect(planned.findDrain('a1')?.places.get('large')).toBe('b1');
    expect(planned.findDrainWithRestarts('a1', asked.fleet.servers.slice(0, 1))).toBeUndefined();
  });

  it('are never left once Nova has refused that, and the plan names the type that lacks room', () => {
    const avoided = { ...NONE_AVOIDED, confirmedHostTypes: ['hosttype=a'] };

    const { held } = planReboots(question({ ...LOAD, a2: { small: 100 } }, { ...onlyA1, avoided }));

    expect(held[0]?.why).toBe('to take its servers, zone nova lacks 4 GiB of memory, 1 vCPU in hosttype=a');
  });

  it('do not tie a server that already runs on another type', () => {
    const asked = question(
      { b1: { web: 8 }, a1: { x: 64 }, b2: {} },
      { hosts: SITE.hosts, servers: { web: { hostNeeds } } },
    );

    expect(new PlannedFleet(asked).findDrain('b1')?.places.get('web')).toBe('b2');
  });
});

describe('reservations', () => {
  const [FOR_LAB, FOR_SSD] = ['filter_tenant_id=lab', 'trait:CUSTOM_SSD=required'];
  const CONFIRMED = ['no reservation for projects', 'no reservation for traits'];

  it.each([
    ['take any server until Nova has refused one', FOR_LAB, {}, [], 'b'],
    ['then keep other projects out', FOR_LAB, {}, CONFIRMED, undefined],
    ['still take their own project', FOR_LAB, { projectId: 'lab' }, CONFIRMED, 'b'],
    ['keep flavors without their trait out', FOR_SSD, {}, CONFIRMED, undefined],
    ['still take flavors with their trait', FOR_SSD, { requiredTraits: ['CUSTOM_SSD'] }, CONFIRMED, 'b'],
    ['are not confirmed by the refusal of another filter', FOR_SSD, {}, CONFIRMED.slice(0, 1), 'b'],
  ])('%s', (_, property, web, confirmedHostTypes, target) => {
    const asked = question(
      { from: { web: 32 }, b: {} },
      {
        hosts: { b: { properties: [property] } },
        servers: { web },
        avoided: { ...NONE_AVOIDED, confirmedHostTypes },
      },
    );
    const fleet = { ...asked.fleet, hypervisors: withCloudReservations(asked.fleet.hypervisors) };

    expect(new PlannedFleet({ ...asked, fleet }).findDrain('from')?.places.get('web')).toBe(target);
  });
});

it('waits for room on its own CPU model, rather than trying a lesser one', () => {
  const load = { n1: { large: 70 }, n2: { a: 40, b: 40 }, n3: { c: 80 }, n4: { d: 80 }, old: {} };
  const hosts = { n1: ROME, n2: ROME, n3: ROME, n4: ROME, old: NAPLES };

  const { order } = planReboots(question(load, { hosts, needs: { n1: needsReboot(), n2: needsReboot() } }));

  expect(order).toMatchObject([{ name: 'n2' }, { name: 'n1', after: 'n2' }]);
});

it.each([
  ['one of two hosts wait, if each is the last like target of the other', NAPLES, 1],
  ['both hosts wait, if a third is like them', ROME, 2],
])('lets %s', (_, third, count) => {
  const asked = question({ n1: { a: 8 }, n2: { b: 8 }, third: {} }, { hosts: { n1: ROME, n2: ROME, third } });
  const policy = { ...asked.policy, serversThatKeepFailing: ['a', 'b'], waitDays: 7 };

  expect(planReboots({ ...asked, policy, maxWaiting: 4 }).waits).toHaveLength(count);
});

describe('a round', () => {
  /** `used` hypervisors are filled to about `percent` with servers of at most an eighth of their memory. */
  function poolOf({
    used,
    empty = 0,
    percent,
    ratio,
    seed,
  }: Record<'used' | 'percent' | 'ratio' | 'seed', number> & { empty?: number }) {
    const random = randomFrom(seed);
    const load: Record<string, Record<string, number>> = {};
    for (let host = 0; host < used + empty; host += 1) {
      const servers: Record<string, number> = {};
      for (let left = host < used ? Math.floor(1.28 * percent) : 0; left >= 2;) {
        const sizes = [2, 4, 8, 16].filter((gib) => gib <= left);
        const gib = sizes[pickIndex(random, sizes.length)]!;
        servers[`s${host}-${left}`] = gib;
        left -= gib;
      }
      load[`hv${host}`] = servers;
    }
    return question(load, {
      hosts: Object.fromEntries(Object.keys(load).map((name) => [name, withRatio(ratio)])),
    });
  }

  /** Adds up the memory by itself, and uses nothing of the planner. */
  class Ledger {
    readonly #servers: Map<string, { at: string; readonly mb: number }>;
    readonly #usedMb: Map<string, number>;

    constructor({ fleet }: RebootPlanInput) {
      this.#servers = new Map(
        fleet.servers.map(({ id, hypervisor, size }) => [id, { at: hypervisor, mb: size.ramMb }]),
      );
      this.#usedMb = new Map(fleet.hypervisors.map(({ name, used }) => [name, used.ramMb]));
    }

    get fullestPercent(): number {
      return Math.max(...this.#usedMb.values()) / (1.28 * GIB);
    }

    get emptyCount(): number {
      return [...this.#usedMb.values()].filter((mb) => mb === 0).length;
    }

    /** Whether putting the largest servers first into the first gap would keep within physical memory. */
    hasWayWithinMemory(from: string): boolean {
      const free = [...this.#usedMb].flatMap(([name, mb]) => (name === from ? [] : 128 * GIB - mb));
      const sizes = [...this.#servers.values()].flatMap(({ at, mb }) => (at === from ? mb : []));
      return sizes
        .toSorted((a, b) => b - a)
        .every((mb) => {
          const index = free.findIndex((gap) => gap >= mb);
          if (index >= 0) free[index]! -= mb;
          return index >= 0;
        });
    }

    /** Returns whether a move has exceeded the physical memory of its target. */
    move(places: Iterable<readonly [id: string, to: string]>): boolean {
      let hasExceeded = false;
      for (const [id, to] of places) {
        const server = this.#servers.get(id)!;
        this.#usedMb.set(server.at, this.#usedMb.get(server.at)! - server.mb);
        this.#usedMb.set(to, this.#usedMb.get(to)! + server.mb);
        server.at = to;
        hasExceeded ||= this.#usedMb.get(to)! > 128 * GIB;
      }
      return hasExceeded;
    }
  }

  function playRound(asked: RebootPlanInput) {
    const [planned, ledger] = [new PlannedFleet(asked), new Ledger(asked)];
    const { order } = planReboots(asked);
    const needlessExcesses = order.filter(({ name }) => {
      const hadWay = ledger.hasWayWithinMemory(name);
      return ledger.move(planned.tryReboot(name)!.places) && hadWay;
    });
    expect(order).toHaveLength(asked.fleet.hypervisors.length);
    return { ledger, needlessExcesses };
  }

  const evenPools = fc.record({
    used: fc.integer({ min: 8, max: 100 }),
    percent: fc.integer({ min: 50, max: 85 }),
    ratio: fc.constantFrom(1, 1.5),
    seed: fc.nat(),
  });

  it('leaves an even pool even, and within its physical memory wherever it can', async () => {
    await fc.assert(
      fc.property(evenPools, (pool) => {
        const asked = poolOf(pool);

        const { ledger, needlessExcesses } = playRound(asked);

        expect(needlessExcesses).toEqual([]);
        expect(ledger.fullestPercent).toBeLessThanOrEqual(new Ledger(asked).fullestPercent + 20);
      }),
      { numRuns: upTo(200), examples: [[{ used: 8, percent: 85, ratio: 1.5, seed: 1 }]] },
    );
  });

  it('leaves a packed pool with at most one empty hypervisor fewer, even if it is packed beyond its memory', async () => {
    const packedPools = fc
      .record({
        used: fc.integer({ min: 6, max: 60 }),
        empty: fc.integer({ min: 2, max: 40 }),
        share: fc.integer({ min: 90, max: 100 }),
        ratio: fc.constantFrom(1, 1.5),
        isBeyondMemory: fc.boolean(),
        seed: fc.nat(),
      })
      .map((pool) => ({ ...pool, percent: pool.share * (pool.isBeyondMemory ? pool.ratio : 1) }));

    await fc.assert(
      fc.property(packedPools, (pool) => {
        expect(playRound(poolOf(pool)).ledger.emptyCount).toBeGreaterThanOrEqual(pool.empty - 1);
      }),
      { numRuns: upTo(200) },
    );
  });

  it('starts no further drain in parallel that would exceed physical memory', async () => {
    const parallel = { hypervisors: 100, perZone: 100 };
    const rules = parallelRulesOf({ options: z.object(campaignSettings).parse({ parallel }) });

    await fc.assert(
      fc.property(evenPools, (pool) => {
        const asked = poolOf({ ...pool, used: Math.min(pool.used, 30) });
        const { fleet, avoided } = asked;
        const ledger = new Ledger(asked);
        const underWay: AssignedDrain[] = [];
        // The others need no reboot, so they get the servers, and do not keep a further drain from starting.
        const pending = new Set(
          fleet.hypervisors.slice(fleet.hypervisors.length / 2).map(({ name }) => name),
        );
        for (const name of pending) {
          const next = nextDrain(
            [name],
            { fleet, avoided, underWay, pending, failed: [], attempted: [] },
            rules,
          );
          if (next.is !== Next.drainInParallel) continue;
          expect(ledger.move(Object.entries(next.drain.moves)) && underWay.length > 0).toBe(false);
          underWay.push(next.drain);
        }
        expect(underWay.length).toBeGreaterThan(0);
      }),
      { numRuns: upTo(100) },
    );
  });
});
