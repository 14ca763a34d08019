/** Nova's hypervisors API, with the servers on each. `minor` is the request's microversion, such as 88 for 2.88. */

import { answers, isUp } from '../power.ts';
import type { SimulatedHypervisor } from '../state.ts';
import { USUAL_QEMU } from '../state.ts';
import type { World } from '../world.ts';
import type { Route, ServiceResponse } from './http.ts';
import {
  allCells,
  crashed,
  type NovaRequest,
  needAdmin,
  needCells,
  page,
  refused,
  type SignedIn,
} from './nova-call.ts';
import { domainName } from './nova-rows.ts';

export function hypervisorRoutes(world: World, signedIn: SignedIn): Route[] {
  return [
    ['GET', /^\/os-hypervisors(?:\/detail)?$/, signedIn((call) => listHypervisors(world, call))],
    ['GET', /^\/os-hypervisors\/([^/]+)$/, signedIn((call, id) => showHypervisor(world, call, id))],
    ['GET', /^\/os-hypervisors\/([^/]+)\/uptime$/, signedIn(async (call, id) => showUptime(world, call, id))],
  ];
}

async function listHypervisors(world: World, call: NovaRequest): Promise<ServiceResponse> {
  needAdmin(call, 'os-hypervisors:list-detail');
  await needCells(world, allCells(world));
  const isDetail = call.path.endsWith('/detail');
  const pattern = call.query.get('hypervisor_hostname_pattern');
  const rows = Object.values(world.state.hypervisors).filter(({ name }) => name.includes(pattern ?? ''));
  if (pattern !== null && rows.length === 0)
    throw refused(404, `No hypervisor matching '${pattern}' could be found.`);
  if (isDetail) await askUptimes(world, call, rows);
  return page(
    call,
    {
      key: 'hypervisors',
      rows,
      markerOf: ({ id }) => id,
      unknownMarker: (marker) => `marker [${marker}] not found`,
    },
    {
      most: pattern === null ? world.state.rowsPerPage : Infinity,
      show: (row) => (isDetail ? detailRow(world, call, row) : briefRow(world, call, row)),
    },
  );
}

async function showHypervisor(world: World, call: NovaRequest, id: string): Promise<ServiceResponse> {
  needAdmin(call, 'os-hypervisors:show');
  await needCells(world, allCells(world));
  const hypervisor = findHypervisor(world, call, id);
  await askUptimes(world, call, [hypervisor]);
  return { status: 200, body: { hypervisor: detailRow(world, call, hypervisor) } };
}

/** `openstack hypervisor show` asks for this. */
function showUptime(world: World, call: NovaRequest, id: string): ServiceResponse {
  if (call.minor >= 88) throw refused(404, 'The resource could not be found.');
  needAdmin(call, 'os-hypervisors:uptime');
  const hypervisor = findHypervisor(world, call, id);
  if (!isUp(world, hypervisor))
    throw refused(400, `Compute service of ${hypervisor.host} is unavailable at this time.`);
  const shown = {
    ...briefRow(world, call, hypervisor),
    uptime: uptime(world.now - hypervisor.boot.at, world.now),
  };
  return { status: 200, body: { hypervisor: shown } };
}

function findHypervisor(world: World, { minor }: NovaRequest, id: string): SimulatedHypervisor {
  const hypervisor =
    minor >= 53
      ? world.findProvider(id)
      : Object.values(world.state.hypervisors).find(({ number }) => number === Number(id));
  if (hypervisor === undefined) throw refused(404, `Hypervisor with ID '${id}' could not be found.`);
  return hypervisor;
}

/** From 2.88 on, Nova queries the uptime of each service that it considers up. If one has just died, the call fails. */
async function askUptimes(
  world: World,
  { minor }: NovaRequest,
  rows: readonly SimulatedHypervisor[],
): Promise<void> {
  if (minor < 88 || rows.every((row) => answers(row) || !isUp(world, row))) return;
  await world.sleep(world.state.pace.rpcMs);
  throw crashed('oslo_messaging.exceptions.MessagingTimeout');
}

function briefRow(world: World, { minor }: NovaRequest, hypervisor: SimulatedHypervisor): object {
  const { name, id, number, disabled } = hypervisor;
  return {
    id: minor >= 53 ? id : number,
    hypervisor_hostname: name,
    state: isUp(world, hypervisor) ? 'up' : 'down',
    status: disabled ? 'disabled' : 'enabled',
  };
}

function detailRow(world: World, call: NovaRequest, hypervisor: SimulatedHypervisor): object {
  const { minor, query } = call;
  const { host, number, disabledReason, serviceId, boot } = hypervisor;
  const uptimeRow = { uptime: isUp(world, hypervisor) ? uptime(world.now - boot.at, world.now) : null };
  const servers = world.listedOn(host);
  const listed = query.get('with_servers') === 'true' && (servers.length > 0 || minor >= 75);
  return {
    ...briefRow(world, call, hypervisor),
    hypervisor_type: 'QEMU',
    hypervisor_version: hypervisor.qemu ?? USUAL_QEMU,
    host_ip: '127.0.0.1',
    service: { id: minor >= 53 ? serviceId : number, host, disabled_reason: disabledReason },
    ...(minor >= 88 ? uptimeRow : sizesRow(world, hypervisor)),
    ...(listed && { servers: servers.map((server) => ({ name: domainName(server), uuid: server.id })) }),
  };
}

/** Nova counts reserved memory as used. */
function sizesRow(world: World, { host, stock, cpuInfo }: SimulatedHypervisor): object {
  const servers = world.listedOn(host);
  const used = { vcpus: 0, ramMb: stock.reservedRamMb, diskGb: 0 };
  for (const server of servers) {
    const { vcpus, ramMb, diskGb } = world.flavorOf(server);
    used.vcpus += vcpus;
    used.ramMb += ramMb;
    used.diskGb += diskGb;
  }
  return {
    cpu_info: cpuInfo ?? {},
    vcpus: stock.vcpus,
    memory_mb: stock.ramMb,
    local_gb: stock.diskGb,
    vcpus_used: used.vcpus,
    memory_mb_used: used.ramMb,
    local_gb_used: used.diskGb,
    free_ram_mb: stock.ramMb - used.ramMb,
    free_disk_gb: stock.diskGb - used.diskGb,
    current_workload: servers.filter(({ task }) => task !== null).length,
    running_vms: servers.length,
  };
}

function uptime(ms: number, now: number): string {
  const minutes = Math.floor(ms / 60_000);
  const clock = new Date(now).toISOString().slice(11, 19);
  return ` ${clock} up ${minutes} min,  0 users,  load average: 0.00, 0.00, 0.00`;
}
