/**
 * Finds and records lost servers. A server is watched for some days after Nightshift has moved or restarted it. It is
 * lost if it shows a symptom, such as ERROR, that no action of a user explains. If the loss is blamed on Nightshift's
 * work (see `judgeLosses`), circuit breakers open. All of this is for use inside a step.
 */
import { DAY_MS } from '../../../../../common/time/duration.ts';
import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Cloud } from '../../../../openstack/fleet/cloud.ts';
import { Verdict } from '../../../names/verdict.ts';
import { ALL_REBOOTS, kernelBreaker } from '../../../state/reboot-breakers.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import {
  LOST_SERVERS,
  type LostServer,
  WATCHED_SERVERS,
  type WatchedServer,
} from '../../../tables/watched-servers.ts';
import { describeLosses } from '../describe-harm.ts';
import { inspectServers } from '../inspect-servers.ts';
import {
  judgeLosses,
  type NoticedLoss,
  stopsMigrations,
  type WatchSettings,
  watchMs,
} from '../judge-servers.ts';

type Ctx = Context<unknown>;
type Scope = Pick<StepScope, 'table' | 'now' | 'log' | 'journal'>;

/** For this long after a reboot, a loss on the hypervisor is blamed on its new kernel. */
const RECENT_REBOOT_MS = 7 * DAY_MS;
/** All drains of a process share one look at Nova for this long. */
const CHECK_VALID_MS = 20_000;
const lastCheckWithoutLoss = new WeakMap<Cloud, number>();

export function watchServer(
  { runId: run }: Ctx,
  { table, now }: Pick<Scope, 'table' | 'now'>,
  server: Omit<WatchedServer, 'since' | 'run'>,
): void {
  table(WATCHED_SERVERS).set(server.id, { ...server, since: now().toISOString(), run });
}

/** Why this run may disturb no further server. If there is a reason, the caller must go on to `containHarm`. */
export async function whyHarmStopsRun(
  ctx: Ctx,
  scope: Scope,
  settings: WatchSettings,
): Promise<string | undefined> {
  const ageMs = scope.now().getTime() - (lastCheckWithoutLoss.get(ctx.cloud) ?? 0);
  const isCheckRecent = ageMs >= 0 && ageMs < Math.min(CHECK_VALID_MS, watchMs(settings));
  if (!isCheckRecent) await updateLosses(ctx, scope, settings);
  const breaker = await scope.table(BREAKERS).get(ALL_REBOOTS);
  const lost = (await readLossesOfRun(scope)).filter((loss) =>
    stopsMigrations(loss, breaker, scope.now().getTime()),
  );
  return lost.length === 0 ? undefined : describeLosses(lost);
}

/** The losses that any run has noticed since this one began. Earlier ones are a matter for the breaker. */
export async function readLossesOfRun(scope: Scope): Promise<LostServer[]> {
  const lost = [...(await scope.table(LOST_SERVERS).all()).values()];
  if (lost.length === 0) return [];
  const runStartedAt = scope.journal()[0]?.startedAt ?? '';
  return lost.filter(({ noticedAt }) => noticedAt >= runStartedAt);
}

/**
 * Records the watched servers that are lost, and stops watching those whose symptom a user has caused. This takes one
 * list of the servers that have changed, and one more request for each watched server that is not running.
 */
export async function updateLosses({ cloud }: Ctx, scope: Scope, settings: WatchSettings): Promise<void> {
  const watchList = await scope.table(WATCHED_SERVERS).all();
  if (watchList.size === 0) return;
  const now = scope.now();
  const { losses, explained } = await inspectServers(watchList, {
    servers: await cloud.trackedServers(),
    readActions: ({ id }) => cloud.actions(id),
    now: now.getTime(),
    settings,
  });
  for (const id of explained) scope.table(WATCHED_SERVERS).delete(id);
  if (losses.length === 0) lastCheckWithoutLoss.set(cloud, now.getTime());
  else await recordLosses(scope, losses, watchList.size);
}

/**
 * Stores the losses, and opens the breakers if a move or restart is blamed. `watchedCount` is the number of servers
 * that were checked. The more there were, the more losses can be a coincidence.
 */
export async function recordLosses(
  scope: Scope,
  found: readonly NoticedLoss[],
  watchedCount = 1,
): Promise<LostServer[]> {
  const { table, log } = scope;
  const earlier = await table(LOST_SERVERS).all();
  const lost: LostServer[] = [];
  for (const judged of judgeLosses(found, { earlier: [...earlier.values()], watchedCount })) {
    const loss = { ...judged, kernel: await readNewKernel(scope, judged) };
    lost.push(loss);
    table(WATCHED_SERVERS).delete(loss.id);
    // Another drain may have noticed and reported it a moment ago.
    if (earlier.get(loss.id)?.since !== loss.since) table(LOST_SERVERS).set(loss.id, loss);
  }
  log.warn(describeLosses(lost));
  const blamed = lost.filter(({ isBlamed }) => isBlamed);
  if (blamed.length > 0) await openBreaker(scope, ALL_REBOOTS, blamed);
  for (const [kernel, losses] of Map.groupBy(blamed, (loss) => loss.kernel))
    if (kernel !== undefined) await openBreaker(scope, kernelBreaker(kernel), losses);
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
  return now().getTime() - Date.parse(reboot.at) < RECENT_REBOOT_MS ? reboot.kernel : undefined;
}

async function openBreaker({ table, now }: Scope, name: string, lost: readonly LostServer[]): Promise<void> {
  if ((await table(BREAKERS).get(name))?.state === 'open') return;
  table(BREAKERS).set(name, { state: 'open', since: now().toISOString(), why: describeLosses(lost) });
}
