/** Compares the result of a command with what was expected, and describes the difference. */
import { lastErrorLine } from '../../common/text/error-line.ts';
import { describeSlowMatch, matchBriefly, PAUSE_MS } from '../engine/limited-match.ts';
import { type CommandResult, lastLineOf } from '../hosts/host.ts';
import { matchOutput } from './match-output.ts';
import type { ExpectedResult, ExpectedText, StepCondition } from './schemas.ts';
import { fillString, UnusableValue, type Values } from './template.ts';

/** Maximum length of output in messages. */
const MAX_SHOWN = 200;

/**
 * The difference from the expectation; undefined if there is none. For a probe with expected output the exit code does
 * not matter, because `systemctl is-active` exits with 3 when it prints `inactive`. `shown` is the result to quote.
 */
export async function mismatch(
  result: CommandResult,
  expected: ExpectedResult,
  {
    values,
    probe,
    shown,
  }: { readonly values: Values; readonly probe: boolean; readonly shown: CommandResult },
): Promise<string | undefined> {
  const { exit, stdout, stderr } = expected;
  const reads = stdout !== undefined || stderr !== undefined;
  const acceptsAnyExit = exit === undefined && probe && reads;
  const codes = acceptsAnyExit ? undefined : [exit ?? 0].flat();
  if (codes !== undefined && !codes.includes(result.exit))
    return `exit code ${result.exit}: ${lastWords(shown)}`;
  for (const [stream, wanted] of [
    ['stdout', stdout],
    ['stderr', stderr],
  ] as const) {
    if (wanted === undefined || (await outputFits(result[stream], wanted, values))) continue;
    return `${stream} is ${quoted(shown[stream])}, not ${formatWanted(wanted, values)}`;
  }
  return undefined;
}

/** Describes the match, as the reason why a step was skipped. */
export function formatMatch(result: CommandResult, { stdout, stderr }: ExpectedResult): string {
  if (stdout !== undefined) return `stdout is ${quoted(result.stdout)}`;
  if (stderr !== undefined) return `stderr is ${quoted(result.stderr)}`;
  return `exit code ${result.exit}`;
}

export async function outputFits(text: string, wanted: ExpectedText, values: Values): Promise<boolean> {
  if (typeof wanted === 'string' || 'contains' in wanted) return fits(text, wanted, values);
  return (await matchOutput(wanted.matches, text)) !== undefined;
}

/** A condition is evaluated between steps, where a run cannot wait for another thread. */
function fits(text: string, wanted: ExpectedText, values: Values): boolean {
  if (typeof wanted === 'string') return text.trim() === fillString(wanted, values).trim();
  if ('contains' in wanted) return text.includes(fillString(wanted.contains, values));
  const { kind } = matchBriefly(RegExp(wanted.matches, 'mu'), text);
  if (kind === 'too-slow') throw new UnusableValue(describeSlowMatch(wanted.matches, text, PAUSE_MS));
  return kind === 'match';
}

export function formatWanted(wanted: ExpectedText, values: Values): string {
  if (typeof wanted === 'string') return quoted(fillString(wanted, values));
  if ('contains' in wanted) return `text that contains ${quoted(fillString(wanted.contains, values))}`;
  return `text that matches ${wanted.matches}`;
}

/** Why the condition of a step does not hold; undefined if it does. */
export function whyUnmet(when: StepCondition, values: Values): string | undefined {
  const name = when.value.replaceAll(/\{\{\s*|\s*\}\}/g, '');
  const found = fillString(when.value, values);
  return holds(found, when, values) ? undefined : `${name} is ${quoted(found)}`;
}

function holds(
  found: string,
  { is, isNot = '', greaterThan, lessThan }: StepCondition,
  values: Values,
): boolean {
  const numberOf = (given: string | number): number => toNumber(fillString(String(given), values));
  if (greaterThan !== undefined) return toNumber(found) > numberOf(greaterThan);
  if (lessThan !== undefined) return toNumber(found) < numberOf(lessThan);
  return is === undefined ? !fits(found, isNot, values) : fits(found, is, values);
}

function toNumber(text: string): number {
  if (/^\s*-?\d+(\.\d+)?\s*$/.test(text)) return Number(text);
  throw new UnusableValue(`\`when\` compares numbers, but ${quoted(text)} is not a number`);
}

/** Completes "if …". */
export function formatCondition({ value, is, isNot, greaterThan, lessThan }: StepCondition): string {
  if (greaterThan !== undefined) return `${value} is greater than ${greaterThan}`;
  if (lessThan !== undefined) return `${value} is less than ${lessThan}`;
  return `${value} is ${is === undefined ? 'not ' : ''}${JSON.stringify(is ?? isNot)}`;
}

/** The last line that looks like an error, because a script may print much more while it cleans up. Or else the last line. */
function lastWords({ stderr, stdout }: CommandResult): string {
  const error = lastErrorLine(stderr.split('\n')) ?? lastErrorLine(stdout.split('\n')) ?? '';
  const line = lastLineOf(error) || lastLineOf(stderr) || lastLineOf(stdout) || 'no output';
  // A shell names the uploaded script, whose random folder would make each host's failure look different.
  return line.replace(/^\S*\/tmp\.\w{10}\//, '');
}

function quoted(text: string): string {
  const trimmed = text.trim();
  return JSON.stringify(trimmed.length > MAX_SHOWN ? `${trimmed.slice(0, MAX_SHOWN)}…` : trimmed);
}
