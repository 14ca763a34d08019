/**
 * Recognises live migrations that were aborted. Depending on when libvirt notices an abort, Nova ends the migration as
 * `cancelled` or as `failed`; only the server's actions tell the second from a real failure.
 */
import type { Migration, ServerAction } from '../../../openstack/fleet/cloud.ts';

/** The server's latest migrations, with the status `cancelled` for all that were aborted. Both lists are newest first. */
export function withAbortsMarked(
  migrations: readonly Migration[],
  actions: readonly ServerAction[],
): Migration[] {
  const live = migrations.filter(({ kind }) => kind === 'live-migration');
  const aborted = new Set<Migration | undefined>();
  // An abort belongs to the live migration that was requested last before it.
  let newerRequests = 0;
  for (const { action } of actions) {
    if (action === 'live_migration_cancel') aborted.add(live[newerRequests]);
    if (action === 'live-migration') newerRequests += 1;
  }
  return migrations.map((migration) =>
    migration.status === 'failed' && aborted.has(migration)
      ? { ...migration, status: 'cancelled' }
      : migration,
  );
}
