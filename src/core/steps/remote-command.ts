/** A step that runs a command on a host. The command may outlast the connection and this process: see `Detached`. */

import { isRetryable, messageOf, PermanentError } from '../../common/errors.ts';
import { lastErrorLine } from '../../common/text/error-line.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import type { Context, StepScope, Verdict } from '../context.ts';
import type { StepCommand, StoppedCommand } from '../engine/job.ts';
import { type StepDisplay } from '../engine/job.ts';
import {
  commandText,
  Detached,
  type FollowOptions,
  formatCommandOn,
  howToFind,
  howToLook,
  NotStarted,
  recordName,
} from './detached-command.ts';
import { OutputLog } from './output-log.ts';
import { tailOf } from './output-tail.ts';
import { poll } from './pause.ts';
import { settleRecord } from './settled-records.ts';

export interface RemoteCommand extends StepDisplay {
  readonly host: string;
  readonly argv: readonly string[];
  /** Shown to people instead of `argv`, if part of that only serves to start the command. */
  readonly called?: string;
  /** Returns what must end before the command is started. It is called until it returns undefined. */
  readonly after?: (scope: StepScope) => Promise<string | undefined>;
  /** Returns why the command must no longer be started. It is called just before each request to start it. */
  readonly whyNot?: (scope: StepScope) => Promise<string | undefined> | string | undefined;
  /** A freeze or a cancellation during `after` and `whyNot` still holds it back. Not together with `notStarted`. */
  readonly hasPointOfNoReturn?: boolean;
  /** Undoes what `whyNot` has prepared, if the command is not started after all. */
  readonly notStarted?: (scope: StepScope) => Promise<void>;
  readonly withinMinutes: number;
  /** How long after its start the step waits for a host that no longer answers, before it asks a person. */
  readonly patienceMs?: number | undefined;
  /** Pause before an unresponsive host, or `classify`, is tried again. */
  readonly pollMs: number;
  readonly classify?: ClassifyResult;
  /** False for commands that end a disruption: they are started even if the run is frozen or cancelled. */
  readonly disruptive?: boolean;
  /** Whether it may be run again without asking if it failed unnoticed. */
  readonly repeatable?: boolean;
  /**
   * Whether a host without flock may run it as a plain command, for as long as the connection lasts.
   * Otherwise it is not started there.
   */
  readonly orPlainly?: boolean;
}

/**
 * Determines the real outcome of a finished command whose exit code is not conclusive; undefined while the
 * outcome is open.
 */
export type ClassifyResult = (
  outcome: CommandOutcome,
  scope: StepScope,
) => Promise<CommandOutcome | undefined>;

/** The outcome of a command, with the lines of both streams. */
interface CommandOutcome {
  /** `none`: the command never started. `lost`: its end was not recorded. `plain`: its host keeps no record of it. */
  readonly state: 'none' | 'runs' | 'lost' | 'ended' | 'plain';
  readonly exit?: number;
  readonly lastLines: readonly string[];
}

const MINUTE_MS = 60_000;
/** An unreachable host is retried for this long before the command has started. */
const REACH_MS = 2 * MINUTE_MS;
const KEPT_LINES = 20;
/** Lines kept for `classify` to search. */
const MAX_LINES = 100_000;
const QUOTED_LINES = 3;
const POSTPONED = 'postponed';

/** The functions of a step that runs a command and verifies its outcome. */
interface RemoteStep {
  readonly act: (scope: StepScope) => Promise<readonly string[]>;
  readonly verify: (scope: StepScope) => Promise<Verdict<readonly string[]>>;
  readonly command: StepCommand;
}

/**
 * Resolves with the last lines of output after the command has succeeded. A permanent error says how it
 * failed; if the run is resumed, it is run again. A new owner of the run follows the running command or
 * learns how it ended: the command never runs twice at once. Even a cancelled run waits for its end, because
 * a half-finished command leaves nothing in a consistent state. Only an operator's confirmation stops it.
 */
export async function runRemotely(
  ctx: Context<unknown>,
  key: string,
  command: RemoteCommand,
): Promise<readonly string[]> {
  return (await runRemotelyUnless(ctx, key, command, async () => false)) ?? [];
}

