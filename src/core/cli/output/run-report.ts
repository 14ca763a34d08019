/** One run for `nightshift show`: how it stands, its report, what it needs from a person, and then its particulars. */

import type { z } from 'zod';
import { formatCount, formatList } from '../../../common/format.ts';
import { isMapping } from '../../../common/is-mapping.ts';
import { byName } from '../../../common/names.ts';
import { idPrefix, shortRunName } from '../../../common/run-names.ts';
import { asSentence, capitalised } from '../../../common/text/sentence.ts';
import {
  formatProgress,
  formatRuntime,
  formatStarter,
  heldBackName,
  runStateName,
} from '../../actions/describe-runs.ts';
import { nonDefaultOptions } from '../../actions/job-options.ts';
import { pendingActions } from '../../actions/pending-actions.ts';
import type { LabelOf } from '../../actions/step-labels.ts';
import type { Json, Note, Report } from '../../engine/job.ts';
import { describeRetriedHosts } from '../../engine/runs/retries.ts';
import { isOver, type RunRecord, type StepView } from '../../engine/runs/runs.ts';
import { formatOptions, type OwnOptions, optionText } from '../../reports/options-line.ts';
import type { ReportAction, ReportItem, ReportSection } from '../../reports/report.ts';
import { createSheet } from '../../reports/sheet.ts';
import { withoutSummaries } from '../../reports/summarize.ts';
import { formatText, reportText } from '../../reports/text.ts';
import { describeVerdict, verdictTone } from '../../reports/verdicts.ts';

/** Enough of a digest to tell two versions apart. */
const DIGEST_WIDTH = 12;
/** Of the table of a dry run, which may plan hundreds of changes. */
const MAX_PLANNED_ROWS = 20;
/** More notes with the same verdict and code share one item. */
const MAX_ALIKE_NOTES = 10;

interface RunView {
  readonly now: Date;
  readonly labelOf: LabelOf;
  /** Adds the configured options, every item of the report, and the notes, steps and child runs that are of no concern. */
  readonly verbose?: boolean | undefined;
  /** The job's options, to leave out those with default values. */
  readonly schema?: z.ZodType | undefined;
}

const STEP_STATES: Partial<Record<StepView['state'], string>> = { begun: 'in progress' };

/**
 * Returns the parts to print, in order. The job's report is a part of its own, because it may consist of plain lines.
 */
export function describeRun(run: RunRecord, view: RunView): (string | Report)[] {
  const { report } = run;
  const needs = pendingActions(run, view.labelOf).filter((need) => !isOfferedInReport(run, need));
  const sections = [
    retriesOf(run),
    notesOf(run, view),
    ...(hasFinalReport(run) && !view.verbose ? [] : [childrenOf(run, view)]),
    stepsOf(run, view),
    run.withoutAlerts && isOver(run.state)
      ? { key: 'needs', items: needs }
      : ({ key: 'needs', state: 'needs you', items: needs } as const),
    { key: 'particulars', items: detailsOf(run, view) },
  ];
  return [
    { headline: formatState(run, view), sections: [] },
    ...(report === undefined ? [] : ['', ...warnOfOutdatedReport(run), reportToShow(run, report, view)]),
    '',
    { headline: '', sections },
  ];
}

function reportToShow({ id, acting }: RunRecord, report: Report, { verbose }: RunView): Report {
  if (verbose) return withoutSummaries(report);
  const { sheet, sections } = report;
  if (acting || sections === undefined || sheet === undefined || sheet.rows.length <= MAX_PLANNED_ROWS)
    return report;
  const actions = [showAll(id, `To see all ${sheet.rows.length} rows`)];
  return {
    ...report,
    sheet: { ...sheet, rows: sheet.rows.slice(0, MAX_PLANNED_ROWS) },
    sections: [{ key: 'more-rows', items: [{ text: '', actions }] }, ...sections],
  };
}

function showAll(run: string, label: string): ReportAction {
  return { label, command: `nightshift show ${run} --verbose` };
}

/** A report is not rewritten when its run waits, or when somebody resumes a child that had failed. */
function warnOfOutdatedReport({ state, children }: RunRecord): string[] {
  if (state === 'waiting') return ['It wrote this report before its present wait:'];
  const hasNoFailedChild = children.length > 0 && children.every((child) => child.state !== 'failed');
  return state === 'failed' && hasNoFailedChild
    ? ['None of its child runs is in the state Failed now. It wrote this report when it ended:']
    : [];
}

/** Whether the run has ended with a structured report, which says how each of its subjects and child runs has ended. */
function hasFinalReport({ state, report }: RunRecord): boolean {
  return isOver(state) && report?.sections !== undefined;
}

