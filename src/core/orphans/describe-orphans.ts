/** Describes orphans, in the same words for the command line and for mails. */

import { formatCount, formatList } from '../../common/format.ts';
import { endSentence, joinClauses } from '../../common/text/sentence.ts';
import { asTyped } from '../../common/text/shell-quote.ts';
import { toSingleLine } from '../../common/text/strip-control-chars.ts';
import type { Orphan } from '../engine/runs/orphan.ts';
import { renderSections } from '../reports/render-text.ts';
import type { ReportItem, ReportSection } from '../reports/report.ts';

const WHAT_ORPHANS_ARE =
  'The runs that made these changes were lost, killed or retired by an upgrade, so no run will undo them.';

export function summarizeOrphans(orphans: readonly Orphan[]): string {
  const subjects = orphans.map(({ subject }) => toSingleLine(subject));
  return `${formatCount(orphans.length, 'orphan needs', 'orphans need')} attention: ${formatList(subjects, 3)}`;
}

/** Orphans that one command undoes are listed together. */
export function orphanSections(orphans: readonly Orphan[]): ReportSection[] {
  const groups = Map.groupBy(orphans, ({ command, id }) => command ?? id);
  return [
    { key: 'summary', text: WHAT_ORPHANS_ARE },
    { key: 'orphans', state: 'needs you', items: [...groups.values()].flatMap(groupItems) },
  ];
}

export function describeOrphans(orphans: readonly Orphan[]): string[] {
  return renderSections(orphanSections(orphans), { zone: 'UTC' }).slice(1);
}

/** The change, and what to consider before undoing it. A file without a summary explains itself in its first comments. */
export function describeOrphanedChange(orphan: Orphan): string {
  const { subject, summary, caution } = orphan;
  return toSingleLine(joinClauses(summary ?? (partsOf(orphan).comments || subject), caution));
}

/** The comments at the top of its hand-back file, and the lines that follow them. */
function partsOf({ lines }: Orphan): { readonly comments: string; readonly steps: readonly string[] } {
  const first = lines.findIndex((line) => !line.startsWith('# '));
  const comments = first < 0 ? lines : lines.slice(0, first);
  return {
    comments: comments.map((line) => line.slice('# '.length)).join(' '),
    steps: lines.slice(comments.length).filter((line) => line !== ''),
  };
}

/** The way to undo them follows the last one. */
function groupItems(group: readonly Orphan[]): ReportItem[] {
  return group.map((orphan, i) =>
    i < group.length - 1 ? { text: describeOrphanedChange(orphan) } : orphanItem(orphan),
  );
}

export function orphanItem(orphan: Orphan): ReportItem & { readonly text: string } {
  const { command, file, machine } = orphan;
  const held = describeOrphanedChange(orphan);
  if (command !== undefined)
    return { text: held, actions: [{ label: 'Check it and return it to service', command, path: '/needs' }] };
  const { steps } = partsOf(orphan);
  return {
    text: endSentence(held),
    actions: [
      ...steps.map((line, i) => ({
        label: steps.length === 1 ? 'To undo it' : `Step ${i + 1}`,
        command: toSingleLine(line),
      })),
      { label: `Then, on ${machine}, run`, command: asTyped(['rm', file]) },
    ],
  };
}
