/** Stores which servers are where, and each move of a server. */

import { DAY_MS, HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { Cloud, Fleet, Server } from '../../../openstack/fleet/cloud.ts';
import { responsibleOwners } from '../../../openstack/owners/steps/responsible-owners.ts';
import { mergeList, mergeLoad, type Reading } from '../change-load.ts';
import { OWNER_NOTICES } from '../owner-notices.ts';
import { PLAN_OBSTACLES } from '../plan-obstacles.ts';
import { SERVER_EVENTS } from '../server-events.ts';
import { HYPERVISOR_LOADS, SERVER_LISTS, SERVER_MOVES, SHELVED, type StoredServer } from '../servers.ts';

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
  { cloud }: Pick<Context<unknown>, 'cloud'>,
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
    for (const { id, changedAt = 0 } of list)
      if (!existing.has(id) && changedAt < at) forgetServer({ table }, id);

  const projects = await readProjectNames(cloud, servers, [...before.values()].flat());
  const earlier = listRecipients(before);
  const earlierLoads = await loads.all();
  const serversOn = Map.groupBy(servers, ({ hypervisor }) => hypervisor);
  const writeList = async (key: string, members: readonly Server[]): Promise<Reading> => {
    const read = members.map((server) => ({
      ...toStored(server, projects),
      recipient: recipients?.get(server.id) ?? earlier.get(server.id),
    }));
    const [reading, listed] = [{ at, servers: read }, before.get(key)];
    before.delete(key);
    const merge = (stored: readonly StoredServer[] = []): StoredServer[] => {
      // Whatever has left the list since this step has read it stays out.
      const hasLeft = ({ id }: StoredServer): boolean =>
        listed?.some((one) => one.id === id) === true && !stored.some((one) => one.id === id);
      return mergeList(stored, reading, earlierLoads.get(key)).filter((server) => !hasLeft(server));
    };
    if (JSON.stringify(merge(listed)) !== JSON.stringify(listed)) await lists.update(key, merge);
    return reading;
  };
  await Promise.all(
    hypervisors.map(async (host) => {
      const reading = await writeList(host.name, serversOn.get(host.name) ?? []);
      await loads.update(host.name, (stored) => mergeLoad(stored, reading, host));
    }),
  );
  const shelved = servers.filter(({ status }) => status === 'SHELVED_OFFLOADED');
  if (shelved.length > 0) await writeList(SHELVED, shelved);
  // The hypervisors that are left over are no longer in the cloud.
  for (const removed of before.keys()) for (const rows of [loads, lists]) rows.delete(removed);
}

export function forgetServer({ table }: Pick<StepScope, 'table'>, id: string): void {
  table(SERVER_MOVES).delete(id);
  table(SERVER_EVENTS).delete(id);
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

export function toStored(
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
    diskGb: size.diskGb,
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
