/** Helpers for the lab's cloud: create servers as needed, and read its state. */
import { execFileSync } from 'node:child_process';
import { expect } from 'vitest';
import { z } from 'zod';
import { openStackCloud } from '../../../../src/modules/openstack/api/cloud.ts';
import { listServersOn } from '../../../../src/modules/openstack/api/servers.ts';
import { openSession } from '../../../../src/modules/openstack/api/session.ts';
import { readOpenStackSettings } from '../../../../src/modules/openstack/api/settings/settings.ts';
import type { Migration, ServerGroup } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { IMAGES, labDir, openrc, PATH, serviceHost, until } from './lab.ts';
import { type Owner, postAs } from './owners.ts';

export const settings = readOpenStackSettings({ env: openrc(), cwd: labDir, home: labDir });
export const session = openSession(settings);

export const cloud = openStackCloud(settings);

export interface Wish {
  readonly on: string;
  /** With a PCI device, dedicated CPUs or a vTPM. Default: `m1.small`. */
  readonly flavor?: 'g1.gpu' | 'p1.dedicated' | 't1.vtpm' | (string & {});
  readonly image?: keyof typeof IMAGES;
  readonly is?: 'SHUTOFF' | 'PAUSED';
  /** Id of its server group. */
  readonly group?: string;
  /** The availability zone that it may not leave. */
  readonly zone?: 'az1' | 'az2';
  /** The user who creates it. Default: the administrator. */
  readonly by?: Owner;
  /** The address of its owner. */
  readonly owner?: string;
  /** Id of a network on which it gets a port. */
  readonly network?: string;
  /** It boots from a new volume, which needs Cinder. */
  readonly hasVolume?: true;
}

const Made = z.object({ server: z.object({ id: z.string() }) });
const BOOT_VOLUME = { boot_index: 0, source_type: 'image', destination_type: 'volume', volume_size: 1 };
const ACTION = { SHUTOFF: 'os-stop', PAUSED: 'pause' } as const;

/** Creates servers on the given hypervisors and in the given states. Returns their ids by name. */
export async function createServers<Name extends string>(
  wishes: Record<Name, Wish>,
): Promise<Record<Name, string>> {
  const made = await Promise.all(
    (Object.entries(wishes) as [Name, Wish][]).map(
      async ([
        name,
        { on, flavor = 'm1.small', image = 'plain', is, group, zone, by, owner, network, hasVolume },
      ]) => {
        const server = {
          name,
          ...(hasVolume
            ? { block_device_mapping_v2: [{ ...BOOT_VOLUME, uuid: IMAGES[image] }] }
            : { imageRef: IMAGES[image] }),
          flavorRef: flavor,
          networks: network === undefined ? 'none' : [{ uuid: network }],
          host: serviceHost(on),
          ...(zone && { availability_zone: zone }),
          ...(owner && { metadata: { 'nightshift:owner': owner } }),
        };
        const hints = group === undefined ? {} : { 'os:scheduler_hints': { group } };
        const { server: made } = await post('/servers', { server, ...hints }, Made, by);
        const { id } = made;
        await become(id, 'ACTIVE');
        if (is !== undefined) await act(id, ACTION[is], is);
        return [name, id] as const;
      },
    ),
  );
  return Object.fromEntries(made) as Record<Name, string>;
}

/** Creates a server group. Returns its id. */
export async function createGroup(
  name: string,
  policy: ServerGroup['policy'] = 'anti-affinity',
): Promise<string> {
  const { server_group: group } = await post(
    '/os-server-groups',
    { server_group: { name, policy } },
    z.object({ server_group: z.object({ id: z.string() }) }),
  );
  return group.id;
}

/** Requests a server action of the Compute API and waits until the server is in `status`. */
export async function act(
  server: string,
  action: string,
  status: string,
  details: object | null = null,
  by?: Owner,
): Promise<void> {
  await post(`/servers/${server}/action`, { [action]: details }, z.unknown(), by);
  await become(server, status);
}

export async function setMetadata(server: string, metadata: Record<string, string>): Promise<void> {
  await post(`/servers/${server}/metadata`, { metadata }, z.unknown());
}

