/** Nova's host aggregates, server groups and flavors. */

import { isMapping } from '../../../common/is-mapping.ts';
import { drawUuid } from '../random.ts';
import { HOST_TYPE_SPEC } from '../scheduler.ts';
import type { Aggregate, Group } from '../state.ts';
import type { World } from '../world.ts';
import type { Route, ServiceResponse } from './http.ts';
import { type NovaRequest, needAdmin, needCells, novaTime, refused, type SignedIn } from './nova-call.ts';

export function groupRoutes(world: World, as: SignedIn): Route[] {
  return [
    ['GET', /^\/os-aggregates$/, as((call) => listAggregates(world, call))],
    ['GET', /^\/os-server-groups$/, as((call) => listGroups(world, call))],
    ['POST', /^\/os-server-groups$/, as((call) => createGroup(world, call))],
    ['DELETE', /^\/os-server-groups\/([^/]+)$/, as((call, id = '') => deleteGroup(world, call, id))],
    ['GET', /^\/flavors\/detail$/, as(() => listFlavors(world))],
  ];
}

function listAggregates(world: World, call: NovaRequest): ServiceResponse {
  needAdmin(call, 'os-aggregates:index');
  const hostTypes = new Set(world.state.flavors.map(({ extraSpecs }) => extraSpecs[HOST_TYPE_SPEC]));
  return {
    status: 200,
    body: { aggregates: world.state.aggregates.map((aggregate) => aggregateRow(aggregate, hostTypes)) },
  };
}

/** An aggregate that flavors name as their host type has the matching metadata. */
function aggregateRow(
  { number, uuid, name, zone, hosts, reservedFor, createdAt }: Aggregate,
  hostTypes: ReadonlySet<unknown>,
): object {
  return {
    id: number,
    uuid,
    name,
    hosts,
    metadata: {
      ...(hostTypes.has(name) && { hosttype: name }),
      ...(reservedFor !== undefined && { filter_tenant_id: reservedFor }),
      ...(zone !== null && { availability_zone: zone }),
    },
    created_at: novaTime(createdAt),
    updated_at: null,
    deleted_at: null,
    deleted: false,
    availability_zone: zone,
  };
}

/** Paged by offset, without a link to the next page. Queries only the cells of members. */
async function listGroups(world: World, call: NovaRequest): Promise<ServiceResponse> {
  const { query, token } = call;
  const all = query.has('all_projects') && token.user.role === 'admin';
  const offset = Number(query.get('offset') ?? 0);
  const limit = Math.min(Number(query.get('limit') ?? Infinity), world.state.rowsPerPage);
  const seen = world.state.groups.filter(({ projectId }) => all || projectId === token.project.id);
  const shown = seen.slice(offset, offset + limit);
  await needCells(
    world,
    shown.flatMap(({ id }) => world.membersOf(id).flatMap((member) => world.cellOf(member) ?? [])),
  );
  const rows = shown.map((group) => groupRow(world, group));
  return { status: 200, body: { server_groups: rows } };
}

function createGroup(world: World, { body, token }: NovaRequest): ServiceResponse {
  const spec = isMapping(body['server_group']) ? body['server_group'] : {};
  const { name, policy } = spec;
  const policies = ['anti-affinity', 'affinity', 'soft-anti-affinity', 'soft-affinity'] as const;
  const chosen = policies.find((each) => each === policy);
  if (typeof name !== 'string' || chosen === undefined)
    throw refused(400, 'Invalid input for field/attribute server_group.');
  const group: Group = {
    id: drawUuid(world.state),
    name,
    policy: chosen,
    projectId: token.project.id,
    userId: token.user.id,
  };
  world.state.groups.push(group);
  world.changed();
  return { status: 200, body: { server_group: groupRow(world, group) } };
}

function deleteGroup(world: World, { token }: NovaRequest, id: string): ServiceResponse {
  const { groups } = world.state;
  const place = groups.findIndex((group) => group.id === id);
  const isTheirs = token.user.role === 'admin' || groups[place]?.projectId === token.project.id;
  if (place === -1 || !isTheirs) throw refused(404, `Instance group ${id} could not be found.`);
  groups.splice(place, 1);
  world.changed();
  return { status: 204 };
}

function groupRow(world: World, { id, name, policy, maxPerHost, projectId, userId }: Group): object {
  return {
    id,
    name,
    policy,
    rules: maxPerHost === undefined ? {} : { max_server_per_host: maxPerHost },
    members: world.membersOf(id).map((server) => server.id),
    project_id: projectId,
    user_id: userId,
  };
}

function listFlavors({ state }: World): ServiceResponse {
  const flavors = state.flavors.map(({ name, vcpus, ramMb, diskGb, extraSpecs }) => ({
    id: name,
    name,
    vcpus,
    ram: ramMb,
    disk: diskGb,
    swap: 0,
    'OS-FLV-EXT-DATA:ephemeral': 0,
    'OS-FLV-DISABLED:disabled': false,
    'os-flavor-access:is_public': true,
    rxtx_factor: 1,
    description: null,
    extra_specs: extraSpecs,
  }));
  return { status: 200, body: { flavors } };
}
