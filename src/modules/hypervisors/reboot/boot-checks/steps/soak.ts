/** Soak: monitors a hypervisor after it was returned to service, before the next hypervisor is started. */

import { PermanentError } from '../../../../../common/errors.ts';
import { formatCount, formatDuration, formatList } from '../../../../../common/format.ts';
import { serverName } from '../../../../../common/names.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { parseInstants } from '../../../../../common/time/instant.ts';
import type { Context } from '../../../../../core/context.ts';
import { unlessCausedByUser } from '../../../harm/lost-servers/judge-servers.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import { describeDisabled, isSameReason, ownReason } from '../../../tables/disable-reason.ts';
import { disableAgain, enableAgain } from '../../steps/recovery/re-disable.ts';

/** Journals store the values, so only the names may change. */
const Health = { healthy: 'well', unhealthy: 'sick', disabledByOthers: 'theirs' } as const;

type SoakHealth =
  | { readonly is: typeof Health.healthy }
  | { readonly is: typeof Health.unhealthy; readonly why: string; readonly isSilent?: true }
  | { readonly is: typeof Health.disabledByOthers; readonly why: string };

const CHECK_EVERY_MS = 30_000;
/** Extra time for checks that could not be made. They are not the hypervisor's fault, but must end at some point. */
const UNCHECKED_GRACE_MS = 60 * 60_000;

/**
 * Parks the run for `soakMinutes` and checks regularly that the service is up and enabled and that no server on it
 * has gone into ERROR. An unhealthy hypervisor is disabled again, with a permanent error; a resumed run checks
 * again. Returns a remark for the report, or undefined.
 */
export async function soak(ctx: Context<RebootSettings>, name: string): Promise<string | undefined> {
  const soakMs = ctx.options.soakMinutes * 60_000;
  if (soakMs === 0) return undefined;
  const knownErrors = await ctx.step(
    `errors on ${name} before its soak`,
    { effect: 'read', label: `Record the errors on ${name} before monitoring it` },
    async () => (await listServersInError(ctx, name)).map(({ id }) => id),
  );
  const wait = {
    label: `Monitor ${name} after its return to service`,
    why: `${name} to stay healthy for ${formatDuration(soakMs)}`,
    withinMs: soakMs + UNCHECKED_GRACE_MS,
    everyMs: Math.min(CHECK_EVERY_MS, soakMs / 4),
  };
  const lastHealth = await ctx.waitUntil<SoakHealth>(`soak of ${name}`, wait, async ({ since, now }) => {
    const health = await checkHealth(ctx, name, knownErrors);
    const isOver = now().getTime() - since.getTime() >= soakMs;
    return isOver || health.is !== Health.healthy ? health : undefined;
  });
  if (lastHealth.is === Health.healthy) return undefined;
  if (lastHealth.is === Health.disabledByOthers) return lastHealth.why;
  return disableUnhealthy(ctx, { name, knownErrors, found: lastHealth });
}

/** Once an operator has resumed the run at this step, only the current health counts. */
async function disableUnhealthy(
  ctx: Context<unknown>,
  { name, knownErrors, found }: { name: string; knownErrors: readonly string[]; found: SoakHealth },
): Promise<undefined> {
  const label = `Disable ${name} again`;
  await ctx.step(`take ${name} out after its soak`, { effect: 'idempotent', label }, async (scope) => {
    const { disabled } = await ctx.cloud.service(name);
    const isResumed =
      isSameReason(disabled, ownReason(ctx)) ||
      ((scope.resumed || scope.retriedFor !== undefined) && scope.attempt > 1);
    const health = isResumed ? await checkHealth(ctx, name, knownErrors) : found;
    if (health.is !== Health.unhealthy) {
      scope.skipped('the hypervisor is healthy again');
      await enableAgain(ctx, scope, name);
      return;
    }
    await disableAgain(ctx, scope, name);
    throw new PermanentError(joinClauses('the hypervisor became unhealthy after its reboot', health.why), {
      isUnanswered: 'isSilent' in health,
    });
  });
  return undefined;
}

async function checkHealth(
  ctx: Context<unknown>,
  name: string,
  knownErrors: readonly string[],
): Promise<SoakHealth> {
  const { disabled, up, forcedDown } = await ctx.cloud.service(name);
  if (disabled !== undefined && !isSameReason(disabled, ownReason(ctx)))
    return { is: Health.disabledByOthers, why: describeDisabled(disabled) };
  if (forcedDown) return { is: Health.unhealthy, why: 'its compute service is forced down' };
  if (!up) return { is: Health.unhealthy, why: 'its compute service is down', isSilent: true };
  const harmed: string[] = [];
  for (const server of await listServersInError(ctx, name)) {
    if (knownErrors.includes(server.id)) continue;
    const actions = parseInstants(await ctx.cloud.actions(server.id), { at: true });
    if (unlessCausedByUser({ kind: 'error' }, actions)) harmed.push(serverName(server));
  }
  if (harmed.length === 0) return { is: Health.healthy };
  const servers = formatCount(harmed.length, 'server');
  return { is: Health.unhealthy, why: `${servers} on it went into ERROR: ${formatList(harmed, 3)}` };
}

async function listServersInError({ cloud }: Context<unknown>, name: string) {
  const { servers } = await cloud.occupancy(name);
  return servers.filter(({ status, hypervisor }) => status === 'ERROR' && hypervisor === name);
}
