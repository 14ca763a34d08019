/**
 * Package snapshots: dated copies of the repositories, to which a site locks its machines, and the commands that select
 * one. No machine is moved to an older snapshot unless that is asked for, because it would downgrade its packages.
 */

import { formatList } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { CommandResult } from '../../../../core/hosts/host.ts';
import { fillCommand } from '../../options/site-command.ts';
import {
  isForOneMachine,
  type PackageSources,
  type PreUpdateCommand,
  selectsSnapshot,
} from '../../options/snapshot-options.ts';

/** The snapshot that a machine is locked to, or why that is not known. */
export type HostSnapshot = { readonly name: string } | { readonly unknown: string };

/** The wanted snapshot, if a command selects it. Otherwise it is only compared. */
export function selectedSnapshot({ before: commands, snapshot }: PackageSources): string | undefined {
  return commands.some(selectsSnapshot) ? snapshot : undefined;
}

/** The commands of the option `before` for this machine only. Without a snapshot, those that select one are left out. */
export function offersFor(
  { before, snapshot }: PackageSources,
  machine: string,
): readonly PreUpdateCommand[] {
  return before
    .filter((command) => isForOneMachine(command) && (snapshot !== undefined || !selectsSnapshot(command)))
    .map((command) => fillCommand(command, { snapshot, machine }));
}

/** Parses the result of `snapshotProbe`. It may print the name once for each repository. */
export function parseSnapshot({
  exit,
  stdout,
  stderr,
}: Pick<CommandResult, 'exit' | 'stdout' | 'stderr'>): HostSnapshot {
  if (exit !== 0)
    return {
      unknown: `snapshotProbe failed (exit ${exit}): ${stderr.trim().split('\n').at(-1) || 'no error output'}`,
    };
  const names = [...new Set(stdout.split('\n').flatMap((line) => line.trim() || []))];
  if (names.length > 1)
    return { unknown: `snapshotProbe printed more than one snapshot: ${formatList(names, 3)}` };
  return names[0] === undefined ? { unknown: 'snapshotProbe printed nothing' } : { name: names[0] };
}

/** Returns undefined if the machine is on the wanted snapshot. */
export function whyNotOn(current: HostSnapshot, wanted: string): string | undefined {
  if ('unknown' in current)
    return joinClauses('the package snapshot of the host is unknown', current.unknown);
  return current.name === wanted ? undefined : `the host is on snapshot ${current.name}, not ${wanted}`;
}

/** Why selecting `wanted` may downgrade the machine. */
export function whyDowngrade(current: HostSnapshot, wanted: string): string | undefined {
  if ('unknown' in current) return whyNotOn(current, wanted);
  if (!isNewerSnapshot(current.name, wanted)) return undefined;
  return `the host is on snapshot ${current.name}, which is newer than ${wanted}`;
}

/** Names have an order only if nothing but their numbers differs. */
export function isNewerSnapshot(name: string, other: string): boolean {
  const maskNumbers = (text: string) => text.replaceAll(/\d+/g, '0');
  return maskNumbers(name) === maskNumbers(other) && byName(name, other) > 0;
}
