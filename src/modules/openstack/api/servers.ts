/** Nova's servers: read, create, delete and live-migrate. */

import { z } from 'zod';
import type { NewServer, Server } from '../fleet/cloud.ts';
import { unlessGone } from './error.ts';
import {
  extraRequestOf,
  Flavor,
  hostNeedsOf,
  ImageProperties,
  sizeOfFlavor,
  traitsRequiredBy,
  usesUefi,
} from './flavor.ts';
import { type Attachments, obstaclesOf } from './migration-obstacles.ts';
import { eachPage, readPages } from './pages.ts';
import type { ServiceCall, Session } from './session.ts';

export const HYPERVISOR = 'OS-EXT-SRV-ATTR:hypervisor_hostname';

/** For a server in a silent cell, Nova returns little more than its id. */
const Row = z
  .object({
    id: z.string(),
    name: z.string().default(''),
    tenant_id: z.string().default(''),
    user_id: z.string().default(''),
    status: z.string(),
    'OS-EXT-STS:task_state': z.string().nullish(),
    'OS-EXT-STS:power_state': z.number().nullish(),
    [HYPERVISOR]: z.string().nullish(),
    flavor: Flavor.optional(),
    /** Null if there is none. Nova returns it since 2.96. */
    pinned_availability_zone: z.string().nullish(),
    /** `""` if the server boots from a volume. Nova returns the properties since 2.98. */
    image: z
      .union([z.literal(''), z.object({ id: z.string(), properties: ImageProperties.optional() })])
      .optional(),
    'OS-EXT-SRV-ATTR:root_device_name': z.string().nullish(),
    'os-extended-volumes:volumes_attached': z.array(z.object({ id: z.string() })).default([]),
    locked: z.boolean().default(false),
    metadata: z.record(z.string(), z.string()).default({}),
    tags: z.array(z.string()).default([]),
    /** By network. */
    addresses: z.record(z.string(), z.array(z.object({ addr: z.string() }))).default({}),
    created: z.string().default(''),
    'OS-SRV-USG:launched_at': z.string().nullish(),
    updated: z.string().default(''),
    /** Only for servers in ERROR. */
    fault: z.object({ message: z.string().default('') }).optional(),
  })
  // Without this attribute every hypervisor would look empty.
  .refine((row) => row[HYPERVISOR] !== undefined || row.status === 'UNKNOWN', {
    path: [HYPERVISOR],
    message: 'is missing; seeing the hypervisors of servers requires the admin role',
  });
export type ServerRow = z.infer<typeof Row>;

/** Nova's power states NOSTATE and SHUTDOWN. nova-compute refreshes them every ten minutes, also for servers in ERROR. */
const POWERED_OFF: ReadonlySet<unknown> = new Set([0, 4]);
const PAUSED = 3;

export function toServer(row: ServerRow, attachments?: Attachments): Server {
  const image = attachments?.image ?? (row.image ? row.image.properties : undefined);
  const task = row['OS-EXT-STS:task_state'];
  const requiredTraits = row.flavor ? traitsRequiredBy(row.flavor) : [];
  const hostNeeds = row.flavor ? hostNeedsOf(row.flavor) : [];
  const extraRequest = row.flavor && extraRequestOf(row.flavor);
  const addresses = Object.values(row.addresses).flatMap((ports) => ports.map(({ addr }) => addr));
  const volumes = row['os-extended-volumes:volumes_attached'].map(({ id }) => id);
  return {
    id: row.id,
    name: row.name,
    projectId: row.tenant_id,
    userId: row.user_id,
    hypervisor: row[HYPERVISOR] ?? '',
    status: row.status,
    ...(task && { task }),
    ...(row.status === 'ERROR' && POWERED_OFF.has(row['OS-EXT-STS:power_state']) && { poweredOff: true }),
    ...(row.status === 'ACTIVE' && row['OS-EXT-STS:power_state'] === PAUSED && { isGuestPaused: true }),
    ...(attachments?.wasMovedWhilePaused && { wasMovedWhilePaused: true }),
    ...(attachments?.isPausedByOwner && { isPausedByOwner: true }),
    size: row.flavor ? sizeOfFlavor(row.flavor, row.image === '', image) : { vcpus: 0, ramMb: 0, diskGb: 0 },
    ...(row.flavor && { flavor: { name: row.flavor.original_name ?? '', vcpus: row.flavor.vcpus } }),
    ...(row.flavor && obstaclesOf(row.flavor, image, attachments)),
    ...(requiredTraits.length > 0 && { requiredTraits }),
    ...(hostNeeds.length > 0 && { hostNeeds }),
    ...(extraRequest && { extraRequest }),
    ...(row.pinned_availability_zone !== undefined && { zone: row.pinned_availability_zone }),
    locked: row.locked,
    metadata: row.metadata,
    ...(row.tags.length > 0 && { tags: row.tags }),
    ...(addresses.length > 0 && { addresses }),
    ...(row.image && { image: row.image.id }),
    ...(volumes.length > 0 && { volumes }),
    ...(usesUefi(image) && { usesUefi: true }),
    createdAt: row.created,
    ...(row.fault?.message && { fault: row.fault.message.trim() }),
  };
}

const everyServer: ServiceCall = {
  service: 'compute',
  method: 'GET',
  path: '/servers/detail',
  query: { all_tenants: '1' },
  everyCell: true,
  aboutServers: true,
};

/**
 * All servers of the cloud. Those in a silent cell have the status UNKNOWN, or are missing if they do not fit on Nova's
 * first page or if there is a filter. Check `silentHosts` before relying on the absence of a server.
 */
