/**
 * Where the work of each configured job stands: a number, a line, and what needs a person. `status` and the console's first
 * page show these.
 */
import type { EpochMs } from '../../common/time/instant.ts';
import type { Config } from '../config/read-config.ts';
import type { Json, StepScope } from '../engine/job.ts';
import type { DeclaredTable } from '../engine/table-name.ts';
import { contributions } from '../module-api/contributions.ts';
import type { ReportItem } from '../reports/report.ts';
import { joinSentences, type ReportText } from '../reports/text.ts';
import { DISMISSED_NEEDS, withoutDismissed } from './dismissals.ts';
import type { OperatorNeed } from './needs.ts';

export interface JobSummary {
  readonly job: string;
  /** What the job looks after, as in the console's menu. */
  readonly title: string;
  readonly path: string;
  /** The number of its tile, and the words after it, as in `23` and `of 24 patched`. */
  readonly figure: readonly [value: string | number, words: string];
  /** A few words below the number. */
  readonly note: ReportText;
  /** Whether the note says that something is late or undone. */
  readonly isBehind?: boolean;
  /** The job has no open work, so the text of `status` leaves it out. */
  readonly isIdle?: boolean;
  /** The same in whole sentences. */
  readonly text: ReportText;
  /** When its sources last showed life. Only JSON has that, because a silent source is a need. */
  readonly signsOfLife?: readonly ReportText[];
  /** The parts of `text` under the labels that scripts know from `facts` in the JSON of `status`. Default: `title`. */
  readonly facts?: readonly ReportItem[];
  readonly needs?: readonly OperatorNeed[];
}

/** `overview.ts` adds what the modules have already read. */
export interface SummarySource {
  rows<Row extends Json>(this: void, table: DeclaredTable<Row>): Promise<ReadonlyMap<string, Row>>;
  readonly config: Config;
  readonly now: EpochMs;
}

/** Returns undefined if the site does not use the job. */
export type SummarizeJob = (source: SummarySource) => Promise<JobSummary | undefined>;

/** A need that an operator has dismissed is left out until it has a new case. */
export async function readJobSummaries(source: SummarySource): Promise<JobSummary[]> {
  const [summarizers, dismissed] = await Promise.all([
    contributions('summary'),
    source.rows(DISMISSED_NEEDS),
  ]);
  const summaries = await Promise.all(summarizers.map((summarize) => summarize(source)));
  return summaries
    .filter((summary) => summary !== undefined)
    .map((summary) => ({ ...summary, needs: summary.needs && withoutDismissed(summary.needs, dismissed) }));
}

/** The line of each job, followed by the headlines of its needs. */
export async function summarizeInStep(config: Config, { table, now }: StepScope): Promise<ReportItem[]> {
  const summaries = await readJobSummaries({
    config,
    now: now().getTime(),
    rows: (name) => table(name).all(),
  });
  return summaries.map(({ title, path, text, needs = [] }) => ({
    subject: title,
    path,
    state: needs.length > 0 ? 'needs you' : undefined,
    text: joinSentences([...needs.map(({ headline }) => `${headline}.`), text]),
  }));
}

declare module '../module-api/define-module.ts' {
  interface Contributions {
    readonly summary: SummarizeJob;
  }
}
