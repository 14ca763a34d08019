/** Formats log lines and progress of runs for people. */

import { formatClockWithSeconds, formatDayHeading, formatDuration } from '../../common/format.ts';
import { asPrinted, toSingleLine } from '../../common/text/strip-control-chars.ts';
import type { Json } from '../engine/job.ts';
import type { LabelOf } from './step-labels.ts';

interface ParsedLogLine {
  readonly time: string;
  readonly level: string;
  readonly message: string;
  readonly step?: string;
  readonly stepLabel?: string;
  /** Only the line about the end of a step has it. */
  readonly stepPhase?: string;
  readonly stepTarget?: string;
  readonly try?: number;
  /** Only output has it, and warnings that some is missing or repeated. */
  readonly stream?: string;
}

const STEP_EVENTS = new Set(['begins', 'done', 'skipped']);
const ROUTINE_MS = 1000;
const STANDARD_FIELDS = new Set([
  'time',
  'level',
  'job',
  'run',
  'step',
  'stepLabel',
  'stepPhase',
  'stepTarget',
  'try',
  'message',
]);

/**
 * Returns a function that renders lines in order, with a heading such as `Tue 24 Nov 2026, GMT` before each day.
 * Times are in `zone`.
 */
export function logRenderer(zone: string, labelOf?: LabelOf): (json: string) => string[] {
  let [minute, day] = ['', ''];
  return (json) => {
    const at = parseLine(json)?.time.slice(0, 16) ?? minute;
    const rendered = renderLogLine(json, zone, labelOf);
    if (at === minute) return [rendered];
    minute = at;
    const before = day;
    day = formatDayHeading(new Date(`${minute}Z`), zone);
    return day === before ? [rendered] : [day, rendered];
  };
}

/** `22:58:03  migrate gpu-a off hv19  asked Nova  target=hv03`; a line in another format is shown as it is. */
export function renderLogLine(json: string, zone = 'UTC', labelOf?: LabelOf): string {
  const line = parseLine(json);
  if (line === undefined) return toSingleLine(json);
  const text = `${formatClockWithSeconds(new Date(line.time), zone)}  ${formatLogMessage(line, labelOf)}`;
  return isOutput(line) ? text : text.trimEnd();
}

/** Whether a command has printed the line. No rule for prose applies to it then. */
export function isOutput(line: ParsedLogLine | undefined): boolean {
  return line?.level === 'info' && (line.stream === 'stdout' || line.stream === 'stderr');
}

/** A line among the output. A remark that output is missing or repeated is marked as ours. */
export function printedText(line: ParsedLogLine): string {
  return `${isOutput(line) ? '' : 'nightshift: '}${asPrinted(line.message)}`;
}

/** A line without its time. */
export function formatLogMessage(line: ParsedLogLine, labelOf: LabelOf = (key) => key): string {
  const { step, text } = formatLogParts(line, labelOf);
  return [step, text].filter((part) => part !== '').join('  ');
}

/** The label of the step, and the message with its fields. */
export function formatLogParts(line: ParsedLogLine, labelOf: LabelOf): { step: string; text: string } {
  // The last line of a successful step gets no attempt number, because each wake-up of a waiting step counts as an
  // attempt although nothing has failed. Stored logs mark that line only by the word 'done'.
  const isUneventful = isStepEvent(line) && line.message === 'done';
  const attemptSuffix = (line.try ?? 1) > 1 && !isUneventful ? ` (attempt ${line.try})` : '';
  const text = isOutput(line) ? formatOutput(line) : formatEvent(line);
  if (line.step === undefined) return { step: '', text };
  return { step: toSingleLine((line.stepLabel ?? labelOf(line.step)) + attemptSuffix), text };
}

function formatOutput({ stream, message }: ParsedLogLine): string {
  return (stream === 'stderr' ? 'stderr: ' : '') + asPrinted(message);
}

function formatEvent(line: ParsedLogLine): string {
  return [
    line.level === 'info' ? line.message : `${line.level}: ${line.message}`,
    ...Object.entries(line)
      .filter(([name, value]) => !STANDARD_FIELDS.has(name) && !isNamedIn(line.message, value))
      .filter(([name, value]) => name !== 'stream' || value !== 'stderr')
      .filter(([name]) => name !== 'position' || line.stream === undefined)
      .map(formatField),
  ]
    .map(toSingleLine)
    .filter((part) => part !== '')
    .join('  ');
}

/** A command may print `done` too. */
function isStepEvent(line: ParsedLogLine): boolean {
  return line.level === 'info' && STEP_EVENTS.has(line.message) && !isOutput(line);
}

/** A field such as `server` is for programs if the message already names its value. */
function isNamedIn(message: string, value: unknown): boolean {
  return typeof value === 'string' && message.split(/[\s,;:()]+|\.$/).includes(value) && value !== '';
}

/**
 * True for the start of one of Nightshift's own steps, and for its end if it was quick or has only waited for a child
 * run. They would bury the progress.
 */
export function isRoutine(json: string, labelOf: LabelOf): boolean {
  const line = parseLine(json);
  if (line?.step === undefined || line.level !== 'info') return false;
  // Nightshift's own steps have labels, whereas the steps of a site's job are usually called by their keys.
  const hasLabel = (line.stepLabel ?? labelOf(line.step)) !== line.step;
  const isChildWait = line.stepPhase === 'child-run';
  const isQuick = Number(line['tookMs'] ?? 0) < ROUTINE_MS;
  return hasLabel && isStepEvent(line) && (isChildWait || isQuick);
}

/** A child run's line for the log of its parent, under the child's name. The starts and ends of steps are left out. */
export function asChildLine(json: string, parent: string): string[] {
  const line = parseLine(json);
  if (line === undefined || isStepEvent(line)) return [];
  const child = typeof line.run === 'string' ? line.run.slice(parent.length + 1) : '';
  const target = isOutput(line) ? (line.stepTarget ?? line['host']) : undefined;
  const source = typeof target === 'string' && target !== child ? `${child} ${target}` : child;
  const step =
    line.level === 'info' || line.step === undefined ? source : `${child}: ${line.stepLabel ?? line.step}`;
  const host = line['host'] === child ? undefined : line['host'];
  return [JSON.stringify({ ...line, step, stepLabel: undefined, host, try: undefined })];
}

export function parseLine(json: string): (ParsedLogLine & Record<string, Json>) | undefined {
  try {
    const line = JSON.parse(json) as ParsedLogLine & Record<string, Json>;
    return Number.isNaN(Date.parse(line.time)) ? undefined : line;
  } catch {
    return undefined;
  }
}

function formatField([name, value]: readonly [string, unknown]): string {
  if (name === 'tookMs' && typeof value === 'number') return `took ${formatDuration(value)}`;
  return `${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`;
}

/** `████████░░░░  3/5 hypervisors`; the bar takes at most a third of the terminal. */
export function renderProgress(
  progress: { done: number; total: number; unit: string },
  width: number,
): string {
  const { done, total, unit } = progress;
  const cells = Math.max(10, Math.min(30, Math.floor(width / 3)));
  const full = total === 0 ? cells : Math.round((done / total) * cells);
  return `${'█'.repeat(full)}${'░'.repeat(cells - full)}  ${done}/${total} ${unit}`;
}
