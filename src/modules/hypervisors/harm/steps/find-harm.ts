/**
 * Finds and records harm. A server is watched for some days after Nightshift has moved or restarted it. It is lost if it
 * shows a symptom, such as ERROR, that no action of a user explains. A machine is watched for a week after Nightshift has
 * rebooted it. If a loss or a crash is blamed on Nightshift's work, circuit breakers open. All of this is for use inside
 * a step.
 */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { BREAKERS } from '../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { Cloud } from '../../../openstack/fleet/cloud.ts';
import { ALL_REBOOTS, targetBreaker } from '../../names/breakers.ts';
import { hasUpdate } from '../../names/update.ts';
import { readRunStart } from '../../options/steps/run-start.ts';
import { isRejected } from '../../tables/bad-kernels.ts';
import { updateBreaker } from '../../tables/reboot-breakers.ts';
import {
  isSuspect,
  LOST_SERVERS,
  type LostServer,
  type NoticedLoss,
  type Suspect,
  WATCHED_SERVERS,
  type WatchedServer,
} from '../../tables/watched-servers.ts';
import {
  listCrashes,
  listSilences,
  type MachineCrash,
  type MachineSilence,
} from '../crashed-machines/crashes.ts';
import { describeCrashes } from '../crashed-machines/describe-crashes.ts';
import { describeSilences } from '../crashed-machines/describe-silences.ts';
import { readMachines } from '../crashed-machines/steps/watch-machine.ts';
import { stopsMigrations } from '../lost-servers/blame-losses.ts';
import { describeLosses } from '../lost-servers/describe-losses.ts';
import { type WatchSettings, watchMs } from '../lost-servers/judge-servers.ts';
import { describeSuspects } from '../signs/describe-signs.ts';
import { changesSuspicion, readWatchedServers } from '../signs/steps/record-signs.ts';
import { listHeldBreakers } from '../signs/suspects.ts';
import {
  type Inspection,
  InspectionCache,
  type InspectionDepth,
  inspectForHarm,
  inspectHostOf,
  NO_FINDINGS,
} from './inspect.ts';
import { recordFindings } from './record-harm.ts';

/** The daemon's check sets `coversEveryHost` at a site where Nightshift may drain. */
type Ctx = Context<unknown> & Pick<Inspection, 'coversEveryHost'>;
type Scope = Pick<StepScope, 'table' | 'now' | 'log' | 'journal' | 'signal' | 'timers'>;

/** All drains of a process share one check of the servers for this long. */
const CHECK_VALID_MS = 20_000;
const lastCheckWithoutLoss = new WeakMap<Cloud, EpochMs>();
const memories = new WeakMap<Cloud, InspectionCache>();

export function watchServer(
  { runId: run }: Ctx,
  { table, now }: Pick<Scope, 'table' | 'now'>,
  server: Omit<WatchedServer, 'since' | 'run'>,
  since: EpochMs = now().getTime(),
): void {
  table(WATCHED_SERVERS).set(server.id, { ...server, since, run });
}

/**
 * Why this run may disturb no further server or machine. If there is a reason, the caller must go on to `containHarm`.
 * Before a drain and before a reboot, pass the depth `quick`, which checks the machines too.
 */
export async function whyHarmStopsRun(
  ctx: Ctx,
  scope: Scope,
  settings: WatchSettings,
  depth: InspectionDepth = 'servers',
): Promise<string | undefined> {
  const now = scope.now().getTime();
  const mayReuseCheck = depth === 'servers' && wereServersJustChecked(ctx.cloud, settings, now);
  if (!mayReuseCheck) await findAndRecordHarm(ctx, scope, settings, depth);
  const breakers = await scope.table(BREAKERS).all();
  const lost = (await readLossesOfRun(scope)).filter(
    (loss) => stopsMigrations(loss, breakers.get(ALL_REBOOTS), now) && !isRejected(breakers, loss.kernel),
  );
  if (lost.length > 0) return describeLosses(lost);
  // A crash that stops a run has opened a breaker, so the machines need not be read otherwise.
  if (breakers.values().every(({ state }) => state !== 'open')) return undefined;
  const stopsUpdate = (harm: MachineCrash | MachineSilence) =>
    harm.isBlamed &&
    hasUpdate(harm) &&
    breakers.get(updateBreaker(harm))?.state === 'open' &&
    !isRejected(breakers, harm.kernel);
  const crashes = (await readCrashesOfRun(scope)).filter(stopsUpdate);
  if (crashes.length > 0) return describeCrashes(crashes);
  const suspects = (await readSuspectsOfRun(scope)).filter((suspect) =>
    listHeldBreakers(suspect, breakers).some((name) => name !== targetBreaker(suspect.hypervisor)),
  );
  if (suspects.length > 0) return describeSuspects(suspects);
  const silences = (await readSilencesOfRun(scope)).filter(stopsUpdate);
  return silences.length === 0 ? undefined : describeSilences(silences);
}

