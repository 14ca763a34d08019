/** Counts the live migrations that have reached updated hypervisors, so that failed ones can be weighed against them. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { ServerMove } from '../../tables/servers.ts';

/** `updatedAt` is by hypervisor. A move between two of them proves nothing, because both have the update. */
export function countArrivals(
  moves: readonly Pick<ServerMove, 'how' | 'from' | 'to' | 'endedAt'>[],
  updatedAt: ReadonlyMap<string, EpochMs>,
): number {
  const isUpdated = (name: string, at: EpochMs): boolean => (updatedAt.get(name) ?? Infinity) <= at;
  return moves.filter(
    ({ how, from, to = '', endedAt }) =>
      how === 'live' && isUpdated(to, endedAt) && !isUpdated(from, endedAt),
  ).length;
}
