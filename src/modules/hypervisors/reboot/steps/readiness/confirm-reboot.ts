/** Makes sure that no server is shut down for a reboot that can already be known to be impossible. */

import type { StepScope } from '../../../../../core/context.ts';
import { pollUntil } from '../../../../../core/steps/pause.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import type { ObstacleCode } from '../../../names/obstacle.ts';
import { asReason, loadReason, type Reason, storeReason } from '../../../names/reason.ts';
import { whyRestartIsNotAllowed } from '../../../notices/restart-dates/steps/read-restarts.ts';
import { whyNoticeForbids } from '../../../notices/steps/notice-guard.ts';
import type { ReadyToBoot } from '../../../updates/install/steps/update-host.ts';
import { type Downtime, whyRebootIsRefused, whyTooLateToReboot } from '../downtime.ts';
import { whyNotEmpty } from './confirm-empty.ts';
import { whyNotReadyNow } from './readiness.ts';

/** Nova gives a guest a minute to shut down, unless the site or its image has another timeout. */
const SHUTDOWN_MS = 60_000;
/** A guest that has just left may still show for a few checks. */
const SETTLING_POLLS = 15;
const CHECK_MS = 10 * 60_000;

/**
 * Applies the checks of the reboot itself, as if the remaining servers had been stopped already. Call it again with
 * `updated` if an update has come between it and the shutdowns.
 */
export async function confirmRebootIsPossible(
  downtime: Downtime,
  updated?: ReadyToBoot,
): Promise<Reason<ObstacleCode> | undefined> {
  const { ctx, name, drain } = downtime;
  if (drain.toStop.length === 0) return undefined;
  const label = `Check that ${name} can be rebooted before its servers are shut down`;
  const checked = await tryStep(() =>
    ctx.step(
      `check ${name} ${updated === undefined ? 'before stopping servers' : 'after its update'}`,
      { effect: 'read', timeoutMs: CHECK_MS, label },
      async (scope) => {
        const obstacle = await findObstacle(downtime, scope, updated);
        return obstacle === undefined ? null : storeReason(obstacle);
      },
    ),
  );
  if (!checked.ok) return asReason('step-failed', checked.error.message);
  return checked.value ? loadReason(checked.value) : undefined;
}

async function findObstacle(
  downtime: Downtime,
  scope: StepScope,
  updated: ReadyToBoot | undefined,
): Promise<Reason<ObstacleCode> | undefined> {
  const { ctx, name, before, paused, drain } = downtime;
  const occupied = await whyOthersRemain(downtime, scope);
  if (occupied !== undefined) return occupied;
  const options = { ...ctx.options, expectsNewKernel: updated === undefined && before.expectsNewKernel };
  const boot = { ...before, ...updated, name, roles: paused.roles };
  const why =
    (await whyNotReadyNow({ ...ctx, options }, scope, boot)) ??
    (await whyRebootIsRefused(downtime, scope, updated?.next)) ??
    (await whyAnyNoticeForbids(downtime, scope)) ??
    whyTooLateToReboot(downtime, scope.now(), drain.toStop.length * SHUTDOWN_MS);
  return asReason('not-ready', why);
}

/** The restarts that owners were only notified of are judged together, because members of a cluster may be among them. */
async function whyAnyNoticeForbids(
  { ctx, drain, agreed }: Downtime,
  scope: StepScope,
): Promise<string | undefined> {
  const policy = { ...ctx.options, agreed };
  for (const id of drain.toStop.filter((one) => agreed?.[one]?.by !== 'notice')) {
    const server = await ctx.cloud.server(id);
    const why = server && (await whyNoticeForbids(ctx, scope, server, policy));
    if (why !== undefined) return why;
  }
  return whyRestartIsNotAllowed(ctx, scope, { ids: drain.toStop, policy });
}

async function whyOthersRemain(
  { ctx, name, drain }: Downtime,
  scope: StepScope,
): Promise<Reason<ObstacleCode> | undefined> {
  const everyMs = ctx.options.pollMs;
  let obstacle: Reason<ObstacleCode> | undefined;
  const isEmpty = async () => {
    obstacle = await whyNotEmpty(ctx, name, scope, drain.toStop);
    return obstacle === undefined;
  };
  await pollUntil(isEmpty, { ...scope, everyMs, withinMs: SETTLING_POLLS * everyMs });
  return obstacle;
}
