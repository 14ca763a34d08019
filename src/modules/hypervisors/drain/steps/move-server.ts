/** Migrates a server live or cold, checks that it is unharmed afterwards, and raises the alarm if it was lost. */

import { joinClauses } from '../../../../common/text/sentence.ts';
import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { pollUntil } from '../../../../core/steps/pause.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { type Symptom, WATCHED_SERVERS, type WatchedServer } from '../../tables/watched-servers.ts';
import { findServiceOutage } from '../failed-departures.ts';
import { describeLosses, describeSymptom } from '../harm/describe-harm.ts';
import { findSymptom, type WatchSettings, watchMs } from '../harm/judge-servers.ts';
import { containHarm } from '../harm/steps/contain-harm.ts';
import { recordLoss } from '../harm/steps/find-harm.ts';
import { endTrial, isUntried } from '../harm/steps/first-guest.ts';
import { judgeHistory, readServerHistory } from '../harm/steps/inspect-servers.ts';
import { migrateCold } from './cold-migrate.ts';
import type { GuestMove, Migrated } from './guest.ts';
import { liveMigrate } from './live-migrate.ts';
import { findProbe, type Probe, respondsInTime, silenceTimer } from './probe-server.ts';

type Ctx = Context<unknown>;

/**
 * `lost`: this server was lost on its source. `halted`: a server was lost elsewhere, so no further one may move. That
 * includes the loss of this server on its target, for which the source is not to blame.
 */
export type MoveResult = Migrated | { readonly how: 'lost'; readonly why: string };

/** The result of the check after a migration. */
type Finding =
  | { readonly kind: 'no harm' }
  | { readonly kind: 'lost on source'; readonly symptom: string }
  | { readonly kind: 'lost on target'; readonly why: string };

/** A `Finding` as journals store it; see `loadFinding`. */
type StoredFinding = null | string | { readonly halted: string };

/** `no evidence`: the server shows no symptom, but is deleted or not running. */
type Health =
  | { readonly kind: 'well' }
  | { readonly kind: 'no evidence' }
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

/** Throws a permanent error if the server stays and is intact, or if the probe of the option `monitor` cannot run. */
export async function moveServer(ctx: Ctx, move: GuestMove): Promise<MoveResult> {
  const result = await migrateAndCheck(ctx, move);
  // The result is undefined if an operator has declared the step done.
  if (result?.how === 'halted' || result?.how === 'lost') await containHarm(ctx, move.key);
  return result;
}

async function migrateAndCheck(ctx: Ctx, move: GuestMove): Promise<MoveResult> {
  const { guest } = move;
  if (guest.isStopped) return migrateCold(ctx, move);
  const probe = await findProbe(ctx, move);
  const migrate = guest.by === 'cold' ? migrateCold : liveMigrate;
  const migrated = await tryStep(() =>
    migrate(ctx, { ...move, whyAbort: probe && silenceTimer(ctx, probe) }),
  );
  if (!migrated.ok) return checkAfterFailure(ctx, move, probe, migrated.error);
  // The value is undefined if an operator has declared the step done.
  const ended = migrated.value;
  if (ended?.how === 'late' || ended?.how === 'halted') return ended;
  const isInDoubt = ended?.how === 'moved' && (ended.inError || ended.needsWatch);
  if (probe === undefined && !isInDoubt) return ended;

  const finding = loadFinding(await checkServer(ctx, move, probe));
  if (finding.kind === 'no harm') return ended;
  if (finding.kind === 'lost on target') return { how: 'halted', why: finding.why };
  return { how: 'lost', why: `${guest.name} ${finding.symptom} after its migration` };
}

