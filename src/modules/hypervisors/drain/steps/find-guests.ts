/** Finds the guests that are to leave a hypervisor next, or the reason why its drain cannot go on. */

import { formatCount } from '../../../../common/format.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { pollUntil } from '../../../../core/steps/pause.ts';
import { usualSpeed } from '../../../openstack/fleet/bandwidth.ts';
import type { Cloud, Server } from '../../../openstack/fleet/cloud.ts';
import type { ColdTargets } from '../../../openstack/fleet/free-devices.ts';
import { whyNotOurs } from '../../compute-service/steps/cordon.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { askGuests } from '../../probe/steps/ask-host.ts';
import { type BlockedServer, describeBlockingServers } from '../../state/describe-servers.ts';
import { BANDWIDTH } from '../../tables/bandwidth.ts';
import { STALE_RECORDS } from '../../tables/stale-records.ts';
import { clusterOf } from '../cluster-members.ts';
import { decideDrain } from '../drain-policy.ts';
import { watchMs } from '../harm/judge-servers.ts';
import { whyHarmStopsRun } from '../harm/steps/find-harm.ts';
import { watchToEnd } from '../harm/steps/review-servers.ts';
import { whyCannotBeEmptied } from '../is-empty.ts';
import type { MigrateSettings } from '../migrate-settings.ts';
import { readColdTargets } from './cold-places.ts';
import type { Guest } from './guest.ts';
import { type AssignedSettings, whyUnassigned, withTargets } from './migration-target.ts';
import { readLastChoiceTargets } from './record-arrivals.ts';
import { withFailedTargets } from './record-departures.ts';

export type DrainStepSettings = MigrateSettings & AssignedSettings & { readonly listDomains: string };
export type GuestsFound = {
  /** The guests that are to leave now. */
  readonly running: readonly Guest[];
  /** How many more will follow once these have left. */
  readonly later?: number;
  /** Set instead of `running` if only these are left, and they may not be stopped yet. Earlier releases never set it. */
  readonly toStop?: readonly string[];
  /** Why the drain cannot go on. */
  readonly stuck: string | null;
  readonly code?: ObstacleCode | undefined;
};

const SLOW_ANSWERS_MS = 5 * 60_000;

/** One of a drain's repeated checks for guests. */
interface GuestCheck {
  /** The number of the check, from 1. */
  readonly look: number;
  /** The previous check has found no guest. */
  readonly wasEmpty: boolean;
  readonly mayStop: boolean;
  /** Ids of the servers that have had their last try at a live migration. */
  readonly lastTried: ReadonlySet<string>;
  /** The run checks the moved servers later, so the drain need not watch its last one. */
  readonly isReviewedLater?: true;
  readonly settings: DrainStepSettings;
}

export async function findGuests(
  ctx: Context<unknown>,
  name: string,
  check: GuestCheck,
): Promise<GuestsFound> {
  const { look, settings, wasEmpty, isReviewedLater } = check;
  const { pollMs, migrateAtLeastSeconds, listDomains } = settings;
  const timeoutMs = migrateAtLeastSeconds * 1000 + watchMs(settings) + SLOW_ANSWERS_MS;
  const label = look === 1 ? `List the servers on ${name}` : `Check for remaining servers on ${name}`;
  const options = { effect: 'read', timeoutMs, label, phase: 'drain' } as const;
  return ctx.step<GuestsFound>(`guests of ${name}, look ${look}`, options, async (scope) => {
    // Without a pause, the second check would see the same as the first.
    if (look > 1) await scope.timers.pause(pollMs, scope.signal);
    if (wasEmpty && !isReviewedLater) await watchToEnd(ctx, scope, settings);
    const harm = await whyHarmStopsRun(ctx, scope, settings, look === 1 ? 'quick' : 'servers');
    if (harm !== undefined) return { running: [], stuck: harm, code: 'server-lost' };
    const notOurs = await whyNotOurs(ctx, name);
    if (notOurs !== undefined) return { running: [], stuck: notOurs.facts.finding, code: notOurs.code };

    const { leaving, blocked } = await awaitIdleGuests(ctx, scope, name, settings);
    if (blocked.length > 0) return { running: [], stuck: describeBlockingServers(blocked) };
    // Later checks skip this, because the host may still show guests that have just left.
    if (look === 1 && leaving.length > 0) {
      const whyInVain = await whyDrainIsInVain(ctx, scope, { name, leaving, listDomains });
      if (whyInVain !== undefined) return { running: [], stuck: whyInVain };
    }
    const unassigned = whyUnassigned(settings, leaving);
    if (unassigned !== undefined) return { running: [], stuck: unassigned };
    return chooseNextGuests(ctx, scope, { ...check, name }, leaving);
  });
}

