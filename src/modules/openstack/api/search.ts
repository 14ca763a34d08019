/** Searches Nova for servers with narrow questions, and looks up the flavors and images by which people select them. */
import { z } from 'zod';
import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import type { Server, ServerQuery } from '../fleet/cloud.ts';
import { ifVisible } from './error.ts';
import { needServices, serviceHostOf } from './hypervisors.ts';
import { readPages } from './pages.ts';
import { listServerRows, toServer } from './servers.ts';
import type { Session } from './session.ts';

const PARALLEL = 8;
/** Each combination of values takes a list of its own. A filter that would make more lists than this is left out. */
const MOST_LISTS = 50;

/** Nova's filter `host` takes the host of a compute service, and `image` an id. */
export async function queryServers(
  session: Session,
  { hypervisors, images, statuses }: ServerQuery,
): Promise<Server[]> {
  await needServices(session);
  const hosts =
    hypervisors && (await mapWithLimit(hypervisors, PARALLEL, (name) => serviceHostOf(session, name)));
  const filters = combine({ host: hosts, image: images, status: statuses });
  const lists = await mapWithLimit(filters, PARALLEL, (filter) => listServerRows(session, filter));
  // A filtered list skips a silent cell without a word.
  if (filters.some((filter) => Object.keys(filter).length > 0)) await needServices(session);
  return [...new Map(lists.flat().map((row) => [row.id, row])).values()].map((row) => toServer(row));
}

function combine(choices: Readonly<Record<string, readonly string[] | undefined>>): Record<string, string>[] {
  let filters: Record<string, string>[] = [{}];
  for (const [key, values] of Object.entries(choices))
    if (values !== undefined && filters.length * values.length <= MOST_LISTS)
      filters = filters.flatMap((filter) => values.map((value) => ({ ...filter, [key]: value })));
  return filters;
}

const NamedFlavor = z.object({ name: z.string() });

/** With `is_public=none`, an administrator also gets the private flavors of other projects. */
export async function listFlavorNames(session: Session): Promise<string[]> {
  const call = { service: 'compute', method: 'GET', path: '/flavors', query: { is_public: 'none' } } as const;
  return (await readPages(session, call, { key: 'flavors', row: NamedFlavor })).map(({ name }) => name);
}

const Image = z.object({ id: z.string(), name: z.string().nullish() });
const ImageList = z.object({ images: z.array(Image) });

/**
 * Glance lists hidden images only separately, and sites often hide an image before they withdraw it. It lists the community
 * images of other projects only on request, and takes the text before the first colon of a name for an operator.
 */
export async function findImages(session: Session, reference: string): Promise<string[]> {
  if (!(await session.has('image'))) return [];
  const get = { service: 'image', method: 'GET' } as const;
  if (z.guid().safeParse(reference).success) {
    const image = await ifVisible(session({ ...get, path: `/images/${reference}` }, Image));
    return image === undefined ? [] : [image.id];
  }
  const query = { name: `eq:${reference}`, visibility: 'all' };
  const lists = await Promise.all(
    ['false', 'true'].map((hidden) =>
      ifVisible(session({ ...get, path: '/images', query: { ...query, os_hidden: hidden } }, ImageList)),
    ),
  );
  return lists
    .flatMap((list) => list?.images ?? [])
    .flatMap(({ id, name }) => (name === reference ? id : []));
}
