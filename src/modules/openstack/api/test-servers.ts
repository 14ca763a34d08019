/** Test servers in Nova and Glance: what they can be made of, which servers are such, and how they are deleted. */

import { z } from 'zod';
import type { Server } from '../fleet/cloud.ts';
import { isTestServerName, type TestImage, type TestServerParts } from '../fleet/test-servers.ts';
import { ifAnswered, OpenStackError, unlessGone } from './error.ts';
import {
  extraRequestOf,
  Flavor,
  hostNeedsOf,
  ImageProperties,
  traitsRequiredBy,
  usesUefi,
} from './flavor.ts';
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

const Limits = z.object({
  limits: z.object({
    absolute: z.object({
      maxTotalInstances: z.number(),
      maxTotalCores: z.number(),
      maxTotalRAMSize: z.number(),
      totalInstancesUsed: z.number(),
      totalCoresUsed: z.number(),
      totalRAMUsed: z.number(),
    }),
  }),
});

const GIB = 2 ** 30;
/** Our allowance for the growth of a compressed image when Nova converts it to a raw one. */
const GROWTH_OF_QCOW2 = 5;

/** See `Cloud.testServerParts`. */
export async function listTestServerParts(session: Session): Promise<TestServerParts> {
  if (await session.isRestricted())
    throw new OpenStackError("Nightshift's role in OpenStack may not create servers", { retryable: false });
  const images = await listPublicImages(session);
  if (images.length === 0) return { images, flavors: [] };
  return { images, flavors: await listPlainFlavors(session), freeQuota: await readFreeQuota(session) };
}

/** Nova shows an unlimited quota as -1. */
async function readFreeQuota(session: Session): Promise<TestServerParts['freeQuota']> {
  const call = { service: 'compute', method: 'GET', path: '/limits', once: true } as const;
  const limits = (await ifAnswered(session(call, Limits)))?.limits.absolute;
  if (limits === undefined) return undefined;
  const free = (limit: number, used: number): number => (limit < 0 ? Number.MAX_SAFE_INTEGER : limit - used);
  return {
    servers: free(limits.maxTotalInstances, limits.totalInstancesUsed),
    vcpus: free(limits.maxTotalCores, limits.totalCoresUsed),
    ramMb: free(limits.maxTotalRAMSize, limits.totalRAMUsed),
  };
}

/** An admin sees the images of all projects, and any member can make one `community`. Only an admin can make one public. */
async function listPublicImages(session: Session): Promise<TestServerParts['images']> {
  if (!(await session.has('image'))) return [];
  const query = { visibility: 'public', status: 'active', limit: '1000' };
  const call = { service: 'image', method: 'GET', path: '/images', query, once: true } as const;
  return (await session(call, ImageList)).images
    .filter(({ visibility, disk_format: format }) => visibility === 'public' && isDisk(format))
    .filter(isPlainImage)
    .flatMap((image) => toTestImage(image) ?? []);
}

/** A sound hypervisor may lack what a vTPM, encrypted memory or dedicated CPUs need. */
function isPlainImage(image: ImageProperties): boolean {
  const flavor = { vcpus: 1, ram: 0, disk: 0, ephemeral: 0, swap: 0, extra_specs: {} };
  return obstaclesOf(flavor, image) === undefined && (image.hw_cpu_policy || 'shared') === 'shared';
}

/** Glance may lack the virtual size of an image. Undefined if it does not even know the size of its file. */
function toTestImage(image: z.infer<typeof Image>): TestImage | undefined {
  const bytes = image.virtual_size || image.size;
  if (!bytes) return undefined;
  const isSizeEstimated = !image.virtual_size && image.disk_format !== 'raw';
  return {
    id: image.id,
    name: image.name ?? image.id,
    firmware: usesUefi(image) ? 'UEFI' : 'BIOS',
    ramMb: image.min_ram ?? 0,
    diskGb: Math.max(image.min_disk ?? 0, Math.ceil(bytes / GIB)),
    sizeGb: (isSizeEstimated ? GROWTH_OF_QCOW2 * bytes : bytes) / GIB,
    isSizeEstimated: isSizeEstimated || undefined,
  };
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
    .map((flavor) => ({
      id: flavor.id,
      name: flavor.name,
      vcpus: flavor.vcpus,
      ramMb: flavor.ram,
      diskGb: flavor.disk,
      hostNeeds: hostNeedsOf(flavor),
      requiredTraits: traitsRequiredBy(flavor),
    }));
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
