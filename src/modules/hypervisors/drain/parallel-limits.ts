/** The site's limits on simultaneous drains and migrations, and the network links that a migration uses. */
import { z } from 'zod';
import type { RecordOf } from '../../../common/record-type.ts';
import type { Hypervisor } from '../../openstack/fleet/cloud.ts';
import type { ParallelSchema } from '../options/parallel-options.ts';

export type ParallelLimits = z.output<typeof ParallelSchema>;

/** What a drain that runs beside others may do. It does nothing else. */
export const AssignmentSchema = z.strictObject({
  moves: z
    .record(z.string(), z.string())
    .describe('Maps the ID of each server to the hypervisor that it will be migrated to'),
  stops: z.array(z.string()).describe('The ids of the servers that are shut down instead of migrated'),
  atOnce: z.int().nonnegative().describe('The number of migrations that this drain may run at the same time'),
  links: z
    .array(z.string())
    .describe('The network uplinks on which capacity is reserved for the migrations of this drain'),
});
export type Assignment = RecordOf<typeof AssignmentSchema>;

type LinkedHost = Pick<Hypervisor, 'name' | 'aggregates' | 'traits'>;

/** The limited links that a migration uses, with the number of migrations that each can carry. */
export function linksBetween(from: LinkedHost, to: LinkedHost, limits: ParallelLimits): Map<string, number> {
  const links = new Map<string, number>();
  if (limits.migrations !== undefined) links.set('the network', limits.migrations);
  if (limits.perTarget !== undefined) links.set(`the link of ${to.name}`, limits.perTarget);
  for (const { prefix, migrations } of limits.links) {
    // A migration crosses the uplink of every group that contains only one of the two hypervisors.
    for (const label of findLabels(from, prefix).symmetricDifference(findLabels(to, prefix))) {
      const link = `the uplink of ${label}`;
      links.set(link, Math.min(migrations, links.get(link) ?? migrations));
    }
  }
  return links;
}

function findLabels({ aggregates, traits }: LinkedHost, prefix: string): Set<string> {
  return new Set([...aggregates, ...traits].filter((label) => label.startsWith(prefix)));
}

/** Whether the drain may send a server to `to`, after its assigned target has failed. */
export function mayDivert(
  { links }: Assignment,
  { from, to }: { readonly from: LinkedHost; readonly to: LinkedHost },
  limits: ParallelLimits,
): boolean {
  return [...linksBetween(from, to, limits).keys()].every((link) => links.includes(link));
}

/** Number of simultaneous migrations of a drain that runs alone. It fits every link, wherever the servers go. */
export function migrationsOfSoleDrain(limits: ParallelLimits): number {
  return migrationsPerLane(limits, 1);
}

/** The same for each of several drains that run side by side without reserved links. */
export function migrationsPerLane(limits: ParallelLimits, lanes: number): number {
  return Math.max(1, Math.min(limits.servers, Math.floor(narrowestLink(limits) / lanes)));
}

/** How many migrations fit every link at once. */
export function narrowestLink({
  migrations = Infinity,
  perTarget = Infinity,
  links,
}: ParallelLimits): number {
  return Math.min(migrations, perTarget, ...links.map((link) => link.migrations));
}
