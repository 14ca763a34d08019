/**
 * Executes one step. What happens depends on the state of the step's record in the journal:
 *
 *     no record       The step is tried, and retried after retryable errors.
 *     done, skipped   The stored result is returned.
 *     failed          The stored error is thrown.
 *     begun           Its owner stopped midway. `verify`, if there is one, checks whether the step took effect. Without
 *                     one, a `read` or `idempotent` step is tried again, and a `once` step becomes unknown.
 *                     Any step is tried again if it has a point of no return, and had not reached it.
 *     unknown         The run waits for an operator's decision.
 *
 * If an operator has asked to repeat the step (`record.again`), it is tried whatever its state.
 * So is a cleanup step that new work has come before: see `RepeatedSteps`.
 * In a run that takes the place of an outdated one, a `once` step without a record becomes unknown.
 *
 * A step's `command` keeps running on its host when the step is abandoned. A cancelled step therefore ends only after
 * `#stopCommand` has stopped the command. A *protected* command, such as a package upgrade, needs a confirmation for that.
 */

import { codeOf, isPermanent, isRetryable, isUnanswered, messageOf } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import {
  Blocked,
  Cancelled,
  CancelledInDoubt,
  describeCancellation,
  Halted,
  Interrupted,
  MisuseError,
  type StepConflict,
  StepFailed,
  UnexpectedAnswer,
} from '../errors.ts';
import type { Json, Retry, StepCommand, StepOptions, StepScope, StoppedCommand, Verdict } from '../job.ts';
import { messageIdOf, toOutboxItems } from '../outbox.ts';
import { describeUnrecordedStep } from '../runs/outdated-run.ts';
import { describeJobError } from '../site-modules.ts';
import type { TableWrite } from '../tables.ts';
import { type Attempt, Attempts, HANDED_OVER, RETRY, STEP_TIMEOUT_MS } from './attempt.ts';
import { digestOf, FAILED, INTERRUPTED, type StepRecord, unpack } from './journal.ts';
import { RepeatedSteps } from './repeated-steps.ts';
import { describeConflict, type ReplayCheck } from './replay-check.ts';
import type { StepDependencies } from './step-scope.ts';

/** A dry run is watched by a person and easily repeated, so it retries less. */
const DRY_RUN_TRIES = 2;
const VERIFY_AGAIN_MS = 5 * 60_000;
/** Suspends a branch of a run that has already ended. Such a run is closed again instead of waiting. */
const END_OF_BRANCH = { state: 'waiting', why: 'nothing' } as const;

/** What `#findOutcome` returns. It throws if the step has failed. `writes` are those that `verify` has made. */
type StepOutcome<T> = Exclude<Verdict<T>, { happened: 'failed' }> & { readonly writes?: TableWrite[] };

export class Steps {
  readonly #deps: StepDependencies;
  readonly #attempts: Attempts;
  readonly #replayCheck: ReplayCheck;
  readonly #repeated = new RepeatedSteps();
  readonly #usedKeys = new Set<string>();
  /** Journal position of the next new step. Concurrent steps never share one; dropped steps leave gaps. */
  #nextPosition: number;

  constructor(deps: StepDependencies, check: ReplayCheck) {
    this.#replayCheck = check;
    this.#deps = deps;
    this.#attempts = new Attempts(deps);
    this.#nextPosition = Math.max(-1, ...[...deps.journal.values()].map(({ n }) => n)) + 1;
  }

  /** Time of the last step replayed or done. */
  get now(): Date {
    return this.#attempts.now;
  }
  /** Aborts when the run leaves this process. */
  get gone(): AbortSignal {
    return this.#attempts.gone;
  }
  get cancelled(): string | undefined {
    return this.#attempts.cancelled;
  }
  get isStepRunning(): boolean {
    return this.#attempts.isStepRunning;
  }

  /** See `Attempts.isWatching`. */
  get isWatching(): boolean {
    return this.#attempts.isWatching;
  }

  /** The run was cancelled: running disruptive steps are asked to stop and clean up, and no new one begins. */
  cancel(why: string): void {
    this.#attempts.cancel(why);
  }

