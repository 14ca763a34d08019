/** Test servers in Nova and Glance: what they can be made of, which servers are such, and how they are deleted. */

import { z } from 'zod';
import type { Server } from '../fleet/cloud.ts';
import { isTestServerName, type TestServerParts } from '../fleet/test-servers.ts';
import { OpenStackError, unlessGone } from './error.ts';
import { extraRequestOf, Flavor, ImageProperties, usesUefi } from './flavor.ts';
import { obstaclesOf } from './migration-obstacles.ts';
import { readPages } from './pages.ts';
import { listServersOfOwnProject, readServerRow, toServer } from './servers.ts';
import type { Session } from './session.ts';

const Image = ImageProperties.extend({
  id: z.string(),
  name: z.string().nullish(),
  visibility: z.string().nullish(),
  disk_format: z.string().nullish(),
  min_ram: z.number().nullish(),
  min_disk: z.number().nullish(),
  virtual_size: z.number().nullish(),
  size: z.number().nullish(),
});
const ImageList = z.object({ images: z.array(Image) });

const ListedFlavor = Flavor.extend({
  id: z.string(),
  name: z.string(),
  'OS-FLV-DISABLED:disabled': z.boolean().optional(),
});

/** See `Cloud.testServerParts`. */
export async function listTestServerParts(session: Session): Promise<TestServerParts> {
  if (await session.isRestricted())
    throw new OpenStackError("Nightshift's role in OpenStack may not create servers", { retryable: false });
  const images = await listPublicImages(session);
  return { images, flavors: images.length === 0 ? [] : await listPlainFlavors(session) };
}

/** An admin sees the images of all projects, and any member can make one `community`. Only an admin can make one public. */
async function listPublicImages(session: Session): Promise<TestServerParts['images']> {
  if (!(await session.has('image'))) return [];
  const query = { visibility: 'public', status: 'active', limit: '1000' };
  const call = { service: 'image', method: 'GET', path: '/images', query, once: true } as const;
  return (await session(call, ImageList)).images
    .filter(({ visibility, disk_format: format }) => visibility === 'public' && isDisk(format))
    .map((image) => ({
      id: image.id,
      name: image.name ?? image.id,
      firmware: usesUefi(image) ? 'UEFI' : 'BIOS',
      ramMb: image.min_ram ?? 0,
      diskGb: Math.max(image.min_disk ?? 0, Math.ceil((image.virtual_size ?? image.size ?? 0) / 2 ** 30)),
    }));
}

/** Installation media, kernels and ramdisks write nothing to a disk. */
function isDisk(format: string | null | undefined): boolean {
  return format === 'raw' || format === 'qcow2';
}

/** Nova lists only the public flavors by default, but shows an admin the disabled ones too. */
async function listPlainFlavors(session: Session): Promise<TestServerParts['flavors']> {
  const call = { service: 'compute', method: 'GET', path: '/flavors/detail' } as const;
  const isPlain = (flavor: Flavor): boolean =>
    obstaclesOf(flavor) === undefined && Object.keys(extraRequestOf(flavor)?.resources ?? {}).length === 0;
  return (await readPages(session, call, { key: 'flavors', row: ListedFlavor }))
    .filter((flavor) => !flavor['OS-FLV-DISABLED:disabled'] && isPlain(flavor))
    .map(({ id, name, ram, disk }) => ({ id, name, ramMb: ram, diskGb: disk }));
}

type Marks = Pick<Server, 'name' | 'projectId' | 'userId'>;

/** Returns the test for a server that our own user has created in our own project, under the name of a run. */
async function recogniseTestServers(session: Session): Promise<(server: Marks) => boolean> {
  const own = await session.identity();
  return ({ name, projectId, userId }) =>
    isTestServerName(name) && projectId === own.projectId && userId === own.userId;
}

export async function withoutTestServers<Listed extends Marks>(
  session: Session,
  servers: readonly Listed[],
): Promise<Listed[]> {
  const isTestServer = await recogniseTestServers(session);
  return servers.filter((server) => !isTestServer(server));
}

export async function listTestServers(session: Session): Promise<Server[]> {
  return (await listServersOfOwnProject(session, '^nightshift-')).filter(await recogniseTestServers(session));
}

/** With `reclaim_instance_interval`, an ordinary deletion would leave the server on its hypervisor. */
export async function deleteTestServer(session: Session, id: string): Promise<void> {
  const row = await readServerRow(session, id);
  if (row === undefined) return;
  if (!(await recogniseTestServers(session))(toServer(row)))
    throw new OpenStackError(`The server ${id} is not a test server of Nightshift`, { retryable: false });
  const path = `/servers/${id}/action`;
  await unlessGone(
    session({ service: 'compute', method: 'POST', path, body: { forceDelete: null } }, z.unknown()),
  );
}