/** Throws the error of the migration, unless the server was harmed as well. */
async function checkAfterFailure(
  ctx: Ctx,
  move: GuestMove,
  probe: Probe | undefined,
  error: Error,
): Promise<MoveResult> {
  const checked = await tryStep(() => checkServer(ctx, move, probe));
  if (!checked.ok) throw error;
  const finding = loadFinding(checked.value);
  if (finding.kind === 'no harm') throw error;
  if (finding.kind === 'lost on target') return { how: 'halted', why: finding.why };

  const why = probe ? `${error.message}; it ${finding.symptom}` : error.message;
  // Nova's conductor puts a server into ERROR if it cannot reach Neutron.
  const outage = findServiceOutage(error.message);
  return { how: 'lost', why: outage === undefined ? why : joinClauses(why, `${outage} seems to be down`) };
}

function loadFinding(stored: StoredFinding): Finding {
  if (stored === null) return { kind: 'no harm' };
  if (typeof stored === 'string') return { kind: 'lost on source', symptom: stored };
  return { kind: 'lost on target', why: stored.halted };
}

function checkServer(ctx: Ctx, move: GuestMove, probe: Probe | undefined): Promise<StoredFinding> {
  const timeoutMs = watchMs(move.settings) + (probe?.lostAfterSeconds ?? 0) * 1000 + SLOW_ANSWERS_MS;
  const label = `Check ${move.guest.name} after its migration`;
  const options = { effect: 'read', timeoutMs, label } as const;
  return ctx.step<StoredFinding>(`check after ${move.key}`, options, async (scope) => {
    const { id, name, wasPaused } = move.guest;
    const hypervisor = (await ctx.cloud.server(id))?.hypervisor;
    if (hypervisor === undefined) return null;
    const hasLeft = hypervisor !== move.from && hypervisor !== '';
    const work = hasLeft ? 'moved' : 'stayed';
    const storedWatch = await scope.table(WATCHED_SERVERS).get(id);
    const isArrivalRecorded = hasLeft && storedWatch?.hypervisor === hypervisor;
    const since = isArrivalRecorded ? storedWatch.since : scope.since.getTime();
    const watched: WatchedServer = { id, name, work, hypervisor, since, run: ctx.runId, wasPaused };

    const health = await observe(ctx, scope, { settings: move.settings, watched, probe });
    // A guest may have died and been repaired or deleted between two sightings.
    const present = health.kind === 'harmed' ? health.symptom : undefined;
    const symptom = judgeHistory(watched, present, await readServerHistory(ctx.cloud, watched));
    if (symptom === undefined && health.kind === 'well' && hasLeft) {
      await endTrial(scope, hypervisor);
      scope
        .table(WATCHED_SERVERS)
        .set(id, { ...storedWatch, ...watched, hasResponded: probe ? true : undefined });
    }
    if (symptom === undefined) return null;
    // A server that is being deleted stops responding.
    if (symptom === present && (await ctx.cloud.server(id)) === undefined) return null;
    const noticedAt = scope.now().getTime();
    const lost = await recordLoss(ctx, scope, move.settings, { ...watched, symptom, noticedAt });
    return hasLeft ? { halted: describeLosses(lost) } : describeSymptom(symptom);
  });
}

async function observe(ctx: Ctx, scope: StepScope, observation: Observation): Promise<Health> {
  const { settings, probe } = observation;
  const { signal, timers } = scope;
  const sighting = await watchInNova(ctx, scope, observation);
  if (sighting.kind === 'deleted') return { kind: 'no evidence' };
  if (sighting.kind === 'harmed') return sighting;
  if (probe && !(await respondsInTime(ctx, probe, { everyMs: settings.pollMs, signal, timers })))
    return { kind: 'harmed', symptom: { kind: 'silent', address: probe.address } };
  return sighting.isRunning ? { kind: 'well' } : { kind: 'no evidence' };
}

/**
 * Returns the last sighting. One is usually enough, but the first guest of a rebooted hypervisor is followed for the
 * whole watch, and a paused guest until it runs.
 */
async function watchInNova(ctx: Ctx, scope: StepScope, observation: Observation): Promise<Sighting> {
  const { signal, timers, log } = scope;
  const { name, work, hypervisor } = observation.watched;
  const isFirstGuest = work === 'moved' && (await isUntried(scope, hypervisor));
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
