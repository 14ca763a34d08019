/** Nova's servers API, including its incomplete lists while a cell is down. */

import { isMapping } from '../../../common/is-mapping.ts';
import { SIMULATOR_PASSWORD } from '../password.ts';
import { createServer, deleteServer } from '../servers.ts';
import type { SimulatedServer } from '../state.ts';
import { byNewest, type World } from '../world.ts';
import type { JsonFields, Route, ServiceResponse } from './http.ts';
import { listImages } from './images.ts';
import {
  askCells,
  crashed,
  type NovaRequest,
  needAdmin,
  needCells,
  needUnlocked,
  page,
  refused,
  type SignedIn,
} from './nova-call.ts';
import { changedServer, changedSince } from './nova-changes.ts';
import { needQuota } from './nova-quotas.ts';
import {
  briefServer,
  serverLinks,
  statusOf,
  unknownServer,
  wholeServer,
  wholeUnknownServer,
} from './nova-rows.ts';

/** Supported filters. Others are rejected, although Nova ignores unknown ones. */
const ROW_FILTERS = new Set(['host', 'project_id', 'name', 'image', 'status', 'changes-since']);
const FILTERS = new Set(['all_tenants', ...ROW_FILTERS, 'limit', 'marker']);

export function serverRoutes(world: World, as: SignedIn): Route[] {
  return [
    ['GET', /^\/servers\/detail$/, as((call) => listServers(world, call))],
    ['GET', /^\/servers$/, as((call) => listServers(world, call))],
    ['GET', /^\/flavors$/, as(() => listFlavors(world))],
    ['GET', /^\/flavors\/detail$/, as(() => listFlavorDetails(world))],
    ['POST', /^\/servers$/, as((call) => create(world, call))],
    ['GET', /^\/servers\/([^/]+)$/, as((call, id) => show(world, call, id))],
    ['DELETE', /^\/servers\/([^/]+)$/, as((call, id) => remove(world, call, id))],
    ['GET', /^\/servers\/([^/]+)\/shares$/, as((call, id) => listShares(world, call, id))],
    ['POST', /^\/servers\/([^/]+)\/metadata$/, as((call, id) => setMetadata(world, call, id))],
    ['PUT', /^\/servers\/([^/]+)\/tags$/, as((call, id) => setTags(world, call, id))],
  ];
}

async function listServers(world: World, call: NovaRequest): Promise<ServiceResponse> {
  const { query, minor, path, token } = call;
  const unknown = [...query.keys()].find((key) => !FILTERS.has(key));
  if (unknown !== undefined) throw refused(501, `The simulated cloud does not know the filter ${unknown}.`);
  const isDetail = path.endsWith('/detail');
  const all = isTrue(query.get('all_tenants'));
  if (all) needAdmin(call, `servers:${isDetail ? 'detail' : 'index'}:get_all_tenants`);

  const { down, refused: isRefused } = await askCells(world);
  if (isRefused) throw crashed('TypeError');
  const since = query.get('changes-since');
  const there = since === null ? existingServers(world, query.get('host')) : changedSince(world, since);
  const mine = all ? there : there.filter((server) => server.projectId === token.project.id);
  const isSeen = (server: SimulatedServer) => down.size === 0 || !down.has(world.cellOf(server) ?? '');
  const isPlain = down.size === 0 && [...query.keys()].every((key) => !ROW_FILTERS.has(key));
  const rows = isPlain ? mine : mine.filter((server) => isSeen(server) && passes(world, query, server));
  // A filter, a limit or a marker hides the servers of silent cells.
  const isWhole = [...query.keys()].every((key) => key === 'all_tenants');
  const hidden = isWhole && !isPlain && minor >= 69 ? mine.filter((server) => !isSeen(server)) : [];
  const most = world.state.rowsPerPage;
  return page(
    call,
    {
      key: 'servers',
      rows: hidden.length === 0 ? rows : [...rows, ...hidden.slice(0, Math.max(0, most - rows.length))],
      markerOf: ({ id }) => id,
      unknownMarker: (marker) => `marker [${marker}] not found`,
    },
    {
      most,
      show: (server) => {
        if (isSeen(server)) return isDetail ? changedServer(world, call, server) : briefServer(call, server);
        return isDetail
          ? unknownServer(call, server)
          : { id: server.id, status: 'UNKNOWN', links: serverLinks(call, server) };
      },
    },
  );
}

/** Nova's lists omit soft-deleted servers, but the hypervisor API shows them. */
function existingServers(world: World, host: string | null): SimulatedServer[] {
  const servers = host === null ? world.newestFirst() : world.listedOn(host).toSorted(byNewest);
  return servers.filter(({ vmState }) => vmState !== 'soft-delete');
}

function passes({ state }: World, query: URLSearchParams, server: SimulatedServer): boolean {
  const host = query.get('host');
  const project = query.get('project_id');
  const name = query.get('name');
  const image = query.get('image');
  const status = query.get('status');
  const { kind = 'image', id = state.image } = server.source ?? {};
  return (
    (host === null || server.host === host) &&
    (project === null || server.projectId === project) &&
    (name === null || new RegExp(name).test(server.name)) &&
    (image === null || (kind === 'image' && id === image)) &&
    (status === null || statusOf(server) === status.toUpperCase())
  );
}

function listFlavors({ state }: World): ServiceResponse {
  return {
    status: 200,
    body: { flavors: state.flavors.map(({ name }) => ({ id: name, name })) },
  };
}

