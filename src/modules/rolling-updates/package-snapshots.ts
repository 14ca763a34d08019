/** Report lines about the package snapshots of clustered machines. */

import { formatList } from '../../common/format.ts';
import { byName } from '../../common/names.ts';
import type { LockedSnapshot } from '../hypervisors/probe/package-snapshot.ts';
import type { ClusteredServices } from './rolling.ts';

/** By machine. */
export type LockedSnapshots = Readonly<Record<string, LockedSnapshot>>;

/** Report lines: the machines on each snapshot, and the clusters whose members differ. */
export function describeSnapshots(
  services: ClusteredServices,
  locked: LockedSnapshots,
  wanted?: string,
): string[] {
  const all = Object.entries(locked);
  const known = all.flatMap(([machine, one]) => ('name' in one ? [{ machine, name: one.name }] : []));
  const namesOn = (machines: readonly string[]) =>
    [...new Set(known.flatMap(({ machine, name }) => (machines.includes(machine) ? name : [])))].toSorted(
      byName,
    );
  return [
    ...namesOn(Object.keys(locked)).map((name) => {
      const machines = known.flatMap((one) => (one.name === name ? one.machine : []));
      const off = wanted === undefined || wanted === name ? '' : ` (the requested snapshot is ${wanted})`;
      return `Snapshot ${name} is used by ${formatList(machines, 20)}${off}.`;
    }),
    ...all.flatMap(([machine, one]) =>
      'unknown' in one ? `The snapshot of ${machine} is unknown: ${one.unknown}` : [],
    ),
    ...Object.entries(services).flatMap(([cluster, { members }]) => {
      const names = namesOn(members);
      return names.length > 1
        ? `The members of cluster ${cluster} use different snapshots: ${formatList(names)}.`
        : [];
    }),
  ];
}
