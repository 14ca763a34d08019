/** The list of runs. A terminal shows names and days; other output has one line for each run, with its id. */

import { formatClock, formatDayHeading, formatInstant } from '../../../common/format.ts';
import { idPrefix, shortRunName } from '../../../common/run-names.ts';
import { asSentence, capitalised } from '../../../common/text/sentence.ts';
import { stripControlChars } from '../../../common/text/strip-control-chars.ts';
import { formatProgress, formatRuntime, formatStarter, runStateName } from '../../actions/describe-runs.ts';
import { isOver } from '../../engine/runs/runs.ts';
import { optionsLine } from '../../reports/options-line.ts';
import { layOutTable, renderRows } from '../../reports/text-table.ts';
import type { ListedRun } from './fold-runs.ts';

/** Time zone, terminal width and current time for formatting. */
export interface View {
  /** Time zone for displayed times. */
  readonly zone: string;
  /** Columns of the terminal; infinite if the output is not a terminal. */
  readonly width: number;
  readonly now: Date;
  readonly colour?: boolean;
}

/** In the order given. `withIds`: also on a terminal, list ids, requesters and durations. */
export function renderRuns(runs: readonly ListedRun[], view: View, withIds = false): string[] {
  if (runs.length === 0) return ['No runs.'];
  return withIds || !Number.isFinite(view.width) ? renderWithIds(runs, view) : renderByDay(runs, view);
}

function renderWithIds(runs: readonly ListedRun[], { zone, width, now, colour }: View): string[] {
  const rows = runs.map((run) => [
    run.id,
    formatState(run),
    formatInstant(timeOf(run), zone),
    formatStarter(run),
    formatRuntime(run, now),
    [formatResult(run), run.folded, optionsLine(run.ownOptions)].filter(Boolean).join(' '),
  ]);
  return renderRows({ columns: ['run', 'state', 'started', 'by', 'took', 'result'], rows }, width, colour);
}

function renderByDay(runs: readonly ListedRun[], { zone, width, now, colour = false }: View): string[] {
  const names = runs.map(({ id, job, parent }, i) => {
    if (parent === undefined) return job;
    const isBelowParent = runs.slice(0, i).some((run) => run.id === parent);
    return `${isBelowParent ? '└' : job} ${shortRunName(id)}`;
  });
  const cells = runs.map((run, i) => [
    formatClock(timeOf(run), zone),
    names[i]!,
    formatState(run),
    run.idle
      ? `${run.idle.count} runs since ${formatInstant(new Date(run.idle.since), zone, now)} found nothing new.`
      : [formatResult(run), optionsLine(run.ownOptions)].filter(Boolean).join(' '),
  ]);
  const { header, rows } = layOutTable(
    { columns: ['time', 'run', 'state', 'result'], rows: cells },
    width,
    colour,
  );
  const days = runs.map((run) => formatDayHeading(timeOf(run), zone));
  const hint = ['', 'A name stands for its latest run. To list the IDs of all runs, add --verbose.'];
  return [
    ...rows.flatMap((row, i) => {
      if (i === 0) return [days[0]!, ...header, ...row];
      return days[i] === days[i - 1] ? row : ['', days[i]!, ...row];
    }),
    ...(new Set(names).size < names.length || runs.some(({ idle }) => idle) ? hint : []),
  ];
}

function timeOf({ startedAt, createdAt }: ListedRun): Date {
  return new Date(startedAt ?? createdAt);
}

function formatState(run: ListedRun): string {
  return capitalised(runStateName(run));
}

/** The error, what the run is waiting for, or its result. Its children are named by their keys. */
function formatResult({
  id,
  state,
  acting,
  progress,
  waiting,
  questions,
  cancel,
  error,
  headline,
}: ListedRun): string {
  const asked = questions?.map(({ question, headline = question }) => headline).join(' ');
  const now = asked ?? (waiting && `Waiting for ${waiting.for.replaceAll(idPrefix(id), '')}`);
  const sentences = [
    !acting && 'Dry run',
    !isOver(state) && progress && formatProgress(progress),
    cancel !== undefined && !isOver(state) && `It is being cancelled by ${cancel}`,
    error ?? now ?? headline,
  ];
  return sentences
    .filter((sentence) => typeof sentence === 'string')
    .map(asSentence)
    .join(' ');
}

/** Aligned `label  text` lines; text of several lines stays in its column. */
export function renderFacts(facts: readonly (readonly [label: string, text: string])[]): string[] {
  const width = Math.max(0, ...facts.map(([label]) => label.length));
  return facts.flatMap(([label, text]) =>
    text
      .trimEnd()
      .split('\n')
      .map((line, i) => `  ${(i === 0 ? label : '').padEnd(width)}  ${stripControlChars(line)}`),
  );
}
