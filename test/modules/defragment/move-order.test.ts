/** Moves start as soon as their dependencies allow, and a failed move blocks only its dependants. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { planDefragmentation } from '../../../src/modules/defragment/defragment.ts';
import type {
  DefragmentPlan,
  DefragmentPolicy,
  PlannedMove,
} from '../../../src/modules/defragment/defragment-plan.ts';
import {
  type ConcurrencyLimits,
  MoveOrder,
  type OrderRules,
} from '../../../src/modules/defragment/move-order.ts';
import { boundServers } from '../../../src/modules/defragment/plan-clock.ts';
import { modelOf } from '../../../src/modules/defragment/planner/model.ts';
import { sequence } from '../../../src/modules/defragment/planner/ordering/sequence.ts';
import type { FleetFile } from '../../../src/modules/openstack/fleet/fleet-file.ts';
import {
  addServer,
  missingFor,
  removeServer,
  usageByHost,
  whyNotCells,
} from '../../../src/modules/openstack/fleet/host-usage.ts';
import { named } from './planner/support/replay.ts';
import { smallFleets } from './planner/support/small-fleets.ts';

const FEW: ConcurrencyLimits = { parallel: 20, outPerHypervisor: 1, inPerHypervisor: 2 };
const ANY: ConcurrencyLimits = { parallel: Infinity, outPerHypervisor: Infinity, inPerHypervisor: Infinity };

/** `a hv1>hv2 30`: server, source, target and duration in seconds. */
function parse(text: string): PlannedMove {
  const [server = '', ends = '', seconds] = text.split(' ');
  const [from = '', to = ''] = ends.split('>');
  return { server, from, to, ...(seconds !== undefined && { seconds: Number(seconds) }) };
}

/** Moves are shown by server name; a server that moves twice appears twice. */
function orderOf(
  waves: readonly (readonly string[])[],
  limits: ConcurrencyLimits,
  rules: Omit<OrderRules<PlannedMove>, 'limits'> = {},
) {
  const order = new MoveOrder(
    waves.map((wave) => wave.map(parse)),
    { limits, ...rules },
  );
  const underWay = (name: string) => order.underWay.find(({ server }) => server === name)!;
  return {
    /** Starts all moves that may start. */
    go: () => {
      const next = order.next();
      order.begin(next);
      return next.map(({ server }) => server);
    },
    end: (name: string) => order.end(underWay(name)),
    fail: (name: string) => order.fail(underWay(name)),
    drop: (name: string) => order.end(order.next().find(({ server }) => server === name)!),
    left: () => order.left().map((wave) => wave.map(({ server }) => server)),
  };
}