function listFlavorDetails({ state }: World): ServiceResponse {
  const flavors = state.flavors.map(({ name, vcpus, ramMb, diskGb, extraSpecs }) => ({
    id: name,
    name,
    vcpus,
    ram: ramMb,
    disk: diskGb,
    'OS-FLV-DISABLED:disabled': false,
    extra_specs: extraSpecs,
  }));
  return { status: 200, body: { flavors } };
}

/** The server, if the user may see it; otherwise throws 404. */
export function needServer(world: World, { token }: NovaRequest, id: string): SimulatedServer {
  const server = world.server(id);
  const isTheirs = token.user.role === 'admin' || server?.projectId === token.project.id;
  if (server === undefined || !isTheirs) throw refused(404, `Instance ${id} could not be found.`);
  return server;
}

async function show(world: World, call: NovaRequest, id: string): Promise<ServiceResponse> {
  const server = needServer(world, call, id);
  const cell = world.cellOf(server) ?? '';
  const fault = world.state.faults.cells[cell];
  if (fault === 'silent') await world.sleep(world.state.pace.cellMs);
  if (fault !== undefined && call.minor < 69) throw crashed('nova.exception.NovaException');
  // Nova looks for the image's properties in the cell, even if that is down.
  if (call.minor >= 98) await needCells(world, [cell]);
  const row =
    fault === undefined ? wholeServer(world, call, server) : wholeUnknownServer(world, call, server);
  return { status: 200, body: { server: row } };
}

/** For actions: Nova first reads the server from its cell, which may be down. */
export async function reachServer(world: World, call: NovaRequest, id: string): Promise<SimulatedServer> {
  const server = needServer(world, call, id);
  const fault = world.state.faults.cells[world.cellOf(server) ?? ''];
  if (fault === 'silent') await world.sleep(world.state.pace.cellMs);
  if (fault !== undefined) throw crashed('nova.exception.NovaException');
  return server;
}

function create(world: World, { body, token, url }: NovaRequest): ServiceResponse {
  const spec = fieldsIn(body, 'server');
  const name = text(spec, 'name');
  const flavor = text(spec, 'flavorRef') ?? '';
  const host = text(spec, 'host');
  const hint = isMapping(body['os:scheduler_hints']) ? text(body['os:scheduler_hints'], 'group') : undefined;
  const metadata = isMapping(spec['metadata']) ? spec['metadata'] : {};
  if (name === undefined)
    throw refused(400, "Invalid input for field/attribute server. 'name' is a required property");
  const size = world.findFlavor(flavor);
  if (size === undefined) throw refused(400, `Flavor ${flavor} could not be found.`);
  if (host !== undefined && world.state.hypervisors[host] === undefined) {
    throw refused(400, `Compute host ${host} could not be found.`);
  }
  needQuota(world, token.project.id, size);
  const zone = text(spec, 'availability_zone') ?? world.state.defaultZone;
  const server = createServer(
    world,
    {
      name,
      projectId: token.project.id,
      userId: token.user.id,
      flavor,
      metadata: Object.fromEntries(Object.entries(metadata).map(([key, value]) => [key, String(value)])),
      ...(hint !== undefined && { group: hint }),
      ...(zone !== undefined && { zone }),
    },
    host ?? null,
  );
  const image = text(spec, 'imageRef') ?? '';
  const properties = listImages(world.state).get(image);
  if (properties !== undefined && image !== world.state.image)
    server.source = { kind: 'image', id: image, properties };
  if (spec['networks'] === 'none') server.lacksNetwork = true;
  if (spec['config_drive'] === true) server.hasConfigDrive = true;
  const links = [{ rel: 'self', href: `${url}/v2.1/servers/${server.id}` }];
  return {
    status: 202,
    body: { server: { id: server.id, links, 'OS-DCF:diskConfig': 'MANUAL', adminPass: SIMULATOR_PASSWORD } },
  };
}

async function remove(world: World, call: NovaRequest, id: string): Promise<ServiceResponse> {
  const server = await reachServer(world, call, id);
  needUnlocked(call, server);
  deleteServer(world, server);
  return { status: 204 };
}

/** Always empty, because the simulated cloud has no Manila. */
async function listShares(world: World, call: NovaRequest, id: string): Promise<ServiceResponse> {
  if (call.minor < 97) throw refused(404, 'The resource could not be found.');
  await reachServer(world, call, id);
  return { status: 200, body: { shares: [] } };
}

async function setMetadata(world: World, call: NovaRequest, id: string): Promise<ServiceResponse> {
  const server = await reachServer(world, call, id);
  for (const [key, value] of Object.entries(fieldsIn(call.body, 'metadata')))
    server.metadata[key] = String(value);
  world.changed();
  return { status: 200, body: { metadata: server.metadata } };
}

async function setTags(world: World, call: NovaRequest, id: string): Promise<ServiceResponse> {
  const server = await reachServer(world, call, id);
  const { tags } = call.body;
  if (!Array.isArray(tags))
    throw refused(400, "Invalid input for field/attribute tags. 'tags' is a required property");
  server.tags = tags.map(String);
  world.changed();
  return { status: 200, body: { tags: server.tags } };
}

function fieldsIn(fields: JsonFields, key: string): JsonFields {
  const value = fields[key];
  if (isMapping(value)) return value;
  throw refused(400, `Invalid input for field/attribute ${key}. '${key}' is a required property`);
}

function text(fields: JsonFields, key: string): string | undefined {
  const value = fields[key];
  return typeof value === 'string' ? value : undefined;
}

function isTrue(value: string | null): boolean {
  return /^(1|true|t|on|yes|y)?$/i.test(value ?? 'no');
}
