/** Finds the optimal moves in a very small pool by searching all reachable states. */
import { cellChoices } from './cell-choices.ts';
import { membersOf } from './classes.ts';
import type { Model } from './model.ts';
import type { UnitMove } from './moves.ts';
import { Placement } from './placement.ts';
import { hasRoomForAll } from './progress.ts';
import { type SearchState, StateQueue } from './state-queue.ts';

/** The best way to empty a given number of hypervisors: fewest moves, then lowest cost. */
export interface OptimalMoves {
  readonly emptied: number;
  /** Includes temporary moves. */
  readonly moves: number;
  readonly cost: number;
  /** In a legal order. */
  readonly legs: readonly UnitMove[];
}

export interface ExhaustiveSearchLimits {
  readonly maxMoves: number;
  /** Maximum number of hypervisors to empty. */
  readonly most: number;
  /** Maximum number of states to visit before giving up. */
  readonly states: number;
}

/** A possible location of a unit: the hypervisor, and the cells of each member. */
interface Spot {
  readonly hypervisor: number;
  readonly cells: readonly number[];
}

/** The state space. A state is a number whose digits (in a mixed radix) are the spots of the units. */
interface StateSpace {
  readonly placement: Placement;
  readonly hypervisors: readonly number[];
  /** Servers of each unit that can move. */
  readonly units: readonly (readonly number[])[];
  /** Possible locations of each unit, the original one first. */
  readonly spots: readonly (readonly Spot[])[];
  /** The spot that each unit is in now. */
  readonly now: Int32Array;
}

/**
 * The best way for each number of hypervisors that can be emptied, starting with 0; undefined if there are too many
 * states. A migrating server occupies both hosts, and hypervisors that were empty are empty again at the end.
 */
export function searchExhaustively(
  model: Model,
  pool: number,
  limits: ExhaustiveSearchLimits,
): readonly OptimalMoves[] | undefined {
  const space = stateSpaceOf(model, pool);
  if (sizesOf(space).reduce((product, size) => product * size, 1) > Number.MAX_SAFE_INTEGER) return undefined;
  const ways = new Map<number, OptimalMoves>();
  const queue = new StateQueue({ key: 0, moves: 0, cost: 0 });
  let states = 0;
  for (let state = queue.next(); state !== undefined; state = queue.next()) {
    if (states++ >= limits.states) return undefined;
    goTo(space, state);
    const emptied = emptiedIn(space);
    if (emptied !== undefined && emptied <= limits.most && !ways.has(emptied))
      ways.set(emptied, wayTo(space, state, emptied));
    if (ways.has(limits.most)) break;
    for (const next of nextOf(space, state, queue)) if (next.moves <= limits.maxMoves) queue.add(next);
  }
  return [...ways.values()].toSorted((a, b) => a.emptied - b.emptied);
}

function stateSpaceOf(model: Model, pool: number): StateSpace {
  const { poolOf, canMove, canTake, home, unitOf, cellsAtHome, kindOf } = model;
  const hypervisors = [...poolOf.keys()].filter((h) => poolOf[h] === pool);
  const movers = [...home.keys()].filter((s) => canMove[s] === 1 && poolOf[home[s]!] === pool);
  const units = [...new Set(movers.map((s) => unitOf[s]!))].map((unit) => [...membersOf(model, unit)]);
  const targets = hypervisors.filter((h) => canTake[h] === 1);
  const spots = units.map((servers) => {
    const kinds = servers.map((s) => kindOf[s]!);
    const start = { hypervisor: home[servers[0]!]!, cells: servers.map((s) => cellsAtHome[s]!) };
    const isStart = ({ hypervisor, cells }: Spot): boolean =>
      hypervisor === start.hypervisor && cells.every((cell, i) => cell === start.cells[i]);
    const others = targets.flatMap((hypervisor) =>
      cellChoices(model, kinds, hypervisor).choices.map((cells) => ({ hypervisor, cells })),
    );
    return [start, ...others.filter((spot) => !isStart(spot))];
  });
  return { placement: new Placement(model), hypervisors, units, spots, now: new Int32Array(units.length) };
}

function sizesOf({ spots }: StateSpace): number[] {
  return spots.map(({ length }) => length);
}

/** The spot of each unit in a state. */
function spotsIn({ spots }: StateSpace, { key }: SearchState): number[] {
  let rest = key;
  return spots.map(({ length }) => {
    const spot = rest % length;
    rest = (rest - spot) / length;
    return spot;
  });
}

/** Puts every unit where the state has it. */
function goTo(space: StateSpace, state: SearchState): void {
  const { placement, units, spots, now } = space;
  const then = spotsIn(space, state);
  const moved = [...units.keys()].filter((u) => now[u] !== then[u]);
  for (const u of moved) for (const server of units[u]!) placement.take(server);
  for (const u of moved) {
    const { hypervisor, cells } = spots[u]![then[u]!]!;
    for (const [i, server] of units[u]!.entries()) placement.put(server, hypervisor, cells[i]);
    now[u] = then[u]!;
  }
}

/** Undefined if the state cannot be final, because a hypervisor that was empty is in use. */
function emptiedIn({ placement, hypervisors }: StateSpace): number | undefined {
  const { isCandidate, wasEmpty } = placement.model;
  if (hypervisors.some((h) => wasEmpty[h] === 1 && placement.count[h]! > 0)) return undefined;
  return hypervisors.filter((h) => isCandidate[h] === 1 && placement.count[h] === 0).length;
}

/** States reachable by one move from the current one, without those already reached at no higher cost. */
function* nextOf(space: StateSpace, state: SearchState, queue: StateQueue): Generator<SearchState> {
  const { placement, units, spots, now } = space;
  let digit = 1;
  for (const [u, servers] of units.entries()) {
    const from = placement.at[servers[0]!]!;
    const moves = state.moves + servers.length;
    const cost = servers.reduce((sum, s) => sum + placement.model.cost[s]!, state.cost);
    for (const [spot, { hypervisor, cells }] of spots[u]!.entries()) {
      const key = state.key + (spot - now[u]!) * digit;
      if (hypervisor === from || queue.knowsBetter(key, moves, cost)) continue;
      const hasRoom =
        servers.length === 1
          ? placement.fits(servers[0]!, hypervisor, cells[0])
          : hasRoomForAll(placement, [{ servers, from, to: hypervisor, cells }]);
      if (hasRoom) yield { key, moves, cost, before: state };
    }
    digit *= spots[u]!.length;
  }
}

function wayTo(space: StateSpace, end: SearchState, emptied: number): OptimalMoves {
  const states: SearchState[] = [];
  for (let state: SearchState | undefined = end; state !== undefined; state = state.before)
    states.unshift(state);
  const at = states.map((state) => spotsIn(space, state));
  const ways = at.slice(1).map((spots, i) => ({ u: spots.findIndex((spot, u) => spot !== at[i]![u]), i }));
  const legs = ways.map(({ u, i }) => {
    const { hypervisor: to, cells } = space.spots[u]![at[i + 1]![u]!]!;
    const from = space.spots[u]![at[i]![u]!]!.hypervisor;
    const isDetour = ways.some((later) => later.u === u && later.i > i);
    return { servers: space.units[u]!, from, to, cells, isDetour };
  });
  return { emptied, moves: end.moves, cost: end.cost, legs };
}
