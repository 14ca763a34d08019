/** Report lines about the package snapshots of clustered machines. */

import { formatList } from '../../common/format.ts';
import { byName } from '../../common/names.ts';
import type { HostSnapshot } from '../hypervisors/updates/snapshots/package-snapshot.ts';
import type { ClusteredServices } from './rolling.ts';

/** By machine. */
export type LockedSnapshots = Readonly<Record<string, HostSnapshot>>;

/** Report lines: the machines on each snapshot, and the clusters whose members differ. */
export function describeSnapshots(
  services: ClusteredServices,
  locked: LockedSnapshots,
  wanted?: string,
): string[] {
  const snapshots = new Map<string, string>();
  const unknown: string[] = [];
  for (const [machine, snapshot] of Object.entries(locked)) {
    if ('name' in snapshot) snapshots.set(machine, snapshot.name);
    else unknown.push(`The snapshot of ${machine} is unknown: ${snapshot.unknown}`);
  }
  const listSnapshots = (hosts: readonly string[]) =>
    [...new Set(hosts.flatMap((host) => snapshots.get(host) ?? []))].toSorted(byName);

  const machines = [...snapshots.keys()];
  const inUse = listSnapshots(machines).map((name) => {
    const users = machines.filter((machine) => snapshots.get(machine) === name);
    const remark = wanted === undefined || wanted === name ? '' : ` (the requested snapshot is ${wanted})`;
    return `Snapshot ${name} is used by ${formatList(users, 20)}${remark}.`;
  });
  const mixed = Object.entries(services).flatMap(([cluster, { members }]) => {
    const names = listSnapshots(members);
    if (names.length <= 1) return [];
    return `The members of cluster ${cluster} use different snapshots: ${formatList(names)}.`;
  });
  return [...inUse, ...unknown, ...mixed];
}