describe('MoveOrder', () => {
  it.each<[string, string[][], ConcurrencyLimits, string[]]>([
    [
      'all migrations at once if they are independent',
      [['a hv1>hv2', 'b hv1>hv2'], ['c hv1>hv2']],
      ANY,
      ['a', 'b', 'c'],
    ],
    [
      'only one migration from each hypervisor',
      [['a hv1>hv3'], ['b hv1>hv4'], ['c hv2>hv5']],
      FEW,
      ['a', 'c'],
    ],
    [
      'at most two migrations to each hypervisor',
      [['a hv1>hv9', 'b hv2>hv9'], ['c hv3>hv9']],
      FEW,
      ['a', 'b'],
    ],
    [
      'no more migrations than the total limit allows',
      [['a hv1>hv2'], ['b hv3>hv4']],
      { ...FEW, parallel: 1 },
      ['a'],
    ],
    [
      'at least one migration, regardless of the limits',
      [['a hv1>hv2']],
      { parallel: 0, outPerHypervisor: 0, inPerHypervisor: 0 },
      ['a'],
    ],
    [
      'no migration to a hypervisor on which an earlier wave still has to make room',
      [['a hv1>hv2'], ['b hv3>hv1']],
      FEW,
      ['a'],
    ],
    [
      'a migration to a hypervisor that another server leaves in the same wave',
      [['a hv1>hv2', 'b hv3>hv1']],
      FEW,
      ['a', 'b'],
    ],
    [
      'a migration to a hypervisor that another server leaves in a later wave',
      [['b hv3>hv1'], ['a hv1>hv2']],
      FEW,
      ['b', 'a'],
    ],
    ['only one migration of the same server at a time', [['a hv1>hv2'], ['a hv2>hv3']], ANY, ['a']],
    [
      'migrations from the hypervisor that takes longest to empty first',
      [['a hv1>hv5 30', 'b hv2>hv6 20'], ['c hv2>hv7 20']],
      { ...FEW, parallel: 1 },
      ['b'],
    ],
  ])('chooses which migrations of a defragmentation plan start first (%s)', (_, waves, limits, begun) => {
    expect(orderOf(waves, limits).go()).toEqual(begun);
  });

  it('starts the next migration from a hypervisor as soon as the previous migration has ended, without waiting for the rest of its batch', () => {
    const order = orderOf([['a hv1>hv3', 'b hv2>hv4'], ['c hv1>hv5'], ['d hv1>hv6']], FEW);

    expect(order.go()).toEqual(['a', 'b']);
    order.end('a');
    expect(order.go()).toEqual(['c']);
    order.end('c');
    expect(order.go()).toEqual(['d']);
  });

  it('makes a migration wait only for the earlier migrations that free up room on its target hypervisor', () => {
    const order = orderOf([['a hv1>hv3', 'b hv1>hv4'], ['c hv5>hv1'], ['d hv1>hv6']], {
      ...ANY,
      outPerHypervisor: 2,
    });

    expect(order.go()).toEqual(['a', 'b']);
    order.end('b');
    expect(order.go()).toEqual(['d']);
    order.end('a');
    expect(order.go()).toEqual(['c']);
  });

  it('blocks only the migrations that depend on a failed migration', () => {
    const order = orderOf([['a hv1>hv2'], ['b hv3>hv1', 'c hv1>hv4'], ['a hv2>hv5']], FEW);

    expect(order.go()).toEqual(['a']);
    order.fail('a');
    expect(order.go()).toEqual(['c']);
    order.end('c');
    expect(order.go()).toEqual([]);
    expect(order.left()).toEqual([['a'], ['b'], ['a']]);
  });

  it('does not wait for a migration that is no longer needed', () => {
    const order = orderOf([['a hv1>hv2'], ['b hv3>hv1']], FEW);

    order.drop('a');

    expect(order.go()).toEqual(['b']);
  });

  it('runs no other batch of migrations while a batch is moving an affinity group', () => {
    const order = orderOf([['a hv1>hv2', 'b hv3>hv4'], ['c hv1>hv5'], ['d hv3>hv6']], FEW, {
      isBound: ({ server }) => server === 'c',
    });

    expect(order.go()).toEqual(['a', 'b']);
    order.end('a');
    expect(order.go()).toEqual([]);
    order.end('b');
    expect(order.go()).toEqual(['c']);
    order.end('c');
    expect(order.go()).toEqual(['d']);
  });

  it('moves servers that belong to the same cluster one at a time', () => {
    const order = orderOf([['a hv1>hv2', 'b hv3>hv4', 'c hv5>hv6']], FEW, {
      apartAs: ({ server }) => (server === 'c' ? undefined : 'db'),
    });

    expect(order.go()).toEqual(['a', 'c']);
    order.end('a');
    expect(order.go()).toEqual(['b']);
  });
});

describe('MoveOrder on any plan', () => {
  const fleets = smallFleets({ hypervisors: [5, 8], servers: [6, 16] });
  const limits = fc.record({
    parallel: fc.integer({ min: 1, max: 6 }),
    outPerHypervisor: fc.integer({ min: 1, max: 2 }),
    inPerHypervisor: fc.integer({ min: 1, max: 3 }),
  });
  /** Targets of the servers; null for a plan that empties hypervisors. */
  const wishes = fc.option(fc.array(fc.nat(7), { minLength: 16, maxLength: 16 }), { freq: 4 });
  /** Which running move ends next, and whether it has failed. */
  const ends = fc.array(fc.record({ nth: fc.nat(5), fails: fc.nat(19).map((n) => n === 7) }), {
    minLength: 1,
    maxLength: 60,
    size: 'max',
  });

  it('the order of migrations never overfills a hypervisor, respects the concurrency limits, and never deadlocks', async () => {
    let moves = 0;
    await fc.assert(
      fc.property(fleets, wishes, limits, ends, fc.boolean(), (fleet, wishes, limits, ends, mayFail) => {
        const waves = wishes === null ? planned(fleet, limits) : shuffled(fleet, wishes, limits);
        moves += waves.flat().length;
        const bound = boundServers(fleet);
        const isBound = ({ server }: PlannedMove): boolean => bound.has(server);
        const order = new MoveOrder(waves, { limits, isBound });
        const books = new Books(fleet, limits);
        const failed = new Set<PlannedMove>();
        for (let i = 0; ; i++) {
          const next = order.next();
          order.begin(next);
          for (const move of next) books.begin(move);
          const { underWay } = order;
          if (underWay.length === 0) break;
          const { nth, fails } = ends[i % ends.length]!;
          const move = underWay[nth % underWay.length]!;
          if (fails && mayFail) {
            failed.add(move);
            order.fail(move);
            books.end(move, move.to);
          } else {
            order.end(move);
            books.end(move, move.from);
          }
        }
        const left = order.left();
        const isWhole = waves.map((wave) => wave.some(isBound));
        if (failed.size === 0) expect(left.flat()).toEqual([]);
        for (const move of left.flat()) expect(failed.has(move) || waitsFor(left, move, isWhole)).toBe(true);
      }),
      // Exhaustive search of a small pool takes up to a second.
      { numRuns: 400 },
    );
    expect(moves).toBeGreaterThan(500);
  });
});

