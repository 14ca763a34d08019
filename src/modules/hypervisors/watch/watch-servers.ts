/** Keeps the stored place and state of each server current, whoever has changed them. */

import { DAY_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Observation } from '../../../core/engine/observe.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import type { Cloud, Server } from '../../openstack/fleet/cloud.ts';
import { mayDrain } from '../../openstack/fleet/may-drain.ts';
import { CHECK_JOB } from '../names/jobs.ts';
import { MAINTENANCES } from '../tables/maintenances.ts';
import {
  HYPERVISOR_LOADS,
  LATEST_LOOK,
  LOOK_EVERY_MS,
  SERVER_LISTS,
  SERVER_LOOKS,
  SERVER_MOVES,
  SHELVED,
  type StoredServer,
  withMove,
} from '../tables/servers.ts';
import { placeServer } from '../tables/steps/change-servers.ts';
import { addEvacuation, countHostEvent } from '../tables/steps/record-events.ts';
import { forgetServer, recordServers, toStored } from '../tables/steps/record-servers.ts';
import type { Due, Watch } from './watch-loop.ts';

/** Nova may have archived the servers that were deleted earlier, and then no longer lists them as changed. */
const LONGEST_GAP_MS = DAY_MS;

export function serverWatch({ config, clientsOf, engine }: BackgroundContext): Watch {
  // oxlint-disable-next-line require-yield -- it only stores what it sees
  async function* findDue(now: EpochMs): AsyncIterable<Due> {
    if (mayDrain(config)) await lookAtServers(engine().control, clientsOf(CHECK_JOB).cloud, now);
  }
  return { what: 'read what has changed in the servers', everyMs: LOOK_EVERY_MS, findDue };
}

export async function lookAtServers(control: RunControl, cloud: Cloud, now: EpochMs): Promise<void> {
  const since = (await control.row(SERVER_LOOKS, LATEST_LOOK)) ?? (await findOldestReading(control));
  // Until a job reads the cloud, only a maintenance has pages that name servers.
  if (since === undefined && (await control.rows(MAINTENANCES)).size === 0) return;
  await control.observe(async (scope) => {
    if (since === undefined || Math.abs(now - since) > LONGEST_GAP_MS)
      await recordServers({ cloud }, scope, { fleet: await cloud.trackedFleet(), at: now });
    else await recordChanges({ control, cloud }, scope, { since, now });
    scope.table(SERVER_LOOKS).set(LATEST_LOOK, now);
  });
}

async function findOldestReading(control: RunControl): Promise<EpochMs | undefined> {
  const loads = await control.rows(HYPERVISOR_LOADS);
  return loads.size === 0 ? undefined : Math.min(...loads.values().map(({ at }) => at));
}

async function recordChanges(
  { control, cloud }: { readonly control: RunControl; readonly cloud: Cloud },
  scope: Observation,
  { since, now }: { readonly since: EpochMs; readonly now: EpochMs },
): Promise<void> {
  const { servers, deleted } = await cloud.changedServers(Math.abs(now - since));
  let everywhere: Listing | undefined;
  const listAll = async (): Promise<Listing> => (everywhere ??= indexLists(await control.rows(SERVER_LISTS)));
  for (const id of deleted) {
    const known = (await listAll()).places.get(id);
    if (known === undefined) continue;
    await placeServer(scope, known.server, { from: known.host });
    forgetServer(scope, id);
  }
  for (const server of servers) {
    const to = server.status === 'SHELVED_OFFLOADED' ? SHELVED : server.hypervisor;
    const list = to === '' ? undefined : await scope.table(SERVER_LISTS).get(to);
    // It is being scheduled, or is on a bare metal node or on a hypervisor that no reading has seen.
    if (list === undefined && to !== SHELVED) continue;
    const here = list?.find(({ id }) => id === server.id);
    const known = here ? { host: to, server: here } : (await listAll()).places.get(server.id);
    // A step has stored something newer while Nova was being asked.
    if ((known?.server.changedAt ?? 0) >= now) continue;
    const read = toStored(server, known ? {} : (await listAll()).projects);
    // Only a whole reading looks up the project, the owner, and everything that keeps a server from moving.
    const { project, pinned, recipient, changedAt } = known?.server ?? read;
    const stored = { ...read, project, pinned, recipient, changedAt };
    if (here !== undefined && isSame(here, stored)) continue;
    await placeServer(scope, stored, { from: known?.host, to });
    if (known !== undefined && known.host !== to) await explainMove(cloud, scope, server, known.host);
  }
}

interface Listing {
  readonly places: ReadonlyMap<string, { readonly host: string; readonly server: StoredServer }>;
  readonly projects: Readonly<Record<string, string | undefined>>;
}

function indexLists(lists: ReadonlyMap<string, readonly StoredServer[]>): Listing {
  const all = [...lists].flatMap(([host, list]) => list.map((server) => ({ host, server })));
  return {
    places: new Map(all.map((place) => [place.server.id, place])),
    projects: Object.fromEntries(
      all.flatMap(({ server }) => (server.project ? [[server.projectId, server.project]] : [])),
    ),
  };
}

function isSame(a: StoredServer, b: StoredServer): boolean {
  const describe = ({ name, status, ramMb, vcpus, addresses }: StoredServer): string =>
    JSON.stringify([name, status, ramMb, vcpus, addresses]);
  return describe(a) === describe(b);
}

/** Records an evacuation, and the end of a migration that Nightshift had given up. Any other move has its step, or is not ours. */
async function explainMove(
  cloud: Cloud,
  scope: Observation,
  { id, hypervisor: to }: Server,
  from: string,
): Promise<void> {
  const [migration] = await cloud.migrations(id);
  if (migration?.to !== to) return;
  const endedAt = Math.min(Date.parse(migration.updatedAt), scope.now().getTime());
  if (migration.kind === 'evacuation')
    return addEvacuation(scope, id, { at: endedAt, code: 'evacuated', facts: { from } });
  const last = (await scope.table(SERVER_MOVES).get(id))?.at(-1);
  if (last?.how !== 'failed' || last.from !== from || Date.parse(migration.createdAt) > last.endedAt) return;
  const { name, run, purpose } = last;
  const startedAt = Date.parse(migration.createdAt);
  const move = {
    name,
    how: 'live',
    from,
    to,
    run,
    purpose,
    startedAt,
    endedAt: Math.max(endedAt, last.endedAt),
  } as const;
  await scope
    .table(SERVER_MOVES)
    .update(id, (moves = []) => (moves.at(-1)?.how === 'failed' ? withMove(moves, move) : moves));
  await countHostEvent(scope, from, { at: startedAt, run, purpose, code: 'moved-away', facts: { count: 1 } });
}
