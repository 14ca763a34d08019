/** Finds the servers that have died because their hypervisor went down or booted. It changes nothing. */

import { memoizeWeakly } from '../../../../../common/memoize.ts';
import { HOUR_MS } from '../../../../../common/time/duration.ts';
import { type EpochMs, parseInstants } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import type { Outage, WatchedBoot } from '../../../tables/watched-machines.ts';
import type { WatchedServer } from '../../../tables/watched-servers.ts';
import { type NoticedLoss } from '../../../tables/watched-servers.ts';
import { timeOfLoss } from '../../lost-servers/blame-losses.ts';
import type { InspectedServer } from '../../lost-servers/steps/read-servers.ts';
import { hasKilledGuest, isRunning } from '../judge-machines.ts';

export interface InspectedServers {
  readonly servers: readonly InspectedServer[];
  readonly watchList: ReadonlyMap<string, WatchedServer>;
  /** What the inspection of the servers has found. */
  readonly losses: readonly NoticedLoss[];
}

interface FailedHost {
  readonly name: string;
  readonly outage: Outage;
  /** Absent if it is not watched. */
  readonly boot: WatchedBoot | undefined;
  /** The run that is looking. */
  readonly run: string;
  readonly now: EpochMs;
}

export async function listVictims(
  { cloud }: Clients,
  host: FailedHost,
  inspected: InspectedServers,
): Promise<NoticedLoss[]> {
  const { servers, watchList, losses } = inspected;
  const { name, outage, now } = host;
  const victims = losses
    .filter(({ hypervisor }) => hypervisor === name)
    .flatMap((loss) => explainByOutage(loss, outage));
  for (const server of servers) {
    if (server.hypervisor !== name || losses.some(({ id }) => id === server.id)) continue;
    const stored = watchList.get(server.id);
    const watched = stored?.hypervisor === name ? stored : undefined;
    const subject = watched ?? asHostedServer(server, host);
    if (subject === undefined) continue;
    const arrivedAt = watched?.since ?? server.createdAt;
    const ranUntil = isRunning(server) ? now : await readStopAfterBoot(cloud, server, outage);
    if (ranUntil !== undefined && hasKilledGuest(outage, { arrivedAt, ranUntil }))
      victims.push({ ...subject, symptom: { kind: 'host-crashed', at: outage.at }, noticedAt: now });
  }
  return [...victims, ...(await listEvacuated(cloud, host, inspected))];
}

/** One list serves a whole inspection, however many hosts are down. */
const evacuationsDuring = memoizeWeakly((_servers: InspectedServers['servers']) =>
  memoizeWeakly(async (cloud: Clients['cloud']) =>
    parseInstants(await cloud.evacuations(), { createdAt: true }),
  ),
);

/** Masakari may have emptied the hypervisor before the first look. A server that was off has lost nothing. */
async function listEvacuated(
  cloud: Clients['cloud'],
  host: FailedHost,
  { servers, losses }: InspectedServers,
): Promise<NoticedLoss[]> {
  const { name, outage, boot, now } = host;
  // A machine that has booted does not show when it went down.
  const from = outage.kind === 'down' ? outage.at : (boot?.bootIdSince ?? boot?.since ?? Infinity);
  const changed = servers.filter(
    (server) => server.hypervisor !== name && (server.updatedAt ?? -Infinity) >= from && isRunning(server),
  );
  if (changed.length === 0) return [];
  const evacuations = (await evacuationsDuring(servers)(cloud)).filter(
    (one) => one.from === name && one.createdAt >= from,
  );
  return changed.flatMap((server) => {
    const at = evacuations.find(({ serverId }) => serverId === server.id)?.createdAt;
    if (at === undefined || losses.some(({ id }) => id === server.id)) return [];
    const subject = asHostedServer(server, host);
    return subject ? [{ ...subject, symptom: { kind: 'evacuated', at }, noticedAt: now } as const] : [];
  });
}

/**
 * How the guests of a silent hypervisor that are now elsewhere have left it, by id. Only an evacuation shows a crash,
 * because a migration that was under way may still finish.
 */
export async function readDepartures(
  { cloud }: Clients,
  { name, outage, guests }: FailedHost & { readonly guests: readonly NoticedLoss[] },
  { servers }: InspectedServers,
): Promise<Map<string, 'evacuated' | 'migrated'>> {
  const ids = new Set(guests.map(({ id }) => id));
  const departures = new Map<string, 'evacuated' | 'migrated'>();
  for (const server of servers.filter(({ id, hypervisor }) => ids.has(id) && hypervisor !== name)) {
    const actions = parseInstants(await cloud.actions(server.id), { at: true });
    const isEvacuated = actions.some(({ action, at = Infinity }) => action === 'evacuate' && at >= outage.at);
    if (isEvacuated || isRunning(server)) departures.set(server.id, isEvacuated ? 'evacuated' : 'migrated');
  }
  return departures;
}

/** Whether people have shut down all servers of the hypervisor, the last just before the outage, and so have prepared it. */
export async function wereGuestsShutDown(
  { cloud }: Clients,
  { name, outage }: Pick<FailedHost, 'name' | 'outage'>,
  { servers }: InspectedServers,
): Promise<boolean> {
  let lastStopAt = -Infinity;
  for (const { id, hypervisor, createdAt } of servers) {
    if (hypervisor !== name || createdAt > outage.at) continue;
    const actions = parseInstants(await cloud.actions(id), { at: true });
    const latest = actions.find(({ at = Infinity }) => at <= outage.at);
    if (latest?.action !== 'stop' || latest.byNova) return false;
    lastStopAt = Math.max(lastStopAt, latest.at!);
  }
  return outage.at - lastStopAt < HOUR_MS;
}

/** Returns the loss with its cause if the outage explains it, and otherwise nothing. */
function explainByOutage(loss: NoticedLoss, outage: Outage): NoticedLoss[] {
  if (loss.symptom.kind === 'evacuated') return [loss];
  if (!hasKilledGuest(outage, { arrivedAt: loss.since, ranUntil: timeOfLoss(loss) })) return [];
  return [{ ...loss, symptom: { kind: 'host-crashed', at: outage.at } }];
}

/** A server that Nightshift has not touched counts only on a machine that it is watching, or that is down. */
function asHostedServer({ id, name }: InspectedServer, { name: hypervisor, outage, boot, run }: FailedHost) {
  const hosted = { id, name, work: 'hosted', hypervisor, since: outage.at } as const;
  if (boot !== undefined) return { ...hosted, run: boot.run };
  return outage.kind === 'down' ? ({ ...hosted, run, isUntouched: true } as const) : undefined;
}

/** Nova stops the servers of a hypervisor when that is back, unless it resumes them. Returns the time of such a stop. */
async function readStopAfterBoot(
  cloud: Clients['cloud'],
  { id, status }: InspectedServer,
  outage: Outage,
): Promise<EpochMs | undefined> {
  if (status !== 'SHUTOFF' || outage.kind !== 'rebooted') return undefined;
  const [latest] = parseInstants(await cloud.actions(id), { at: true });
  return latest?.byNova ? latest.at : undefined;
}
