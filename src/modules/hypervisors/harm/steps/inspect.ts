/**
 * Checks the recently moved servers and rebooted machines for harm, and changes nothing. Runs use it, and so does the
 * daemon between runs.
 */

import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Clients } from '../../../../core/context.ts';
import type { Json } from '../../../../core/engine/job.ts';
import type { DeclaredTable } from '../../../../core/engine/table-name.ts';
import type { ServiceState } from '../../../openstack/fleet/cloud.ts';
import { CLAIMS } from '../../tables/claims.ts';
import { LAST_SEEN } from '../../tables/last-seen.ts';
import { listHostsThatMayBeOff, MAINTENANCES } from '../../tables/maintenances.ts';
import { isWatched, WATCHED_MACHINES, type WatchedBoot } from '../../tables/watched-machines.ts';
import type { NoticedLoss } from '../../tables/watched-servers.ts';
import {
  type CheckedServer,
  LOST_SERVERS,
  type LostServer,
  WATCHED_SERVERS,
} from '../../tables/watched-servers.ts';
import { listSilences } from '../crashed-machines/crashes.ts';
import { listUnexpectedlyDown } from '../crashed-machines/dead-hosts.ts';
import type { MachineAskOptions } from '../crashed-machines/steps/ask-controllers.ts';
import {
  inspectControllers,
  inspectHypervisors,
  listInspectedHypervisors,
  type MachineFindings,
  type MachineInspection,
} from '../crashed-machines/steps/inspect-machines.ts';
import { judgeLosses, mayAwaitLog } from '../lost-servers/blame-losses.ts';
import type { WatchSettings } from '../lost-servers/judge-servers.ts';
import { inspectLostServers } from '../lost-servers/steps/inspect-lost-servers.ts';
import {
  inspectServers,
  type KnownHistories,
  type ServerFindings,
} from '../lost-servers/steps/inspect-servers.ts';
import { type InspectedServer, readServersToInspect } from '../lost-servers/steps/read-servers.ts';
import { inspectSigns, type KnownChecks } from '../signs/steps/inspect-signs.ts';
import { inspectTrials, type TrialChange } from '../trial/steps/inspect-trials.ts';

const NO_MACHINES = { afterMs: 0, atMost: 0 };
const ALL_MACHINES = { afterMs: 0, atMost: Infinity, includesSilent: true };

/**
 * How much an inspection covers. `sample` says how many machines are asked for their boot id, because a quick reboot shows
 * nowhere else if Nova resumes the guests.
 */
const DEPTHS = {
  /** Before each migration. A hypervisor is checked only if a server was lost on it. */
  servers: { sample: NO_MACHINES, rechecksLostServers: false },
  /** This needs no Nova, which may have failed together with a controller. */
  controllers: { sample: ALL_MACHINES, rechecksLostServers: false },
  /** Before each drain and each reboot, whose cost must not grow with the cloud. */
  quick: { sample: { afterMs: MINUTE_MS, atMost: 10 }, rechecksLostServers: false },
  routine: {
    sample: { afterMs: 15 * MINUTE_MS, atMost: 100, includesSilent: true },
    rechecksLostServers: true,
  },
  thorough: { sample: ALL_MACHINES, rechecksLostServers: true },
} as const;

export type InspectionDepth = keyof typeof DEPTHS;

/** Saves the next inspection the requests whose answers cannot have changed. */
export class InspectionCache {
  readonly histories: KnownHistories = new Map();
  readonly checks: KnownChecks = new Map();
  readonly askedAt = new Map<string, EpochMs>();
  readonly idleSince = new Map<string, string>();
}

export interface Inspection extends MachineAskOptions {
  readonly rows: <Row extends Json>(table: DeclaredTable<Row>) => Promise<ReadonlyMap<string, Row>>;
  readonly memory: InspectionCache;
  readonly now: EpochMs;
  readonly settings: WatchSettings;
  readonly depth: InspectionDepth;
  /** The run that is looking. */
  readonly run: string;
  /** A routine or thorough inspection also finds the dead hypervisors that Nightshift has not touched. */
  readonly coversEveryHost?: boolean | undefined;
}

export interface Findings extends ServerFindings, MachineFindings {
  /** The number of servers that were checked. The more there were, the more losses can be a coincidence. */
  readonly watchedCount: number;
  readonly trialChanges: readonly TrialChange[];
  /** The servers that were lost earlier, and have now been found down or running again. */
  readonly updatedLosses: readonly LostServer[];
  /** The watched servers that went down in somebody's orderly reboot of their hypervisor, which is no harm. */
  readonly interruptedByReboot: readonly NoticedLoss[];
  /** The servers whose signs of life have been read. */
  readonly checked: readonly CheckedServer[];
  /** All servers as Nova has shown them. Empty if there was no reason to ask. */
  readonly listed: readonly InspectedServer[];
}

export const NO_FINDINGS: Findings = {
  losses: [],
  changedByUsers: [],
  deleted: [],
  changes: [],
  watchedCount: 0,
  trialChanges: [],
  updatedLosses: [],
  interruptedByReboot: [],
  checked: [],
  listed: [],
};

