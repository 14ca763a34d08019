/** State while moves are put in order: remaining moves and the current placement. */
import type { Dropped, UnitMove } from './moves.ts';
import type { Placement } from './placement.ts';

export interface SequenceProgress {
  readonly placement: Placement;
  /** Remaining legs by target. */
  readonly coming: readonly Set<UnitMove>[];
  /** Number of remaining legs by source. */
  readonly leaving: Int32Array;
  readonly done: UnitMove[];
  /** Servers that must not make a (further) temporary move. */
  readonly barred: Set<number>;
  readonly dropped: Dropped[];
}

export function begin(
  start: Placement,
  { legs, barred }: { readonly legs: readonly UnitMove[]; readonly barred: ReadonlySet<number> },
): SequenceProgress {
  const { hypervisorCount } = start.model;
  const coming = Array.from({ length: hypervisorCount }, () => new Set<UnitMove>());
  const leaving = new Int32Array(hypervisorCount);
  for (const leg of legs) {
    coming[leg.to]!.add(leg);
    leaving[leg.from]!++;
  }
  return { placement: start.copy(), coming, leaving, done: [], barred: new Set(barred), dropped: [] };
}

/** Whether the legs have room all at once, on top of the current servers. */
export function hasRoomForAll(placement: Placement, legs: readonly UnitMove[]): boolean {
  const held: { server: number; to: number; cells: number }[] = [];
  const isRoom = legs.every(({ servers, to, cells }) =>
    servers.every((server, i) => {
      if (!placement.fits(server, to, cells[i])) return false;
      placement.hold(server, to, cells[i]!);
      held.push({ server, to, cells: cells[i]! });
      return true;
    }),
  );
  for (const { server, to, cells } of held) placement.release(server, to, cells);
  return isRoom;
}

/** Performs a leg that has room. Returns the hypervisors whose free capacity changed. */
export function performLeg(
  leg: UnitMove,
  { placement, coming, leaving, done }: SequenceProgress,
): readonly number[] {
  for (const [i, server] of leg.servers.entries()) {
    placement.take(server);
    placement.put(server, leg.to, leg.cells[i]);
  }
  coming[leg.to]!.delete(leg);
  leaving[leg.from]!--;
  done.push(leg);
  return [leg.from, leg.to];
}