export async function listServerRows(
  session: Session,
  filter: Readonly<Record<string, string>> = {},
): Promise<ServerRow[]> {
  const rows = (await Array.fromAsync(eachServerBatch(session, filter))).flat();
  // Servers created between two pages shift the rows, so that some occur twice.
  return [...new Map(rows.map((row) => [row.id, row])).values()];
}

/** Nova's usual page. Smaller pages are joined, because callers look up the images and volumes of many rows at once. */
const BATCH = 1000;

/** Like `listServerRows`, but one batch at a time. A server may occur twice. */
export async function* eachServerBatch(
  session: Session,
  filter: Readonly<Record<string, string>> = {},
): AsyncGenerator<ServerRow[]> {
  const call = { ...everyServer, query: { ...everyServer.query, ...filter } };
  const rows: ServerRow[] = [];
  for await (const page of eachPage(session, call, { key: 'servers', row: Row })) {
    rows.push(...page);
    if (rows.length >= BATCH) yield rows.splice(0);
  }
  yield rows;
}

/** The servers on the host of a compute service. Also empty if its cell is silent. */
export async function listServersOn(session: Session, serviceHost: string): Promise<Server[]> {
  return (await listServerRows(session, { host: serviceHost })).map((row) => toServer(row));
}

/** The servers in ERROR, without those in silent cells. */
export async function listErrorServers(session: Session): Promise<Server[]> {
  return (await listServerRows(session, { status: 'ERROR' })).map((row) => toServer(row));
}

const ServerList = z.object({ servers: z.array(Row) });

/** Rows of status UNKNOWN: the servers of silent cells. */
export async function listUnknownServers(session: Session): Promise<Server[]> {
  const { servers } = await session(everyServer, ServerList);
  return servers.filter((row) => row.status === 'UNKNOWN').map((row) => toServer(row));
}

const OneServer = z.object({ server: Row });

/** Undefined if the server does not exist. Has the pinned zone and the image's properties only with `aboutServers`. */
export async function readServerRow(
  session: Session,
  id: string,
  { aboutServers = false } = {},
): Promise<ServerRow | undefined> {
  const call: ServiceCall = { ...everyServer, path: `/servers/${id}`, query: {}, aboutServers };
  return (await unlessGone(session(call, OneServer)))?.server;
}

/**
 * Reads complete rows of single servers. With 2.98, Nova fails or hangs on a server whose cell is down, so this asks
 * with the older microversion first. What the newer one adds is cached: it changes only with a rebuild or an unshelve.
 */
export function openServerReader(session: Session): (id: string) => Promise<ServerRow | undefined> {
  const cache = new Map<string, Pick<ServerRow, 'image' | 'pinned_availability_zone'>>();
  return async (id) => {
    const row = await readServerRow(session, id);
    if (row === undefined || row.status === 'UNKNOWN') return row;
    const key = JSON.stringify([id, row.image, row['OS-SRV-USG:launched_at']]);
    if (cache.has(key)) return { ...row, ...cache.get(key) };
    const full = await readServerRow(session, id, { aboutServers: true });
    if (full !== undefined && full.status !== 'UNKNOWN')
      cache.set(key, { image: full.image, pinned_availability_zone: full.pinned_availability_zone });
    return full;
  };
}

/** Servers of all projects with exactly this name. */
export async function listServersNamed(session: Session, name: string): Promise<Server[]> {
  const rows = await listServerRows(session, { name: patternOfName(name) });
  return rows.map((row) => toServer(row)).filter((server) => server.name === name);
}

/** Nova treats a name as a regular expression in the database's dialect, so this escapes it with `.`. */
export function patternOfName(name: string): string {
  return `^${name.replaceAll(/[^\w ~-]/g, '.')}$`;
}

/** The servers of our own project whose names match the pattern. */
export async function listServersOfOwnProject(session: Session, pattern: string): Promise<Server[]> {
  const call = { ...everyServer, query: { name: pattern } };
  return (await readPages(session, call, { key: 'servers', row: Row })).map((row) => toServer(row));
}

const CreatedServer = z.object({ server: z.object({ id: z.string() }) });

/**
 * Creates the server on that hypervisor, which Nova supports since 2.74. Returns its id. Without a zone, Nova would apply
 * its `default_schedule_zone` although the host is named.
 */
export async function requestServer(
  session: Session,
  { name, hypervisor, flavor, image, network, hasConfigDrive }: NewServer,
  service: { readonly host: string; readonly zone?: string | null | undefined },
): Promise<string> {
  const server = {
    name,
    flavorRef: flavor,
    imageRef: image,
    networks: network === undefined ? 'none' : [{ uuid: network }],
    host: service.host,
    hypervisor_hostname: hypervisor,
    availability_zone: service.zone ?? undefined,
    config_drive: hasConfigDrive || undefined,
  };
  const call: ServiceCall = { service: 'compute', method: 'POST', path: '/servers', body: { server } };
  return (await session(call, CreatedServer)).server.id;
}

export async function requestDeletion(session: Session, id: string): Promise<void> {
  await unlessGone(session({ service: 'compute', method: 'DELETE', path: `/servers/${id}` }, z.unknown()));
}

/** If `serviceHost` is null, the scheduler chooses. Nova decides whether disks have to be copied. */
export async function requestLiveMigration(
  session: Session,
  id: string,
  serviceHost: string | null,
): Promise<void> {
  const body = { 'os-migrateLive': { host: serviceHost, block_migration: 'auto' } };
  await session(
    { service: 'compute', method: 'POST', path: `/servers/${id}/action`, body, startsMigration: true },
    z.unknown(),
  );
}
