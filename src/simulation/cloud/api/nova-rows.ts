/** JSON representations of servers and migrations in Nova's API. */

import { hash } from 'node:crypto';
import { progressOf } from '../migration-reports.ts';
import { isUp } from '../power.ts';
import type { SimulatedFlavor, SimulatedHypervisor, SimulatedMigration, SimulatedServer } from '../state.ts';
import type { World } from '../world.ts';
import { floatingIpOf } from './network-resources.ts';
import { type NovaRequest, novaTime, shortTime } from './nova-call.ts';

/** Nova's `status`, derived from vm_state and task_state. */
export function statusOf({ vmState, task }: SimulatedServer): string {
  if (task === 'migrating') return 'MIGRATING';
  if (task?.startsWith('resize_')) return task === 'resize_reverting' ? 'REVERT_RESIZE' : 'RESIZE';
  return {
    building: 'BUILD',
    active: 'ACTIVE',
    stopped: 'SHUTOFF',
    paused: 'PAUSED',
    suspended: 'SUSPENDED',
    resized: 'VERIFY_RESIZE',
    rescued: 'RESCUE',
    shelved: 'SHELVED',
    shelved_offloaded: 'SHELVED_OFFLOADED',
    'soft-delete': 'SOFT_DELETED',
    error: 'ERROR',
  }[vmState];
}

export function serverLinks({ url }: NovaRequest, { id }: SimulatedServer): object[] {
  return [
    { rel: 'self', href: `${url}/v2.1/servers/${id}` },
    { rel: 'bookmark', href: `${url}/servers/${id}` },
  ];
}

export function briefServer(call: NovaRequest, server: SimulatedServer): object {
  return { id: server.id, name: server.name, links: serverLinks(call, server) };
}

export function wholeServer(world: World, call: NovaRequest, server: SimulatedServer): object {
  const { host, projectId } = server;
  const hypervisor = host === null ? undefined : world.hypervisor(host);
  return {
    id: server.id,
    name: server.name,
    status: statusOf(server),
    tenant_id: projectId,
    user_id: server.userId,
    metadata: server.metadata,
    ...(call.minor >= 26 && { tags: server.tags ?? [] }),
    hostId: host === null ? '' : hash('sha224', projectId + host),
    image: image(world, call, server),
    flavor: flavorIn(world.flavorOf(server), call),
    created: shortTime(server.createdAt),
    updated: shortTime(server.updatedAt),
    addresses: addressesOf(server),
    accessIPv4: '',
    accessIPv6: '',
    links: serverLinks(call, server),
    progress: percent(world, server),
    'OS-EXT-AZ:availability_zone': host === null ? '' : world.zoneOf(host),
    ...(call.minor >= 96 && { pinned_availability_zone: server.zone ?? null }),
    'OS-SRV-USG:launched_at': server.launchedAt === null ? null : novaTime(server.launchedAt),
    'OS-SRV-USG:terminated_at': null,
    'OS-EXT-SRV-ATTR:host': host,
    'OS-EXT-SRV-ATTR:instance_name': domainName(server),
    'OS-EXT-SRV-ATTR:hypervisor_hostname': hypervisor?.name ?? null,
    'OS-EXT-STS:task_state': server.task,
    'OS-EXT-STS:vm_state': server.vmState,
    'OS-EXT-STS:power_state': server.power,
    'os-extended-volumes:volumes_attached':
      server.source?.kind === 'volume' ? [{ id: server.source.id, delete_on_termination: false }] : [],
    'OS-EXT-SRV-ATTR:root_device_name': '/dev/vda',
    locked: server.locked,
    locked_reason: null,
    ...(server.vmState === 'error' && host === null && { fault: buildFault(server) }),
    host_status: hostStatus(world, hypervisor),
    ...(call.path.endsWith('/detail')
      ? {}
      : { server_groups: server.group === undefined ? [] : [server.group] }),
  };
}

function addressesOf(server: SimulatedServer): object {
  const { addresses = [] } = server;
  if (addresses.length === 0) return {};
  const ports = addresses.map((addr) => ({ addr, version: addr.includes(':') ? 6 : 4 }));
  const fixed = ports.map((port) => ({ ...port, 'OS-EXT-IPS:type': 'fixed' }));
  const addr = floatingIpOf(server);
  return { internal: addr ? [...fixed, { addr, version: 4, 'OS-EXT-IPS:type': 'floating' }] : fixed };
}

