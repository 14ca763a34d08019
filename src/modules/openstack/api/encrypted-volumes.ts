/** Finds out which volumes are encrypted. An administrator may not be allowed to read their keys. */
import { OpenStackError } from './error.ts';
import { readServerRow } from './servers.ts';
import type { Session } from './session.ts';
import { readVolumes } from './volumes.ts';

export async function mayHaveEncryptedVolume(session: Session, serverId: string): Promise<boolean> {
  const volumes = (await readServerRow(session, serverId))?.['os-extended-volumes:volumes_attached'] ?? [];
  const ids = volumes.map(({ id }) => id);
  return (await listUnencryptedVolumes(session, ids)).length < ids.length;
}

/** See `Cloud.unencryptedVolumes`. */
export async function listUnencryptedVolumes(session: Session, ids: readonly string[]): Promise<string[]> {
  if (ids.length === 0 || !(await session.has('block_storage'))) return [];
  try {
    const volumes = await readVolumes(session, ids);
    const unencrypted = new Set(volumes.flatMap(({ id, encrypted }) => (encrypted === false ? id : [])));
    return ids.filter((id) => unencrypted.has(id));
  } catch (error) {
    if (error instanceof OpenStackError) return [];
    throw error;
  }
}
