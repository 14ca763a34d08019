/** Stores which servers are where, and each move of a server. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { Cloud, Fleet, Server } from '../../../openstack/fleet/cloud.ts';
import {
  HYPERVISOR_LOADS,
  type HypervisorLoad,
  LAST_MOVES,
  SERVER_LISTS,
  SERVER_MOVES,
  type StoredServer,
} from '../servers.ts';

const MAX_NEW_PROJECTS = 500;

/** For use inside a step. Lists that have not changed are not written again. */
export async function recordServers(
  { cloud }: Context<unknown>,
  { table }: Pick<StepScope, 'table'>,
  { fleet: { hypervisors, servers }, at }: { readonly fleet: Fleet; readonly at: EpochMs },
): Promise<void> {
  const [loads, lists] = [table(HYPERVISOR_LOADS), table(SERVER_LISTS)];
  const before = new Map(await lists.all());
  const existing = new Set(servers.map(({ id }) => id));
  for (const list of before.values())
    for (const { id } of list) if (!existing.has(id)) table(SERVER_MOVES).delete(id);

  const projects = await readProjectNames(cloud, servers, [...before.values()].flat());
  const serversOn = Map.groupBy(servers, ({ hypervisor }) => hypervisor);
  for (const { name, capacity, used } of hypervisors) {
    const list = (serversOn.get(name) ?? []).map((server) => toStored(server, projects));
    const load: HypervisorLoad = { at, servers: list.length, capacity, used };
    loads.set(name, load);
    if (JSON.stringify(list) !== JSON.stringify(before.get(name))) lists.set(name, list);
    before.delete(name);
  }
  // The hypervisors that are left over are no longer in the cloud.
  for (const removed of before.keys())
    for (const rows of [loads, lists, table(LAST_MOVES)]) rows.delete(removed);
}

/** Each name costs a request, so a large cloud learns them over several runs. No job fails for lack of them. */
async function readProjectNames(
  cloud: Cloud,
  servers: readonly Server[],
  stored: readonly StoredServer[],
): Promise<Readonly<Record<string, string | undefined>>> {
  const known = Object.fromEntries(stored.map(({ projectId, project }) => [projectId, project]));
  const unknown = new Set(servers.map(({ projectId }) => projectId).filter((id) => known[id] === undefined));
  const learned = await cloud.projectNames([...unknown].slice(0, MAX_NEW_PROJECTS)).catch(() => ({}));
  return { ...known, ...learned };
}

function toStored(
  { id, name, projectId, status, size, pinned, addresses }: Server,
  projects: Readonly<Record<string, string | undefined>>,
): StoredServer {
  const vcpus = size.vcpus + (size.pcpus ?? 0);
  return {
    id,
    name,
    projectId,
    project: projects[projectId],
    status,
    ramMb: size.ramMb,
    vcpus,
    pinned,
    addresses,
  };
}

/** Returns undefined if the cloud cannot be read. The stored lists then keep their earlier date. */
export async function refreshServers(ctx: Context<unknown>, scope: StepScope): Promise<Fleet | undefined> {
  const at = scope.now().getTime();
  const fleet = await ctx.cloud.trackedFleet().catch(() => undefined);
  if (fleet !== undefined) await recordServers(ctx, scope, { fleet, at });
  return fleet;
}