  /** After `cancel --now` or the time limit: also stops running commands, but protected ones only if `confirmed`. */
  interrupt(confirmed: readonly string[]): void {
    this.#attempts.interrupt(confirmed);
  }

  /** Nightshift was halted: running disruptive steps stop as in `cancel`, but are resumed after the thaw. */
  halt(why: string): void {
    this.#attempts.halt(why);
  }

  /** This process gives up the run: no step begins, and running steps are abandoned unless their effect is `once`. */
  handOver(): void {
    this.#attempts.handOver();
  }

  /** The run has another owner: every running step stops where it is. */
  leave(reason: Error): void {
    this.#attempts.leave(reason);
  }

  /** The run is parked, and may continue here: the steps that have not ended may then be called again. */
  suspend(reason: Error): void {
    this.#attempts.stopTries(reason);
    for (const [key, { state }] of this.#deps.journal) if (state === 'begun') this.#usedKeys.delete(key);
  }

  /** See `EngineContext.step`. Throws `Blocked` when the run must be parked. */
  async run<T>(name: string, options: StepOptions<T>, fn: (scope: StepScope) => Promise<T>): Promise<T> {
    const { journal } = this.#deps;
    const { effect, formerly = {} } = options;
    // Remote effects are named after the key, so a renamed step keeps the one that it began with.
    const formerKey = formerly.key !== undefined && journal.has(formerly.key) ? formerly.key : undefined;
    const key = journal.has(name) ? name : (formerKey ?? name);
    this.#registerStep(key, options);
    this.#replayCheck.reach(key);
    const inputs = options.inputs === undefined ? undefined : digestOf(options.inputs);
    const stored = journal.get(key);
    const record = this.#repeated.reopen(options, stored);
    // A new step of a changed job might be a journalled step under another key. It waits for the rest of the replay,
    // and an operator is asked if the replay has still not reached that journalled step.
    if (record === undefined && this.#replayCheck.mightRepeat(options) !== undefined) {
      await this.#replayCheck.hold();
      const earlier = this.#replayCheck.mightRepeat(options);
      if (earlier !== undefined) throw blockedBy({ key, effect, inputs, earlier });
    }
    const attempt: Attempt<T> = {
      key,
      options,
      fn,
      inputs,
      n: record?.n ?? this.#nextPosition++,
      resumes: this.#deps.resumes,
      startedAt: record?.state === 'begun' ? record.startedAt : this.#deps.clock.now().toISOString(),
      tries: record?.tries ?? 0,
      untraced: record?.untraced === true,
      baseline: record?.baseline,
      isBeforePoint: startsBeforePoint(options, record),
    };
    const { command } = options;
    try {
      return await this.#continue(attempt, record);
    } catch (error) {
      if (!(error instanceof Cancelled) || journal.get(key)?.state !== 'begun') throw error;
      if (attempt.isBeforePoint)
        return await this.#recordInterruption(attempt, this.#deps.sanitize(error.message));
      if (command === undefined) throw error;
      return await this.#stopCommand(attempt, command, error);
    } finally {
      this.#repeated.passed(options, journal.get(key));
      const wasOnlyReplayed = journal.get(key) === stored;
      if (command !== undefined && !wasOnlyReplayed) this.#reportIfSettled(attempt, command);
    }
  }

  /** Tells the command that the journal has its final outcome, so that its host need not keep its own record. */
  #reportIfSettled<T>({ key, n, tries, startedAt, options }: Attempt<T>, command: StepCommand): void {
    const { journal, runId } = this.#deps;
    const state = journal.get(key)?.state;
    if (state !== 'done' && state !== 'failed') return;
    // If the run is resumed at an earlier step, all `verify` steps after that one are verified again.
    const isEarlierAndUnfinished = (step: StepRecord) =>
      step.n < n && step.state !== 'done' && step.state !== 'skipped';
    command.onSettled?.({
      idempotencyKey: `${runId}/${key}`,
      attempt: tries,
      since: new Date(startedAt),
      mayBeVerifiedAgain: options.effect === 'verify' && journal.values().some(isEarlierAndUnfinished),
    });
  }

