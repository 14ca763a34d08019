/** Nova's migrations: list, progress, force-complete and abort. */
import { z } from 'zod';
import type { CopyProgress, Migration, MigrationProgress } from '../fleet/cloud.ts';
import { isFinal } from '../fleet/is-final.ts';
import { OpenStackError, unlessGone } from './error.ts';
import { readPages } from './pages.ts';
import type { ServiceCall, Session } from './session.ts';
import { utc } from './time.ts';

const Row = z.object({
  id: z.union([z.number(), z.string()]).transform(String),
  uuid: z.string(),
  instance_uuid: z.string(),
  migration_type: z.string().nullish(),
  status: z.string(),
  source_node: z.string().nullish(),
  source_compute: z.string().nullish(),
  dest_node: z.string().nullish(),
  created_at: z.string(),
  updated_at: z.string().nullish(),
});

function toMigration(row: z.infer<typeof Row>): Migration {
  return {
    id: row.id,
    uuid: row.uuid,
    serverId: row.instance_uuid,
    kind: row.migration_type ?? 'migration',
    status: row.status,
    from: row.source_node ?? row.source_compute ?? '',
    ...(row.dest_node && { to: row.dest_node }),
    createdAt: utc(row.created_at),
    updatedAt: utc(row.updated_at ?? row.created_at),
  };
}

/** Migrations of one server, from and to one compute host, or with one status or type; newest first. */
export async function listMigrations(
  session: Session,
  of:
    | { readonly instance_uuid: string }
    | { readonly host: string }
    | { readonly status: string }
    | { readonly migration_type: string },
): Promise<Migration[]> {
  const rows = await readPages(
    session,
    { service: 'compute', method: 'GET', path: '/os-migrations', query: of, everyCell: true },
    { key: 'migrations', row: Row },
  );
  return rows
    .map(toMigration)
    .toSorted((a, b) => b.createdAt.localeCompare(a.createdAt) || Number(b.id) - Number(a.id));
}

/** Every status that Nova gives a migration before a final one. */
const OPEN_STATUSES = [
  'accepted',
  'queued',
  'preparing',
  'running',
  'pre-migrating',
  'migrating',
  'post-migrating',
  'finished',
  'confirming',
  'reverting',
];

/** Nova's filter takes only one status, and without a filter it lists the whole history of the cloud. */
export async function listOpenMigrations(session: Session): Promise<Migration[]> {
  const lists = await Promise.all(OPEN_STATUSES.map((status) => listMigrations(session, { status })));
  // A migration that advances meanwhile may be in two lists.
  return [...new Map(lists.flat().map((migration) => [migration.uuid, migration])).values()];
}

const bytes = z.number().nullish();
const Progress = z.object({
  migration: z.object({
    memory_total_bytes: bytes,
    memory_processed_bytes: bytes,
    memory_remaining_bytes: bytes,
    disk_total_bytes: bytes,
    disk_processed_bytes: bytes,
    disk_remaining_bytes: bytes,
  }),
});

/** Zeros until the hypervisor has reported. Undefined if the live migration is not running. */
export async function readProgress(
  session: Session,
  serverId: string,
  migrationId: string,
): Promise<MigrationProgress | undefined> {
  const path = `/servers/${serverId}/migrations/${migrationId}`;
  const answer = await unlessGone(session({ service: 'compute', method: 'GET', path }, Progress));
  if (answer === undefined) return undefined;
  const copyOf = (part: 'memory' | 'disk'): CopyProgress => ({
    totalBytes: answer.migration[`${part}_total_bytes`] ?? 0,
    processedBytes: answer.migration[`${part}_processed_bytes`] ?? 0,
    remainingBytes: answer.migration[`${part}_remaining_bytes`] ?? 0,
  });
  const [memory, disk] = [copyOf('memory'), copyOf('disk')];
  return {
    totalBytes: memory.totalBytes + disk.totalBytes,
    processedBytes: memory.processedBytes + disk.processedBytes,
    remainingBytes: memory.remainingBytes + disk.remainingBytes,
    memory,
    disk,
  };
}

/**
 * Makes Nova complete a running live migration, even if it has to pause the server. Does nothing if the migration has
 * ended. Throws a retryable OpenStackError if it is not running yet.
 */
export async function forceComplete(session: Session, serverId: string, migrationId: string): Promise<void> {
  const path = `/servers/${serverId}/migrations/${migrationId}`;
  const body = { force_complete: null };
  await unlessEnded(session, { serverId, migrationId }, { method: 'POST', path: `${path}/action`, body });
}

/**
 * Aborts a live migration. Does nothing if it has ended. Throws a retryable OpenStackError if it is in one of the short
 * states that cannot be aborted.
 */
export async function abort(session: Session, serverId: string, migrationId: string): Promise<void> {
  const path = `/servers/${serverId}/migrations/${migrationId}`;
  await unlessEnded(session, { serverId, migrationId }, { method: 'DELETE', path });
}

async function unlessEnded(
  session: Session,
  { serverId, migrationId }: { serverId: string; migrationId: string },
  call: Omit<ServiceCall, 'service'>,
): Promise<void> {
  try {
    await session({ service: 'compute', ...call }, z.unknown());
  } catch (error) {
    const isRefusal = error instanceof OpenStackError && [400, 404, 409].includes(error.status ?? 0);
    if (!isRefusal) throw error;
    const record = (await listMigrations(session, { instance_uuid: serverId })).find(
      ({ id }) => id === migrationId,
    );
    if (record === undefined || isFinal(record)) return;
    throw new OpenStackError(`${error.message} (the migration is ${record.status})`, {
      retryable: true,
      cause: error,
    });
  }
}
