/** The check that the command which was started for a hypervisor has ended. For use inside a step. */

import { messageOf } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Clients } from '../../../../../core/context.ts';
import { lookAtCommand } from '../../../../../core/steps/detached-command.ts';
import type { HostCheck } from '../../../machine/probes/check.ts';
import { COMMAND_ENDED, isAccepted } from '../../../machine/probes/differences.ts';
import {
  acceptCommand,
  type RowReader,
  readAccepted,
} from '../../../machine/probes/steps/accepted-differences.ts';
import type { Erasure } from '../../../tables/erasures.ts';

export type CommandState =
  | { readonly kind: 'ended' | 'runs' }
  /** `isUnrecorded`: its host answers, and knows nothing of it. */
  | { readonly kind: 'unknown'; readonly why: string; readonly isUnrecorded?: true };

export async function askCommand(
  ctx: Pick<Clients, 'host'>,
  { command }: Erasure,
  signal: AbortSignal,
): Promise<CommandState> {
  if (command === undefined) return { kind: 'unknown', why: 'Nightshift has lost its record of the command' };
  if (command.hasEnded) return { kind: 'ended' };
  try {
    const state = await lookAtCommand(ctx, command, signal);
    if (state === 'ended' || state === 'runs') return { kind: state };
    // The request may still be on its way, or the host may have lost its files.
    return { kind: 'unknown', why: `${command.host} has no record of it`, isUnrecorded: true };
  } catch (error) {
    signal.throwIfAborted();
    return { kind: 'unknown', why: messageOf(error) };
  }
}

/** A person can confirm an end that cannot be seen, but cannot accept a command that is seen running. */
export async function checkCommand(
  ctx: Pick<Clients, 'host'>,
  scope: RowReader & { readonly signal: AbortSignal },
  name: string,
  erasure: Erasure,
): Promise<HostCheck> {
  const state = await askCommand(ctx, erasure, scope.signal);
  const { command, kind } = erasure;
  const what = command ? `\`${command.text}\` on ${command.host}` : 'its command';
  const check = { name: 'command', ok: true, saw: `${what} has ended` };
  if (state.kind === 'ended') return check;
  const danger =
    kind === 'whileEmpty'
      ? 'disturb the servers that land on the host'
      : 'erase the host with all servers that land on it';
  const failed = { ...check, ok: false, isFinal: true } as const;
  if (state.kind !== 'unknown')
    return {
      ...failed,
      saw: `${what} is still running, and may ${danger}. Wait for its end, or stop it there`,
    };
  if (isAccepted(COMMAND_ENDED, await readAccepted(scope, name)))
    return { ...check, saw: `${check.saw} (confirmed)` };
  const saw = joinClauses(
    `it is unknown whether ${what} has ended`,
    state.why,
    `If it is still running or waiting, it may ${danger}`,
    `Once you are sure that it is not, run \`${acceptCommand(name, [COMMAND_ENDED])}\``,
  );
  return { ...failed, saw };
}
