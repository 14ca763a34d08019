/** Looks up details that Nova's server list omits, such as image properties, Manila shares and custom devices. */
import { z } from 'zod';
import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import { readPause } from './actions.ts';
import { OpenStackError } from './error.ts';
import { type EarlierAnswers, openImageProperties } from './image-properties.ts';
import { type Attachments, classesOf } from './migration-obstacles.ts';
import { isOnChildProvider } from './placement.ts';
import type { ServerRow } from './servers.ts';
import type { Session } from './session.ts';

/** By server id, for the servers that were looked up. Knowing the traits of their hypervisors saves calls. */
export type ReadAttachments = (
  rows: readonly ServerRow[],
  traitsOf?: (row: ServerRow) => readonly string[],
  earlier?: EarlierAnswers,
) => Promise<ReadonlyMap<string, Attachments>>;

/** Number of servers to look up at once. */
const PARALLEL = 8;

/** Blazar's reservations are on child providers as well, but are not devices. */
export const CUSTOM_CLASS = /^CUSTOM_(?!RESERVATION_)/;

/** Looks up only what a server may have, and caches it. */
export function openAttachments(session: Session): ReadAttachments {
  const readImages = openImageProperties(session);
  const devices = new Map<string, boolean>();
  const shares = new Map<string, { readonly updated: string; readonly hasShares: boolean }>();

  return async (rows, traitsOf, earlier) => {
    const found = new Map<string, Attachments>();
    for (const [id, image] of await readImages(rows, earlier)) found.set(id, { image });
    for (const { id, flavor } of rows) {
      const deviceClasses: string[] = [];
      for (const name of flavor ? classesOf(flavor) : [])
        if (CUSTOM_CLASS.test(name) && (await isDevice(id, name))) deviceClasses.push(name);
      if (deviceClasses.length > 0) found.set(id, { ...found.get(id), deviceClasses });
    }
    const paused = rows.filter(({ status }) => status === 'PAUSED');
    await mapWithLimit(paused, PARALLEL, async ({ id, tenant_id: projectId }) => {
      const pause = await readPause(session, id, projectId);
      found.set(id, { ...found.get(id), ...pause });
    });
    if (!(await session.hasManila())) return found;
    const candidates = rows.filter((row) => mayHaveShares(row, traitsOf?.(row)));
    await mapWithLimit(candidates, PARALLEL, async (row) => {
      if (await hasShares(row)) found.set(row.id, { ...found.get(row.id), hasShares: true });
    });
    return found;
  };

  /** Nova gives each device a provider below its hypervisor's. Licences and the like are on the hypervisor's own. */
  async function isDevice(serverId: string, resourceClass: string): Promise<boolean> {
    const known = devices.get(resourceClass) ?? (await isOnChildProvider(session, serverId, resourceClass));
    if (known !== undefined) devices.set(resourceClass, known);
    return known ?? false;
  }

  /** Shares change only while a server is stopped, and starting it again changes `updated`. */
  async function hasShares({ id, updated }: ServerRow): Promise<boolean> {
    const cached = shares.get(id);
    if (cached?.updated === updated) return cached.hasShares;
    const fresh = { updated, hasShares: (await countShares(session, id)) > 0 };
    shares.set(id, fresh);
    return fresh.hasShares;
  }
}

/** Nova attaches shares only with virtiofs and shared memory. Without the pinned zone it is too old for them. */
function mayHaveShares(row: ServerRow, traits: readonly string[] | undefined): boolean {
  if (row.pinned_availability_zone === undefined || !['ACTIVE', 'PAUSED'].includes(row.status)) return false;
  if (traits === undefined) return true;
  const hasPageSize = row.flavor?.extra_specs['hw:mem_page_size'] !== undefined;
  return (
    traits.includes('COMPUTE_STORAGE_VIRTIO_FS') &&
    (hasPageSize || traits.includes('COMPUTE_MEM_BACKING_FILE'))
  );
}

const ShareList = z.object({ shares: z.array(z.unknown()) });

async function countShares(session: Session, serverId: string): Promise<number> {
  try {
    const { shares } = await session(
      { service: 'compute', method: 'GET', path: `/servers/${serverId}/shares`, aboutServers: true },
      ShareList,
    );
    return shares.length;
  } catch (error) {
    // The server is gone, or Nova is older than 2.97.
    if (error instanceof OpenStackError && error.status === 404) return 0;
    throw error;
  }
}
