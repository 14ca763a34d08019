/** Chooses the hosts of an outage whose own runs begin now, before the cut. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { listOpenHosts, type Maintenance } from '../../tables/maintenances.ts';
import { findNextHostRun, findNextMoves, findNextSetRun, type HostTask } from './due.ts';

export interface OpenRuns {
  readonly isSetOpen: boolean;
  readonly ofHosts: readonly HostTask[];
}

/** `dueAt` tells a further run for the same work from one for new work. */
export function listDueHosts(
  row: Maintenance,
  open: OpenRuns,
  now: EpochMs,
): (HostTask & { dueAt: EpochMs })[] {
  const { outage, plannedAt = row.advancedAt ?? 0 } = row;
  if (outage === undefined) return [];
  // The set is planned again only while no host is at work. It must not count a server that is on its way twice.
  const isPlanning = open.ofHosts.length === 0 && (open.isSetOpen || findNextSetRun(row) <= now);
  if (plannedAt < outage.stopAt && (isPlanning || now >= outage.stopAt)) return [];

  const laneOf = (name: string) => Math.max(0, outage.lanes?.findIndex((lane) => lane.includes(name)) ?? 0);
  const taken = new Set(
    open.ofHosts.flatMap(({ hypervisor, task }) => (task === 'moves' ? laneOf(hypervisor) : [])),
  );
  const idle = listOpenHosts(row).filter(
    (name) => !open.ofHosts.some(({ hypervisor }) => hypervisor === name),
  );
  // The host of the most urgent move comes first.
  const ordered = new Set(
    Object.values(row.servers).flatMap(({ host, end }) => (!end && idle.includes(host) ? host : [])),
  );
  return [...ordered.union(new Set(idle))].flatMap((hypervisor): (HostTask & { dueAt: EpochMs })[] => {
    const movesAt = findNextMoves(row, hypervisor);
    if (movesAt <= now && !taken.has(laneOf(hypervisor))) {
      taken.add(laneOf(hypervisor));
      return [{ hypervisor, task: 'moves', dueAt: movesAt }];
    }
    const dueAt = findNextHostRun(row, hypervisor);
    return dueAt <= now ? [{ hypervisor, task: 'host', dueAt }] : [];
  });
}
