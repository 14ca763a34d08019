/**
 * The last resort is to restart servers that cannot be moved, after a notice to their owners. This file reads the state
 * of those notices and the coming nights for the planner. Call it inside a step.
 */

import { DAY_MS, durationMs, HOUR_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import { lastInterruption } from '../../../notices/outcomes/judge-outcome.ts';
import {
  comingNights,
  NIGHTS_AHEAD,
  periodFrom,
  type RestartNight,
} from '../../../notices/restart-dates/restart-nights.ts';
import { restartStatus } from '../../../notices/restart-dates/restart-notices.ts';
import { readRestartFacts, readRestartNotice } from '../../../notices/restart-dates/steps/read-restarts.ts';
import { type OwnerSettings, ownerRulesOf } from '../../../options/owner-options.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import type { LastResort } from '../../../planner/reboot-plan.ts';
import { isNoLongerSafe } from '../../../planner/restarts/late-restarts.ts';
import type { Urgencies } from '../../../planner/urgency.ts';
import { readOpenRound } from '../../../tables/announced-rounds.ts';
import { OWNER_NOTICES } from '../../../tables/owner-notices.ts';
import { SERVER_MOVES } from '../../../tables/servers.ts';

interface Subject extends OwnerSettings {
  readonly servers: readonly Server[];
  /** How many hypervisors the campaign drains at the same time. */
  readonly atOnce?: number;
  /** The due dates of the hypervisors. The run of a single hypervisor has none. */
  readonly urgencies?: Urgencies;
}

/**
 * Returns undefined unless the site has turned the last resort on. Looks up only the servers that have a restart
 * notice.
 */
export async function readLastResort(
  ctx: Context<unknown>,
  scope: StepScope,
  { owners, servers, atOnce, urgencies }: Subject,
): Promise<LastResort | undefined> {
  if (owners === false || owners.otherwise !== 'restart') return undefined;
  // Scheduled campaigns make the announced restarts, and mails and views follow them, so a run cannot name an earlier date.
  const noticeHours = Math.max(owners.noticeHours, ownerRulesOf(readSiteRules(ctx))?.noticeHours ?? 0);
  const notices = await scope.table(OWNER_NOTICES).all();
  const withNotice: Server[] = [];
  for (const server of servers.filter(({ id }) => notices.has(id)))
    if ((await readRestartNotice(scope, server)) !== undefined) withNotice.push(server);
  const factsByServer = await readRestartFacts(ctx, scope, withNotice);
  const { starts, nights } = await readComingNights(ctx, scope);

  const now = scope.now().getTime();
  // A dry run sends no notices, so it assumes that the next scheduled campaign will.
  const notifiesAt = ctx.acting ? now : (starts[0] ?? now);
  const dateOfNewNotice = periodFrom(nights, notifiesAt + noticeHours * HOUR_MS).from;
  const statuses = Array.from(factsByServer, ([id, facts]) => {
    const restart = facts.notice?.restart;
    const needsEarlierDate =
      restart && isNoLongerSafe(restart, urgencies?.[restart.hypervisor], dateOfNewNotice);
    return [
      id,
      restartStatus(needsEarlierDate ? { ...facts, notice: undefined } : facts, noticeHours, now),
    ] as const;
  });

  const mayNeedRestart = servers.filter(({ id, pinned }) => notices.has(id) || pinned !== undefined);
  const recentlyRestarted = urgencies && (await readRecentlyRestarted(ctx, scope, mayNeedRestart));
  return {
    noticeHours,
    notifiesAt,
    nights,
    atOnce,
    statuses: Object.fromEntries(statuses),
    recentlyRestarted,
  };
}

async function readRecentlyRestarted(
  ctx: Context<unknown>,
  { table, now }: StepScope,
  servers: readonly Server[],
): Promise<string[]> {
  if (ctx.patchWithin === undefined) return [];
  const since = now().getTime() - durationMs(ctx.patchWithin);
  const recent = await Promise.all(
    servers.map(async ({ id }) => {
      const endedAt = lastInterruption(await table(SERVER_MOVES).get(id))?.endedAt;
      return endedAt !== undefined && endedAt > since ? [id] : [];
    }),
  );
  return recent.flat();
}

/** `starts` are those of the campaign's schedule. */
export async function readComingNights(
  ctx: Context<unknown>,
  scope: StepScope,
): Promise<{ starts: readonly EpochMs[]; nights: RestartNight[] }> {
  const schedule = ctx.scheduleOf?.(CAMPAIGN_JOB);
  const starts = (await schedule?.startsWithin?.(NIGHTS_AHEAD * DAY_MS, scope)) ?? [];
  const nights = comingNights(starts, schedule?.window ?? ctx.window, scope.now().getTime());
  // No campaign begins before the date that customers were given.
  const round = await readOpenRound(scope);
  return { starts, nights: nights.filter(({ start }) => round === undefined || start >= round.from) };
}
