/**
 * A failed migration is a doubt, because its server, its source or its target may be at fault. It accuses an update only
 * if several servers fail to reach several hosts that have it, and do reach like hosts that lack it.
 */

import { formatCount, formatList } from '../../../../common/format.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Breaker } from '../../../../core/breakers/breakers.ts';
import { describeUpdate, isSameUpdate } from '../../names/update.ts';
import type { FailedArrivals } from '../../tables/failed-arrivals.ts';
import { updateBreaker } from '../../tables/reboot-breakers.ts';
import type { ServerMove } from '../../tables/servers.ts';
import { isWatched, type WatchedMachines } from '../../tables/watched-machines.ts';
import { isSinceLastReset } from '../breakers/causes.ts';
import { isOnTrial } from '../trial/stage.ts';
import { stageOn } from '../trial/watched-boots.ts';

type Move = Pick<ServerMove, 'how' | 'from' | 'to' | 'endedAt'>;

export interface MoveEvidence {
  /** By target. */
  readonly failures: ReadonlyMap<string, FailedArrivals>;
  readonly moves: readonly Move[];
  readonly machines: WatchedMachines;
  readonly breakers: ReadonlyMap<string, Breaker>;
  readonly now: EpochMs;
}

const FEWEST_SERVERS = 3;
const FEWEST_TARGETS = 2;

/** The stop that the latest failure to reach `target` calls for, if any. */
export function weighFailedMoves(
  target: string,
  { failures, moves, machines, breakers, now }: MoveEvidence,
): { readonly breaker: string; readonly why: string } | undefined {
  const update = machines[target]?.boot;
  if (update === undefined) return undefined;
  const breaker = updateBreaker(update);
  const updatedAt = findHostsOfTrial(target, machines, now);
  const cases = [...updatedAt].flatMap(([to, since]) =>
    (failures.get(to) ?? [])
      .filter(({ at }) => at >= since && isSinceLastReset(breakers.get(breaker), at))
      .filter(({ at, reached }) => reached !== undefined && at < (updatedAt.get(reached) ?? Infinity))
      .map(({ server }) => ({ to, server: server.id })),
  );
  const servers = new Set(cases.map(({ server }) => server));
  const targets = [...new Set(cases.map(({ to }) => to))].toSorted();
  if (servers.size < FEWEST_SERVERS || targets.length < FEWEST_TARGETS) return undefined;
  const arrivals = countArrivals(
    moves.filter(({ to = '' }) => targets.includes(to)),
    updatedAt,
  );
  if (arrivals >= cases.length) return undefined;
  const why = `${formatCount(servers.size, 'server')} could not be live-migrated to ${formatList(targets)}, which run ${describeUpdate(update)}, but then moved to hypervisors without that update`;
  return { breaker, why };
}

/** The hypervisors with the same update as `host`, and when they got it. Empty unless that is on trial on `host`. */
export function findHostsOfTrial(
  host: string,
  machines: WatchedMachines,
  now: EpochMs,
): Map<string, EpochMs> {
  const update = machines[host]?.boot;
  if (update === undefined || !isOnTrial(stageOn(host, machines, now))) return new Map();
  return new Map(
    Object.entries(machines).flatMap(([name, { boot }]) =>
      isWatched(boot, now) && isSameUpdate(boot, update) ? [[name, boot.since]] : [],
    ),
  );
}

/** `updatedAt` is by hypervisor. A move between two of them proves nothing, because both have the update. */
export function countArrivals(moves: readonly Move[], updatedAt: ReadonlyMap<string, EpochMs>): number {
  const isUpdated = (name: string, at: EpochMs): boolean => (updatedAt.get(name) ?? Infinity) <= at;
  return moves.filter(
    ({ how, from, to = '', endedAt }) =>
      how === 'live' && isUpdated(to, endedAt) && !isUpdated(from, endedAt),
  ).length;
}
