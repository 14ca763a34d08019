/**
 * Pausing other systems while a hypervisor reboots: site commands and silences, with instructions to undo them by
 * hand.
 */

import { formatInstant } from '../../../../common/format.ts';
import { asTyped, shellQuote } from '../../../../common/text/shell-quote.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { type CommandResult, lastWords } from '../../../../core/hosts/host.ts';
import { fillInHypervisor, hasHypervisorPlaceholder } from '../../names/placeholders.ts';
import type { FilledHoldOffCommand, HoldOffCommand } from '../../tables/hold-off-command.ts';

export function fillHoldOffCommand(command: HoldOffCommand, hypervisor: string): FilledHoldOffCommand {
  const fill = (text: string) => fillInHypervisor(text, hypervisor);
  const { name, on, before, after, unless, undo } = command;
  return {
    name,
    on: fill(on),
    before: before.map(fill),
    after: after.map(fill),
    shared: ![on, ...before, ...after].some(hasHypervisorPlaceholder),
    unless: unless?.map(fill),
    undo: undo && fill(undo),
  };
}

/** These lines are written to disk before the command runs, for an operator who has to undo it by hand. */
export function describeHowToUndo({ name, on, after, undo }: HoldOffCommand, hypervisor: string): string[] {
  return [
    `# ${name}: this command was run on ${on} for the reboot of ${hypervisor}. To undo it:`,
    undo ?? bySsh(on, after),
  ];
}

export function describeHowToEndSilences(
  hypervisor: string,
  until: EpochMs,
  commands: readonly string[],
): string[] {
  const ends = formatInstant(until, 'UTC');
  return [`# Alerts for ${hypervisor} are silenced until ${ends}. To end the silence now:`, ...commands];
}

/** The command that failed with the last line of its output; undefined when it succeeded. */
export function whySiteCommandFailed(
  on: string,
  argv: readonly string[],
  result: CommandResult,
): string | undefined {
  if (result.exit === 0) return undefined;
  return `${formatSiteCommand(on, argv)} failed with exit code ${result.exit}: ${lastWords(result) ?? 'no output'}`;
}

/** `ceph osd set noout` on ceph1. */
export function formatSiteCommand(on: string, argv: readonly string[]): string {
  return `\`${asTyped(argv)}\` on ${on}`;
}

/** Comment by which the silences of this run and hypervisor are found again. */
export function silenceComment(runId: string, hypervisor: string): string {
  return `nightshift ${runId}: ${hypervisor} reboots`;
}

/** Quoted twice: for the local shell and for the remote one. */
function bySsh(on: string, argv: readonly string[]): string {
  return `ssh ${asTyped([on])} -- ${shellQuote(asTyped(argv))}`;
}
