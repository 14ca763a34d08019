/**
 * Stale records about a hypervisor in Nova and Placement. Those from before its first check do not prevent a reboot.
 * Newer ones do, because they may belong to a server that is currently invisible.
 */

import { formatCount, formatDuration } from '../../../common/format.ts';
import { HOUR_MS } from '../../../common/time/duration.ts';
import type { Migration, Occupancy, Server } from './cloud.ts';
import { isFinal } from './is-final.ts';
import { classifyOrphan } from './orphaned-allocations.ts';

/** A stale record, with the reason and the command that removes it. */
export type StaleRecord = { readonly key: string; readonly why: string };

/** Keys of the stale records found when the hypervisor was first checked. */
export type KnownRows = readonly string[];

export type StaleRecords = {
  readonly known: KnownRows;
  /** Known records that still exist, and new ones. */
  readonly old: readonly StaleRecord[];
  readonly fresh: readonly StaleRecord[];
};

/** A live migration whose record has not changed for this long is abandoned. */
const ABANDONED_MS = 24 * HOUR_MS;

/**
 * All stale records of a hypervisor. `servers` are the servers behind its allocations and migrations that are not on
 * it, read just before `occupancy`. Empty while Nova cannot see some servers, because their records look the same.
 */
export function staleRecordsOf(
  occupancy: Occupancy,
  servers: ReadonlyMap<string, Server>,
): readonly StaleRecord[] {
  if (occupancy.servers.some(({ status }) => status === 'UNKNOWN')) return [];
  return [
    ...occupancy.allocations.flatMap(({ consumer, resources }) => {
      const server = servers.get(consumer);
      // It may be reverted to this hypervisor.
      if (server?.status === 'VERIFY_RESIZE') return [];
      const candidate = { hypervisor: occupancy.hypervisor, consumer, resources };
      const orphan = classifyOrphan(candidate, server, occupancy);
      if (orphan === undefined) return [];
      const why = `Placement has allocated ${resources} for ${orphan.why} (${orphan.repair})`;
      return [{ key: allocationKey(consumer), why }];
    }),
    ...occupancy.migrations
      .filter((migration) => isAbandoned(migration, occupancy, servers.get(migration.serverId)))
      .map((migration) => ({
        key: migrationKey(migration),
        why: `${migration.kind} ${migration.id} of ${migration.serverId.slice(0, 4)}… has been ${migration.status} for ${formatDuration(ageMs(migration, occupancy))} without making progress`,
      })),
  ];
}

/** Ids of consumers and migrated servers that are not on the hypervisor and must be looked up. */
export function consumersToCheck({ servers, allocations, migrations }: Occupancy): readonly string[] {
  const here = new Set(servers.map(({ id }) => id));
  const ids = [...allocations.map(({ consumer }) => consumer), ...migrations.map(({ serverId }) => serverId)];
  return [...new Set(ids)].filter((id) => !here.has(id));
}

/** Splits the records found into old and new. At the first check (`known` undefined) all are old. */
export function compareRecords(found: readonly StaleRecord[], known: KnownRows | undefined): StaleRecords {
  const before = new Set(known ?? found.map(({ key }) => key));
  const old = found.filter(({ key }) => before.has(key));
  return { known: old.map(({ key }) => key), old, fresh: found.filter(({ key }) => !before.has(key)) };
}

/** Describes new stale records, with commands; undefined if there are none. */
export function describeNewRecords({ fresh }: StaleRecords): string | undefined {
  if (fresh.length === 0) return undefined;
  const rows = fresh.slice(0, 3).map(({ why }) => why);
  const more = fresh.length > rows.length ? [`and ${fresh.length - rows.length} more`] : [];
  return `${formatCount(fresh.length, 'stale record')} in Nova and Placement ${fresh.length === 1 ? 'has' : 'have'} appeared since the first check: ${[...rows, ...more].join('; ')}`;
}

export function allocationKey(consumer: string): string {
  return `allocation ${consumer}`;
}

/** The key changes whenever the migration does. */
export function migrationKey({ id, status, updatedAt }: Migration): string {
  return `migration ${id} ${status} ${updatedAt}`;
}

/** False for a resize, which its owner may still revert, and for a server that is here. */
function isAbandoned(migration: Migration, occupancy: Occupancy, server: Server | undefined): boolean {
  if (migration.kind !== 'live-migration' || isFinal(migration)) return false;
  if (occupancy.servers.some(({ id }) => id === migration.serverId)) return false;
  return server?.task === undefined && ageMs(migration, occupancy) >= ABANDONED_MS;
}

function ageMs({ updatedAt }: Migration, { from }: Occupancy): number {
  return Date.parse(from) - Date.parse(updatedAt);
}