/** Deletes a server as a cloud with `reclaim_instance_interval` does. */
export async function softDelete(server: string): Promise<void> {
  await setMetadata(server, { 'lab:delete': 'soft' });
  await cloud.deleteServer(server);
  await become(server, 'SOFT_DELETED');
}

/** Requests a live migration to this hypervisor. Resolves once it is running. */
export async function sendTo(server: string, hypervisor: string): Promise<Migration> {
  const details = { host: serviceHost(hypervisor), block_migration: 'auto' };
  await post(`/servers/${server}/action`, { 'os-migrateLive': details }, z.unknown());
  return await migrationOf(server);
}

/** Completes a live migration at once by pausing the server until everything is copied. */
export async function complete(server: string, { id }: Migration): Promise<void> {
  await post(`/servers/${server}/migrations/${id}/action`, { force_complete: null }, z.unknown());
}

/** Runs a shell script with the OpenStack client, as an operator would. Returns its output. */
export function openstack(script: string): string {
  const env = { PATH, ...openrc() };
  return execFileSync('sh', ['-eu'], { input: script, env, stdio: 'pipe', encoding: 'utf8' });
}

const Action = z.object({ action: z.string(), request_id: z.string() });
/** Nova omits the time zone, which is UTC. */
const Instant = z.string().transform((text) => Date.parse(`${text}Z`));
const Timing = z.object({ start_time: Instant, events: z.array(z.object({ finish_time: Instant })) });

/** Nova's record of a server's stop or start. Fails unless there is exactly one. */
export async function readOnlyAction(server: string, action: 'stop' | 'start') {
  const get = <T>(path: string, schema: z.ZodType<T>) =>
    session(
      { service: 'compute', method: 'GET', path: `/servers/${server}/os-instance-actions${path}` },
      schema,
    );
  const { instanceActions } = await get('', z.object({ instanceActions: z.array(Action) }));
  const requests = instanceActions.filter((one) => one.action === action);
  expect(requests).toHaveLength(1);
  const { instanceAction: seen } = await get(
    `/${requests[0]?.request_id}`,
    z.object({ instanceAction: Timing }),
  );
  return { requestedAt: seen.start_time, doneAt: Math.max(...seen.events.map((event) => event.finish_time)) };
}

async function become(server: string, status: string): Promise<void> {
  await until(async () => {
    const seen = await cloud.server(server);
    expect(seen?.status).toBe(status);
    expect(seen?.task).toBeUndefined();
  });
}

/** Hypervisor and status of every server, by name. */
export async function standing(): Promise<Record<string, string>> {
  const { servers } = await cloud.fleet();
  const rows = servers.map(({ name, status, task, hypervisor }) => [
    name,
    `${status}${task === undefined ? '' : ` (${task})`} on ${hypervisor}`,
  ]);
  return Object.fromEntries(rows) as Record<string, string>;
}

/** Servers on a hypervisor according to Nova, which silently omits those in a cell that is down. */
export async function listedOn(hypervisor: string): Promise<string[]> {
  return (await listServersOn(session, serviceHost(hypervisor))).map(({ id }) => id);
}

/** Hypervisors whose compute service is disabled, with the reason. */
export async function disabled(): Promise<Record<string, string>> {
  const { services } = await session(
    { service: 'compute', method: 'GET', path: '/os-services', query: { binary: 'nova-compute' } },
    z.object({
      services: z.array(
        z.object({ host: z.string(), status: z.string(), disabled_reason: z.string().nullish() }),
      ),
    }),
  );
  const out = services.filter(({ status }) => status === 'disabled');
  return Object.fromEntries(out.map(({ host, disabled_reason: reason }) => [host, reason ?? '']));
}

/** Waits for a running migration of a server and returns it. */
export async function migrationOf(server: string): Promise<Migration> {
  return await until(async () => {
    const [newest] = await cloud.migrations(server);
    expect(newest?.status).toBe('running');
    return newest as Migration;
  });
}

async function post<T>(path: string, body: object, schema: z.ZodType<T>, by?: Owner): Promise<T> {
  if (by !== undefined) return await postAs(by, path, body, schema);
  return await session({ service: 'compute', method: 'POST', path, body }, schema);
}
