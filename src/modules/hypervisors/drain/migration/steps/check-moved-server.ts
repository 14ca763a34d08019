/** The step that checks whether a migration has harmed its server, in Nova, by its signs of life and with the probe of the option `monitor`. */

import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { pollUntil } from '../../../../../core/steps/pause.ts';
import { storeErrorStops } from '../../../harm/breakers/steps/store-stops.ts';
import { describeLosses, describeSymptom } from '../../../harm/lost-servers/describe-losses.ts';
import { findSymptom, type WatchSettings, watchMs } from '../../../harm/lost-servers/judge-servers.ts';
import {
  awaitsFirstGuest,
  holdTarget,
  recordKeptFirstGuest,
} from '../../../harm/lost-servers/steps/first-guest.ts';
import { judgeHistory, readServerHistory } from '../../../harm/lost-servers/steps/inspect-servers.ts';
import { LONGEST_CHECK_MS } from '../../../harm/signs/judge-signs.ts';
import { awaitSigns } from '../../../harm/signs/steps/check-signs.ts';
import { recordLoss } from '../../../harm/steps/find-harm.ts';
import {
  isSuspect,
  type Symptom,
  WATCHED_SERVERS,
  type WatchedServer,
} from '../../../tables/watched-servers.ts';
import { type GuestMove, isOnOtherHypervisor } from '../../steps/guest.ts';
import { loadFinding, type MoveFinding, NO_HARM, storeFinding } from './move-finding.ts';
import { type Probe, respondsInTime } from './probe-server.ts';
import { findStillRunning } from './still-running.ts';

type Ctx = Context<unknown>;

type Health =
  | { readonly kind: 'well' }
  | { readonly kind: 'not running' }
  | { readonly kind: 'harmed'; readonly symptom: Symptom };

/** What Nova shows of the server at one moment. */
type Sighting =
  | { readonly kind: 'deleted' }
  | { readonly kind: 'harmed'; readonly symptom: Symptom }
  | { readonly kind: 'no symptom'; readonly isRunning: boolean; readonly isPaused: boolean };

interface Observation {
  readonly settings: WatchSettings;
  readonly watched: WatchedServer;
  readonly probe: Probe | undefined;
}

const SLOW_ANSWERS_MS = 5 * MINUTE_MS;
const CHECKS_PER_WATCH = 5;

export async function checkMovedServer(
  ctx: Ctx,
  move: GuestMove,
  probe: Probe | undefined,
): Promise<MoveFinding> {
  const timeoutMs =
    watchMs(move.settings) +
    (probe?.monitor.lostAfterSeconds ?? 0) * 1000 +
    LONGEST_CHECK_MS +
    SLOW_ANSWERS_MS;
  const label = `Check ${move.guest.name} after its migration`;
  const options = { effect: 'read', timeoutMs, label } as const;
  const stored = await ctx.step(`check after ${move.key}`, options, async (scope) =>
    storeFinding(await checkForHarm(ctx, scope, move, probe)),
  );
  return loadFinding(stored);
}

async function checkForHarm(
  ctx: Ctx,
  scope: StepScope,
  move: GuestMove,
  probe: Probe | undefined,
): Promise<MoveFinding> {
  const { settings } = move;
  const watched = await beginObservation(ctx, scope, move);
  if (watched === undefined) return NO_HARM;
  const hasLeft = watched.work === 'moved';

  const health = await observeHealth(ctx, scope, { settings, watched, probe });
  const presentSymptom = health.kind === 'harmed' ? health.symptom : undefined;
  // A guest may have died and been repaired or deleted between two sightings.
  const symptom = judgeHistory(watched, presentSymptom, await readServerHistory(ctx, watched, scope.signal));
  if (symptom === undefined) {
    const seemsWell = health.kind === 'well' && hasLeft;
    if (seemsWell && (await lacksSigns(ctx, scope, settings, watched))) return { kind: 'suspected' };
    if (seemsWell) await recordSafeArrival(scope, watched, probe);
    return NO_HARM;
  }
  // A server that is being deleted stops responding.
  if (symptom === presentSymptom && (await ctx.cloud.server(watched.id)) === undefined) return NO_HARM;

  const mayStillRun = !hasLeft && symptom.kind === 'error';
  const stillRuns = mayStillRun
    ? await findStillRunning(ctx, scope, move, probe).catch(() => undefined)
    : undefined;
  const isTolerated = stillRuns && true;
  const lost = await recordLoss(ctx, scope, settings, {
    ...watched,
    symptom,
    stillRuns,
    isTolerated,
    noticedAt: scope.now().getTime(),
  });
  if (isTolerated) await storeErrorStops(ctx, scope);
  return hasLeft
    ? { kind: 'lost on target', why: describeLosses(lost) }
    : { kind: 'lost on source', symptom: describeSymptom(symptom) };
}

