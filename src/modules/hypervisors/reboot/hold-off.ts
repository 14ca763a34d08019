/** Holding off other systems while a hypervisor reboots: site commands and silences, with instructions to undo them by hand. */

import { formatInstant } from '../../../common/format.ts';
import { shortName } from '../../../common/names.ts';
import { fillPlaceholders, placeholderNames } from '../../../common/text/placeholders.ts';
import { asTyped, shellQuote } from '../../../common/text/shell-quote.ts';
import type { CommandResult } from '../../../core/hosts/host.ts';
import { lastWords } from '../../../core/hosts/host.ts';
import type { Matchers } from '../../../core/monitoring/monitoring.ts';

/** A site command to run before the reboot, and the one that undoes it. Both must tolerate being run twice. */
export interface SiteCommand {
  readonly name: string;
  /** The host on which both run. */
  readonly on: string;
  readonly before: readonly string[];
  readonly after: readonly string[];
  /** Exits 0 when somebody else has already done what `before` does. Then neither command runs. */
  readonly unless?: readonly string[] | undefined;
  /** Instructions for undoing it by hand. Default: `after` over ssh. */
  readonly undo?: string | undefined;
}

/** The command with its templates filled in for one hypervisor. */
export interface FilledCommand extends SiteCommand {
  /** True when it does not depend on the hypervisor, such as Ceph's `noout`, so that one command serves all. */
  readonly shared: boolean;
}

const NAMES = new Set(['hypervisor', 'shortname']);

/** Placeholders in a template that do not exist. */
export function unknownNames(text: string): string[] {
  return placeholderNames(text).filter((name) => !NAMES.has(name));
}

/** True when the text contains a placeholder for the hypervisor. */
export function namesHypervisor(text: string): boolean {
  return placeholderNames(text).some((name) => NAMES.has(name));
}

/** Replaces `{{ hypervisor }}` by its name and `{{ shortname }}` by the name up to its first dot. */
export function fillFor(text: string, hypervisor: string): string {
  return fillPlaceholders(text, { hypervisor, shortname: shortName(hypervisor) });
}

/** True when the text contains `{{ address }}`, which only the matchers of silences may. */
export function namesAddress(text: string): boolean {
  return placeholderNames(text).includes('address');
}

/** Like `fillFor`, but also fills in `{{ address }}`, and escapes the values for use in a regular expression. */
export function fillMatchers(matchers: Matchers, hypervisor: string, address = ''): Matchers {
  const escaped = (name: string) => name.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&');
  const values = {
    hypervisor: escaped(hypervisor),
    shortname: escaped(shortName(hypervisor)),
    address: escaped(address.includes(':') ? `[${address}]` : address),
  };
  const fill = (text: string) => fillPlaceholders(text, values);
  return Object.fromEntries(Object.entries(matchers).map(([label, text]) => [label, fill(text)]));
}

export function commandFor(command: SiteCommand, hypervisor: string): FilledCommand {
  const fill = (text: string) => fillFor(text, hypervisor);
  const { name, on, before, after, unless, undo } = command;
  return {
    name,
    on: fill(on),
    before: before.map(fill),
    after: after.map(fill),
    shared: ![on, ...before, ...after].some(namesHypervisor),
    ...(unless === undefined ? {} : { unless: unless.map(fill) }),
    ...(undo === undefined ? {} : { undo: fill(undo) }),
  };
}

/** Lines for the hand-back file, written before the command runs. */
export function undoLines({ name, on, after, undo }: SiteCommand, hypervisor: string): string[] {
  return [
    `# ${name}: this command was run on ${on} for the reboot of ${hypervisor}. To undo it:`,
    undo ?? bySsh(on, after),
  ];
}

/** Lines for the hand-back file about the silences of a hypervisor. */
export function silenceLines(hypervisor: string, until: Date, commands: readonly string[]): string[] {
  const ends = formatInstant(until, 'UTC');
  return [`# Alerts for ${hypervisor} are silenced until ${ends}. To end the silence now:`, ...commands];
}

/** The command that failed with the last line of its output; undefined when it succeeded. */
export function whyFailed(on: string, argv: readonly string[], result: CommandResult): string | undefined {
  if (result.exit === 0) return undefined;
  return `${formatCommand(on, argv)} failed with exit code ${result.exit}: ${lastWords(result) ?? 'no output'}`;
}

/** `ceph osd set noout` on ceph1. */
export function formatCommand(on: string, argv: readonly string[]): string {
  return `\`${asTyped(argv)}\` on ${on}`;
}

/** Comment by which the silences of this run and hypervisor are found again. */
export function silenceMark(runId: string, hypervisor: string): string {
  return `nightshift ${runId}: ${hypervisor} reboots`;
}

/** Quoted twice: for the local shell and for the remote one. */
function bySsh(on: string, argv: readonly string[]): string {
  return `ssh ${asTyped([on])} -- ${shellQuote(asTyped(argv))}`;
}
