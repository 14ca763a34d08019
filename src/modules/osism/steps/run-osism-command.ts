/**
 * Runs one command on the OSISM manager. The command waits until the maintenance window is open, OSISM is unlocked, and
 * no other run is working on the hypervisors.
 */

import { formatList } from '../../../common/format.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { Context } from '../../../core/context.ts';
import { waitForWindow, whyOutside } from '../../../core/steps/maintenance-window.ts';
import { type RemoteCommand, runRemotely } from '../../../core/steps/remote-command.ts';
import type { OsismCommand } from '../osism.ts';
import type { OsismSettings } from '../osism-options.ts';
import { findRunningPlays, parseLock } from '../output.ts';
import { playResult } from './osism-play-result.ts';

type Ctx = Context<OsismSettings>;
type GuardedCommand = OsismCommand & { readonly label: string; readonly whyNot: RemoteCommand['whyNot'] };

const FLEET = 'fleet';
const QUERY_TIMEOUT_MS = 60_000;
const UNLOCK_TIMEOUT_MS = 7 * DAY_MS;

/**
 * Resolves once the command has succeeded. Throws a permanent error if it fails, because later commands must not start then; a
 * resumed run tries it again. Call `awaitTurn` first. `key` is the key of the step.
 */
export async function runOsismCommand(
  ctx: Ctx,
  key: string,
  manager: string,
  { argv, role, label, whyNot }: GuardedCommand,
): Promise<void> {
  const { commandWithinHours, pollSeconds } = ctx.options;
  const isPlay = role !== undefined;
  await runRemotely(ctx, key, {
    label,
    host: manager,
    argv,
    whyNot,
    withinMinutes: commandWithinHours * 60,
    pollMs: pollSeconds * 1000,
    classify: isPlay ? playResult(ctx.host(manager)) : undefined,
    after: isPlay ? runningPlay(ctx, manager, role) : undefined,
  });
}

/**
 * Waits for any running play of the same role, whether an operator or this run started it. Otherwise, OSISM would run
 * both plays at the same time.
 */
function runningPlay(ctx: Ctx, manager: string, role: string): NonNullable<RemoteCommand['after']> {
  const subject = `plays of ${role}`;
  let hasWaited = false;
  return async ({ signal, attempt }) => {
    const options = { timeoutMs: QUERY_TIMEOUT_MS, signal };
    const { exit, stdout } = await ctx.host(manager).run(['osism', 'get', 'tasks'], options);
    const plays = findRunningPlays(role, stdout);
    if (exit === 0 && plays.length === 0) {
      if (hasWaited || attempt > 1)
        ctx.note({ subject, verdict: 'free', why: 'no other play of this role is running' });
      return undefined;
    }
    hasWaited = true;
    const why =
      exit === 0
        ? `another play of the role ${role} to finish (task ${formatList(plays)})`
        : `OSISM to list its running plays (\`osism get tasks\` failed with exit code ${exit})`;
    ctx.note({ subject, verdict: 'waits', why: `the run needs ${why}` });
    return why;
  };
}

/** Takes the lease `fleet`, but releases it while it waits. Checks the window again afterwards, because it may have closed. */
export async function awaitTurn(ctx: Ctx, key: string, manager: string): Promise<void> {
  const needMs = ctx.options.commandMinutes * 60_000;
  for (let round = 1; ; round += 1) {
    await ctx.lease(FLEET, 'running OSISM commands');
    const label = 'Check whether OSISM is locked';
    const lock = await ctx.step(`lock ${round} before ${key}`, { effect: 'read', label }, ({ signal }) =>
      readLock(ctx, manager, signal),
    );
    if (lock === null && (await whyOutside(ctx, `look ${round} before ${key}`, needMs)) === null) return;
    await ctx.release(FLEET);
    if (lock !== null) await awaitUnlock(ctx, `unlock ${round} before ${key}`, manager, lock);
    await waitForWindow(ctx, `window ${round} before ${key}`, needMs);
  }
}

/** Lets other runs work on the hypervisors again. */
export function releaseTurn(ctx: Context<unknown>): Promise<void> {
  return ctx.release(FLEET);
}

async function awaitUnlock(ctx: Ctx, key: string, manager: string, lock: string): Promise<void> {
  const wait = {
    why: `OSISM to be unlocked with \`osism unlock\` (locked by ${lock})`,
    withinMs: UNLOCK_TIMEOUT_MS,
    everyMs: ctx.options.pollSeconds * 1000,
    label: 'Wait for OSISM to be unlocked',
  };
  await ctx.waitUntil(key, wait, async ({ signal }) =>
    (await readLock(ctx, manager, signal)) === null ? true : undefined,
  );
}

/** Plays check the lock themselves, but other commands, such as the update of the manager, do not. */
async function readLock(ctx: Ctx, manager: string, signal: AbortSignal): Promise<string | null> {
  const options = { timeoutMs: QUERY_TIMEOUT_MS, signal };
  const { exit, stdout, stderr } = await ctx.host(manager).run(['osism', 'lock', 'status'], options);
  return parseLock(stdout + stderr, exit);
}
