/** Canary: a test server on a hypervisor that has just come back, to prove that it can run guests. */

import { isRetryable, messageOf, PermanentError } from '../../../../../common/errors.ts';
import { formatDuration } from '../../../../../common/format.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { poll, pollUntil } from '../../../../../core/steps/pause.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import { disableAgain, enableAgain } from '../../steps/recovery/re-disable.ts';

type Canary = NonNullable<RebootSettings['canary']>;

/**
 * Creates a server on the hypervisor, waits until it runs there, and deletes it. The hypervisor must be enabled,
 * because Nova starts nothing on a disabled service. If the canary fails, the hypervisor is disabled again at once,
 * the canary is deleted, and Nova's reason becomes the permanent error. A repeated attempt finds the existing server
 * by its name.
 */
export async function runCanary(ctx: Context<RebootSettings>, name: string): Promise<void> {
  const { canary } = ctx.options;
  if (canary === undefined) return;
  const timeoutMs = 3 * canary.timeoutSeconds * 1000 + 5 * 60_000;
  const options = { effect: 'idempotent', timeoutMs } as const;
  const creation = { ...options, label: `Create a test server on ${name}` };
  await ctx.step(`canary on ${name}`, creation, async (scope) => {
    // A failed attempt has left it disabled.
    await enableAgain(ctx, name);
    try {
      await startCanary(ctx, { name, canary }, scope);
    } catch (error) {
      if (scope.signal.aborted) throw error;
      throw await cleanUpFailed(ctx, { name, canary, error }, scope);
    }
  });
  const deletion = { ...options, label: `Delete the test server on ${name}` };
  await ctx.step(`no canary on ${name}`, deletion, async (scope) => {
    try {
      await deleteCanary(ctx, canary, scope);
    } catch (error) {
      if (!scope.signal.aborted) await disableAgain(ctx, name);
      throw error;
    }
    await enableAgain(ctx, name);
  });
}

async function startCanary(
  ctx: Context<RebootSettings>,
  { name, canary }: { name: string; canary: Canary },
  { signal, timers, log }: StepScope,
): Promise<void> {
  const { flavor, image, network, timeoutSeconds } = canary;
  const canaryServer = canaryName(ctx.runId);
  const id = await ctx.cloud.createServer({ name: canaryServer, hypervisor: name, flavor, image, network });
  log.info('starting canary server', { hypervisor: name, server: id });
  let status = 'Nova never listed the server';
  const actualHost = await poll(
    async () => {
      const server = await ctx.cloud.server(id);
      if (server === undefined) return undefined;
      status = server.task === undefined ? server.status : `${server.status}, ${server.task}`;
      if (server.status === 'ERROR')
        throw new PermanentError(`the server is in ERROR: ${server.fault ?? 'Nova does not say why'}`);
      return server.status === 'ACTIVE' ? server.hypervisor : undefined;
    },
    { everyMs: ctx.options.pollMs, withinMs: timeoutSeconds * 1000, signal, timers },
  );
  if (actualHost === undefined)
    throw new PermanentError(
      `the server is still not running after ${formatDuration(timeoutSeconds * 1000)} (${status})`,
    );
  if (actualHost !== name) throw new PermanentError(`the server was started on ${actualHost} instead`);
}

/** Disables the hypervisor first, because deleting the canary may fail as well. Returns the error to throw. */
async function cleanUpFailed(
  ctx: Context<RebootSettings>,
  { name, canary, error }: { name: string; canary: Canary; error: unknown },
  { signal, timers, log }: StepScope,
): Promise<Error> {
  const why = joinClauses(`the canary server ${canaryName(ctx.runId)} failed`, messageOf(error));
  log.warn(why, { hypervisor: name });
  await disableAgain(ctx, name);
  const deletionFailure = await deleteCanary(ctx, canary, { signal, timers }).then(
    () => undefined,
    messageOf,
  );
  signal.throwIfAborted();
  return isRetryable(error)
    ? new Error(why, { cause: error })
    : new PermanentError(joinClauses(why, deletionFailure));
}

/** Deletes every server with the canary's name and waits until they are gone. */
async function deleteCanary(
  ctx: Context<RebootSettings>,
  canary: Canary,
  { signal, timers }: Pick<StepScope, 'signal' | 'timers'>,
): Promise<void> {
  const canaryServer = canaryName(ctx.runId);
  const isGone = await pollUntil(
    async () => {
      const remaining = await ctx.cloud.serversNamed(canaryServer);
      for (const { id, task } of remaining) if (task !== 'deleting') await ctx.cloud.deleteServer(id);
      return remaining.length === 0;
    },
    { everyMs: ctx.options.pollMs, withinMs: canary.timeoutSeconds * 1000, signal, timers },
  );
  if (!isGone)
    throw new PermanentError(
      `${canaryServer} still exists ${formatDuration(canary.timeoutSeconds * 1000)} after it was deleted`,
    );
}

/** The same for every attempt, so that none is left behind. */
function canaryName(runId: string): string {
  return `nightshift-canary-${runId}`.slice(0, 255);
}
