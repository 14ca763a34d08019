/**
 * Image properties that Nova does not show: those of a boot volume, from Cinder, and before 2025.1 those of the image,
 * from Glance. A fault of either service leaves them unknown and fails nothing, because Nova still refuses a migration
 * that they forbid.
 */

import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import { ifVisible, OpenStackError } from './error.ts';
import { ImageProperties } from './flavor.ts';
import type { ServerRow } from './servers.ts';
import type { Session } from './session.ts';
import { readVolumes, type Volume } from './volumes.ts';

type Rows = readonly ServerRow[];
type ByServer = ReadonlyMap<string, ImageProperties>;

/** What Glance and Cinder have answered for earlier batches of the same list of servers. */
export interface EarlierAnswers {
  readonly images: Map<string, ImageProperties>;
  allVolumes?: readonly Volume[];
}

const VOLUMES = 'os-extended-volumes:volumes_attached';
const PARALLEL = 8;
/** A service that has failed is left alone for this long, so that its timeouts do not slow down every poll. */
const BACK_OFF_MS = 5 * 60_000;

const SOURCES = [
  { service: 'image', read: readImages, isFor: ({ image }: ServerRow) => !!image && !image.properties },
  { service: 'block_storage', read: readBootVolumes, isFor: ({ image }: ServerRow) => image === '' },
] as const;

/** Each server is looked up once per launch, because Nova keeps the properties that it was launched with. */
export function openImageProperties(
  session: Session,
): (rows: Rows, earlier?: EarlierAnswers) => Promise<ByServer> {
  const cache = new Map<string, { readonly launch: string; readonly properties: ImageProperties }>();
  const retryAt = new Map<string, number>();

  return async (rows, earlier = { images: new Map() }) => {
    for (const source of SOURCES) {
      const unknown = rows.filter((row) => source.isFor(row) && row.status !== 'UNKNOWN' && !cached(row));
      if (unknown.length > 0) await lookUp(source, unknown, earlier);
    }
    return new Map(
      rows.flatMap((row) => {
        const properties = cached(row);
        return properties ? [[row.id, properties] as const] : [];
      }),
    );
  };

  function cached(row: ServerRow): ImageProperties | undefined {
    const entry = cache.get(row.id);
    return entry && entry.launch === launchOf(row) ? entry.properties : undefined;
  }

  async function lookUp(
    { service, read }: (typeof SOURCES)[number],
    rows: Rows,
    earlier: EarlierAnswers,
  ): Promise<void> {
    if (performance.now() < (retryAt.get(service) ?? 0) || !(await session.has(service))) return;
    try {
      const found = await read(session, rows, earlier);
      for (const row of rows)
        cache.set(row.id, { launch: launchOf(row), properties: found.get(row.id) ?? {} });
    } catch (error) {
      if (!(error instanceof OpenStackError)) throw error;
      retryAt.set(service, performance.now() + BACK_OFF_MS);
    }
  }
}

function launchOf(row: ServerRow): string {
  return JSON.stringify([row.image, row['OS-SRV-USG:launched_at']]);
}

async function readImages(session: Session, rows: Rows, { images }: EarlierAnswers): Promise<ByServer> {
  const byImage = [...Map.groupBy(rows, ({ image }) => (image ? image.id : ''))];
  const found = await mapWithLimit(byImage, PARALLEL, async ([id, servers]) => {
    const call = { service: 'image', method: 'GET', path: `/images/${id}` } as const;
    const properties = images.get(id) ?? (await ifVisible(session(call, ImageProperties))) ?? {};
    images.set(id, properties);
    return servers.map((server) => [server.id, properties] as const);
  });
  return new Map(found.flat());
}

async function readBootVolumes(session: Session, rows: Rows, earlier: EarlierAnswers): Promise<ByServer> {
  const ids = rows.flatMap((row) => row[VOLUMES].map(({ id }) => id));
  const volumes = new Map((await readVolumes(session, ids, earlier)).map((volume) => [volume.id, volume]));
  return new Map(
    rows.map((row) => {
      const attached = row[VOLUMES].flatMap(({ id }) => volumes.get(id) ?? []);
      return [row.id, bootVolumeOf(row, attached)?.volume_image_metadata ?? {}];
    }),
  );
}

/** Data volumes can have image metadata too. Where no device name matches, the first with such metadata counts. */
function bootVolumeOf(row: ServerRow, attached: readonly Volume[]): Volume | undefined {
  const root = row['OS-EXT-SRV-ATTR:root_device_name'];
  const isRoot = ({ attachments }: Volume): boolean =>
    attachments.some(({ server_id: server, device }) => server === row.id && device === root);
  return attached.find(isRoot) ?? attached.find((volume) => volume.volume_image_metadata !== undefined);
}