function wereServersJustChecked(cloud: Cloud, settings: WatchSettings, now: EpochMs): boolean {
  const checkedAt = lastCheckWithoutLoss.get(cloud);
  if (checkedAt === undefined || checkedAt > now) return false;
  return now - checkedAt < Math.min(CHECK_VALID_MS, watchMs(settings));
}

/** The losses that any run has noticed since this one began. Earlier ones are a matter for the breaker. */
export async function readLossesOfRun(scope: Scope): Promise<LostServer[]> {
  return sinceStartOfRun(scope, [...(await scope.table(LOST_SERVERS).all()).values()]);
}

export async function readCrashesOfRun(scope: Scope): Promise<MachineCrash[]> {
  return sinceStartOfRun(scope, listCrashes(await readMachines(scope)));
}

export async function readSilencesOfRun(scope: Scope): Promise<MachineSilence[]> {
  return sinceStartOfRun(scope, listSilences(await readMachines(scope), scope.now().getTime()));
}

export async function readSuspectsOfRun(scope: Scope): Promise<Suspect[]> {
  const suspects = (await readWatchedServers(scope)).filter(isSuspect);
  return suspects.filter(({ suspicion }) => !suspicion.isLone && suspicion.noticedAt >= readRunStart(scope));
}

function sinceStartOfRun<Harm extends { readonly noticedAt: EpochMs }>(scope: Scope, all: Harm[]): Harm[] {
  if (all.length === 0) return [];
  const runStartedAt = readRunStart(scope);
  return all.filter(({ noticedAt }) => noticedAt >= runStartedAt);
}

/**
 * Records the servers that are lost and the machines that have crashed. This takes one list of the servers that have
 * changed, one more request for each watched server among them, and for the machines one list of the compute services.
 */
export async function findAndRecordHarm(
  ctx: Ctx,
  scope: Scope,
  settings: WatchSettings,
  depth: InspectionDepth = 'servers',
): Promise<void> {
  const inspection = prepareInspection(ctx, scope, { settings, depth });
  const findings = await inspectForHarm(ctx, inspection);
  await recordFindings(scope, findings);
  const hasSeenServers = depth !== 'controllers' && findings.watchedCount > 0;
  if (findings.checked.some(changesSuspicion)) return;
  if (hasSeenServers && findings.losses.length === 0) lastCheckWithoutLoss.set(ctx.cloud, inspection.now);
}

/** Records a loss that a run has seen itself. Returns it with its verdict, and with the others of its hypervisor. */
export async function recordLoss(
  ctx: Ctx,
  scope: Scope,
  settings: WatchSettings,
  loss: NoticedLoss,
): Promise<LostServer[]> {
  const inspection = prepareInspection(ctx, scope, { settings, depth: 'servers' });
  // The loss is certain, even if Nova no longer answers.
  const findings = await inspectHostOf(ctx, loss, inspection).catch(() => ({
    ...NO_FINDINGS,
    losses: [loss],
  }));
  scope.signal.throwIfAborted();
  return recordFindings(scope, findings);
}

function prepareInspection(
  { cloud, runId: run, coversEveryHost }: Ctx,
  { table, now, signal, timers }: Scope,
  how: Pick<Inspection, 'settings' | 'depth'>,
): Inspection {
  const memory = memories.getOrInsertComputed(cloud, () => new InspectionCache());
  const pause = (ms: number) => timers.pause(ms, signal);
  return {
    ...how,
    run,
    coversEveryHost,
    rows: (name) => table(name).all(),
    memory,
    now: now().getTime(),
    signal,
    pause,
  };
}
