/** Decides what to tell the owner of a server that Nightshift has shut down or migrated cold. For use inside a step. */

import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { isGuestRunning } from '../../../../openstack/fleet/running-guest.ts';
import type { OutcomeEntry } from '../../../names/list-entry.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import type { ServerMove } from '../../../tables/servers.ts';
import {
  hasNotBooted,
  isOurHarm,
  isSuspect,
  LOST_SERVERS,
  WATCHED_SERVERS,
} from '../../../tables/watched-servers.ts';
import { endOfInterruption } from '../judge-outcome.ts';
import { judgeShutdown } from '../shutdowns.ts';
import type { ServerRecords } from './read-server-records.ts';

/** A server that another run has stopped this long ago is reported as down, even if that run is still working. */
const LONGEST_REBOOT_MS = 3 * HOUR_MS;

export async function judgeInterruption(
  ctx: Context<unknown>,
  scope: StepScope,
  records: ServerRecords,
  server: Server,
): Promise<OutcomeEntry | undefined> {
  const { id, notice, shutdown } = records;
  const { status } = server;
  const downtime = findDowntime(records);
  if (await isLeftToOtherRun(ctx, scope, records, downtime)) return undefined;
  if (await isLostSince(scope, id, downtime.since)) return undefined;

  const [lastAction] = status === 'ACTIVE' ? [] : await ctx.cloud.actions(id);
  const result = judgeShutdown(
    { status, isLastActionOurs: lastAction?.ours ?? true },
    shutdown ?? { at: downtime.since, isConfirmed: true },
  );
  const downFrom = downtime.since;
  if (result === 'still-down' || result === 'left-down') return { kind: result, downFrom };
  // A site without a notice period announces nothing, so its owners hear only of failures and of their end.
  const expectsNews = notice !== undefined || downtime.wasReportedDown;
  if (result !== 'restarted' || !expectsNews) return undefined;
  const watched = await scope.table(WATCHED_SERVERS).get(id);
  // Its owner hears of that instead.
  if (hasNotBooted(watched)) return undefined;
  const isConfirmed =
    !isSuspect(watched) && (downtime.move?.hasBooted ?? (await hasSentPackets(ctx, server)));
  return {
    kind: 'running-again',
    isUnconfirmed: isConfirmed ? undefined : true,
    downFrom,
    downUntil: downtime.move && endOfInterruption(downtime.move),
  };
}

/** For a server whose start Nightshift has not followed, such as one that an operator has started. */
async function hasSentPackets(
  ctx: Context<unknown>,

  server: Server,
): Promise<boolean> {
  if (readSiteRules(ctx).monitor === false || !isGuestRunning(server)) return false;
  return (await ctx.cloud.diagnostics(server.id).catch(() => undefined))?.hasSentPackets === true;
}

interface ServerDowntime {
  readonly since: EpochMs;
  /** Its owner has read that the server is still down. */
  readonly wasReportedDown: boolean;
  /** Absent if the request to shut it down has failed. */
  readonly move?: ServerMove;
}

function findDowntime({ lastMailed, move, shutdown }: ServerRecords): ServerDowntime {
  const reportedSince = lastMailed?.entry.kind === 'still-down' ? lastMailed.entry.downFrom : undefined;
  const since = reportedSince ?? shutdown?.at ?? move!.startedAt;
  return {
    since,
    wasReportedDown: reportedSince !== undefined,
    move: move !== undefined && move.endedAt >= since ? move : undefined,
  };
}

/** Whether the run that took the server down is still working, and may be expected to start it again. */
async function isLeftToOtherRun(
  { runId }: Context<unknown>,
  { now, hasEnded }: StepScope,
  { work }: ServerRecords,
  { since, move }: ServerDowntime,
): Promise<boolean> {
  // Servers are meant to stay down until a maintenance ends.
  const isExpectedDown = work.kind === 'maintenance' || now().getTime() - since < LONGEST_REBOOT_MS;
  return move !== undefined && move.run !== runId && isExpectedDown && !(await hasEnded(move.run));
}

/** Nova may show a lost server as running. Its owner hears of the loss instead. */
async function isLostSince({ table }: StepScope, id: string, since: EpochMs): Promise<boolean> {
  const loss = await table(LOST_SERVERS).get(id);
  return loss !== undefined && isOurHarm(loss) && loss.noticedAt >= since;
}
