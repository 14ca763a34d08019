/** Describes orphans, in the same words for the command line and for mails. */
import { formatCount, formatList } from '../../common/format.ts';
import { toSingleLine } from '../../common/text/strip-control-chars.ts';
import type { Orphan } from '../engine/runs/orphan.ts';

const WHAT_ORPHANS_ARE = 'The runs that made these changes were lost or killed, so no run will undo them.';

export function summarizeOrphans(orphans: readonly Orphan[]): string {
  const subjects = orphans.map(({ subject }) => toSingleLine(subject));
  return `${formatCount(orphans.length, 'orphan needs', 'orphans need')} attention: ${formatList(subjects, 3)}`;
}

/** Orphans that one command undoes are listed together. */
export function describeOrphans(orphans: readonly Orphan[]): string[] {
  const groups = Map.groupBy(orphans, ({ command, id }) => command ?? id);
  return [WHAT_ORPHANS_ARE, ...[...groups.values()].flatMap((group) => ['', ...describeGroup(group)])];
}

/** What the comments of its hand-back file say about it. */
export function whatIsHeld({ subject, caution, lines: [first = ''] }: Orphan): string {
  const held = first.startsWith('# ') ? first.slice(2).replace(/[;,] to [^;,]*:$/, '') : subject;
  return toSingleLine(caution === undefined ? held : `${held}. ${caution}`);
}

function describeGroup(group: readonly Orphan[]): string[] {
  const { command, lines, file, machine } = group[0]!;
  const held = group.map(whatIsHeld);
  if (command !== undefined) return [...held, 'To check it and return it to service, run:', `    ${command}`];
  return [
    ...held,
    `Undo it by hand as follows, then delete ${file} on ${machine}:`,
    ...lines.slice(held[0] === group[0]!.subject ? 0 : 1).map((line) => `    ${toSingleLine(line)}`),
  ];
}