export async function inspectForHarm(clients: Clients, inspection: Inspection): Promise<Findings> {
  if (inspection.depth === 'servers') return inspectCloud(clients, inspection);
  const machines = await readWatchedMachines(inspection);
  const controllerChanges = await inspectControllers(clients, machines);
  const found =
    inspection.depth === 'controllers' ? NO_FINDINGS : await inspectCloud(clients, inspection, machines);
  return { ...found, changes: [...controllerChanges, ...found.changes] };
}

/** The hypervisors among which an inspection may find a dead one. */
export async function listHostsDown(
  services: ReadonlyMap<string, ServiceState>,
  inspection: Inspection,
): Promise<string[]> {
  return services.size === 0 ? [] : listUnexpectedlyDown(services, await readWatchedMachines(inspection));
}

/** Inspects servers and hypervisors. Without `machines`, it turns to hypervisors only if a server was lost. */
async function inspectCloud(
  clients: Clients,
  inspection: Inspection,
  machines?: MachineInspection,
): Promise<Findings> {
  const { rows, memory, now, settings, depth, signal } = inspection;
  const watchList = await rows(WATCHED_SERVERS);
  const lost = DEPTHS[depth].rechecksLostServers ? await rows(LOST_SERVERS) : new Map<string, LostServer>();
  const isAnyHypervisorWatched =
    machines !== undefined && (machines.coversEveryHost || listInspectedHypervisors(machines).length > 0);
  if (watchList.size === 0 && lost.size === 0 && !isAnyHypervisorWatched) return NO_FINDINGS;

  const servers = await readServersToInspect(clients.cloud);
  const ofServers = {
    ...NO_FINDINGS,
    ...(await inspectServers(clients, watchList, {
      servers,
      known: memory.histories,
      now,
      settings,
      signal,
    })),
    updatedLosses: await inspectLostServers(clients.cloud, lost, servers, now),
    checked: await inspectSigns(clients, watchList.values(), {
      ...inspection,
      known: memory.checks,
      statusOf: async (id) => servers.find((server) => server.id === id),
    }),
    watchedCount: watchList.size,
    listed: servers,
  };
  if (machines === undefined && ofServers.losses.length === 0) return ofServers;

  const guests = { servers, watchList, losses: ofServers.losses };
  const hosts = machines ?? (await readWatchedMachines(inspection));
  const { changes, losses, interrupted } = await inspectHypervisors(clients, hosts, guests);
  return withoutUndecidedLoss(inspection, {
    ...ofServers,
    changes,
    losses: losses.filter(({ id }) => !interrupted.has(id)),
    interruptedByReboot: losses.filter(({ id }) => interrupted.has(id)),
    changedByUsers: [...ofServers.changedByUsers, ...interrupted],
    trialChanges: await inspectTrials(clients, { ...hosts, ...guests, readHosts: () => rows(LAST_SEEN) }),
  });
}

/** Such a server stays watched, so the next inspection asks its hypervisor again. */
async function withoutUndecidedLoss({ rows }: Inspection, findings: Findings): Promise<Findings> {
  const { losses, watchedCount } = findings;
  if (losses.length === 0) return findings;
  const earlier = [...(await rows(LOST_SERVERS)).values()];
  const machines = Object.fromEntries(await rows(WATCHED_MACHINES));
  return mayAwaitLog(judgeLosses(losses, { earlier, watchedCount, machines }))
    ? { ...findings, losses: [] }
    : findings;
}

/** Finds out whether a server that a run has seen harmed has died with its hypervisor. */
export async function inspectHostOf(
  clients: Clients,
  loss: NoticedLoss,
  inspection: Inspection,
): Promise<Findings> {
  const guests = {
    servers: await readServersToInspect(clients.cloud),
    watchList: await inspection.rows(WATCHED_SERVERS),
    losses: [loss],
  };
  return {
    ...NO_FINDINGS,
    ...(await inspectHypervisors(clients, await readWatchedMachines(inspection), guests)),
  };
}

async function readWatchedMachines({
  rows,
  memory,
  now,
  depth,
  signal,
  pause,
  run,
  coversEveryHost = false,
}: Inspection): Promise<MachineInspection> {
  const boots = new Map<string, WatchedBoot>();
  const machines = await rows(WATCHED_MACHINES);
  const silences = new Map(listSilences(Object.fromEntries(machines), now).map((one) => [one.name, one]));
  for (const [name, { boot }] of machines) {
    // A suspicion outlasts the watch in which it arose.
    const isSuspected = silences.get(name)?.bootId !== undefined;
    if (boot !== undefined && (isSuspected || isWatched(boot, now))) boots.set(name, boot);
  }
  return {
    now,
    signal,
    pause,
    run,
    coversEveryHost: coversEveryHost && (depth === 'routine' || depth === 'thorough'),
    idleSince: memory.idleSince,
    boots,
    silences,
    readKernels: async () =>
      new Map((await rows(LAST_SEEN)).entries().map(([name, { answer }]) => [name, answer?.running])),
    claims: Object.fromEntries(await rows(CLAIMS)),
    inMaintenance: new Set(
      (await rows(MAINTENANCES)).values().flatMap((row) => listHostsThatMayBeOff(row, now)),
    ),
    sample: { ...DEPTHS[depth].sample, askedAt: memory.askedAt },
  };
}
