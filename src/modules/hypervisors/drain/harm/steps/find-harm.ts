/**
 * Finds and records harm. A server is watched for some days after Nightshift has moved or restarted it. It is lost if it
 * shows a symptom, such as ERROR, that no action of a user explains. A machine is watched for a week after Nightshift has
 * rebooted it. If a loss or a crash is blamed on Nightshift's work, circuit breakers open. All of this is for use inside
 * a step.
 */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Cloud } from '../../../../openstack/fleet/cloud.ts';
import { Verdict } from '../../../names/verdict.ts';
import { listCrashes, type MachineCrash, RECENT_REBOOT_MS } from '../../../state/crashes.ts';
import { ALL_REBOOTS, kernelBreaker } from '../../../state/reboot-breakers.ts';
import { readRunStart } from '../../../state/steps/run-start.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import {
  LOST_SERVERS,
  type LostServer,
  WATCHED_SERVERS,
  type WatchedServer,
} from '../../../tables/watched-servers.ts';
import { describeCrashes } from '../describe-crashes.ts';
import { describeLosses } from '../describe-harm.ts';
import {
  isHostFailure,
  judgeLosses,
  type NoticedLoss,
  stopsMigrations,
  type WatchSettings,
  watchMs,
} from '../judge-servers.ts';
import {
  type Findings,
  type Inspection,
  type InspectionDepth,
  inspectForHarm,
  inspectHostOf,
  NO_FINDINGS,
  WatchMemory,
} from './inspect.ts';
import { changeBoot, openBreaker, readMachines, recordChanges } from './watch-machine.ts';

type Ctx = Context<unknown>;
type Scope = Pick<StepScope, 'table' | 'now' | 'log' | 'journal' | 'signal' | 'timers'>;

/** All drains of a process share one look at Nova for this long. */
const CHECK_VALID_MS = 20_000;
const lastCheckWithoutLoss = new WeakMap<Cloud, number>();
const memories = new WeakMap<Cloud, WatchMemory>();

export function watchServer(
  { runId: run }: Ctx,
  { table, now }: Pick<Scope, 'table' | 'now'>,
  server: Omit<WatchedServer, 'since' | 'run'>,
): void {
  table(WATCHED_SERVERS).set(server.id, { ...server, since: now().getTime(), run });
}

/**
 * Why this run may disturb no further server or machine. If there is a reason, the caller must go on to `containHarm`.
 * Before a drain and before a reboot, pass the depth `quick`, which looks at the machines too.
 */
export async function whyHarmStopsRun(
  ctx: Ctx,
  scope: Scope,
  settings: WatchSettings,
  depth: InspectionDepth = 'servers',
): Promise<string | undefined> {
  const now = scope.now().getTime();
  const ageMs = now - (lastCheckWithoutLoss.get(ctx.cloud) ?? 0);
  const isCheckRecent = ageMs >= 0 && ageMs < Math.min(CHECK_VALID_MS, watchMs(settings));
  if (depth !== 'servers' || !isCheckRecent) await updateLosses(ctx, scope, settings, depth);
  const breakers = await scope.table(BREAKERS).all();
  const lost = (await readLossesOfRun(scope)).filter((loss) =>
    stopsMigrations(loss, breakers.get(ALL_REBOOTS), now),
  );
  if (lost.length > 0) return describeLosses(lost);
  // A crash that stops a run has opened a breaker, so the machines need not be read otherwise.
  if (breakers.values().every(({ state }) => state !== 'open')) return undefined;
  const crashes = (await readCrashesOfRun(scope)).filter(
    ({ isBlamed, kernel }) => isBlamed && breakers.get(kernelBreaker(kernel))?.state === 'open',
  );
  return crashes.length === 0 ? undefined : describeCrashes(crashes);
}

/** The losses that any run has noticed since this one began. Earlier ones are a matter for the breaker. */
export async function readLossesOfRun(scope: Scope): Promise<LostServer[]> {
  return sinceStartOfRun(scope, [...(await scope.table(LOST_SERVERS).all()).values()]);
}

