/** Undoes one of the site's `holdOff` commands, unless another hypervisor still needs it. */

import { PermanentError } from '../../../../../common/errors.ts';
import { formatList } from '../../../../../common/format.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { CLEANUP } from '../../../../../core/steps/try-step.ts';
import { runSiteCommand } from '../../../machine/probes/steps/run-site-command.ts';
import { precautionDetails } from '../../../names/precaution.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import {
  APPLIED_COMMANDS,
  appliedCommandKey,
  listOtherUsers,
  sharedCommandKey,
} from '../../../tables/applied-commands.ts';
import type { FilledHoldOffCommand } from '../../../tables/hold-off-command.ts';
import { whySiteCommandFailed } from '../hold-off.ts';
import { COMMAND_TIMEOUT_MS, commandSubject } from './hold-off-commands.ts';

/** A shared command is undone by the last hypervisor that needed it. */
export async function undoHoldOffCommand(
  ctx: Context<RebootSettings>,
  name: string,
  command: FilledHoldOffCommand,
): Promise<void> {
  const ownRowKey = appliedCommandKey(name, command);
  if (command.shared) {
    const label = `Unregister ${name} from the hold-off ${command.name}`;
    await ctx.step(
      `count ${name} out for ${command.name}`,
      { effect: 'idempotent', label },
      async ({ table }) => table(APPLIED_COMMANDS).delete(ownRowKey),
    );
  }
  const label = `End the hold-off ${command.name}`;
  const details = precautionDetails('undo', 'hold-off', command.name);
  const options = { ...CLEANUP, timeoutMs: MAX_UNDO_ATTEMPTS * COMMAND_TIMEOUT_MS, label, details };
  await ctx.step(`let go ${command.name} for ${name}`, options, async (scope) => {
    const { isInEffect, otherUsers } = await undoUnlessNeeded(ctx, scope, { name, command });
    if (isInEffect) scope.skipped(`not undone yet, because it is still needed for ${formatList(otherUsers)}`);
    else for (const key of [ownRowKey, sharedCommandKey(command)]) scope.table(APPLIED_COMMANDS).delete(key);
    await ctx.handback.clear(commandSubject(name, command));
  });
}

const MAX_UNDO_ATTEMPTS = 5;
/**
 * Other hypervisors may register or leave meanwhile, so this repeats until the command is in effect only if one needs
 * it.
 */
async function undoUnlessNeeded(
  ctx: Context<RebootSettings>,
  { table, now, signal }: StepScope,
  { name, command }: { name: string; command: FilledHoldOffCommand },
): Promise<{ readonly isInEffect: boolean; readonly otherUsers: readonly string[] }> {
  const readOtherUsers = async () =>
    listOtherUsers(await table(APPLIED_COMMANDS).all(), { name, command, now: now().getTime() });
  let isInEffect = true;
  let otherUsers = await readOtherUsers();
  for (let attempt = 1; attempt <= MAX_UNDO_ATTEMPTS; attempt += 1) {
    const isNeeded = otherUsers.length > 0;
    if (isInEffect === isNeeded) break;
    await applyOrUndo(ctx, { command, shouldApply: isNeeded }, signal);
    isInEffect = isNeeded;
    otherUsers = await readOtherUsers();
  }
  return { isInEffect, otherUsers };
}

async function applyOrUndo(
  ctx: Context<RebootSettings>,
  { command, shouldApply }: { command: FilledHoldOffCommand; shouldApply: boolean },
  signal: AbortSignal,
): Promise<void> {
  const argv = shouldApply ? command.before : command.after;
  const result = await runSiteCommand(
    ctx,
    { on: command.on, run: argv },
    { timeoutMs: COMMAND_TIMEOUT_MS, signal },
  );
  const why = whySiteCommandFailed(command.on, argv, result);
  if (why === undefined) return;
  const action = shouldApply ? 'applied again' : 'undone';
  throw new PermanentError(joinClauses(`the holdOff command "${command.name}" could not be ${action}`, why));
}