function formatState(run: RunRecord, { labelOf }: RunView): string {
  const { id, job, parent, acting, failedStep, error, cancel, report } = run;
  const name = `The ${acting ? 'run' : 'dry run'} ${parent === undefined ? `of ${job}` : `for ${shortRunName(id)}`}`;
  const step = failedStep === undefined ? '' : ` at the step "${labelOf(failedStep)}"`;
  const isErrorInReport = error !== undefined && report !== undefined && beginsWith(report, error);
  // A stray error stops its run like a cancel by Nightshift, whose reason becomes the error.
  const mustMentionCancel =
    cancel !== undefined && !error?.includes(cancel) && cancel !== `Nightshift: ${error}`;
  const sentences = [
    `${name} ${formatPredicate(run)}${step}`,
    mustMentionCancel && `It ${isOver(run.state) ? 'was' : 'is being'} cancelled by ${cancel}`,
    !isErrorInReport && error,
  ];
  return sentences
    .filter((sentence) => typeof sentence === 'string')
    .map(asSentence)
    .join(' ');
}

/** Whether the report says this in its headline and its first paragraph. */
function beginsWith({ headline, sections }: Report, text: string): boolean {
  const opening = `${headline} ${formatText(sections?.[0]?.text ?? '', 'UTC')}`;
  return opening.toLowerCase().includes(text.toLowerCase());
}

function formatPredicate({ id, state, outcome, waiting, questions }: RunRecord): string {
  const heldBack = heldBackName({ state, outcome });
  if (heldBack !== undefined) return `was ${heldBack}`;
  if (state === 'succeeded' || state === 'failed') return state;
  if (state === 'cancelled') return 'was stopped';
  if (state === 'needs-decision') return 'is waiting for a decision';
  if (questions !== undefined) return 'is waiting for an answer';
  if (state === 'queued' && waiting !== undefined) return `is queued for ${waiting.for}`;
  return waiting === undefined ? `is ${state}` : `is waiting for ${waiting.for.replaceAll(idPrefix(id), '')}`;
}

function isOfferedInReport({ id, report }: RunRecord, { actions = [] }: ReportItem): boolean {
  const offered =
    report?.sections?.flatMap(({ items = [] }) => items.flatMap((item) => item.actions ?? [])) ?? [];
  const shorten = (command = ''): string => command.replace(id, shortRunName(id));
  return (
    actions.length > 0 &&
    actions.every(({ command }) => offered.some((offer) => shorten(offer.command) === shorten(command)))
  );
}

function detailsOf(run: RunRecord, { now, verbose, schema }: RunView): ReportItem[] {
  const { id, createdAt, startedAt, endedAt, progress, waiting, owner, recoveredAt, resumes, steps } = run;
  const began = reportText`${{ at: startedAt ?? createdAt }} by ${formatStarter(run)}`;
  const options = formatOptions({
    ...(verbose && textsOf(nonDefaultOptions(run.options, schema))),
    ...run.ownOptions,
  });
  const details = [
    owner !== undefined && { subject: 'Process', text: owner },
    { subject: 'Version', text: run.definition.replace('sha256:', '').slice(0, DIGEST_WIDTH) },
  ];
  return [
    { subject: 'Run', text: id },
    { subject: startedAt === undefined ? 'Created' : 'Started', text: began },
    run.retryOf !== undefined && { subject: 'Retry of', text: run.retryOf },
    options !== '' && { subject: 'Options', text: options },
    waiting?.code === 'start-time' && { subject: 'Starts', text: [{ at: waiting.until! }] },
    startedAt !== undefined && { subject: 'Took', text: formatRuntime(run, now) ?? '' },
    waiting &&
      waiting.code !== 'start-time' && {
        subject: 'Waiting',
        text: reportText`since ${{ at: waiting.since }}`,
      },
    endedAt === undefined && progress && { subject: 'Progress', text: formatProgress(progress) },
    recoveredAt !== undefined && {
      subject: 'Recovered',
      text: reportText`${{ at: recoveredAt }}, after its process had crashed or hung`,
    },
    resumes > 0 && { subject: 'Resumed', text: formatCount(resumes, 'time') },
    ...(verbose
      ? details
      : [steps.length > 0 && { subject: 'Steps', text: 'The command `show` lists them with --verbose.' }]),
  ].filter((item) => typeof item === 'object');
}

