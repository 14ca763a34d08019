/** Comparison of dry runs. A job is started only if a new dry run says the same as the one that the person saw. */

import type { Report } from '../engine/job.ts';
import type { RunDetails } from '../engine/runs/runs.ts';
import { verdictName } from '../reports/verdicts.ts';

/** A preview that is older cannot be started. */
export const PREVIEW_VALID_MS = 15 * 60_000;

/** These differ between two dry runs even if the cloud is the same. Addresses and versions do not match. */
const INSTANT = /\d{4}-\d\d-\d\dT[\d:.]+Z/g;
const TIME_OF_DAY = /(?<![\w:.])\d\d:\d\d(?::\d\d)?(?!\w|:\w)/g;
const DURATION = /(?<![\w.-])\d+(?:\.\d+)? (?:ms|s|min|h)(?: \d+ min)?\b/g;

type Plan = Pick<RunDetails, 'id' | 'definition' | 'options' | 'report' | 'notes'>;

export interface PreviewChanges {
  readonly added: readonly string[];
  readonly removed: readonly string[];
}

/** Undefined if both say the same, apart from times and durations. */
export function changesBetween(before: Plan, after: Plan): PreviewChanges | undefined {
  const [old, fresh] = [linesOf(before), linesOf(after)];
  const onlyIn = (one: Map<string, string>, other: Map<string, string>): string[] =>
    [...one].filter(([key]) => !other.has(key)).map(([, line]) => line);
  const changes = { added: onlyIn(fresh, old), removed: onlyIn(old, fresh) };
  return changes.added.length + changes.removed.length === 0 ? undefined : changes;
}

/** Each line under a key without its volatile parts. Equal lines are numbered, because servers may share a name. */
function linesOf({ id, definition, options, report, notes }: Plan): Map<string, string> {
  const lines = [
    ...(report === undefined ? [] : [report.headline, ...detailsOf(report)]),
    ...notes.flatMap((note) => [
      `${note.subject}: ${verdictName(note.verdict)}, ${note.why}`,
      ...detailsOf(note),
    ]),
    ...Object.entries(options ?? {}).map(([name, value]) => `Option ${name}: ${JSON.stringify(value)}`),
    `Version of the job: ${definition.replace('sha256:', '').slice(0, 12)}`,
  ];
  const alike = Map.groupBy(lines, (line) =>
    line.replaceAll(id, '').replace(INSTANT, '').replace(TIME_OF_DAY, '').replace(DURATION, ''),
  );
  return new Map([...alike].flatMap(([key, same]) => same.map((line, i) => [`${i} ${key}`, line] as const)));
}

function detailsOf({ sheet, lines = [] }: Omit<Report, 'headline'>): string[] {
  const rows = (sheet?.rows ?? []).map((row) => row.filter((cell) => typeof cell !== 'object').join(' · '));
  return [...rows, ...lines];
}