  /** Starts, replays or recovers a step, depending on its record in the journal. */
  async #continue<T>(attempt: Attempt<T>, record: StepRecord | undefined): Promise<T> {
    const { key, options, inputs } = attempt;
    const { effect, formerly = {}, command } = options;
    const mustStop = this.#attempts.mustStopCommand(attempt);
    const mustTry = record === undefined || record.again === true;
    const mustRecover = record?.state === 'begun' && !mustStop;
    // A run that has ended is replayed only to stop its commands, so this branch of the job goes no further.
    if (this.#deps.hasEnded && (mustTry || mustRecover)) throw new Blocked(END_OF_BRANCH);
    const { repeats } = this.#deps;
    if (record === undefined && repeats !== undefined && effect === 'once' && !options.isSafeAfterDataLoss)
      return this.#recordUnknown(attempt, { evidence: describeUnrecordedStep(repeats), ended: true });
    if (mustTry) return this.#try(attempt);
    const isOnOtherMachine = record.machine !== undefined && record.machine !== options.machine;
    const hasSameEffect = record.effect === effect || record.effect === formerly.effect;
    const hasSameInputs =
      record.inputs === inputs ||
      (formerly.inputs !== undefined && record.inputs === digestOf(formerly.inputs));
    if (!hasSameEffect || !hasSameInputs) throw blockedBy({ key, effect, inputs, earlier: key });
    switch (record.state) {
      case 'done':
      case 'skipped':
        return (await this.#replay(key, record)) as T;
      case 'failed':
        this.#attempts.advanceTimePast(record);
        throw record.interrupted ? new Interrupted(record.why) : new StepFailed(key, record);
      case 'unknown': {
        const canStopHere = command !== undefined && record.running !== undefined && !isOnOtherMachine;
        if (!mustStop || !canStopHere) return this.#throwUndecided(key, record.why ?? '');
        const earlierAttempt = { ...attempt, startedAt: record.startedAt };
        return this.#stopCommand(earlierAttempt, command, this.#attempts.cancellation());
      }
      case 'begun':
        if (isOnOtherMachine) throw blockedBy({ key, effect, inputs, earlier: key, machine: record.machine });
        if (mustStop) throw this.#attempts.cancellation();
        return this.#recoverAbandoned(attempt);
    }
  }

  /** Stops the command of a cancelled step, and journals what became of it. */
  async #stopCommand<T>(attempt: Attempt<T>, command: StepCommand, cause: Cancelled): Promise<T> {
    // Without a confirmation, the step of a protected command is cancelled only while that command is not running.
    const mayStop = !command.protected || this.#attempts.mustStopCommand(attempt);
    if (!mayStop) return this.#recordInterruption(attempt, this.#deps.sanitize(cause.message));
    attempt.isStopping = true;
    const { kind, text } = await this.#askToStop(attempt, command);
    if (kind === 'may-run') return this.#recordUnknown(attempt, { evidence: text });
    if (kind === 'finished') {
      const verdict = await this.#findOutcome(attempt, text);
      if (verdict.happened === 'yes') return this.#attempts.done(attempt, verdict.value, verdict);
    }
    const why = this.#deps.sanitize(joinClauses(cause.message, text));
    // The job must not clean up as if nothing had happened: packages may be half installed.
    if (command.protected && kind !== 'not-started') return this.#recordFailure(attempt, why, INTERRUPTED);
    return this.#recordInterruption(attempt, why);
  }