/** The servers of a hypervisor at one moment. */
interface GuestReading {
  /** The guests that can leave. */
  readonly leaving: readonly Guest[];
  /** The servers that cannot leave. If there are none, those that are busy with an operation. */
  readonly blocked: readonly BlockedServer[];
  /** Only busy servers are in the way. */
  readonly mustWait: boolean;
  readonly coldPlaces: ColdTargets | undefined;
}

/** Waits for operations on the servers to end. Returns the last reading, even if the time runs out. */
async function awaitIdleGuests(
  ctx: Context<unknown>,
  { signal, timers, table }: StepScope,
  name: string,
  settings: DrainStepSettings,
): Promise<GuestReading> {
  const mbPerSecond = usualSpeed((await table(BANDWIDTH).get(name)) ?? [], settings.mbPerSecond);
  let latest: GuestReading | undefined;
  const isWaitOver = async (): Promise<boolean> => {
    const knownPlaces = latest?.coldPlaces;
    latest = await readGuests(ctx, name, { mbPerSecond, settings, knownPlaces });
    if (latest.mustWait) return false;
    // Free devices take lists of the whole cloud to find, so they are looked for again only when the wait is over.
    if (knownPlaces !== undefined) latest = await readGuests(ctx, name, { mbPerSecond, settings });
    return !latest.mustWait;
  };
  const withinMs = settings.migrateAtLeastSeconds * 1000;
  await pollUntil(isWaitOver, { everyMs: settings.pollMs, withinMs, signal, timers });
  return latest!;
}

async function chooseNextGuests(
  ctx: Context<unknown>,
  scope: StepScope,
  { name, settings, lastTried, mayStop, wasEmpty }: GuestCheck & { readonly name: string },
  remaining: readonly Guest[],
): Promise<GuestsFound> {
  const lastChoices = (await readLastChoiceTargets(scope, settings.avoid)).filter(
    (target) => target !== name,
  );
  const withLastTries = await Promise.all(
    remaining.map(async (guest) => (lastTried.has(guest.id) ? guest : withLastTry(ctx, guest, settings))),
  );
  const next = selectLeastHarmful(await withFailedTargets(scope, name, withLastTries));
  const areOnlyStopsLeft = next[0]?.by === 'stop';
  if (!mayStop && areOnlyStopsLeft) return { running: [], toStop: next.map(({ id }) => id), stuck: null };

  // A server with a device has only one place to go, so the others leave that room to it.
  const coldTargets = remaining.flatMap(({ by, target }) => (by === 'cold' ? (target ?? []) : []));
  const failing = [...lastChoices, ...coldTargets];
  const running = await withTargets(ctx, next, { from: name, settings, failing });
  if (running.length > 0) scope.log.info(formatWork(running));

  // The links and the server groups of an empty hypervisor are free, so its campaign may start another parallel drain.
  const hasJustBecomeEmpty = running.length === 0 && !wasEmpty;
  const isParallelDrain = settings.assigned !== undefined;
  if (hasJustBecomeEmpty && isParallelDrain) await scope.signalParent();
  return { running, later: remaining.length - running.length, stuck: null };
}

/** The last try of a server whose migration keeps failing is made as if it had never failed, and nobody had allowed its restart. */
export function forLastTry(settings: DrainStepSettings): DrainStepSettings {
  return { ...settings, stubborn: [], agreed: undefined };
}

/** A server that would be interrupted only because its migration has failed before is live-migrated once more. */
async function withLastTry(
  { cloud }: Context<unknown>,
  guest: Guest,
  settings: DrainStepSettings,
): Promise<Guest> {
  if (guest.by === 'live' || !settings.stubborn?.includes(guest.id)) return guest;
  const server = await cloud.server(guest.id);
  const mayMove = server !== undefined && decideDrain(server, forLastTry(settings)).does === 'live';
  return mayMove ? { ...guest, by: 'live', isLastTry: true } : guest;
}

/** Why the hypervisor would not be empty even after the servers in `leaving` have left. For use inside a step. */
export async function whyDrainIsInVain(
  ctx: Context<unknown>,
  { signal, table }: StepScope,
  {
    name,
    leaving,
    listDomains,
  }: { name: string; leaving: readonly { readonly id: string }[]; listDomains: string },
): Promise<string | undefined> {
  const evidence = {
    occupancy: await ctx.cloud.occupancy(name),
    host: await askGuests(ctx, name, listDomains, signal),
    known: (await table(STALE_RECORDS).get(name)) ?? [],
  };
  return whyCannotBeEmptied(evidence, leaving);
}

