/**
 * Runs the site's `holdOff` commands, which pause other systems, such as monitoring, for a reboot. A shared command does
 * not name the hypervisor, so every hypervisor that needs it is registered as a user.
 */

import { messageOf, wasNotSent } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { runSiteCommand } from '../../../machine/probes/steps/run-site-command.ts';
import { precautionDetails } from '../../../names/precaution.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import {
  APPLIED_COMMANDS,
  appliedCommandKey,
  createAppliedRow,
  isAbandoned,
  listOtherUsers,
  sharedCommandKey,
  toSharedRow,
} from '../../../tables/applied-commands.ts';
import { undoInstructionsFor } from '../../../tables/hand-back.ts';
import type { FilledHoldOffCommand } from '../../../tables/hold-off-command.ts';
import { describeHowToUndo, whySiteCommandFailed } from '../hold-off.ts';

export interface AppliedCommands {
  commands: FilledHoldOffCommand[];
  /** The end of a maintenance, ISO 8601. Time limits count from then. */
  readonly until?: EpochMs | undefined;
}

interface CommandInStep {
  readonly command: FilledHoldOffCommand;
  readonly paused: AppliedCommands;
  readonly scope: StepScope;
}

export const COMMAND_TIMEOUT_MS = 2 * MINUTE_MS;
const CONNECT_ATTEMPTS = 3;
const CONNECT_PAUSE_MS = 2000;

/** Repeats the commands that were undone since. Returns why that failed, if it did. */
export async function reapplyCommands(
  ctx: Context<RebootSettings>,
  name: string,
  { paused, scope }: { paused: AppliedCommands; scope: StepScope },
): Promise<string | undefined> {
  for (const command of paused.commands) {
    const why = (await isApplied(scope, name, command))
      ? undefined
      : await applyCommand(ctx, name, { command, paused, scope });
    if (why !== undefined) return joinClauses(`the holdOff command "${command.name}" failed`, why);
  }
  return undefined;
}

export async function isApplied(
  { table }: StepScope,
  name: string,
  command: FilledHoldOffCommand,
): Promise<boolean> {
  return (await table(APPLIED_COMMANDS).get(appliedCommandKey(name, command))) !== undefined;
}

export function registerSharedUse(name: string, { command, paused, scope }: CommandInStep): void {
  const row = createAppliedRow(command, scope.now().getTime(), paused.until);
  scope.table(APPLIED_COMMANDS).set(appliedCommandKey(name, command), row);
  scope.table(APPLIED_COMMANDS).set(sharedCommandKey(command), toSharedRow(row));
}

/** Runs one command unless somebody else has done it already. Returns why that failed, or undefined. */
export async function applyHoldOffCommand(
  ctx: Context<RebootSettings>,
  name: string,
  { command, paused }: { command: FilledHoldOffCommand; paused: AppliedCommands },
): Promise<string | undefined> {
  if (command.unless !== undefined && (await isDoneAlready(ctx, name, { command, unless: command.unless }))) {
    ctx.note({
      subject: `${command.name} for ${name}`,
      verdict: 'left',
      why: 'already done by somebody else',
    });
    return undefined;
  }
  paused.commands.push(command);
  const key = `hold off ${command.name} for ${name}`;
  const label = `Start the hold-off ${command.name}`;
  const details = precautionDetails('take', 'hold-off', command.name);
  const options = {
    effect: 'idempotent',
    disruptive: true,
    timeoutMs: COMMAND_TIMEOUT_MS * 4,
    label,
    details,
  } as const;
  // The hypervisor is registered first, so that no other run undoes a shared command that this one needs.
  if (command.shared)
    await ctx.step(
      `count ${name} in for ${command.name}`,
      { effect: 'idempotent', disruptive: true, label: `Register ${name} for the hold-off ${command.name}` },
      async (scope) => registerSharedUse(name, { command, paused, scope }),
    );
  const refused = await ctx.step(key, options, async (scope) => {
    const why = await applyCommand(ctx, name, { command, paused, scope });
    if (why === undefined) return null;
    scope.skipped(why);
    // If this is not the first attempt, an earlier one may have taken effect.
    const hasNothingToUndo = scope.attempt === 1;
    if (hasNothingToUndo) scope.table(APPLIED_COMMANDS).delete(appliedCommandKey(name, command));
    return { why, undone: hasNothingToUndo };
  });
  if (refused === null) return undefined;
  if (refused.undone) paused.commands.pop();
  return refused.why;
}

/** Asks the command's `unless` test whether somebody other than Nightshift has put it into effect. */
async function isDoneAlready(
  ctx: Context<RebootSettings>,
  name: string,
  { command, unless }: { command: FilledHoldOffCommand; unless: readonly string[] },
): Promise<boolean> {
  const key = `look whether ${command.name} is done before ${name}`;
  const label = `Check whether the hold-off ${command.name} is already in place`;
  return ctx.step(key, { effect: 'read', label }, async ({ signal, table, now }) => {
    const rows = await table(APPLIED_COMMANDS).all();
    const sharedRow = command.shared ? rows.get(sharedCommandKey(command)) : undefined;
    const isInUse = listOtherUsers(rows, { name, command, now: now().getTime() }).length > 0;
    const isAppliedByNightshift =
      sharedRow !== undefined && (isInUse || !isAbandoned(sharedRow, now().getTime()));
    if (isAppliedByNightshift) return false;
    const { exit } = await runSiteCommand(
      ctx,
      { on: command.on, run: unless },
      { timeoutMs: COMMAND_TIMEOUT_MS, signal },
    );
    return exit === 0;
  });
}

/** Writes the instructions for undoing it, then runs `before`. Returns why it did nothing, or undefined on success. */
export async function applyCommand(
  ctx: Context<RebootSettings>,
  name: string,
  { command, paused, scope }: CommandInStep,
): Promise<string | undefined> {
  const recovery = undoInstructionsFor(name, { kind: 'site command', command });
  await ctx.handback.write(commandSubject(name, command), describeHowToUndo(command, name), recovery);
  const why = await sendCommand(ctx, command, scope);
  if (why === undefined)
    scope
      .table(APPLIED_COMMANDS)
      .set(appliedCommandKey(name, command), createAppliedRow(command, scope.now().getTime(), paused.until));
  else if (scope.attempt === 1) await ctx.handback.clear(commandSubject(name, command));
  return why;
}

/** Returns why `before` did nothing, or undefined on success. Throws if the outcome is unknown. */
async function sendCommand(
  ctx: Context<RebootSettings>,
  { on, before }: FilledHoldOffCommand,
  scope: StepScope,
): Promise<string | undefined> {
  for (let tries = 1; ; tries += 1) {
    try {
      const result = await runSiteCommand(
        ctx,
        { on, run: before },
        { timeoutMs: COMMAND_TIMEOUT_MS, signal: scope.signal },
      );
      return whySiteCommandFailed(on, before, result);
    } catch (error) {
      scope.signal.throwIfAborted();
      if (!wasNotSent(error)) throw error;
      if (tries === CONNECT_ATTEMPTS) return messageOf(error);
      await scope.timers.pause(CONNECT_PAUSE_MS, scope.signal);
    }
  }
}

export function commandSubject(name: string, command: FilledHoldOffCommand): string {
  return `${command.name} for ${name}`;
}
