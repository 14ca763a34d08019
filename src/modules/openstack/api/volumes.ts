/** Reads volumes from Cinder. */
import { z } from 'zod';
import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import { ifVisible } from './error.ts';
import { ImageProperties } from './flavor.ts';
import { readPages } from './pages.ts';
import { readServerRow } from './servers.ts';
import type { Session } from './session.ts';

const Volume = z.object({
  id: z.string(),
  encrypted: z.boolean().nullish(),
  attachments: z.array(z.object({ server_id: z.string().nullish(), device: z.string().nullish() })),
  volume_image_metadata: ImageProperties.optional(),
});
export type Volume = z.infer<typeof Volume>;
const OneVolume = z.object({ volume: Volume });

const PARALLEL = 8;
/** For more volumes than this, the list of all volumes is read instead. */
const MAX_SINGLE_VOLUMES = 50;

/** Those of the volumes that Cinder shows, and maybe others. `earlier` keeps the list of all for further calls. */
export async function readVolumes(
  session: Session,
  ids: readonly string[],
  earlier: { allVolumes?: readonly Volume[] } = {},
): Promise<readonly Volume[]> {
  const get = { service: 'block_storage', method: 'GET' } as const;
  if (ids.length > MAX_SINGLE_VOLUMES || earlier.allVolumes !== undefined) {
    const all = { ...get, path: '/volumes/detail', query: { all_tenants: '1' } };
    earlier.allVolumes ??= await readPages(session, all, { key: 'volumes', row: Volume });
    return earlier.allVolumes;
  }
  const found = await mapWithLimit(ids, PARALLEL, (id) =>
    ifVisible(session({ ...get, path: `/volumes/${id}` }, OneVolume)),
  );
  return found.flatMap((one) => one?.volume ?? []);
}

/** See `Cloud.volumesAttachedTwice`. */
export async function listVolumesAttachedTwice(session: Session, serverId: string): Promise<string[]> {
  const row = await readServerRow(session, serverId);
  const volumeIds: string[] = [];
  for (const { id } of row?.['os-extended-volumes:volumes_attached'] ?? []) {
    const call = { service: 'block_storage', method: 'GET', path: `/volumes/${id}` } as const;
    const attachments = (await ifVisible(session(call, OneVolume)))?.volume.attachments ?? [];
    if (attachments.filter(({ server_id }) => server_id === serverId).length > 1) volumeIds.push(id);
  }
  return volumeIds;
}