async function readGuests(
  ctx: Context<unknown>,
  name: string,
  {
    mbPerSecond,
    settings,
    knownPlaces,
  }: { mbPerSecond: number; settings: DrainStepSettings; knownPlaces?: ColdTargets | undefined },
): Promise<GuestReading> {
  const leaving: Guest[] = [];
  const unmovable: BlockedServer[] = [];
  const busy: BlockedServer[] = [];
  const rows = await readRows(ctx.cloud, name);
  const servers = rows.flatMap(({ server }) => server ?? []);
  const coldPlaces = knownPlaces ?? (await readColdTargets(ctx, name, servers, settings));
  for (const { row, server } of rows) {
    const decision = server === undefined ? decideRow(row) : decideDrain(server, { ...settings, coldPlaces });
    if (decision.does === 'waits') busy.push({ name: row.name, cause: decision.cause });
    else if (decision.does === 'blocks') unmovable.push({ name: row.name, cause: decision.cause });
    else if (server !== undefined && decision.does !== 'stays') {
      const place = decision.does === 'cold' ? coldPlaces?.[server.id] : undefined;
      const target = place !== undefined && 'to' in place ? place.to : null;
      leaving.push({ ...(await asGuest(ctx, server, decision.does, settings)), mbPerSecond, target });
    }
  }
  const mustWait = unmovable.length === 0 && busy.length > 0;
  return { leaving, blocked: mustWait ? busy : unmovable, mustWait, coldPlaces };
}

type OccupyingServer = Awaited<ReturnType<Cloud['occupancy']>>['servers'][number];

/** `server` is absent if the row from Nova's list is all that the drain needs, or all that Nova can show. */
type ServerRow = { readonly row: OccupyingServer; readonly server?: Server };

/** Reads running servers in full, because Nova's list lacks locks, devices and drain policies. */
async function readRows(cloud: Cloud, name: string): Promise<ServerRow[]> {
  const rows: ServerRow[] = [];
  for (const row of (await cloud.occupancy(name)).servers) {
    if (!needsFullRead(row)) {
      rows.push({ row });
      continue;
    }
    const server = await cloud.server(row.id);
    if (server !== undefined) {
      rows.push({ row, server });
      continue;
    }
    // Nova cannot show the server. It was just deleted, unless it is still listed on the hypervisor.
    const isStillListed = (await cloud.occupancy(name)).servers.some(({ id }) => id === row.id);
    if (isStillListed) rows.push({ row: { ...row, status: 'ORPHANED' } });
  }
  return rows;
}

function needsFullRead(row: OccupyingServer): boolean {
  const decision = decideRow(row);
  return decision.does === 'live' || (decision.does === 'blocks' && decision.canAsk);
}

function decideRow(row: OccupyingServer) {
  return decideDrain({ ...row, locked: false });
}

export async function asGuest(
  { cloud }: Context<unknown>,
  server: Server,
  by: Guest['by'],
  { classes }: Pick<MigrateSettings, 'classes'>,
): Promise<Omit<Guest, 'mbPerSecond' | 'target'>> {
  const { id, name, size, status } = server;
  const [latest] = await cloud.migrations(id);
  const [action] = by === 'stop' ? await cloud.actions(id) : [];
  return {
    id,
    name,
    ramMb: size.ramMb,
    diskGb: size.diskGb,
    newest: latest?.id ?? null,
    by,
    wasPaused: server.isGuestPaused,
    action: action?.id ?? null,
    status: by === 'stop' && status !== 'ACTIVE' ? status : undefined,
    cluster: clusterOf(server, classes) ?? null,
  };
}

const LEAST_HARMFUL_FIRST = ['live', 'cold', 'stop'] as const;

/** Those of the guests that leave in the most harmless way. */
function selectLeastHarmful(guests: readonly Guest[]): Guest[] {
  const way = LEAST_HARMFUL_FIRST.find((by) => guests.some((guest) => guest.by === by));
  const selected = guests.filter(({ by }) => by === way);
  return way === 'stop'
    ? selected.toSorted((a, b) => rankStop(a, selected) - rankStop(b, selected))
    : selected;
}

/**
 * No server should be off while the drain waits for another. So those that Nova may refuse, or that may have to wait for
 * members elsewhere, come first. A member that waits for the shutdown of another one comes last.
 */
function rankStop(guest: Guest, together: readonly Guest[]): number {
  if (guest.status !== undefined) return 0;
  if (guest.cluster === null) return 2;
  return together.find(({ cluster }) => cluster === guest.cluster) === guest ? 1 : 3;
}

function formatWork(guests: readonly Guest[]): string {
  return `${guests[0]?.by === 'stop' ? 'Stopping' : 'Migrating'} ${formatCount(guests.length, 'server')}.`;
}
