/**
 * Pauses other systems while a hypervisor is rebooted: with silences in Alertmanager, which expire even if
 * Nightshift dies, and with site commands, for which a file on disk says how to undo them by hand.
 */

import { messageOf } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import type { RolePrecautions } from '../../../machine/roles/steps/role-precautions.ts';
import type { ObstacleCode } from '../../../names/obstacle.ts';
import { precautionDetails } from '../../../names/precaution.ts';
import { asReason, type Reason } from '../../../names/reason.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import type { FilledHoldOffCommand } from '../../../tables/hold-off-command.ts';
import { fillHoldOffCommand } from '../hold-off.ts';
import { type AppliedCommands, applyHoldOffCommand, reapplyCommands } from './hold-off-commands.ts';
import { endSilences, silenceAlerts } from './silences.ts';
import { undoHoldOffCommand } from './undo-hold-off.ts';

/** What a run has paused. Starts out empty and is filled by `pauseOtherSystems`. */
export interface PausedSystems extends AppliedCommands {
  readonly roles: RolePrecautions;
  silenced: boolean;
  /** The commands that have failed without any effect. */
  pending?: readonly FilledHoldOffCommand[] | undefined;
}

/** How much longer a silence lasts than the longest reboot: enough for the steps in between, but not for hours. */
const MARGIN_MINUTES = 30;
export const RENEWAL_MARGIN_MINUTES = 10;

/**
 * Prepares the host's roles, silences its alerts and runs the site's `holdOff` commands. Returns an obstacle unless
 * all of that succeeds. Everything is added to `paused` before it is started, so that `resumeOtherSystems` can undo it
 * even if this throws. If the host goes down in any case, each precaution is tried, whatever became of the others.
 */
export async function pauseOtherSystems(
  ctx: Context<RebootSettings>,
  name: string,
  paused: PausedSystems,
): Promise<Reason<ObstacleCode> | undefined> {
  const { isUnavoidable } = paused.roles;
  const refusal = await paused.roles.prepare();
  if (refusal !== undefined && !isUnavoidable) return asReason('not-ready', refusal);
  const commands = ctx.options.holdOff.map((template) => fillHoldOffCommand(template, name));
  const precautions = [
    () => pauseAlerts(ctx, name, paused),
    ...commands.map((command) => () => pauseByCommand(ctx, name, { command, paused })),
  ];
  const failures = refusal === undefined ? [] : [refusal];
  paused.pending = undefined;
  for (const take of precautions) {
    const why = await take();
    if (why !== undefined) failures.push(why);
    if (why !== undefined && !isUnavoidable) break;
  }
  return failures.length === 0 ? undefined : asReason('hold-off-failed', joinClauses(...failures));
}

async function pauseAlerts(
  ctx: Context<RebootSettings>,
  name: string,
  paused: PausedSystems,
): Promise<string | undefined> {
  if (ctx.options.silences.length === 0) return undefined;
  paused.silenced = true;
  const label = `Silence the alerts of ${name}`;
  const details = precautionDetails('take', 'silence');
  const options = { effect: 'idempotent', disruptive: true, label, details } as const;
  const silenced = await tryStep(() =>
    ctx.step(`silence ${name}`, options, async (scope) =>
      silenceAlerts(ctx, name, { scope, maintenanceEnd: paused.until, marginMinutes: MARGIN_MINUTES }),
    ),
  );
  return silenced.ok ? undefined : joinClauses('its alerts cannot be silenced', messageOf(silenced.error));
}

async function pauseByCommand(
  ctx: Context<RebootSettings>,
  name: string,
  { command, paused }: { command: FilledHoldOffCommand; paused: PausedSystems },
): Promise<string | undefined> {
  const applied = await tryStep(() => applyHoldOffCommand(ctx, name, { command, paused }));
  const why = applied.ok ? applied.value : messageOf(applied.error);
  if (why === undefined) return undefined;
  if (!paused.commands.includes(command)) paused.pending = [...(paused.pending ?? []), command];
  return joinClauses(`the holdOff command "${command.name}" failed`, why);
}

/**
 * For the step that reboots: extends the silences and repeats commands that were undone since, as in a resumed run.
 * Returns why that failed, or undefined when everything is paused. `forMinutes` is the time that comes before the boot.
 */
export async function renewPauses(
  ctx: Context<RebootSettings>,
  name: string,
  { paused, scope, forMinutes = 0 }: { paused: PausedSystems; scope: StepScope; forMinutes?: number },
): Promise<string | undefined> {
  try {
    if (paused.silenced)
      await silenceAlerts(ctx, name, {
        scope,
        maintenanceEnd: paused.until,
        marginMinutes: forMinutes + RENEWAL_MARGIN_MINUTES,
      });
    return await reapplyCommands(ctx, name, { paused, scope });
  } catch (error) {
    scope.signal.throwIfAborted();
    return joinClauses('the alert silences or holdOff commands could not be renewed', messageOf(error));
  }
}

/** Undoes everything in reverse order, even if some of it fails. Returns the first failure, which a person must fix. */
export async function resumeOtherSystems(
  ctx: Context<RebootSettings>,
  name: string,
  paused: PausedSystems,
): Promise<Error | undefined> {
  const failures: Error[] = [];
  const { commands, silenced } = paused;
  // A second call has nothing left to do.
  Object.assign(paused, { commands: [], silenced: false });
  for (const command of commands.toReversed()) {
    const undone = await tryStep(() => undoHoldOffCommand(ctx, name, command));
    if (!undone.ok) failures.push(undone.error);
  }
  if (silenced) {
    const ended = await tryStep(() => endSilences(ctx, name));
    // Silences expire by themselves, so this does not count as a failure.
    if (!ended.ok)
      ctx.note({
        subject: `silences of ${name}`,
        verdict: 'left',
        why: joinClauses(
          'the silences could not be ended, but will expire on their own',
          ended.error.message,
        ),
      });
  }
  failures.push(...(await paused.roles.release()));
  return failures[0];
}
