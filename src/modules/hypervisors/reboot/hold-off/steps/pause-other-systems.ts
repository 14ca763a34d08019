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
import { fillHoldOffCommand } from '../hold-off.ts';
import {
  type AppliedCommands,
  applyHoldOffCommand,
  reapplyCommands,
  registerSharedUse,
} from './hold-off-commands.ts';
import { endSilences, silenceAlerts } from './silences.ts';
import { undoHoldOffCommand } from './undo-hold-off.ts';

/** What a run has paused. Starts out empty and is filled by `pauseOtherSystems`. */
export interface PausedSystems extends AppliedCommands {
  readonly roles: RolePrecautions;
  silenced: boolean;
}

/** How much longer a silence lasts than the longest reboot: enough for the steps in between, but not for hours. */
const MARGIN_MINUTES = 30;
const RENEWAL_MARGIN_MINUTES = 10;

/**
 * Prepares the host's roles, silences its alerts and runs the site's `holdOff` commands. Returns an obstacle unless
 * all of that succeeds. Everything is added to `paused` before it is started, so that `resumeOtherSystems` can undo it
 * even if this throws.
 */
export async function pauseOtherSystems(
  ctx: Context<RebootSettings>,
  name: string,
  paused: PausedSystems,
): Promise<Reason<ObstacleCode> | undefined> {
  const refusal = await paused.roles.prepare();
  if (refusal !== undefined) return asReason('not-ready', refusal);
  if (ctx.options.silences.length > 0) {
    paused.silenced = true;
    const label = `Silence the alerts of ${name}`;
    const details = precautionDetails('take', 'silence');
    const options = { effect: 'idempotent', disruptive: true, label, details } as const;
    const silenced = await tryStep(() =>
      ctx.step(`silence ${name}`, options, async (scope) =>
        silenceAlerts(ctx, name, { scope, maintenanceEnd: paused.until, marginMinutes: MARGIN_MINUTES }),
      ),
    );
    if (!silenced.ok)
      return asReason(
        'hold-off-failed',
        joinClauses('its alerts cannot be silenced', messageOf(silenced.error)),
      );
  }
  for (const command of ctx.options.holdOff.map((template) => fillHoldOffCommand(template, name))) {
    const applied = await tryStep(() => applyHoldOffCommand(ctx, name, { command, paused }));
    const why = applied.ok ? applied.value : messageOf(applied.error);
    if (why !== undefined)
      return asReason('hold-off-failed', joinClauses(`the holdOff command "${command.name}" failed`, why));
  }
  return undefined;
}

/**
 * For the step that reboots: extends the silences and repeats commands that were undone since, as in a resumed run.
 * Returns why that failed, or undefined when everything is paused.
 */
export async function renewPauses(
  ctx: Context<RebootSettings>,
  name: string,
  { paused, scope }: { paused: PausedSystems; scope: StepScope },
): Promise<string | undefined> {
  try {
    if (paused.silenced)
      await silenceAlerts(ctx, name, {
        scope,
        maintenanceEnd: paused.until,
        marginMinutes: RENEWAL_MARGIN_MINUTES,
      });
    return await reapplyCommands(ctx, name, { paused, scope });
  } catch (error) {
    scope.signal.throwIfAborted();
    return joinClauses('the alert silences or holdOff commands could not be renewed', messageOf(error));
  }
}

/** Keeps everything paused until a new `paused.until`. For use inside a step; returns why that failed, if it did. */
export async function extendPauses(
  ctx: Context<RebootSettings>,
  name: string,
  { paused, scope }: { paused: PausedSystems; scope: StepScope },
): Promise<string | undefined> {
  for (const command of paused.commands)
    if (command.shared) registerSharedUse(name, { command, paused, scope });
  return renewPauses(ctx, name, { paused, scope });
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
