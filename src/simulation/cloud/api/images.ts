/** Glance and Cinder APIs, limited to reading the images and volumes that servers boot from. */

import type { World } from '../world.ts';
import type { ServiceHandler, ServiceRequest } from './http.ts';
import type { Keystone } from './keystone.ts';

const GIB = 2 ** 30;
const USUAL_IMAGE_GB = 3;

/** The properties of each image, by id. As in Glance, they stand beside its fields, so they can make it private. */
export function listImages(state: World['state']): Map<string, Readonly<Record<string, string>>> {
  const sources = Object.values(state.servers).flatMap(({ source }) =>
    source?.kind === 'image' ? [[source.id, source.properties] as const] : [],
  );
  const named = Object.keys(state.imageSizes ?? {}).map((id) => [id, {}] as const);
  return new Map([...named, [state.image, {}], ...sources]);
}

export function openGlance({ state }: World, keystone: Keystone): ServiceHandler {
  return async (request) => {
    keystone.check(request);
    const images = [...listImages(state)].map(([id, properties]) => ({
      id,
      name: id === state.image ? 'debian-12' : `image-${id.slice(0, 8)}`,
      status: 'active',
      visibility: 'public',
      disk_format: 'qcow2',
      min_ram: 0,
      min_disk: 0,
      virtual_size: (state.imageSizes?.[id] ?? USUAL_IMAGE_GB) * GIB,
      ...properties,
    }));
    if (request.path === '/v2/images') {
      const { query } = request;
      const [, operator = 'eq', name] = /^(?:([^:]*):)?(.*)$/s.exec(query.get('name') ?? '') ?? [];
      if (operator !== 'eq')
        return { status: 400, body: { message: `Unable to filter by unknown operator '${operator}'.` } };
      const visibility = query.get('visibility');
      const isWanted = (image: (typeof images)[number]): boolean =>
        (!query.has('name') || image.name === name) &&
        (query.get('status') ?? image.status) === image.status &&
        (visibility === null
          ? image.visibility !== 'community'
          : ['all', image.visibility].includes(visibility));
      // No simulated image is hidden.
      const shown = request.query.get('os_hidden') === 'true' ? [] : images;
      return { status: 200, body: { images: shown.filter(isWanted) } };
    }
    const image = images.find(({ id }) => request.path === `/v2/images/${id}`);
    if (image !== undefined) return { status: 200, body: image };
    return { status: 404, body: { message: 'No image found', code: '404 Not Found', title: 'Not Found' } };
  };
}

export function openCinder(world: World, keystone: Keystone): ServiceHandler {
  return async (request) => {
    const { user, project } = keystone.check(request);
    const wanted = /^\/v3\/[\w-]+\/volumes\/([\w-]+)$/.exec(request.path)?.[1];
    const seesAll = user.role === 'admin' && (wanted !== 'detail' || request.query.has('all_tenants'));
    const volumes = volumesOf(world, seesAll ? undefined : project.id);
    if (wanted === 'detail') return { status: 200, body: pageOf(volumes, request, world.state.rowsPerPage) };
    const volume = volumes.find(({ id }) => id === wanted);
    if (volume !== undefined) return { status: 200, body: { volume } };
    const message = `Volume ${wanted} could not be found.`;
    return { status: 404, body: { itemNotFound: { code: 404, message } } };
  };
}

function volumesOf(world: World, project: string | undefined) {
  return Object.values(world.state.servers).flatMap(({ id, projectId, source }) => {
    if (source?.kind !== 'volume' || (project !== undefined && project !== projectId)) return [];
    const attachment = { server_id: id, volume_id: source.id, device: '/dev/vda' };
    const stale = world.migrationsOf(id).filter(({ fault }) => fault === 'volume not detached');
    return {
      id: source.id,
      status: 'in-use',
      bootable: 'true',
      encrypted: source.encrypted ?? false,
      attachments: [attachment, ...stale.map(() => attachment)],
      ...(Object.keys(source.properties).length > 0 && { volume_image_metadata: source.properties }),
    };
  });
}

function pageOf(all: readonly { id: string }[], { url, path, query }: ServiceRequest, size: number): object {
  const first = all.findIndex(({ id }) => id === query.get('marker')) + 1;
  const volumes = all.slice(first, first + size);
  const next = { rel: 'next', href: `${url}${path}?marker=${volumes.at(-1)?.id}` };
  return { volumes, ...(volumes.length === size && { volumes_links: [next] }) };
}