function buildFault({ id, updatedAt, hasFailedOnHost }: SimulatedServer): object {
  const message = hasFailedOnHost
    ? `Exceeded maximum number of retries. Exhausted all hosts available for retrying build failures for instance ${id}.`
    : 'No valid host was found. There are not enough hosts available.';
  return { code: 500, created: shortTime(updatedAt), message };
}

/** What Nova returns for a server whose cell is down. */
export function unknownServer(call: NovaRequest, server: SimulatedServer): object {
  return {
    id: server.id,
    status: 'UNKNOWN',
    tenant_id: server.projectId,
    created: shortTime(server.createdAt),
    links: serverLinks(call, server),
  };
}

export function wholeUnknownServer(world: World, call: NovaRequest, server: SimulatedServer): object {
  return {
    ...unknownServer(call, server),
    image: image(world, call, server),
    flavor: flavorIn(world.flavorOf(server), call),
    'OS-EXT-AZ:availability_zone': 'UNKNOWN',
    'OS-EXT-STS:power_state': 0,
    user_id: server.userId,
    server_groups: server.group === undefined ? [] : [server.group],
  };
}

export function domainName({ number }: SimulatedServer): string {
  return `instance-${number.toString(16).padStart(8, '0')}`;
}

function image({ state }: World, { url, minor }: NovaRequest, { source }: SimulatedServer): object | '' {
  if (source?.kind === 'volume') return '';
  const { id = state.image, properties = {} } = source ?? {};
  return {
    id,
    ...(minor >= 98 && { properties }),
    links: [{ rel: 'bookmark', href: `${url}/images/${id}` }],
  };
}

function flavorIn(
  { name, vcpus, ramMb, diskGb, extraSpecs }: SimulatedFlavor,
  { minor, url }: NovaRequest,
): object {
  if (minor < 47) return { id: name, links: [{ rel: 'bookmark', href: `${url}/flavors/${name}` }] };
  return {
    vcpus,
    ram: ramMb,
    disk: diskGb,
    ephemeral: 0,
    swap: 0,
    original_name: name,
    extra_specs: extraSpecs,
  };
}

function percent(world: World, { id, task }: SimulatedServer): number {
  const migration = task === 'migrating' && world.migrationsOf(id).at(-1);
  const progress = migration && progressOf(world, migration);
  const { left = 0, total = 0 } = progress ? progress.memory : {};
  return total > 0 ? Math.floor((1 - left / total) * 100) : 0;
}

/** A row in the list of all migrations. */
export function migrationRow(world: World, migration: SimulatedMigration): object {
  return {
    ...endsOf(world, migration),
    id: migration.number,
    uuid: migration.uuid,
    instance_uuid: migration.server,
    status: migration.status,
    migration_type: migration.kind,
    old_instance_type_id: 1,
    new_instance_type_id: 1,
    created_at: novaTime(migration.createdAt),
    updated_at: novaTime(migration.updatedAt),
  };
}

/** A row in the list of a server's migrations in progress. */
export function progressRow(world: World, migration: SimulatedMigration): object {
  const progress = progressOf(world, migration);
  return {
    ...endsOf(world, migration),
    id: migration.number,
    uuid: migration.uuid,
    server_uuid: migration.server,
    status: migration.status,
    memory_total_bytes: progress?.memory.total ?? null,
    memory_processed_bytes: progress?.memory.done ?? null,
    memory_remaining_bytes: progress?.memory.left ?? null,
    disk_total_bytes: progress?.disk.total ?? null,
    disk_processed_bytes: progress?.disk.done ?? null,
    disk_remaining_bytes: progress?.disk.left ?? null,
    created_at: novaTime(migration.createdAt),
    updated_at: novaTime(migration.updatedAt),
  };
}

function endsOf(world: World, { from, to, sourceNodeKnown }: SimulatedMigration): object {
  return {
    source_compute: from,
    source_node: sourceNodeKnown ? world.hypervisor(from).name : null,
    dest_compute: to,
    dest_node: to === null ? null : world.hypervisor(to).name,
    dest_host: null,
  };
}

function hostStatus(world: World, hypervisor: SimulatedHypervisor | undefined): string {
  if (hypervisor === undefined) return '';
  return isUp(world, hypervisor) ? 'UP' : 'UNKNOWN';
}