/** Like `runRemotely`, but the step ends with null instead of starting the command if `isPostponed` says so. */
export async function runRemotelyUnless(
  ctx: Context<unknown>,
  key: string,
  command: RemoteCommand,
  isPostponed: (scope: StepScope) => Promise<boolean>,
): Promise<readonly string[] | null> {
  const { host, argv, called, label, phase, disruptive = true } = command;
  const { act, ...recoveryOptions } = remoteStep(ctx, command);
  const timeoutMs = timeFor(command);
  // A person who decides that it took effect provides no value, hence the undefined.
  const lines = await ctx.step<readonly string[] | typeof POSTPONED | undefined>(
    key,
    {
      label,
      phase,
      effect: 'verify',
      disruptive,
      hasPointOfNoReturn: command.hasPointOfNoReturn,
      inputs: { host, argv: called ?? argv },
      timeoutMs,
      verifyTimeoutMs: timeoutMs,
      patienceMs: command.patienceMs,
      // Retries happen in `begin`, which knows whether the command was started.
      retry: { tries: 1 },
      ...recoveryOptions,
    },
    async (scope) => ((await isPostponed(scope)) ? POSTPONED : act(scope)),
  );
  return lines === POSTPONED ? null : (lines ?? []);
}

/** Returns the time limit of a step that runs the command, in ms. */
export function timeFor({ withinMinutes }: Pick<RemoteCommand, 'withinMinutes'>): number {
  return withinMinutes * MINUTE_MS + 5 * MINUTE_MS;
}

/** Like `runRemotely`, for a step that does more. */
export function remoteStep(ctx: Context<unknown>, command: RemoteCommand): RemoteStep {
  const { repeatable = false } = command;
  let lastOutcome: CommandOutcome | undefined;
  return {
    command: {
      host: command.host,
      text: commandText(command),
      protected: true,
      stop: (scope) => stop(ctx, command, scope),
      lastOutput() {
        const stdout = lastOutcome?.lastLines.slice(-KEPT_LINES).join('\n') ?? '';
        return { ...tailOf({ stdout, stderr: '' }).read(ctx.redact), exit: lastOutcome?.exit };
      },
      onSettled(step) {
        // Without the record, `verify` would conclude that the command was never started.
        if (!step.mayBeVerifiedAgain) settleRecord(command.host, recordName({}, step), step);
      },
    },
    async verify(scope) {
      const outcome = await follow(ctx, command, { scope });
      if (outcome.state === 'none') return { happened: 'no' };
      if (outcome.state === 'runs') await assertHostAnswers(ctx, command, scope);
      const hasFailed = outcome.state === 'ended' && outcome.exit !== 0;
      if (hasFailed && repeatable) return { happened: 'no' };
      if (outcome.exit === 0) return { happened: 'yes', value: outcome.lastLines.slice(-KEPT_LINES) };
      const hasEnded = outcome.state === 'ended' || outcome.state === 'lost';
      return {
        happened: 'unclear',
        evidence: formatEnd(command, outcome, scope),
        ended: hasEnded ? true : undefined,
      };
    },
    async act(scope) {
      await waitForPrerequisites(command, scope);
      await askGuards(command, scope);
      if (command.hasPointOfNoReturn) await scope.pointOfNoReturn();
      const outcome = await follow(ctx, command, { scope, begin: true });
      if (outcome.exit === 0) return outcome.lastLines.slice(-KEPT_LINES);
      lastOutcome = outcome;
      const why = formatEnd(command, outcome, scope);
      const mayBeRunning = outcome.state === 'runs' || outcome.state === 'plain';
      // After an error that is not permanent, `verify` checks once more, and then a person decides.
      throw mayBeRunning ? new Error(why) : new PermanentError(why);
    },
  };
}

async function askGuards(command: RemoteCommand, scope: StepScope): Promise<void> {
  const refusal = await command.whyNot?.(scope);
  if (refusal === undefined) return;
  await command.notStarted?.(scope);
  throw new PermanentError(joinClauses(`${formatCommandOn(command)} was not started`, refusal));
}

