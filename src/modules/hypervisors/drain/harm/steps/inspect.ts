/** One look at the watched servers and machines. Runs and the daemon's watch between runs both use it. It changes nothing. */
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import type { Json } from '../../../../../core/engine/job.ts';
import type { DeclaredTable } from '../../../../../core/engine/table-name.ts';
import { isWatched } from '../../../state/crashes.ts';
import { CLAIMS } from '../../../tables/claims.ts';
import { MAINTENANCES } from '../../../tables/maintenances.ts';
import { WATCHED_MACHINES, type WatchedBoot } from '../../../tables/watched-machines.ts';
import { LOST_SERVERS, type LostServer, WATCHED_SERVERS } from '../../../tables/watched-servers.ts';
import { isRunning } from '../judge-machines.ts';
import type { NoticedLoss, WatchSettings } from '../judge-servers.ts';
import type { MachineAskOptions } from './ask-machines.ts';
import { inspectLostServers } from './inspect-lost-servers.ts';
import {
  type InspectedServers,
  inspectControllers,
  inspectHypervisors,
  type MachineFindings,
  type MachineInspection,
} from './inspect-machines.ts';
import { inspectServers, type KnownHistories, type ServerFindings } from './inspect-servers.ts';

/** How many machines are asked for their boot id. A quick reboot shows nowhere else if Nova resumes the guests. */
const SAMPLES = {
  /** Before each migration. A hypervisor is looked at only if a server was lost on it. */
  servers: { afterMs: 0, atMost: 0 },
  /** It needs no Nova, which may have failed with a controller. */
  controllers: { afterMs: 0, atMost: Infinity },
  /** Before each drain and each reboot, whose cost must not grow with the cloud. */
  quick: { afterMs: MINUTE_MS, atMost: 10 },
  routine: { afterMs: 15 * MINUTE_MS, atMost: 100 },
  thorough: { afterMs: 0, atMost: Infinity },
} as const;

export type InspectionDepth = keyof typeof SAMPLES;

/** What one look leaves to the next. */
export class WatchMemory {
  readonly histories: KnownHistories = new Map();
  readonly askedAt = new Map<string, EpochMs>();
}

export interface Inspection extends MachineAskOptions {
  readonly rows: <Row extends Json>(table: DeclaredTable<Row>) => Promise<ReadonlyMap<string, Row>>;
  readonly memory: WatchMemory;
  readonly now: EpochMs;
  readonly settings: WatchSettings;
  readonly depth: InspectionDepth;
}

export interface Findings extends ServerFindings, MachineFindings {
  /** The number of servers that were checked. The more there were, the more losses can be a coincidence. */
  readonly watchedCount: number;
  /** The watched hypervisors that are seen with guests for the first time, and since when they have had them. */
  readonly firstGuests: ReadonlyMap<string, EpochMs>;
  /** The earlier losses whose fate has changed. */
  readonly newFates: readonly LostServer[];
}

export const NO_FINDINGS: Findings = {
  losses: [],
  explained: [],
  deleted: [],
  changes: [],
  watchedCount: 0,
  firstGuests: new Map(),
  newFates: [],
};

export async function inspectForHarm(clients: Clients, inspection: Inspection): Promise<Findings> {
  const { rows, memory, now, settings, depth } = inspection;
  const machinesToInspect = depth === 'servers' ? undefined : await readSurroundings(inspection);
  const controllerChanges =
    machinesToInspect === undefined ? [] : await inspectControllers(clients, machinesToInspect);
  const watchList = await rows(WATCHED_SERVERS);
  const hasHypervisors = machinesToInspect?.boots.values().some(({ kind }) => kind === 'hypervisor');
  const lost =
    depth === 'routine' || depth === 'thorough' ? await rows(LOST_SERVERS) : new Map<string, LostServer>();
  if (depth === 'controllers' || (watchList.size + lost.size === 0 && !hasHypervisors))
    return { ...NO_FINDINGS, changes: controllerChanges };

  const servers = await clients.cloud.trackedServers();
  const serverFindings = await inspectServers(clients.cloud, watchList, {
    servers,
    known: memory.histories,
    now,
    settings,
  });
  const newFates = await inspectLostServers(clients.cloud, lost, servers);
  const found = { ...NO_FINDINGS, ...serverFindings, newFates, watchedCount: watchList.size };
  if (machinesToInspect === undefined && found.losses.length === 0) return found;

  const guests = { servers, watchList, losses: found.losses };
  const surroundings = machinesToInspect ?? (await readSurroundings(inspection));
  const { changes, losses } = await inspectHypervisors(clients, surroundings, guests);
  const firstGuests = findFirstGuests(surroundings, guests);
  return { ...found, losses, changes: [...controllerChanges, ...changes], firstGuests };
}

/** Finds out whether a server that a run has seen harmed has died with its hypervisor. */
export async function inspectHostOf(
  clients: Clients,
  loss: NoticedLoss,
  inspection: Inspection,
): Promise<Findings> {
  const guests = {
    servers: await clients.cloud.trackedServers(),
    watchList: await inspection.rows(WATCHED_SERVERS),
    losses: [loss],
  };
  return {
    ...NO_FINDINGS,
    ...(await inspectHypervisors(clients, await readSurroundings(inspection), guests)),
  };
}

async function readSurroundings({
  rows,
  memory,
  now,
  depth,
  signal,
  pause,
}: Inspection): Promise<MachineInspection> {
  const boots = new Map<string, WatchedBoot>();
  for (const [name, { boot }] of await rows(WATCHED_MACHINES))
    if (isWatched(boot, now)) boots.set(name, boot);
  return {
    now,
    signal,
    pause,
    boots,
    claims: Object.fromEntries(await rows(CLAIMS)),
    inMaintenance: new Set((await rows(MAINTENANCES)).keys()),
    sample: { ...SAMPLES[depth], askedAt: memory.askedAt },
  };
}

/** A guest that Nightshift has not brought has come at its creation, or else at some time until now. */
function findFirstGuests(
  { boots, now }: MachineInspection,
  { servers, watchList }: InspectedServers,
): Map<string, EpochMs> {
  const firstGuests = new Map<string, EpochMs>();
  for (const server of servers) {
    const { id, hypervisor, createdAt } = server;
    const boot = boots.get(hypervisor);
    if (boot === undefined || boot.guestsSince !== undefined || !isRunning(server)) continue;
    const watched = watchList.get(id);
    const cameAt = watched?.hypervisor === hypervisor ? watched.since : Date.parse(createdAt);
    const since = cameAt >= boot.since ? Math.min(cameAt, now) : now;
    if (since <= (firstGuests.get(hypervisor) ?? since)) firstGuests.set(hypervisor, since);
  }
  return firstGuests;
}
