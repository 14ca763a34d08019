/** Groups the entries of the morning mail, so that it grows with the number of causes, and not with that of hosts. */

import { formatList } from '../../../../common/format.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { formatText, joinSentences } from '../../../../core/reports/text.ts';
import { namesInItem } from '../../outlook/fleet/obstructed.ts';
import { SHOWN } from './report-sections.ts';

/** Up to so many entries with one cause are shown in full. */
const MAX_ENTRIES = 2;
const MAX_ENTRIES_WITH_COMMANDS = 5;

/** The first entry of a frequent cause stands for the others. Entries have one cause if their words or their codes agree. */
export function withGroupedEntries(section: ReportSection): ReportSection {
  const entries = section.summary ?? section.items ?? [];
  const named = entries.filter((entry) => listSubjects(entry).length > 0);
  const same = findFrequent(named, wordsWithoutName);
  const grouped = new Set(same.flat());
  const similar = findFrequent(
    named.filter((entry) => !grouped.has(entry)),
    ({ code }) => code,
  );
  const summary = entries.flatMap((entry) => {
    const group = [...same, ...similar].find((members) => members.includes(entry));
    if (group === undefined) return entry;
    return group[0] === entry
      ? standFor(group, same.includes(group) ? 'The same applies to' : 'There are similar entries for')
      : [];
  });
  return { ...section, summary };
}

function findFrequent(
  entries: readonly ReportItem[],
  causeOf: (entry: ReportItem) => string | undefined,
): ReportItem[][] {
  const groups = Map.groupBy(entries, (entry) => causeOf(entry) ?? entry);
  return [...groups.values()].filter(
    (group) => group.length > (group.some(hasCommands) ? MAX_ENTRIES_WITH_COMMANDS : MAX_ENTRIES),
  );
}

/** Where operators have to act on each subject, all are named. */
function standFor(group: readonly ReportItem[], phrase: string): ReportItem {
  const [first, ...others] = group;
  const names = others.flatMap(listSubjects);
  const list = formatList(names, group.some(hasCommands) ? names.length : SHOWN);
  return { ...first, text: joinSentences([first!.text, `${phrase} ${list}.`]) };
}

function listSubjects(entry: ReportItem): readonly string[] {
  const hypervisors = namesInItem(entry);
  const subject = entry.subject ?? entry.facts?.volume;
  return hypervisors.length === 0 && typeof subject === 'string' ? [subject] : hypervisors;
}

function wordsWithoutName(entry: ReportItem): string {
  return formatText(entry.text, 'UTC').replaceAll(listSubjects(entry)[0]!, '');
}

function hasCommands({ actions = [] }: ReportItem): boolean {
  return actions.length > 0;
}