/** Anything may have changed while the host was away, and a freeze or a cancellation may have come. */
async function askGuardsAgain(command: RemoteCommand, scope: StepScope): Promise<void> {
  const { disruptive = true } = command;
  // What `whyNot` has prepared is prepared anew, and must not stay if the run parks here.
  await command.notStarted?.(scope);
  if (disruptive && !command.hasPointOfNoReturn) await scope.pointOfNoReturn();
  await waitForPrerequisites(command, scope);
  await askGuards(command, scope);
  if (command.hasPointOfNoReturn) await scope.pointOfNoReturn();
}

/** The time of a command also runs out while its host is away. That is an outage, and says nothing about the command. */
async function assertHostAnswers(
  ctx: Context<unknown>,
  command: RemoteCommand,
  scope: StepScope,
): Promise<void> {
  await new Detached(ctx, { ...command, streamsApart: false }, scope).look();
}

async function stop(
  ctx: Context<unknown>,
  command: RemoteCommand,
  scope: StepScope,
): Promise<StoppedCommand> {
  const what = formatCommandOn(command);
  const mayRun = (how: string): StoppedCommand => ({
    kind: 'may-run',
    text: `${what} could not be stopped and may still be running. To check, run \`${how}\``,
  });
  const detached = new Detached(ctx, { ...command, streamsApart: false }, scope);
  const state = await detached.stop();
  if (state === 'plain') return mayRun(howToFind(command));
  if (state === 'runs' || state === 'unseen') return mayRun(howToLook(command, scope));
  if (state === 'none') {
    await command.notStarted?.(scope);
    return { kind: 'not-started', text: `${what} was not started` };
  }
  const lastLines: string[] = [];
  const onLine = (_: string, line: string): void => void lastLines.push(line);
  // With a deadline in the past, this only reads the output of the command that has ended.
  const end = await detached.follow({ untilMs: 0, signal: scope.signal, onLine });
  // A command with `classify` only hands its work to a service, which continues when the command is stopped.
  if (command.classify && (await command.classify({ state: 'lost', lastLines }, scope)) === undefined)
    return {
      kind: 'may-run',
      text: `${what} is no longer running, but the task that it started has not finished`,
    };
  if (end.state === 'ended')
    return { kind: 'finished', text: `${what} had ended with exit code ${end.exit}` };
  return {
    kind: 'stopped',
    text: `${what} was stopped before it had finished, and may have done part of its work`,
  };
}

async function waitForPrerequisites(command: RemoteCommand, scope: StepScope): Promise<void> {
  const { after, withinMinutes, pollMs } = command;
  if (after === undefined) return;
  const { timers, log } = scope;
  // Nothing has been started that a cancelled run would have to wait for.
  const signal = AbortSignal.any([scope.signal, scope.revoked]);
  let waitingFor: string | undefined;
  const checkOthers = async (): Promise<true | undefined> => {
    let blocker: string | undefined;
    try {
      blocker = await after(scope);
    } catch (error) {
      signal.throwIfAborted();
      if (!isRetryable(error)) throw error;
      blocker = joinClauses('a response', messageOf(error));
    }
    if (blocker !== undefined && blocker !== waitingFor) log.info(`waiting for ${blocker}`);
    waitingFor = blocker;
    return waitingFor === undefined ? true : undefined;
  };
  await poll(checkOthers, { everyMs: pollMs, withinMs: withinMinutes * MINUTE_MS, signal, timers });
  if (waitingFor !== undefined)
    throw new PermanentError(
      `${formatCommandOn(command)} was not started. The step timed out after waiting ${withinMinutes} min for ${waitingFor}`,
    );
}

