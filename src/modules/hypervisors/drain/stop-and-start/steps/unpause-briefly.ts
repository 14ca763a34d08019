/**
 * Lets a paused server run for a moment. QEMU before version 10 crashes in the second live migration of a guest that has
 * not run in between.
 */

import { PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { DAY_MS, MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { poll } from '../../../../../core/steps/pause.ts';
import { CLEANUP, isCancelled, tryStep } from '../../../../../core/steps/try-step.ts';
import { NEEDS_ATTENTION } from '../../../names/needs-attention.ts';
import { whyNoticeForbids } from '../../../notices/steps/notice-guard.ts';
import { type DrainPolicy, mayUnpauseBriefly } from '../../../obstacles/servers/drain-policy.ts';
import { undoInstructionsFor } from '../../../tables/hand-back.ts';
import { clearServerFile, serverSubject } from './server-files.ts';

type Ctx = Context<DrainPolicy & { readonly pollMs: number }>;
type PausedServer = { readonly id: string; readonly name: string; readonly hypervisor: string };
/** Why the work for which the server is to move can no longer be done. */
type WhyFutile = (scope: StepScope) => Promise<string | undefined>;

/** The guest runs until the next look, however rarely the site polls otherwise. */
const LONGEST_POLL_MS = 500;
const PAUSE_WITHIN_MS = 5 * MINUTE_MS;
/** While Nova is away, the run waits for it, because a question to a person would leave the server running for longer. */
const PATIENCE_MS = DAY_MS;

/** Returns why the drain cannot go on, if it cannot. */
export async function unpauseBriefly(
  ctx: Ctx,
  server: PausedServer,
  whyFutile: WhyFutile,
): Promise<string | undefined> {
  // Even a request that has failed or was cancelled may have reached Nova.
  const unpaused = await tryStep(() => unpause(ctx, server, whyFutile)).catch(async (error: unknown) => {
    if (isCancelled(error)) await pauseOrSayWhyNot(ctx, server);
    throw error;
  });
  const whyRunning = await pauseOrSayWhyNot(ctx, server);
  return (
    whyRunning ??
    (unpaused.ok ? undefined : joinClauses(`${server.name} could not be unpaused`, unpaused.error.message))
  );
}

async function unpause(ctx: Ctx, paused: PausedServer, whyFutile: WhyFutile): Promise<void> {
  const { cloud, options: policy } = ctx;
  const { id, name, hypervisor } = paused;
  await ctx.step<null>(
    `unpause ${id} on ${hypervisor}`,
    {
      effect: 'verify',
      disruptive: true,
      hasPointOfNoReturn: true,
      patienceMs: PATIENCE_MS,
      label: `Unpause ${name} for a moment`,
      phase: 'drain',
      verify: async () =>
        (await isUnpausedByUs(ctx, id)) ? { happened: 'yes', value: null } : { happened: 'no' },
    },
    async (scope) => {
      const server = await cloud.server(id);
      // The drain says what is in the way of a server that has changed, if anything is.
      if (server?.hypervisor !== hypervisor || !mayUnpauseBriefly(server, policy)) {
        scope.skipped('it has changed in the meantime');
        return null;
      }
      // This changes nothing, but fails if Nova would not let us pause the server again.
      await cloud.pause(id);
      const why = (await whyNoticeForbids(ctx, scope, server, policy)) ?? (await whyFutile(scope));
      if (why !== undefined) throw new PermanentError(why);
      await scope.pointOfNoReturn();
      await ctx.handback.write(
        serverSubject('pause of', id),
        [`# ${name} on ${hypervisor} was unpaused for a moment`, pauseCommand(id)],
        undoInstructionsFor(hypervisor, { kind: 'unpaused server', id, name }),
      );
      await cloud.unpause(id);
      return null;
    },
  );
}

async function pauseOrSayWhyNot(ctx: Ctx, server: PausedServer): Promise<string | undefined> {
  const paused = await tryStep(() => pauseAgain(ctx, server));
  if (paused.ok) return undefined;
  const why = joinClauses(
    `${server.name} was to run only for a moment, but may still be running`,
    paused.error.message,
    `To pause it: ${pauseCommand(server.id)}`,
  );
  ctx.note({ subject: `server ${server.name}`, verdict: NEEDS_ATTENTION, why });
  return why;
}

/** No freeze holds this back. It leaves a server alone that somebody else has acted on since. */
export async function pauseAgain(
  ctx: Context<{ readonly pollMs: number }>,
  paused: PausedServer,
): Promise<void> {
  const { id, name, hypervisor } = paused;
  const isSettled = async (): Promise<true | undefined> => {
    const server = await ctx.cloud.server(id);
    if (server?.task !== undefined) return undefined;
    if (server?.status !== 'ACTIVE' || !(await isUnpausedByUs(ctx, id))) return true;
    await ctx.cloud.pause(id);
    return undefined;
  };
  const options = { ...CLEANUP, label: `Pause ${name} again`, phase: 'drain' };
  await ctx.step(`pause ${id} on ${hypervisor} again`, options, async ({ signal, timers, log }) => {
    const everyMs = Math.min(ctx.options.pollMs, LONGEST_POLL_MS);
    if (!(await poll(isSettled, { everyMs, withinMs: PAUSE_WITHIN_MS, signal, timers })))
      throw new PermanentError(`Nova did not pause ${name} in time`);
    await clearServerFile(ctx, { log }, 'pause of', paused);
  });
}

/** Our own pause does not count if the server runs nonetheless, because that request has failed. */
async function isUnpausedByUs({ cloud }: Context<unknown>, id: string): Promise<boolean> {
  const latest = (await cloud.actions(id)).find(
    ({ action, ours }) => action !== 'lock' && action !== 'unlock' && !(ours && action === 'pause'),
  );
  return latest?.action === 'unpause' && latest.ours;
}

function pauseCommand(id: string): string {
  return `openstack server pause ${id}`;
}
