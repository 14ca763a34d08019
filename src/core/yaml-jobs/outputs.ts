/** The outputs of a step, such as `{{ steps.version.stdout }}`. Only those that the job uses are journalled. */
import { z } from 'zod';
import { messageOf } from '../../common/errors.ts';
import { StepFailed } from '../engine/errors.ts';
import type { Json } from '../engine/job.ts';
import { matchOutput } from './match-output.ts';
import { Pattern } from './schemas.ts';
import { asString, type Values } from './template.ts';

export type StepOutputs = Readonly<Record<string, Json>>;

/** Outputs of every step: `done`, `skipped` or `failed`, why it failed, and the end of a failed command's stdout. */
export const COMMON_OUTPUTS = ['outcome', 'error', 'failedStdout'];
export const COMMAND_OUTPUTS = ['stdout', 'stderr', 'exit', 'json'];
const MAX_LENGTH = 32_768;

/** Regular expressions by the name of the output that they extract. */
export const Captures = z.record(z.string(), Pattern).superRefine((captures, ctx) => {
  for (const name of Object.keys(captures)) {
    const fault = (message: string) => ctx.addIssue({ code: 'custom', path: [name], message });
    if (!/^[A-Za-z]\w*$/.test(name)) fault('is not a valid output name (use letters, digits and _)');
    if ([...COMMON_OUTPUTS, ...COMMAND_OUTPUTS].includes(name)) fault('is the name of a built-in output');
  }
});

interface OutputSource {
  readonly fields: StepOutputs;
  /** What `json` and captures are read from. */
  readonly text: string;
  readonly captures?: Readonly<Record<string, string>>;
}

export type ExtractedOutputs = { readonly outputs: StepOutputs | undefined } | { readonly fault: string };

/** The outputs of a failed step. It has no `stdout` or `body`, so that no command works with an incomplete result. */
export function outputsOfFailure(error: Error): StepOutputs {
  const output = error instanceof StepFailed ? error.output : undefined;
  return {
    outcome: 'failed',
    error: messageOf(error),
    failedStdout: output?.stdout ?? '',
    ...(output && { stderr: output.stderr }),
    ...(output?.status !== undefined && { status: output.status }),
    ...(output?.exit !== undefined && { exit: output.exit }),
  };
}

/** For texts that only people read: `stdout` and `body` include what failed steps have got. */
export function withFailedStdout(values: Values): Values {
  const completed = new Map(values);
  for (const [name, printed] of values) {
    const step = /^(steps\.[^.]+)\.failedStdout$/.exec(name)?.[1];
    if (step === undefined || (printed === '' && values.get(`${step}.outcome`) !== 'failed')) continue;
    for (const output of [`${step}.stdout`, `${step}.body`]) {
      const texts = [values.get(output) ?? '', printed].map(asString);
      completed.set(output, texts.filter(Boolean).join('\n'));
    }
  }
  return completed;
}

/** The wanted outputs, or why one of them cannot be provided. */
export async function extractOutputs(
  wanted: readonly string[],
  source: OutputSource,
): Promise<ExtractedOutputs> {
  const outputs: Record<string, Json> = {};
  for (const name of wanted) {
    const found = await extract(name, source);
    if ('fault' in found)
      return { fault: `a later step needs the output ${name} of this step, but ${found.fault}` };
    if (JSON.stringify(found.value).length > MAX_LENGTH)
      return {
        fault: `the output ${name} is longer than ${MAX_LENGTH} characters; use only a part of it, for example with \`capture\``,
      };
    outputs[name] = found.value;
  }
  return { outputs: wanted.length === 0 ? undefined : outputs };
}

async function extract(
  name: string,
  { fields, text, captures = {} }: OutputSource,
): Promise<{ value: Json } | { fault: string }> {
  if (Object.hasOwn(fields, name)) return { value: fields[name]! };
  if (Object.hasOwn(captures, name)) {
    const match = await matchOutput(captures[name]!, text);
    return match === undefined
      ? { fault: `nothing in the output matches ${captures[name]}` }
      : { value: match[match.length > 1 ? 1 : 0] ?? '' };
  }
  let value: Json;
  try {
    value = JSON.parse(text, keepLargeIntegers) as Json;
  } catch {
    return { fault: 'the output is not JSON' };
  }
  for (const key of name.split('.').slice(1)) {
    if (value === null || typeof value !== 'object' || !Object.hasOwn(value, key))
      return { fault: `the JSON output has no field ${key}` };
    value = (value as StepOutputs)[key]!;
  }
  return { value };
}

/** A 64-bit id would otherwise be rounded to another id. */
function keepLargeIntegers(_: string, value: unknown, context?: { source?: string }): unknown {
  return Number.isInteger(value) && !Number.isSafeInteger(value) ? context?.source : value;
}