/** Notes that repeat neither the report nor the error. `nightshift why` shows their evidence. */
function notesOf(run: RunRecord, { verbose }: RunView): ReportSection {
  const { id, notes, report, error = '' } = run;
  const cells = report?.sheet?.rows.flat().filter((cell) => typeof cell === 'string') ?? [];
  const shown = [report?.headline, ...cells, ...(report?.lines ?? []), error].join('\n');
  // An item names only the first of many subjects in its text, and all of them in its facts.
  const facts = report?.sections?.flatMap(({ items = [] }) =>
    items.flatMap((item) => Object.values(item.facts ?? {})),
  );
  const words = new Set<unknown>([...shown.split(/[\s,:;()]+|\.(?:\s|$)/), ...(facts?.flat() ?? [])]);
  const isRepeated = ({ subject, verdict, why, until, code }: Note): boolean => {
    // The report of a YAML job has the result of each target.
    if (report !== undefined && code?.startsWith('target-')) return true;
    // A final report covers the subjects that it names, and it need not name those that went well.
    const isCovered = verdictTone(verdict) === 'done' || words.has(subject.split(' ').at(-1)!);
    return (hasFinalReport(run) && isCovered) || (until === undefined && shown.includes(why));
  };
  const listed = notes
    .filter((note) => verbose || !isRepeated(note))
    .toSorted((a, b) => byName(a.subject, b.subject));
  const alike = Map.groupBy(listed, (note) => (isUrgent(note) ? note : `${note.verdict} ${note.code}`));
  const many = verbose ? [] : [...alike.values()].filter(({ length }) => length > MAX_ALIKE_NOTES);
  const folded = new Set(many.flat());
  const items = [
    ...listed.filter((note) => !folded.has(note)).map(noteItem),
    ...many.map((group) => sharedNoteItem(group, id)),
  ];
  return { key: 'notes', title: 'Notes', items };
}

function isUrgent({ verdict }: Note): boolean {
  return ['failed', 'needs'].includes(verdictTone(verdict));
}

function noteItem({ subject, verdict, code, why, until }: Note): ReportItem {
  const text = describeVerdict({ verdict, code, why });
  return {
    subject,
    text: until ? reportText`${text} This lasts until ${{ at: until }} at the latest.` : text,
  };
}

function sharedNoteItem(notes: readonly Note[], run: string): ReportItem {
  const { subject = '', text } = noteItem(notes[0]!);
  return {
    subject: formatList(
      notes.map((note) => note.subject),
      2,
    ),
    text: reportText`For example, ${subject}: ${text}`,
    actions: [showAll(run, 'To list all of them')],
  };
}

/** By default, only the steps that have not ended, and failures of which neither the headline nor a report tells. */
function stepsOf(
  { steps, error, failedStep, endedAt, questions, report }: RunRecord,
  view: RunView,
): ReportSection {
  const isOfConcern = ({ key, state }: StepView) =>
    key !== failedStep &&
    ((state === 'failed' && report === undefined) || (state === 'begun' && questions === undefined));
  const rows = (view.verbose ? steps : steps.filter(isOfConcern)).map((step) => [
    view.labelOf(step.key),
    (endedAt === undefined ? STEP_STATES[step.state] : undefined) ?? step.state,
    view.verbose && step.tries > 1 ? step.tries : null,
    // A step that a killed run left behind has no end.
    endedAt !== undefined && step.endedAt === undefined ? null : formatRuntime(step, view.now),
    step.why === error ? null : (step.why ?? null),
  ]);
  const columns = { step: 'step', state: 'state', tries: 'tries', took: 'took', reason: 'reason' };
  return { key: 'steps', sheet: createSheet(columns, rows) };
}

function retriesOf({ retries = [], retriedHosts }: RunRecord): ReportSection {
  const items = [
    ...retries.map((retry) => ({ subject: retry.id, text: `${capitalised(runStateName(retry))}.` })),
    ...describeRetriedHosts(retriedHosts).map((text) => ({ text: `${text}.` })),
  ];
  return { key: 'retries', title: 'Retries', items };
}

function childrenOf({ id, children }: RunRecord, { verbose }: RunView): ReportSection {
  const items = children
    .filter(({ state }) => verbose || state !== 'succeeded')
    .map((child) => {
      const state = child.for === null ? capitalised(runStateName(child)) : `Waiting for ${child.for}`;
      const until = child.until === null ? '' : reportText`, until ${{ at: child.until }} at the latest`;
      return { subject: child.id.slice(id.length + 1), text: reportText`${state}${until}.` };
    });
  return { key: 'children', title: 'Child runs', items };
}

function textsOf(options: Json): OwnOptions {
  const entries = Object.entries(isMapping(options) ? options : {});
  return Object.fromEntries(entries.map(([name, value]) => [name, optionText(value)]));
}
