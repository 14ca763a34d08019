/**
 * The last resort is to restart servers that cannot be moved, after a notice to their owners. This file reads the state
 * of those notices and the coming nights for the planner. Call it inside a step.
 */
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { comingNights, NIGHTS_AHEAD, type Night } from '../../drain/restart-nights.ts';
import { restartStatus } from '../../drain/restart-notices.ts';
import { readRestartFacts, readRestartNotice } from '../../drain/steps/read-restarts.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import type { OwnerSettings } from '../../options/owner-options.ts';
import { OWNER_NOTICES } from '../../tables/owner-notices.ts';
import type { LastResort } from '../plan/reboot-plan.ts';

/** Returns undefined unless the site has turned the last resort on. Looks up only the servers that have a restart notice. */
export async function readLastResort(
  ctx: Context<unknown>,
  scope: StepScope,
  {
    owners,
    servers,
    atOnce,
  }: OwnerSettings & { readonly servers: readonly Server[]; readonly atOnce?: number },
): Promise<LastResort | undefined> {
  if (owners?.otherwise !== 'restart') return undefined;
  const { noticeHours } = owners;
  const notices = await scope.table(OWNER_NOTICES).all();
  const withNotice: Server[] = [];
  for (const server of servers.filter(({ id }) => notices.has(id)))
    if ((await readRestartNotice(scope, server)) !== undefined) withNotice.push(server);
  const facts = await readRestartFacts(ctx, scope, withNotice);
  const statuses = Array.from(
    facts,
    ([id, known]) => [id, restartStatus(known, noticeHours, scope.now().getTime())] as const,
  );

  const { starts, nights } = await readComingNights(ctx, scope);
  // A dry run sends no notices, so it assumes that the next scheduled campaign will.
  const notifiesAt = ctx.acting ? scope.now().getTime() : (starts[0] ?? scope.now().getTime());
  return { noticeHours, notifiesAt, nights, atOnce, statuses: Object.fromEntries(statuses) };
}

/** `starts` are those of the campaign's schedule. */
export async function readComingNights(
  ctx: Context<unknown>,
  scope: StepScope,
): Promise<{ starts: readonly number[]; nights: Night[] }> {
  const schedule = ctx.scheduleOf?.(CAMPAIGN_JOB);
  const starts = (await schedule?.startsWithin?.(NIGHTS_AHEAD * DAY_MS, scope)) ?? [];
  const nights = comingNights(starts, schedule?.window ?? ctx.window, scope.now().getTime());
  return { starts, nights };
}
