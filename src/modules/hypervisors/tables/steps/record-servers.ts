/** Stores which servers are where, and each move of a server. */

import { DAY_MS, HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { Cloud, Fleet, Server } from '../../../openstack/fleet/cloud.ts';
import { responsibleOwners } from '../../../openstack/owners/steps/responsible-owners.ts';
import { OWNER_NOTICES } from '../owner-notices.ts';
import { PLAN_OBSTACLES } from '../plan-obstacles.ts';
import { listMissedChanges, withChange } from '../present-load.ts';
import {
  HYPERVISOR_LOADS,
  LAST_MOVES,
  type LoadChange,
  SERVER_LISTS,
  SERVER_MOVES,
  SHELVED,
  type StoredServer,
} from '../servers.ts';

const MAX_NEW_PROJECTS = 500;
/** Keystone is asked for each user and project, so a large cloud learns its owners over several checks. */
const MAX_OWNER_LOOKUPS = 100;
const OWNER_KNOWN_FOR_MS = 7 * DAY_MS;
/** Operators are told who can clear a server that blocks a reboot, and a notice counts only while its reader is the owner. */
const OWNER_OF_OBSTACLE_KNOWN_FOR_MS = HOUR_MS;

/** By server id. */
type Recipients = ReadonlyMap<string, StoredServer['recipient']>;

/** For use inside a step. Lists that have not changed are not written again. */
export async function recordServers(
  { cloud }: Context<unknown>,
  { table }: Pick<StepScope, 'table'>,
  {
    fleet: { hypervisors, servers },
    at,
    recipients,
  }: { readonly fleet: Fleet; readonly at: EpochMs; readonly recipients?: Recipients },
): Promise<void> {
  const [loads, lists] = [table(HYPERVISOR_LOADS), table(SERVER_LISTS)];
  const before = new Map(await lists.all());
  const existing = new Set(servers.map(({ id }) => id));
  for (const list of before.values())
    for (const { id } of list) if (!existing.has(id)) table(SERVER_MOVES).delete(id);

  const projects = await readProjectNames(cloud, servers, [...before.values()].flat());
  const earlier = listRecipients(before);
  const earlierLoads = await loads.all();
  const serversOn = Map.groupBy(servers, ({ hypervisor }) => hypervisor);
  const writeList = (key: string, members: readonly Server[]): void => {
    const list = members.map((server) => ({
      ...toStored(server, projects),
      recipient: recipients?.get(server.id) ?? earlier.get(server.id),
    }));
    if (JSON.stringify(list) !== JSON.stringify(before.get(key))) lists.set(key, list);
    before.delete(key);
  };
  for (const { name, capacity, used } of hypervisors) {
    const members = serversOn.get(name) ?? [];
    const moved = listMissedChanges(earlierLoads.get(name), { at, servers: members });
    loads.set(name, { at, servers: members.length, capacity, used, moved });
    writeList(name, members);
  }
  const shelved = servers.filter(({ status }) => status === 'SHELVED_OFFLOADED');
  if (shelved.length > 0) writeList(SHELVED, shelved);
  // The hypervisors that are left over are no longer in the cloud.
  for (const removed of before.keys())
    for (const rows of [loads, lists, table(LAST_MOVES)]) rows.delete(removed);
}

/** For use inside the step that has moved the server. One that was created after the last reading is in no load. */
export async function recordChangeOfLoads(
  { table, now }: Pick<StepScope, 'table' | 'now'>,
  { id, ramMb, diskGb }: { readonly id: string; readonly ramMb: number; readonly diskGb: number },
  { from, to }: { readonly from: string; readonly to: string },
): Promise<void> {
  const at = now().getTime();
  const loads = table(HYPERVISOR_LOADS);
  const listedOn = (await loads.get(from))?.moved?.find((change) => change.id === id)?.listedOn ?? from;
  const listed = (await table(SERVER_LISTS).get(listedOn))?.find((server) => server.id === id);
  if (listed === undefined) return;
  const size = { vcpus: listed.vcpus, ramMb, diskGb };
  const record = (host: string, kind: LoadChange['kind']): Promise<void> =>
    loads.update(host, (load) => load && withChange(load, { id, at, kind, listedOn, size }));
  await record(from, 'left');
  await record(to, 'arrived');
}

function listRecipients(lists: ReadonlyMap<string, readonly StoredServer[]>): Recipients {
  return new Map([...lists.values()].flat().map(({ id, recipient }) => [id, recipient]));
}

/** Who would get the mail of the servers for which that is unknown or out of date. No job fails for lack of the answer. */
export async function lookUpRecipients(
  ctx: Context<unknown>,
  scope: StepScope,
  { servers }: Fleet,
): Promise<Recipients> {
  const earlier = listRecipients(await scope.table(SERVER_LISTS).all());
  const now = scope.now();
  const lookedUpAt = ({ id }: Server): EpochMs => Date.parse(earlier.get(id)?.at ?? '') || 0;
  const reasons = [...(await scope.table(PLAN_OBSTACLES).all()).values()].flatMap((row) => row.reasons);
  const blocking = new Set(
    reasons.flatMap(({ code, facts }) => (code === 'servers-block' ? facts.servers.map(({ id }) => id) : [])),
  );
  const notified = await scope.table(OWNER_NOTICES).all();
  const knownForMs = ({ id }: Server) =>
    blocking.has(id) || notified.has(id) ? OWNER_OF_OBSTACLE_KNOWN_FOR_MS : OWNER_KNOWN_FOR_MS;
  const outdated = servers
    .filter((server) => now.getTime() - lookedUpAt(server) >= knownForMs(server))
    .toSorted((a, b) => lookedUpAt(a) - lookedUpAt(b));
  const byCreator = Map.groupBy(outdated, ({ userId, projectId }) => `${userId} ${projectId}`);
  const asked = [...byCreator.values()].slice(0, MAX_OWNER_LOOKUPS).flat();
  const owners = await responsibleOwners(ctx, scope, asked).catch(() => undefined);
  return new Map(owners && asked.map(({ id }) => [id, { email: owners[id]?.email, at: now.toISOString() }]));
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