/** Follows the command until it has ended or its time is over; its output goes to the log of the run. */
async function follow(
  ctx: Context<unknown>,
  command: RemoteCommand,
  { scope, begin = false }: { readonly scope: StepScope; readonly begin?: boolean },
): Promise<CommandOutcome> {
  const { host, withinMinutes } = command;
  const { signal, since, now } = scope;
  const untilMs = since.getTime() + withinMinutes * MINUTE_MS;
  const lastLines: string[] = [];
  await using output = new OutputLog(scope, ctx.outputBytes, { host });
  const onLine: FollowOptions['onLine'] = (stream, text, line) => {
    output.onLine(stream, text, line);
    if (text.trim() !== '') lastLines.push(text);
    if (lastLines.length > 2 * MAX_LINES) lastLines.splice(0, MAX_LINES);
  };
  const onGap: FollowOptions['onGap'] = (why, position) => {
    output.onGap(why, position);
    lastLines.push(why);
  };
  const options = { untilMs, signal, onCommand: output.onCommand, onLine, onGap };
  const detached = new Detached(ctx, { ...command, streamsApart: false }, scope);
  const end = await (begin
    ? detached.begin(options, REACH_MS, () => askGuardsAgain(command, scope))
    : detached.follow(options)
  ).catch(async (error: unknown) => {
    if (!(error instanceof NotStarted)) throw error;
    if (begin) await command.notStarted?.(scope);
    throw new PermanentError(
      `${formatCommandOn(command)} was not started, because ${host} cannot be reached`,
      { cause: error },
    );
  });
  if (end.state === 'plain') return { state: 'plain', lastLines };
  if (end.state === 'unable' && command.orPlainly) {
    await detached.giveUpRecord(end.why);
    // The lines so far are not the command's own.
    lastLines.length = 0;
    const timeoutMs = untilMs - now().getTime();
    const { exit } = await ctx.host(host).run(command.argv, { timeoutMs, signal, onLine });
    return { state: 'ended', exit, lastLines };
  }
  if (end.state === 'unable') {
    await command.notStarted?.(scope);
    throw new PermanentError(
      joinClauses(
        `${formatCommandOn(command)} was not started`,
        end.why,
        'The host needs a POSIX shell, flock and setsid',
      ),
    );
  }
  if (end.state === 'late') return { state: 'runs', lastLines };
  // If an operator had the step repeated, the result of the earlier command does not count.
  const isFromEarlierTry = 'since' in end && end.since !== undefined && end.since !== since.getTime();
  if (!begin && isFromEarlierTry) return { state: 'none', lastLines: [] };
  const outcome: CommandOutcome =
    end.state === 'ended'
      ? { state: 'ended', exit: end.exit, lastLines }
      : { state: end.state === 'none' ? 'none' : 'lost', lastLines };
  return classifyOutcome(command, outcome, untilMs, scope);
}

/** Asks `classify` until it knows the real outcome. If the time is over by then, the command counts as running. */
async function classifyOutcome(
  { host, pollMs, classify }: RemoteCommand,
  outcome: CommandOutcome,
  untilMs: number,
  scope: StepScope,
): Promise<CommandOutcome> {
  if (classify === undefined) return outcome;
  const { signal, timers, log, now } = scope;
  const classified = await poll(
    async () => {
      try {
        return await classify(outcome, scope);
      } catch (error) {
        if (!isRetryable(error)) throw error;
        signal.throwIfAborted();
        // An update can interrupt the connection to the host for a while.
        log.warn('could not check the result of the command; retrying', { host, why: messageOf(error) });
        return undefined;
      }
    },
    { everyMs: pollMs, withinMs: Math.max(0, untilMs - now().getTime()), signal, timers },
  );
  return classified ?? { state: 'runs', lastLines: outcome.lastLines };
}

function formatEnd(command: RemoteCommand, outcome: CommandOutcome, scope: StepScope): string {
  const what = formatCommandOn(command);
  const ends = {
    none: 'was not started',
    runs: `did not finish within ${command.withinMinutes} min and may still be running. To check, run \`${howToLook(command, scope)}\``,
    plain: `has an unknown outcome and may still be running. To check, run \`${howToFind(command)}\``,
    lost: 'started, but disappeared without an exit code, so the host may have been restarted',
    ended: `failed (exit ${outcome.exit})`,
  };
  const end = outcome.lastLines.slice(-QUOTED_LINES);
  const error = outcome.state === 'ended' ? lastErrorLine(outcome.lastLines) : undefined;
  const printed = (error === undefined || end.includes(error) ? end : [error, '…', ...end.slice(-1)]).join(
    ' / ',
  );
  const output = printed === '' ? 'There was no output' : `It printed "${printed}"`;
  const more = printed === '' ? '' : '. The full output is in the log of the run';
  return `${what} ${ends[outcome.state]}. ${output}${more}`;
}
