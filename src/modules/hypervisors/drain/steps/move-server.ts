/** Migrates a server live or cold, checks that it is unharmed afterwards, and raises the alarm if it was lost. */

import { joinClauses } from '../../../../common/text/sentence.ts';
import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { poll } from '../../../../core/steps/pause.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import {
  type Symptom,
  UNTRIED_HOSTS,
  WATCHED_SERVERS,
  type WatchedServer,
} from '../../tables/watched-servers.ts';
import { findOutage } from '../failed-departures.ts';
import { describeLosses, describeSymptom } from '../harm/describe-harm.ts';
import { findSymptom, unlessCausedByUser, type WatchSettings, watchMs } from '../harm/judge-servers.ts';
import { containHarm } from '../harm/steps/contain-harm.ts';
import { recordLosses } from '../harm/steps/find-harm.ts';
import { migrateCold } from './cold-migrate.ts';
import type { GuestMove, Migrated } from './guest.ts';
import { liveMigrate } from './live-migrate.ts';
import { findProbe, type Probe, respondsInTime, silenceTimer } from './probe-server.ts';

type Ctx = Context<unknown>;

/** `lost`: the server was harmed on its source. Harm on its target ends as `halted`, because the source is not to blame. */
export type MoveResult = Migrated | { readonly how: 'lost'; readonly why: string };

/** The stored result of the check after a migration. */
type Finding =
  /** The server is well. */
  | null
  /** The server was lost on its source, with this symptom. */
  | string
  /** The server was lost on its target. */
  | { readonly halted: string };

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
  const ended = migrated.value;
  if (ended?.how === 'late' || ended?.how === 'halted') return ended;
  const isInDoubt = ended?.how === 'moved' && (ended.inError || ended.needsWatch);
  const finding = probe || isInDoubt ? await checkServer(ctx, move, probe) : null;
  if (finding === null) return ended;
  if (isLostOnTarget(finding)) return { how: 'halted', why: finding.halted };
  return { how: 'lost', why: `${guest.name} ${finding} after its migration` };
}

/** Throws the error of the migration, unless the server was harmed as well. */
async function checkAfterFailure(
  ctx: Ctx,
  move: GuestMove,
  probe: Probe | undefined,
  error: Error,
): Promise<MoveResult> {
  const checked = await tryStep(() => checkServer(ctx, move, probe));
  const finding = checked.ok ? checked.value : null;
  if (finding === null) throw error;
  if (isLostOnTarget(finding)) return { how: 'halted', why: finding.halted };
  const why = probe ? `${error.message}; it ${finding}` : error.message;
  // Nova's conductor puts a server into ERROR if it cannot reach Neutron.
  const outage = findOutage(error.message);
  return { how: 'lost', why: outage === undefined ? why : joinClauses(why, `${outage} seems to be down`) };
}

function isLostOnTarget(finding: NonNullable<Finding>): finding is { readonly halted: string } {
  return typeof finding !== 'string';
}

function checkServer(ctx: Ctx, move: GuestMove, probe: Probe | undefined): Promise<Finding> {
  const timeoutMs = watchMs(move.settings) + (probe?.lostAfterSeconds ?? 0) * 1000 + SLOW_ANSWERS_MS;
  const label = `Check ${move.guest.name} after its migration`;
  return ctx.step<Finding>(`check after ${move.key}`, { effect: 'read', timeoutMs, label }, async (scope) => {
    const { id, name, wasPaused } = move.guest;
    const hypervisor = (await ctx.cloud.server(id))?.hypervisor;
    if (hypervisor === undefined) return null;
    const hasLeft = hypervisor !== move.from && hypervisor !== '';
    const work = hasLeft ? 'moved' : 'stayed';
    const storedWatch = await scope.table(WATCHED_SERVERS).get(id);
    const isArrivalRecorded = hasLeft && storedWatch?.hypervisor === hypervisor;
    const since = isArrivalRecorded ? storedWatch.since : scope.since.toISOString();
    const watched: WatchedServer = { id, name, work, hypervisor, since, run: ctx.runId, wasPaused };

    const health = await observe(ctx, scope, { settings: move.settings, watched, probe });
    if (health === 'well' && hasLeft) {
      // The target has shown that it can run guests, so it may get more of them.
      scope.table(UNTRIED_HOSTS).delete(hypervisor);
      scope
        .table(WATCHED_SERVERS)
        .set(id, { ...storedWatch, ...watched, hasResponded: probe ? true : undefined });
    }
    if (health === 'well' || health === 'no evidence') return null;
    const symptom = unlessCausedByUser(health, await ctx.cloud.actions(id));
    const isDeleted = (await ctx.cloud.server(id)) === undefined;
    if (symptom === undefined || isDeleted) return null;
    const lost = await recordLosses(scope, [{ ...watched, symptom, noticedAt: scope.now().toISOString() }]);
    return hasLeft ? { halted: describeLosses(lost) } : describeSymptom(symptom);
  });
}

/**
 * Checks the server once, but follows the first guest of a rebooted hypervisor for the whole watch, and a paused guest
 * until it runs. `no evidence` means that the server shows no symptom, but is deleted or not running.
 */
async function observe(
  ctx: Ctx,
  scope: StepScope,
  { settings, watched, probe }: Observation,
): Promise<Symptom | 'well' | 'no evidence'> {
  const { table, now, signal, timers, log } = scope;
  const { id, name, work, hypervisor } = watched;
  const isFirstGuest = work === 'moved' && (await table(UNTRIED_HOSTS).get(hypervisor)) !== undefined;
  if (isFirstGuest)
    log.info(`Watching ${name}, the first server on ${hypervisor} since its reboot.`, { server: name });
  let isRunning = false;
  const checkHealth = async () => {
    const server = await ctx.cloud.server(id);
    if (server === undefined) return 'no evidence';
    isRunning = server.status === 'ACTIVE' && !server.isGuestPaused;
    const symptom = findSymptom(watched, server, { now: now(), settings });
    if (symptom !== undefined) return symptom;
    const keepsWatching = isFirstGuest || server.isGuestPaused;
    return keepsWatching ? undefined : 'settled';
  };
  const withinMs = watchMs(settings);
  const everyMs = Math.floor(withinMs / CHECKS_PER_WATCH) + 1;
  const health = await poll(checkHealth, { everyMs, withinMs, signal, timers });
  if (health !== undefined && health !== 'settled') return health;
  if (probe && !(await respondsInTime(ctx, probe, { everyMs: settings.pollMs, signal, timers })))
    return { kind: 'silent', address: probe.address };
  return isRunning ? 'well' : 'no evidence';
}
