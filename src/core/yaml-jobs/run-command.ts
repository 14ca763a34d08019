/** Runs the commands and probes of steps on a host. */

import { messageOf, PermanentError, wasNotSent } from '../../common/errors.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import { shellQuote } from '../../common/text/shell-quote.ts';
import type { Context } from '../context.ts';
import type { StepScope } from '../engine/job.ts';
import type { CommandResult } from '../hosts/host.ts';
import { OutputLog } from '../steps/output-log.ts';
import { formatMatch, mismatch } from './expectation.ts';
import type { ProbeSpec } from './schemas.ts';
import type { StepContext } from './steps/step-type.ts';
import { fillWords, namesInTemplates, UnusableValue, type Values } from './template.ts';

export const PROBE_TIMEOUT_MS = 60_000;
/** Pauses between attempts to reach a host before the command was sent. */
const REACH_PAUSES_MS = [1000, 4000];

/** A command to run on a host. */
export interface CommandRequest {
  readonly host: string;
  readonly argv: readonly string[];
  /** Shown to people instead of `argv`. */
  readonly called?: string;
  readonly input?: string | undefined;
  readonly timeoutMs: number;
  /** Whether it must not be sent twice. */
  readonly once: boolean;
  /** See `DetachedCommand`. */
  readonly onlyOnce?: boolean;
  readonly sudoUser?: string;
}

/** Runs a command and logs its output. One that must not be sent twice is retried only if it was not sent. */
export async function runCommand(
  ctx: Context<unknown>,
  { host, argv, input, timeoutMs, once }: CommandRequest,
  scope: StepScope,
): Promise<CommandResult> {
  const signal = AbortSignal.any([scope.signal, scope.revoked]);
  for (const pauseMs of [...REACH_PAUSES_MS, undefined]) {
    await using output = new OutputLog(scope, ctx.outputBytes);
    try {
      return await ctx.host(host).run(argv, { timeoutMs, signal, onLine: output.onLine, input });
    } catch (error) {
      scope.signal.throwIfAborted();
      if (!once || !wasNotSent(error)) throw error;
      if (pauseMs === undefined || !error.retryable)
        throw new PermanentError(joinClauses('the command was not started', messageOf(error)), {
          cause: error,
        });
      await scope.timers.pause(pauseMs, signal);
    }
  }
  throw new Error('unreachable: the last attempt returns or throws');
}

/** Runs a probe: `fits` describes the match, `fault` why there is none. */
export async function runProbe(
  { ctx, values }: Pick<StepContext, 'ctx' | 'values'>,
  { probe, host }: { readonly probe: ProbeSpec; readonly host: string },
  signal: AbortSignal,
): Promise<{ readonly fits: string } | { readonly fault: string }> {
  const argv = wordsOf(probe.ssh, values);
  const result = await ctx.host(host).run(argv, { timeoutMs: PROBE_TIMEOUT_MS, signal });
  const shown = redacted(ctx, result);
  const fault = await mismatch(result, probe, { values, probe: true, shown });
  if (fault === undefined) return { fits: formatMatch(shown, probe) };
  // Exit codes of a shell for a missing program: retrying would not help.
  if ((result.exit === 127 || result.exit === 126) && probe.exit === undefined)
    throw new PermanentError(`"${formatCommand(argv)}" cannot be run on ${host}: ${fault}`);
  return { fault };
}

/** The result without secrets. They have to be masked before the output is shortened, which could split one. */
export function redacted(
  { redact }: Context<unknown>,
  { exit, stdout, stderr }: CommandResult,
): CommandResult {
  return { exit, stdout: redact?.(stdout) ?? stdout, stderr: redact?.(stderr) ?? stderr };
}

/** Fills in the arguments. Text that comes from a host or from an answer must not turn into a flag. */
export function wordsOf(command: readonly string[], values: Values): string[] {
  return command.flatMap((template, i) => {
    const words = fillWords(template, values);
    const isUnchecked = namesInTemplates(template).some((name) =>
      /^(steps\.|target\.vars\.|item$)/.test(name),
    );
    const mayBeFlag = template.startsWith('-') || command.slice(0, i).includes('--');
    if (isUnchecked && !mayBeFlag && words.some((word) => word.startsWith('-')))
      throw new UnusableValue(
        `${template} starts with a dash, so the command would read it as a flag; put "--" before it, or pass it in \`env\``,
      );
    return words;
  });
}

/** Formats a command for people, quoted where a shell requires it. */
export function formatCommand(command: readonly string[]): string {
  return command
    .map((word) => (/^[\w./:=@%+,-]+$/.test(word.replaceAll(/\{\{.*?\}\}/g, 'x')) ? word : shellQuote(word)))
    .join(' ');
}
