/**
 * Begins checks of signs of life, and waits for their verdicts where a run needs them. Any other check is finished by the
 * inspections that watch the servers anyway. All of this is for use inside a step.
 */

import { isInTree } from '../../../../../common/run-names.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { pollUntil } from '../../../../../core/steps/pause.ts';
import { rootOfReport } from '../../../names/continued-night.ts';
import { SERVER_MOVES } from '../../../tables/servers.ts';
import type { Sign } from '../../../tables/signs-of-life.ts';
import { readKinds } from '../../../tables/steps/read-kinds.ts';
import { WATCHED_SERVERS } from '../../../tables/watched-servers.ts';
import { readMachines } from '../../crashed-machines/steps/watch-machine.ts';
import { findSuspected } from '../../doubts/evidence.ts';
import type { WatchSettings } from '../../lost-servers/judge-servers.ts';
import { listGuestsToRead } from '../../trial/guests-to-read.ts';
import {
  advanceCheck,
  beatMs,
  expectSigns,
  LONGEST_CHECK_MS,
  repeatCheck,
  withoutPackets,
} from '../judge-signs.ts';
import { inspectSigns } from './inspect-signs.ts';
import { readSigns } from './read-signs.ts';
import { readWatchedServers, recordBoot, recordSigns } from './record-signs.ts';

type Ctx = Context<unknown>;

interface Arrival {
  readonly id: string;
  readonly isRestart: boolean;
  /** Nova has just shown the guest as running, so the first reading can be taken at once. */
  readonly isRunning: boolean;
  readonly before: readonly Sign[];
}

/**
 * Call it after `watchServer`. Returns whether further moves to the hypervisor must await the verdict, because it is in a
 * ring, because the guest's network is not there yet, or because the heartbeat of an earlier guest is late.
 */
export async function beginSignCheck(
  ctx: Ctx,
  scope: StepScope,
  settings: WatchSettings,
  arrival: Arrival,
): Promise<boolean> {
  const { id, isRestart, isRunning, before } = arrival;
  if (settings.monitor === false || (!isRestart && withoutPackets(before).length === 0)) return false;
  const server = await scope.table(WATCHED_SERVERS).get(id);
  if (server === undefined) return false;
  const now = scope.now().getTime();
  const begun = expectSigns(before, { isRestart }, now);
  const reading = isRunning ? await readSigns(ctx, server, begun.lacking, scope.signal) : {};
  const signs = advanceCheck(begun, reading, { now, settings });
  scope.table(WATCHED_SERVERS).set(id, { ...server, signs });
  await recordBoot(scope, id, signs);
  const isCutOff = reading.arePortsActive === false || reading.isAnyTunnelUp === false;
  if (signs.state !== 'awaited') return false;
  // Without rings, an update stays on trial for a whole round, which waiting for each guest would make a fifth longer.
  const machines = await readMachines(scope);
  const { boot, image, isOnTrial } = findSuspected(server, { machines, now });
  const isInRing = isOnTrial && (boot ?? image)?.trial !== undefined;
  return isInRing || isCutOff || isAnyGuestLate(scope, settings);
}

async function isAnyGuestLate(scope: StepScope, settings: WatchSettings): Promise<boolean> {
  return (await readWatchedServers(scope)).some(
    ({ signs }) =>
      signs?.state === 'awaited' &&
      !signs.isRestart &&
      signs.readAt - (signs.beat?.at ?? signs.readAt) >= beatMs(settings),
  );
}

/** For a server that Nightshift has shut down and started again. Its hypervisor does not wait for the verdict. */
export async function beginBootCheck(
  ctx: Context<WatchSettings>,
  scope: StepScope,
  id: string,
): Promise<void> {
  const before = (await scope.table(SERVER_MOVES).get(id))?.at(-1)?.signsBefore ?? [];
  await beginSignCheck(ctx, scope, ctx.options, { id, isRestart: true, isRunning: true, before });
}

/** Returns when the checks of these servers have their verdicts, or when the run is stopped. */
export async function awaitSigns(
  ctx: Ctx,
  scope: StepScope,
  settings: WatchSettings,
  ids: readonly string[],
): Promise<void> {
  const { signal, timers } = scope;
  const rows = await Promise.all(ids.map((id) => scope.table(WATCHED_SERVERS).get(id)));
  const awaited = new Map(rows.flatMap((row) => (row?.signs?.state === 'awaited' ? [[row.id, row]] : [])));
  if (awaited.size === 0) return;
  const isOver = async (): Promise<boolean> => {
    const statusOf = (id: string) => ctx.cloud.server(id);
    const checked = await inspectSigns(ctx, awaited.values(), {
      statusOf,
      now: scope.now().getTime(),
      settings,
      signal,
    });
    await recordSigns(scope, checked);
    for (const server of checked)
      if (server.signs.state === 'awaited') awaited.set(server.id, server);
      else awaited.delete(server.id);
    return awaited.size === 0 || scope.cancelled !== undefined || scope.revoked.aborted;
  };
  await pollUntil(isOver, { everyMs: beatMs(settings), withinMs: LONGEST_CHECK_MS, signal, timers });
}

/** Begins another check of the hourly sample, and of a few that this run has brought to each rebooted hypervisor. */
export async function repeatSignChecks(ctx: Ctx, scope: StepScope): Promise<void> {
  const now = scope.now().getTime();
  const servers = await readWatchedServers(scope);
  if (servers.every(({ signs }) => signs === undefined)) return;
  const watched = {
    servers,
    listed: await ctx.cloud.trackedServers(),
    machines: await readMachines(scope),
    kinds: await readKinds(scope),
    now,
  };
  const due = listGuestsToRead(watched, ({ run }) => isInTree(run, rootOfReport(ctx)));
  await recordSigns(
    scope,
    due.map((server) => ({ ...server, signs: repeatCheck(server.signs, now) })),
  );
}
