/**
 * The command of a step on a host. It survives the daemon that started it: the process that resumes the run
 * follows it to its end, and it never runs twice at the same time. On timeout, cancellation or halt it is killed on the
 * host with its children. A host without `flock` runs it as a plain command, whose outcome is unknown after a crash.
 */

import { isRetryable, messageOf, PermanentError } from '../../common/errors.ts';
import { fingerprint } from '../../common/fingerprint.ts';
import { formatDuration, formatInstant } from '../../common/format.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import type { Context } from '../context.ts';
import type { SettledStep, StepScope, StoppedCommand } from '../engine/job.ts';
import type { LastOutput } from '../engine/runs/records.ts';
import type { CommandResult } from '../hosts/host.ts';
import {
  type CommandEnd,
  Detached,
  type FollowOptions,
  formatCommandOn,
  howToFind,
  howToLook,
  NotStarted,
  recordName,
} from '../steps/detached-command.ts';
import { OutputLog } from '../steps/output-log.ts';
import { OutputTail, tailOf } from '../steps/output-tail.ts';
import { poll } from '../steps/pause.ts';
import { settleRecord } from '../steps/settled-records.ts';
import { isCancelled } from '../steps/try-step.ts';
import { type CommandRequest, runCommand } from './run-command.ts';

/** How the command ended, as far as that can be known. `describe` puts each state into words. */
export type CommandOutcome =
  | Exclude<CommandEnd, { state: 'late' | 'unable' }>
  /** `runs`: it could not be killed; `unseen`: the host does not respond. */
  | { readonly state: 'runs' | 'unseen' };

interface FollowRequest {
  readonly untilMs: number;
  /** Whether to start the command first. */
  readonly begin?: boolean;
  readonly input?: string;
}

/** Pause before a host that did not respond is asked again. */
const PAUSE_MS = 2000;
/** How long to retry an unreachable host before the command has started. */
const REACH_MS = 6000;
/** Minimum time that a host may be unreachable when the run is resumed. */
const MIN_WAIT_FOR_HOST_MS = 2 * 60_000;

export function mayBeRunning({ state }: CommandOutcome): boolean {
  return state === 'plain' || state === 'unseen' || state === 'runs';
}

export class ActingCommand {
  readonly #ctx: Context<unknown>;
  readonly #request: CommandRequest;
  readonly #tag: string;
  readonly #isDisruptive: boolean;
  /** Outcome of the latest attempt, if this process has seen it. */
  #outcome: CommandOutcome | undefined;
  #attemptEnded: Promise<unknown> | undefined;
  /** The output of the latest attempt, as far as it was followed. */
  #tail = new OutputTail();
  /** The result of the latest attempt, if it ran over the connection. */
  #plainResult: CommandResult | undefined;

  /** @param identity distinguishes the record on the host. It must be the same in every release. */
  constructor(
    ctx: Context<unknown>,
    request: CommandRequest,
    identity: readonly string[],
    { isDisruptive = false } = {},
  ) {
    this.#isDisruptive = isDisruptive;
    this.#ctx = ctx;
    this.#request = request;
    this.#tag = fingerprint(JSON.stringify(identity));
  }

  /** Starts the command unless it is still running. Throws if it did not end by itself. */
  run(scope: StepScope, input?: string): Promise<CommandResult> {
    const running = this.#run(scope, input);
    this.#attemptEnded = running.catch(() => {});
    return running;
  }

