/** Moves that lead from one placement to another, with the NUMA cells to use on the target. */
import { cellChoices } from './cell-choices.ts';
import type { Model } from './model.ts';
import { Placement } from './placement.ts';

/** A unit that moves from one hypervisor to another ("leg"): a single server, or a hard affinity group. */
export interface UnitMove {
  readonly servers: readonly number[];
  readonly from: number;
  readonly to: number;
  /** Bit mask of NUMA cells on the target, by server. */
  readonly cells: readonly number[];
  /** A temporary move: the servers leave the target again. */
  readonly isDetour?: boolean;
}

export interface Dropped {
  readonly server: number;
  readonly why: string;
}

/** A placement with the servers on the hypervisors given by `at`. */
export function placementAt(model: Model, at: Int32Array): Placement {
  const placement = new Placement(model);
  for (const [s, h] of at.entries()) {
    if (placement.at[s] === h) continue;
    placement.take(s);
    placement.put(s, h);
  }
  return placement;
}

/** One leg per unit that changes its hypervisor. A unit that cannot move as a whole is dropped. */
export function movesBetween(start: Placement, target: Int32Array): { legs: UnitMove[]; dropped: Dropped[] } {
  const { units } = start.model;
  const cells = cellsAt(start, target);
  const legs: UnitMove[] = [];
  const dropped: Dropped[] = [];
  for (let unit = 0; unit < units.start.length - 1; unit++) {
    const servers = [...units.items.subarray(units.start[unit], units.start[unit + 1])];
    if (servers.every((s) => start.at[s] === target[s])) continue;
    const from = start.at[servers[0]!]!;
    const to = target[servers[0]!]!;
    if (servers.every((s) => start.at[s] === from && target[s] === to))
      legs.push({ servers, from, to, cells: servers.map((s) => cells[s]!) });
    else
      for (const server of servers)
        if (start.at[server] !== target[server])
          dropped.push({ server, why: 'its affinity group would be split across several hypervisors' });
  }
  return { legs, dropped };
}

/**
 * NUMA cells of each server in the target placement. Servers that stay keep theirs; arriving ones are packed around
 * them, the largest first. 0 for a server that is bound to none, or for which none are free.
 */
function cellsAt(start: Placement, target: Int32Array): Int32Array {
  const { model } = start;
  const { kinds, kindOf } = model;
  const movers = [...target.keys()].filter((s) => start.at[s] !== target[s]);
  const bound = movers.filter((s) => kinds.cells[kindOf[s]!]! > 0);
  const cells = new Int32Array(target.length);
  if (bound.length === 0) return cells;
  const end = start.copy();
  for (const s of movers) end.take(s);
  for (const [h, arrivals] of Map.groupBy(bound, (s) => target[s]!)) {
    const largestFirst = arrivals.toSorted((a, b) => sizeOf(b) - sizeOf(a) || a - b);
    packCells(end, h, { arrivals: largestFirst, cells, triesLeft: TRIES });
  }
  return cells;

  function sizeOf(s: number): number {
    const kind = kindOf[s]!;
    return kinds.cells[kind]! * 1e9 + kinds.cellVcpus[kind]! * 1e6 + kinds.cellRamMb[kind]!;
  }
}

/** Maximum number of attempts per hypervisor; the first one nearly always works. */
const TRIES = 2000;

interface Packing {
  readonly arrivals: readonly number[];
  readonly cells: Int32Array;
  triesLeft: number;
}

/** Depth-first search, the tightest cells first. Returns whether all arrivals got cells. */
function packCells(end: Placement, hypervisor: number, packing: Packing, next = 0): boolean {
  const server = packing.arrivals[next];
  if (server === undefined) return true;
  const kind = end.model.kindOf[server]!;
  const usual = end.cellsFor(kind, hypervisor);
  const others = cellChoices(end.model, [kind], hypervisor).choices.map(([cells]) => cells!);
  for (const cells of new Set([usual, ...others])) {
    if (packing.triesLeft-- <= 0) return false;
    if (!end.fitsInCells(kind, hypervisor, cells)) continue;
    end.hold(server, hypervisor, cells);
    packing.cells[server] = cells;
    const isDone = packCells(end, hypervisor, packing, next + 1);
    end.release(server, hypervisor, cells);
    if (isDone) return true;
  }
  packing.cells[server] = usual;
  return false;
}