  async #recordInterruption<T>(attempt: Attempt<T>, why: string): Promise<never> {
    const error = new Interrupted(why);
    await this.#attempts.finish(attempt, { state: 'failed', why, code: error.code, interrupted: true });
    throw error;
  }

  async #askToStop<T>(attempt: Attempt<T>, { stop, text, host }: StepCommand): Promise<StoppedCommand> {
    const stopping = { ...attempt, options: { effect: 'read' }, fn: stop } as const;
    const result = await this.#attempts.act<StoppedCommand>(stopping, this.#attempts.scope(attempt));
    if ('value' in result) return result.value;
    if (result.error instanceof Blocked) throw result.error;
    return {
      kind: 'may-run',
      text: joinClauses(
        `\`${text}\` on ${host} may still be running, because stopping it failed`,
        messageOf(result.error),
      ),
    };
  }

  /** Resolves a step whose owner is gone, according to its effect. */
  async #recoverAbandoned<T>(attempt: Attempt<T>): Promise<T> {
    const { effect } = attempt.options;
    const alwaysLeavesTrace = this.#deps.journal.get(attempt.key)?.leavesTrace === true;
    const verdict = await this.#findOutcome(
      attempt,
      'the step started, but its process stopped before recording the outcome',
      { parksAtOnce: true },
    );
    switch (verdict.happened) {
      case 'yes':
        return this.#attempts.done(attempt, verdict.value, verdict);
      case 'no':
        if (attempt.isBeforePoint) return this.#startAfresh(attempt);
        if (effect !== 'once') return this.#try(attempt);
        return this.#recordUnknown(attempt, {
          evidence: 'the step started and its process stopped, but there is no sign that it took effect',
          ended: true,
        });
      case 'unclear':
        if (attempt.isBeforePoint) return this.#try(attempt);
        // The effect always leaves a trace and none was found, so the step never began and may run now.
        if (verdict.begun === false && alwaysLeavesTrace) return this.#try(attempt);
        return this.#recordUnknown(attempt, verdict);
    }
  }

  /** The interrupted try has done nothing, so neither it nor the time since then counts. */
  #startAfresh<T>(attempt: Attempt<T>): Promise<T> {
    attempt.tries -= 1;
    attempt.startedAt = this.#deps.clock.now().toISOString();
    return this.#try(attempt);
  }

  async #try<T>(attempt: Attempt<T>): Promise<T> {
    const defaultRetry = this.#deps.acting ? RETRY : { ...RETRY, tries: DRY_RUN_TRIES };
    const retry: Retry = { ...defaultRetry, ...attempt.options.retry };
    const lastTry = attempt.tries + retry.tries;
    for (;;) {
      attempt.tries += 1;
      attempt.untraced = false;
      const begun = this.#attempts.begin(attempt);
      // Created while Redis writes.
      const scope = this.#attempts.scope(attempt);
      await begun;
      const result = await this.#attempts.act(attempt, scope);
      if ('value' in result) return this.#attempts.done(attempt, result.value, scope);

      const next = await this.#afterError(attempt, result.error, { isLastTry: attempt.tries >= lastTry });
      if (next.kind === 'done') return next.value;
      await this.#attempts.backOff(retry, attempt.tries, attempt.options);
    }
  }

  /** Returns `done` if the step took effect despite the error. Throws if it has failed or its outcome is unknown. */
  async #afterError<T>(
    attempt: Attempt<T>,
    error: unknown,
    { isLastTry }: { isLastTry: boolean },
  ): Promise<{ kind: 'done'; value: T } | { kind: 'retry' }> {
    const why = this.#deps.sanitize(describeJobError(error));
    if (error instanceof Blocked) throw error;
    if (error instanceof Halted)
      throw new Blocked({ state: 'waiting', why: joinClauses('the end of the halt', why), frozen: true });
    if (error instanceof Cancelled) {
      // A step with a command ends only when that has been stopped. `run` also ends one that is before its point.
      if (attempt.options.command === undefined && !attempt.isBeforePoint)
        await this.#attempts.finish(attempt, { state: 'failed', why, code: error.code });
      throw error;
    }
    if (!isPermanent(error)) {
      const verdict = await this.#findOutcome(attempt, why);
      if (verdict.happened === 'yes')
        return { kind: 'done', value: await this.#attempts.done(attempt, verdict.value, verdict) };
      const isUnclear = verdict.happened === 'unclear';
      // A `once` step is never retried automatically. Other steps go to an operator only after their last try.
      const needsDecision = attempt.options.effect === 'once' || (isUnclear && isLastTry);
      if (needsDecision && !attempt.isBeforePoint) {
        const noSign = {
          evidence: `${why}; there is no sign that the step took effect`,
          ended: true,
        } as const;
        return await this.#recordUnknown(attempt, verdict.happened === 'unclear' ? verdict : noSign);
      }
      if ((isRetryable(error) || isUnclear) && !isLastTry) {
        this.#deps.runLog
          .forStep(attempt.key, attempt.tries, attempt.options)
          .warn('the step will be retried', { why });
        return { kind: 'retry' };
      }
    }
    const tries = attempt.tries === 1 ? '' : ` (attempt ${attempt.tries})`;
    return this.#recordFailure(attempt, why + tries, codeOf(error) || FAILED, error);
  }

  async #recordFailure<T>(attempt: Attempt<T>, why: string, code = FAILED, cause?: unknown): Promise<never> {
    const output = cause instanceof UnexpectedAnswer ? cause.output : attempt.options.command?.lastOutput?.();
    const failure = { why, code, output, isUnanswered: isUnanswered(cause) || undefined } as const;
    await this.#attempts.finish(attempt, { state: 'failed', ...failure });
    throw new StepFailed(attempt.key, { ...failure, isBeforePoint: attempt.isBeforePoint });
  }

  /**
   * Determines whether the effect happened. Repeatable effects count as not happened; for the others `verify`
   * is called. The evidence begins with what is already `known`. With `parksAtOnce`, a patient step that gets no
   * answer is not retried here, because views show an outage only while the run is parked.
   */
  async #findOutcome<T>(
    attempt: Attempt<T>,
    known: string,
    { parksAtOnce = false } = {},
  ): Promise<StepOutcome<T>> {
    const { effect, verify, command, retry: stepRetry, verifyTimeoutMs = STEP_TIMEOUT_MS } = attempt.options;
    if (effect === 'read' || (effect === 'idempotent' && verify === undefined)) return { happened: 'no' };
    // A patient step is verified all the same, because that is how it sits out an outage.
    if (attempt.isBeforePoint && attempt.options.patienceMs === undefined) return { happened: 'no' };
    if (verify === undefined) return { happened: 'unclear', evidence: known };
    const retry: Retry = { ...RETRY, ...stepRetry };
    // Only disruptive steps are revoked, and `verifyStops` asks that `verify` is revoked like the step itself.
    const disruptive = attempt.options.verifyStops === true && attempt.options.disruptive === true;
    for (let tries = 1; ; tries += 1) {
      if (this.#attempts.isHandingOver) throw new Blocked(HANDED_OVER);
      const scope = this.#attempts.scope(attempt);
      const options = {
        effect: 'read',
        timeoutMs: verifyTimeoutMs,
        disruptive,
        ...(command && { command }),
      } as const;
      const result = await this.#attempts.act({ ...attempt, options, fn: verify }, scope);
      if ('value' in result) {
        const verdict = result.value;
        if (verdict.happened === 'failed')
          return this.#recordFailure(attempt, this.#deps.sanitize(verdict.why));
        if (verdict.happened !== 'unclear') return { ...verdict, writes: scope.writes };
        return { ...verdict, evidence: joinClauses(known, verdict.evidence) };
      }
      const why = messageOf(result.error);
      if (result.error instanceof Blocked) throw result.error;
      if (command && result.error instanceof Cancelled) throw result.error;
      const isLastTry = !isRetryable(result.error) || tries >= retry.tries;
      if (isUnanswered(result.error) && (isLastTry || parksAtOnce)) this.#parkIfPatient(attempt, why);
      if (isLastTry) {
        return {
          happened: 'unclear',
          evidence: joinClauses(known, 'Checking whether the step took effect also failed', why),
        };
      }
      await this.#attempts.backOff(retry, tries, { effect: 'read' });
    }
  }

  /** The record stays `begun`, so the step is verified again when the run wakes up. */
  #parkIfPatient<T>({ key, startedAt, options: { patienceMs, label = key } }: Attempt<T>, why: string): void {
    if (patienceMs === undefined) return;
    const { clock } = this.#deps;
    const untilMs = Date.parse(startedAt) + patienceMs;
    if (clock.now().getTime() >= untilMs || this.#attempts.cancelled !== undefined) return;
    throw new Blocked({
      state: 'waiting',
      code: 'outage',
      why: joinClauses(`an answer that shows whether "${label}" took effect`, this.#deps.sanitize(why)),
      untilMs,
      wakeInMs: Math.ceil(clock.realMs(VERIFY_AGAIN_MS)),
    });
  }

  async #recordUnknown<T>(attempt: Attempt<T>, known: { evidence: string; ended?: true }): Promise<never> {
    const evidence = this.#deps.sanitize(known.evidence);
    const { running } = known.ended ? {} : this.#attempts.runningOf(attempt);
    await this.#attempts.finish(attempt, {
      state: 'unknown',
      why: evidence,
      ...(running && { running }),
      ...(running && this.#attempts.cancelled !== undefined && { interrupted: true }),
    });
    return this.#throwUndecided(attempt.key, evidence);
  }

  #throwUndecided(key: string, evidence: string): never {
    const { effect, running, interrupted } = this.#deps.journal.get(key)!;
    const isCancelled = this.#attempts.cancelled !== undefined;
    // A cancelled run normally ends without a decision. It asks all the same if the command may still be running, and
    // the cancellation came during the command or demands that commands stop. An operator who was asked first, and then
    // cancels without `--now`, has decided to leave the command alone.
    const wantsCommandStopped = interrupted === true || this.#attempts.isStoppingCommands;
    const awaitsCommand = running !== undefined && wantsCommandStopped;
    if (isCancelled && !awaitsCommand) {
      const InDoubt = effect === 'once' ? CancelledInDoubt : Cancelled;
      throw new InDoubt(
        joinClauses(
          describeCancellation(this.#attempts.cancelled),
          `The outcome of "${key}" is unknown`,
          evidence,
        ),
      );
    }
    const { runId, resumes, retries, mailHost, askOperators } = this.#deps;
    const mail = askOperators(key, evidence);
    // A retry that has learnt nothing does not ask a second time.
    const messageId = messageIdOf(runId, `decide ${key}`, mailHost, resumes - retries.length);
    throw new Blocked({
      state: 'needs-decision',
      why: joinClauses(`an operator to decide whether "${key}" took effect`, evidence),
      ...(mail && { mails: toOutboxItems(mail, { run: runId, messageId, host: mailHost }) }),
    });
  }

  async #replay(key: string, record: StepRecord): Promise<Json | undefined> {
    this.#attempts.advanceTimePast(record);
    const { redis, prefix, runId } = this.#deps;
    const blob =
      record.blob === undefined ? null : await redis.getBuffer(`${prefix}:run:${runId}:blob:${record.n}`);
    return unpack(key, record, blob);
  }

  #registerStep<T>(key: string, options: StepOptions<T>): void {
    if (this.#usedKeys.has(key))
      throw new MisuseError(`step "${key}" appears twice in one run; make its key unique`);
    this.#usedKeys.add(key);
    if (options.effect === 'verify' && options.verify === undefined) {
      throw new MisuseError(`step "${key}" has the effect verify but no verify function`);
    }
    if (!this.#deps.acting && options.effect !== 'read') {
      throw new MisuseError(`step "${key}" would change something in a dry run`);
    }
  }
}

/** A record without the mark may have acted. */
function startsBeforePoint<T>(
  { hasPointOfNoReturn, effect }: StepOptions<T>,
  record: StepRecord | undefined,
): boolean {
  if (!hasPointOfNoReturn) return false;
  // Other steps may join what an earlier try has left running, without passing the point again.
  const isRepeatedOnRequest = effect === 'once' && record?.again === true;
  return record === undefined || record.isBeforePoint === true || isRepeatedOnRequest;
}

function blockedBy(conflict: StepConflict): Blocked {
  const why = joinClauses(
    `an operator to decide whether "${conflict.key}" took effect`,
    describeConflict(conflict),
  );
  return new Blocked({ state: 'needs-decision', why, conflict });
}
