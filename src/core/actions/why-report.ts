/** The answer to `nightshift why` as a report: the present state, the runs that work on the subject, and its history. */

import { formatCount } from '../../common/format.ts';
import { shortRunName } from '../../common/run-names.ts';
import { capitalised } from '../../common/text/sentence.ts';
import type { LeaseTurn, SubjectNote } from '../engine/runs/runs.ts';
import type { ReportItem, ReportSection, StructuredReport } from '../reports/report.ts';
import { reportText } from '../reports/text.ts';
import { describeVerdict } from '../reports/verdicts.ts';

const MOST_EVENTS = 20;

export function whyReport(known: SubjectNote): StructuredReport {
  const { headline, sections } = presentReport(known);
  const { history = [] } = known;
  const events = history.slice(0, MOST_EVENTS).map(({ at, text }) => [{ at }, text]);
  const earlier = history.length - events.length;
  return {
    headline,
    sections: [
      ...sections,
      { key: 'runs', items: describeTurns(known) },
      { key: 'history', title: 'History', sheet: { columns: ['', ''], keys: ['at', 'event'], rows: events } },
      {
        key: 'earlier',
        text: earlier === 0 ? '' : `To see ${formatCount(earlier, 'earlier event')}, add --json.`,
      },
    ],
  };
}

/** What a module has written about the subject, or else the latest note of a run. */
export function presentReport(known: SubjectNote): StructuredReport {
  const { report, present, note, isCurrent = true } = known;
  if (report !== undefined) return report;
  const details = isCurrent ? noteDetails(known) : [];
  if (present !== undefined) {
    const [headline = '', ...rest] = present;
    return { headline, sections: [{ key: 'present', items: rest.map((text) => ({ text })) }, ...details] };
  }
  const source = reportText`${shortRunName(known.run)} reported this on ${{ at: known.at }}.`;
  return {
    headline: `${capitalised(note.subject)}: ${describeVerdict(note)}`,
    sections: [...details, { key: 'source', text: source }],
  };
}

function noteDetails({ note: { sheet, lines = [], evidence, since, until } }: SubjectNote): ReportSection[] {
  const period = [
    since && { text: reportText`This began on ${{ at: since }}.` },
    until && { text: reportText`It lasts until ${{ at: until }} at the latest.` },
  ].filter((item) => typeof item === 'object');
  return [
    { key: 'details', ...(sheet && { sheet }) },
    { key: 'remarks', items: [...lines.map((text) => ({ text })), ...period] },
    evidenceSection(evidence),
  ];
}

/** The evidence of a note has one finding on each line. */
export function evidenceSection(evidence: string | undefined): ReportSection {
  const findings = evidence?.trim().split('\n') ?? [];
  return { key: 'evidence', title: 'Evidence', items: findings.map((text) => ({ text })) };
}

/** The run that wrote the note is worth mentioning only if others are waiting for it. */
function describeTurns({ run, held, queue }: SubjectNote): ReportItem[] {
  if (held === undefined || (held.run === run && queue.length === 0)) return [];
  const item = (verb: string, { run: id, why, since }: LeaseTurn): ReportItem => ({
    text: reportText`The run ${id} has been ${verb} it since ${{ at: since }}. Its reason is "${why}".`,
  });
  return [item('working on', held), ...queue.map((turn) => item('waiting for', turn))];
}