  /** Lets the host delete its record of the command. A YAML step that is verified again uses its own check instead. */
  settle(step: SettledStep): void {
    settleRecord(this.#request.host, recordName({ tag: this.#tag }, step), step);
  }

  /** See `StepCommand.lastOutput`. */
  lastOutput(): LastOutput {
    const result = this.#outcome?.state === 'ended' ? this.#outcome : this.#plainResult;
    return { ...(result ? tailOf(result) : this.#tail).read(this.#ctx.redact), exit: result?.exit };
  }

  /** See `StepCommand.stop`. */
  async stop(scope: StepScope): Promise<StoppedCommand> {
    // An aborted attempt ends at once, and knows whether it has reached the host.
    await this.#attemptEnded;
    const wasNeverSent = this.#outcome?.state === 'none' && scope.attempt === 1;
    const outcome = wasNeverSent ? ({ state: 'none' } as const) : await this.#stop(scope);
    this.#outcome = outcome;
    const command = formatCommandOn(this.#request);
    if (outcome.state === 'none') return { kind: 'not-started', text: `${command} was not started` };
    if (outcome.state === 'stopped')
      return { kind: 'stopped', text: `${command} was stopped, and may have done part of its work` };
    const { what, how } = this.describe(outcome, scope);
    return { kind: mayBeRunning(outcome) ? 'may-run' : 'finished', text: joinClauses(what, how) };
  }

  async #stop(scope: StepScope): Promise<CommandOutcome> {
    const { host } = this.#request;
    scope.log.info('stopping the command on its host', { host });
    const detached = this.#detached(scope);
    const state = await detached.stop();
    if (state !== 'ended') return { state };
    await using output = new OutputLog(scope, this.#ctx.outputBytes);
    const { onCommand, onLine, onGap } = output;
    const end = await detached.follow({ untilMs: 0, signal: scope.signal, onCommand, onLine, onGap });
    return end.state === 'ended' || end.state === 'lost' || end.state === 'none' ? end : { state: 'stopped' };
  }

  async #run(scope: StepScope, input?: string): Promise<CommandResult> {
    const { once, timeoutMs } = this.#request;
    this.#outcome = undefined;
    this.#plainResult = undefined;
    const end = await this.#follow(scope, {
      untilMs: scope.now().getTime() + timeoutMs,
      begin: true,
      input,
    }).catch((error: unknown) => {
      if (!(error instanceof NotStarted)) throw error;
      this.#outcome = { state: 'none' };
      scope.revoked.throwIfAborted();
      const mayRetry = error.retryable && !once;
      throw mayRetry ? error : new PermanentError(error.message, { cause: error });
    });
    if (end.state === 'unable') {
      this.#outcome = { state: 'plain' };
      await this.#detached(scope).giveUpRecord(end.why);
      this.#plainResult = await runCommand(this.#ctx, { ...this.#request, input }, scope);
      return this.#plainResult;
    }
    this.#outcome = end;
    if (end.state === 'ended') return end;
    const { what, how } = this.describe(end, scope);
    if (!scope.revoked.aborted) throw Object.assign(new Error(what), { retryable: true });
    if (mayBeRunning(end)) scope.log.warn(joinClauses(what, how));
    throw scope.revoked.reason;
  }

  /**
   * Finds out how the command ended; follows it to its end if it is still running. `wasKnown` is true if this process
   * already knew the outcome and has reported it.
   */
  async findOutcome(
    scope: StepScope,
  ): Promise<{ readonly outcome: CommandOutcome; readonly wasKnown: boolean }> {
    if (this.#outcome !== undefined) return { outcome: this.#outcome, wasKnown: true };
    this.#outcome = await this.#findOnHost(scope);
    return { outcome: this.#outcome, wasKnown: false };
  }

  async #findOnHost(scope: StepScope): Promise<CommandOutcome> {
    const { signal, timers, since, now, log } = scope;
    const { host, timeoutMs } = this.#request;
    const detached = this.#detached(scope);
    const leftMs = since.getTime() + timeoutMs - now().getTime();
    const found = await poll(
      async () => {
        try {
          return await detached.look();
        } catch (error) {
          if (!isRetryable(error)) throw error;
          signal.throwIfAborted();
          log.warn('cannot check whether the command is running', { host, why: messageOf(error) });
          return undefined;
        }
      },
      { everyMs: PAUSE_MS, withinMs: Math.max(MIN_WAIT_FOR_HOST_MS, leftMs), signal, timers },
    );
    if (found === undefined) return { state: 'unseen' };
    if (found.state === 'unable') return { state: 'plain' };
    // An attempt that ended before an operator had the step repeated says nothing about this attempt.
    const isOfThisAttempt = found.state === 'runs' || found.since === since.getTime();
    if (found.state === 'none' || !isOfThisAttempt) return { state: 'none' };
    log.info(
      found.state === 'runs'
        ? 'the command is still running; following its output'
        : 'the command has finished in the meantime',
      { host },
    );
    const end = await this.#follow(scope, { untilMs: (found.startedMs ?? since.getTime()) + timeoutMs });
    return end.state === 'unable' ? { state: 'plain' } : end;
  }

  /** Follows the command to its end. Kills it on timeout, or when the step is revoked. */
  async #follow(
    scope: StepScope,
    { untilMs, begin = false, input }: FollowRequest,
  ): Promise<CommandOutcome | Extract<CommandEnd, { state: 'unable' }>> {
    const { signal, revoked, log } = scope;
    const detached = this.#detached(scope, input);
    await using output = new OutputLog(scope, this.#ctx.outputBytes);
    const tail = (this.#tail = new OutputTail());
    const onLine: FollowOptions['onLine'] = (stream, text, line) => {
      tail.onLine(stream, text);
      output.onLine(stream, text, line);
    };
    const { onCommand, onGap } = output;
    // A freeze or a claim may have come while the host was away.
    const askAgain = this.#isDisruptive ? () => scope.pointOfNoReturn() : undefined;
    const options = { untilMs, signal: AbortSignal.any([signal, revoked]), onCommand, onLine, onGap };
    const end = await (begin ? detached.begin(options, REACH_MS, askAgain) : detached.follow(options)).catch(
      (error: unknown): CommandEnd => {
        // A revoked command is treated like one that has timed out, so that it is stopped below.
        const isOnlyRevoked = revoked.aborted && !signal.aborted;
        if (!isOnlyRevoked || error instanceof NotStarted) throw error;
        return { state: 'late' };
      },
    );
    if (end.state !== 'late') return end;
    // After a cancellation, the engine stops the command itself by calling `stop`.
    if (isCancelled(revoked.reason)) throw revoked.reason;
    log.info('stopping the command on its host', {
      why: revoked.aborted ? messageOf(revoked.reason) : 'the command timed out',
    });
    const stopped = await detached.stop();
    if (stopped === 'unseen') return { state: 'unseen' };
    if (stopped === 'runs' && !revoked.aborted) return { state: 'runs' };
    if (stopped === 'runs') log.warn('the command cannot be stopped; waiting for it to finish');
    const endAfterStop = await detached.follow({ ...options, signal });
    return endAfterStop.state === 'late' ? { state: 'runs' } : endAfterStop;
  }

  #detached(scope: StepScope, input?: string): Detached {
    return new Detached(
      this.#ctx,
      { ...this.#request, input, tag: this.#tag, streamsApart: true, pollMs: PAUSE_MS },
      scope,
    );
  }

  /** Describes the outcome, and how a person can find out more. */
  describe(outcome: CommandOutcome, scope: StepScope): { readonly what: string; readonly how: string } {
    const { host, argv, timeoutMs } = this.#request;
    const { zone = 'UTC' } = this.#ctx;
    const what = `${formatCommandOn(this.#request)}, started ${formatInstant(scope.since, zone)},`;
    const checkProcesses = `To check, run \`${howToFind({ host, argv })}\``;
    const checkState = `To check, run \`${howToLook({ host, tag: this.#tag }, scope)}\``;
    switch (outcome.state) {
      case 'ended':
        return {
          what: `${what} ended with exit code ${outcome.exit}`,
          how: 'the command is no longer running',
        };
      case 'stopped':
        return {
          what: `${what} was stopped before it had finished (its timeout is ${formatDuration(timeoutMs)})`,
          how: 'the command is no longer running, but it may have done part of its work',
        };
      case 'lost':
        return {
          what: `${what} disappeared without an exit code, so the host may have been restarted`,
          how: 'the command is no longer running, but it may have done part of its work',
        };
      case 'runs':
        return {
          what: `${what} could not be stopped`,
          how: `the command may still be running. ${checkState}`,
        };
      case 'unseen':
        return {
          what: `${what} has an unknown outcome, because ${host} is not responding`,
          how: `the command may still be running. ${checkState}`,
        };
      case 'none':
        return {
          what: `${what} has no record in ~/.nightshift on the host`,
          how: `the command may never have started, or it may still be running. ${checkProcesses}`,
        };
      case 'plain':
        return {
          what: `${what} has an unknown outcome, because ${host} could not keep a record of it. That requires flock, setsid and a writable home directory`,
          how: `the command may still be running. ${checkProcesses}`,
        };
    }
  }
}