export async function readCrashesOfRun(scope: Scope): Promise<MachineCrash[]> {
  return sinceStartOfRun(scope, listCrashes(await readMachines(scope)));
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
export async function updateLosses(
  ctx: Ctx,
  scope: Scope,
  settings: WatchSettings,
  depth: InspectionDepth = 'servers',
): Promise<void> {
  const inspection = prepareInspection(ctx, scope, { settings, depth });
  const findings = await inspectForHarm(ctx, inspection);
  await recordFindings(scope, findings);
  const hasSeenServers = depth !== 'controllers' && findings.watchedCount > 0;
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
  { cloud }: Ctx,
  { table, now, signal, timers }: Scope,
  how: Pick<Inspection, 'settings' | 'depth'>,
): Inspection {
  const memory = memories.get(cloud) ?? new WatchMemory();
  memories.set(cloud, memory);
  const pause = (ms: number) => timers.pause(ms, signal);
  return { ...how, rows: (name) => table(name).all(), memory, now: now().getTime(), signal, pause };
}

async function recordFindings(scope: Scope, findings: Findings): Promise<LostServer[]> {
  const watchList = scope.table(WATCHED_SERVERS);
  for (const id of findings.explained) watchList.delete(id);
  for (const id of findings.deleted) {
    const watched = await watchList.get(id);
    if (watched !== undefined) watchList.set(id, { ...watched, isDeleted: true });
  }
  for (const loss of findings.newFates) scope.table(LOST_SERVERS).set(loss.id, loss);
  const crashes = await recordChanges(scope, findings.changes);
  for (const [name, guestsSince] of findings.firstGuests) await changeBoot(scope, name, { guestsSince });
  return findings.losses.length === 0 ? [] : recordLosses(scope, findings, crashes);
}

/** Stores the losses, and opens the breakers if a move or restart is blamed. */
async function recordLosses(
  scope: Scope,
  { losses, watchedCount }: Findings,
  crashes: readonly MachineCrash[],
): Promise<LostServer[]> {
  const { table, log } = scope;
  const earlier = await table(LOST_SERVERS).all();
  const lost: LostServer[] = [];
  for (const judged of judgeLosses(losses, { earlier: [...earlier.values()], watchedCount })) {
    const crash = crashes.find(({ name }) => name === judged.hypervisor);
    const loss = isHostFailure(judged)
      ? { ...judged, isBlamed: crash?.isBlamed ?? false, kernel: crash?.kernel }
      : { ...judged, kernel: await readNewKernel(scope, judged) };
    lost.push(loss);
    table(WATCHED_SERVERS).delete(loss.id);
    // Another drain may have noticed and reported it a moment ago.
    const stored = await table(LOST_SERVERS).get(loss.id);
    if (stored?.since !== loss.since) table(LOST_SERVERS).set(loss.id, loss);
  }
  log.warn(describeLosses(lost));
  const blamed = lost.filter((loss) => loss.isBlamed && !isHostFailure(loss));
  if (blamed.length > 0) await openBreaker(scope, ALL_REBOOTS, describeLosses(blamed));
  for (const [kernel, ofKernel] of Map.groupBy(blamed, (loss) => loss.kernel))
    if (kernel !== undefined) await openBreaker(scope, kernelBreaker(kernel), describeLosses(ofKernel));
  return lost;
}

/** Returns the kernel to suspect: the one into which the server's hypervisor was recently rebooted, if any. */
async function readNewKernel(
  { table, now }: Scope,
  { hypervisor, work }: NoticedLoss,
): Promise<string | undefined> {
  const reboot = await table(REBOOTS).get(hypervisor);
  const isLostInFailedMigration = work === 'stayed';
  if (isLostInFailedMigration || reboot?.verdict !== Verdict.rebooted) return undefined;
  return now().getTime() - reboot.at < RECENT_REBOOT_MS ? reboot.kernel : undefined;
}