const POLICY: Omit<DefragmentPolicy, keyof ConcurrencyLimits> = {
  maxMoves: Infinity,
  wanted: 'max',
  keepEmpty: 0,
  coolDownHours: 0,
  maxGibPerHypervisor: Infinity,
  seed: 1,
  iterations: 5,
};

function planned(fleet: FleetFile, limits: ConcurrencyLimits): DefragmentPlan['waves'] {
  return planDefragmentation(fleet, { ...POLICY, ...limits }, { isOver: () => false }).waves;
}

/** Moves every movable server, with temporary moves where servers swap places. */
function shuffled(
  fleet: FleetFile,
  wishes: readonly number[],
  limits: ConcurrencyLimits,
): DefragmentPlan['waves'] {
  const model = modelOf(fleet, POLICY);
  const { items, start } = model.units;
  const target = model.home.map((home, s) =>
    model.canMove[s] === 1 ? wishes[items[start[model.unitOf[s]!]!]!]! % model.hypervisorCount : home,
  );
  const { waves } = sequence(model, model.home, target, limits);
  return waves.map((wave) => wave.map((move) => named(fleet, move)));
}

/** Independent accounting of occupied resources, with the checker's functions. */
class Books {
  readonly #fleet: FleetFile;
  readonly #limits: ConcurrencyLimits;
  readonly #rooms: ReturnType<typeof usageByHost>;
  readonly #servers: ReadonlyMap<string, FleetFile['servers'][number]>;
  readonly #underWay = new Set<PlannedMove>();

  constructor(fleet: FleetFile, limits: ConcurrencyLimits) {
    this.#fleet = fleet;
    this.#limits = limits;
    this.#rooms = usageByHost(fleet);
    this.#servers = new Map(fleet.servers.map((server) => [server.id, server]));
  }

  begin(move: PlannedMove): void {
    const server = this.#servers.get(move.server)!;
    const room = this.#rooms.get(move.to)!;
    expect(this.#rooms.get(move.from)!.servers.has(server.id)).toBe(true);
    expect([...this.#underWay].some((other) => other.server === server.id)).toBe(false);
    expect(missingFor(room, server, this.#fleet.extraResources)).toBeUndefined();
    if (move.toCells !== undefined) expect(whyNotCells(room, server, move.toCells)).toBeUndefined();
    for (const { policy, members, maxPerHost } of this.#fleet.groups) {
      if (policy !== 'anti-affinity' || !members.includes(server.id)) continue;
      expect(members.filter((id) => room.servers.has(id)).length).toBeLessThan(maxPerHost);
    }
    addServer(room, server, move.toCells ?? []);
    this.#underWay.add(move);
    const { parallel, outPerHypervisor, inPerHypervisor } = this.#limits;
    const all = [...this.#underWay];
    expect(all.length).toBeLessThanOrEqual(parallel);
    expect(all.filter(({ from }) => from === move.from).length).toBeLessThanOrEqual(outPerHypervisor);
    expect(all.filter(({ to }) => to === move.to).length).toBeLessThanOrEqual(inPerHypervisor);
  }

  /** `gives`: the host that the server no longer occupies. */
  end(move: PlannedMove, gives: string): void {
    this.#underWay.delete(move);
    removeServer(this.#rooms.get(gives)!, this.#servers.get(move.server)!);
  }
}

/** Whether an incomplete move blocks this one. `isWhole`: waves that run alone. */
function waitsFor(
  left: readonly (readonly PlannedMove[])[],
  move: PlannedMove,
  isWhole: readonly boolean[],
): boolean {
  const wave = left.findIndex((moves) => moves.includes(move));
  const before = left.slice(0, wave);
  return (
    before.flat().some(({ server, from }) => server === move.server || from === move.to) ||
    before.some((moves, w) => moves.length > 0 && isWhole[w]!) ||
    (isWhole[wave]! && before.flat().length > 0)
  );
}
