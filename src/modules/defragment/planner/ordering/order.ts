/** Orders moves so that there is always room for the next one, with temporary moves where needed. */
import { formatList } from '../../../../common/format.ts';
import type { Dropped, UnitMove } from '../moves.ts';
import type { Placement } from '../placement.ts';
import { begin, hasRoomForAll, performLeg, type SequenceProgress } from '../progress.ts';
import { findTemporaryHost, type TemporaryMove } from './temporary-move.ts';

export interface Order {
  /** Legal one after the other, even while a move occupies both hosts. Temporary moves are separate legs. */
  readonly legs: readonly UnitMove[];
  readonly detours: number;
  readonly dropped: readonly Dropped[];
}

/** Rank among legs that have room but take it from others; the lowest goes first. */
export type Preference = (leg: UnitMove, progress: SequenceProgress) => number;

/**
 * Legs to a hypervisor that has room for all its arrivals go at once. Among the others, `prefer` decides. If none has
 * room, one makes a temporary move; if that is impossible, one is dropped.
 */
export function orderOf(start: Placement, legs: readonly UnitMove[], prefer: Preference): Order {
  const barred = new Set<number>();
  for (;;) {
    const { done, dropped } = goThrough(begin(start, { legs, barred }), prefer);
    const detours = done.filter(({ isDetour }) => isDetour);
    const underway = new Set(detours.flatMap(({ servers }) => servers));
    const stranded = dropped.filter(({ server }) => underway.has(server));
    if (stranded.length === 0) return { legs: done, detours: detours.length, dropped };
    for (const { server } of stranded) barred.add(server);
  }
}

function goThrough(progress: SequenceProgress, prefer: Preference): SequenceProgress {
  settle(progress, [...progress.coming.keys()]);
  for (;;) {
    const waiting = progress.coming.flatMap((coming) => [...coming]);
    if (waiting.length === 0) return progress;
    const leg = nextOf(waiting, progress, prefer);
    const detour = leg === undefined ? findTemporaryHost(waiting, progress) : undefined;
    if (leg !== undefined) settle(progress, performLeg(leg, progress));
    else if (detour !== undefined) settle(progress, goAround(detour, progress));
    else settle(progress, drop(waiting, progress));
  }
}

/** Performs all legs that take no room from others, starting with those to the given hypervisors. */
function settle(progress: SequenceProgress, hypervisors: readonly number[]): void {
  const look = [...hypervisors];
  for (let h = look.pop(); h !== undefined; h = look.pop()) {
    const coming = progress.coming[h]!;
    if (coming.size === 0 || !hasRoomForAll(progress.placement, [...coming])) continue;
    for (const leg of coming) look.push(...performLeg(leg, progress));
  }
}

function nextOf(
  waiting: readonly UnitMove[],
  progress: SequenceProgress,
  prefer: Preference,
): UnitMove | undefined {
  let best: UnitMove | undefined;
  let least = Number.POSITIVE_INFINITY;
  for (const leg of waiting) {
    const rank = prefer(leg, progress);
    if (rank >= least || !hasRoomForAll(progress.placement, [leg])) continue;
    best = leg;
    least = rank;
  }
  return best;
}

function goAround({ leg, by, cells }: TemporaryMove, progress: SequenceProgress): number[] {
  const { coming, leaving, barred } = progress;
  coming[leg.to]!.delete(leg);
  performLeg({ servers: leg.servers, from: leg.from, to: by, cells, isDetour: true }, progress);
  for (const server of leg.servers) barred.add(server);
  coming[leg.to]!.add({ ...leg, from: by });
  leaving[by]!++;
  return [leg.from, leg.to];
}

/** Drops a leg that can never get room, else one whose source keeps the most servers anyway. */
function drop(waiting: readonly UnitMove[], progress: SequenceProgress): number[] {
  const { placement, coming, leaving, dropped } = progress;
  const loss = (leg: UnitMove) =>
    leaving[leg.to] === 0
      ? Number.POSITIVE_INFINITY
      : placement.count[leg.from]! - leaving[leg.from]! + coming[leg.from]!.size;
  const leg = waiting.reduce((best, one) => (loss(one) > loss(best) ? one : best));
  coming[leg.to]!.delete(leg);
  leaving[leg.from]!--;
  const why = whyStuck(leg, progress);
  for (const server of leg.servers) dropped.push({ server, why });
  return [leg.from, leg.to];
}

function whyStuck({ to }: UnitMove, { placement, leaving, dropped }: SequenceProgress): string {
  const { hypervisors, servers } = placement.model.fleet;
  const { name } = hypervisors[to]!;
  if (leaving[to]! > 0)
    return `${name} has room for the server only after other servers have left. Those servers are blocked, too, and no hypervisor can hold one of them temporarily`;
  const stay = dropped.filter(({ server }) => placement.at[server] === to);
  const since =
    stay.length === 0
      ? ''
      : `, since ${formatList(
          stay.map(({ server }) => servers[server]!.id),
          3,
        )} cannot leave`;
  return `${name} has no room for the server${since}`;
}