async function lacksSigns(
  ctx: Ctx,
  scope: StepScope,
  settings: WatchSettings,
  watched: WatchedServer,
): Promise<boolean> {
  await holdTarget(ctx.cloud, watched, () => awaitSigns(ctx, scope, settings, [watched.id]));
  return isSuspect(await scope.table(WATCHED_SERVERS).get(watched.id));
}

async function recordSafeArrival(
  scope: StepScope,
  watched: WatchedServer,
  probe: Probe | undefined,
): Promise<void> {
  await recordKeptFirstGuest(scope, watched.hypervisor);
  const watchList = scope.table(WATCHED_SERVERS);
  const hasResponded = probe ? true : undefined;
  watchList.set(watched.id, { ...(await watchList.get(watched.id)), ...watched, hasResponded });
}

/** Returns where the migration has left the server and since when, or undefined if it has been deleted. */
async function beginObservation(
  ctx: Ctx,
  scope: StepScope,
  move: GuestMove,
): Promise<WatchedServer | undefined> {
  const { id, name, wasPaused } = move.guest;
  const hypervisor = (await ctx.cloud.server(id))?.hypervisor;
  if (hypervisor === undefined) return undefined;
  const hasLeft = isOnOtherHypervisor(hypervisor, move.from);
  const storedWatch = await scope.table(WATCHED_SERVERS).get(id);
  const isArrivalRecorded = hasLeft && storedWatch?.hypervisor === hypervisor;
  const since = isArrivalRecorded ? storedWatch.since : scope.since.getTime();
  const image = isArrivalRecorded ? storedWatch.image : undefined;
  return {
    id,
    name,
    work: hasLeft ? 'moved' : 'stayed',
    hypervisor,
    image,
    since,
    run: ctx.runId,
    wasPaused,
  };
}

async function observeHealth(ctx: Ctx, scope: StepScope, observation: Observation): Promise<Health> {
  const { settings, probe } = observation;
  const { signal, timers } = scope;
  const sighting = await watchInNova(ctx, scope, observation);
  if (sighting.kind === 'deleted') return { kind: 'not running' };
  if (sighting.kind === 'harmed') return sighting;
  if (probe && !(await respondsInTime(ctx, probe, { everyMs: settings.pollMs, signal, timers })))
    return { kind: 'harmed', symptom: { kind: 'silent', address: probe.monitor.address } };
  return sighting.isRunning ? { kind: 'well' } : { kind: 'not running' };
}

/**
 * Returns the last sighting. One is usually enough, but the first guest of a rebooted hypervisor is followed for the
 * whole watch, and a paused guest until it runs.
 */
async function watchInNova(ctx: Ctx, scope: StepScope, observation: Observation): Promise<Sighting> {
  const { signal, timers, log } = scope;
  const { name, work, hypervisor } = observation.watched;
  const isFirstGuest = work === 'moved' && (await awaitsFirstGuest(scope, hypervisor));
  if (isFirstGuest)
    log.info(`Watching ${name}, the first server on ${hypervisor} since its reboot.`, { server: name });

  let latest: Sighting | undefined;
  const hasSeenEnough = async () => {
    latest = await lookAtServer(ctx, scope, observation);
    if (latest.kind !== 'no symptom') return true;
    return !isFirstGuest && !latest.isPaused;
  };
  const withinMs = watchMs(observation.settings);
  const everyMs = Math.floor(withinMs / CHECKS_PER_WATCH) + 1;
  await pollUntil(hasSeenEnough, { everyMs, withinMs, signal, timers });
  return latest!;
}

async function lookAtServer(
  ctx: Ctx,
  { now }: StepScope,
  { settings, watched }: Observation,
): Promise<Sighting> {
  const server = await ctx.cloud.server(watched.id);
  if (server === undefined) return { kind: 'deleted' };
  const symptom = findSymptom(watched, server, { now: now().getTime(), settings });
  if (symptom !== undefined) return { kind: 'harmed', symptom };
  const isPaused = server.isGuestPaused === true;
  return { kind: 'no symptom', isRunning: server.status === 'ACTIVE' && !isPaused, isPaused };
}
