/** Runs the steps of a job on a single target, phase by phase, and then runs the target's cleanup steps. */

import { messageOf } from '../../common/errors.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import { Interrupted } from '../engine/errors.ts';
import { isCancelled } from '../steps/try-step.ts';
import type { Definition, YamlStep } from './definition.ts';
import { type FailureText, joinFailures, stepFailure, unfinishedSteps } from './failure-texts.ts';
import {
  changes,
  hasBegun,
  hasMadeChange,
  runCleanupSteps,
  runStep,
  type StepEnvironment,
} from './run-step.ts';
import { isFailure } from './steps/step-type.ts';
import { describeNeededHost, type Held, HostHeld } from './targets/held-hosts.ts';
import type { TargetEnd } from './targets/target-results.ts';
import { NO_REMARKS } from './targets/target-results.ts';
import type { Target } from './targets/targets.ts';

/** Result of a target. `error` ends the run: a failed step, from which it can be resumed, or the cancellation. */
export interface TargetResult extends TargetEnd {
  readonly error?: Error;
  /** The hold that has kept the run from it. */
  readonly held?: Held;
}

export class TargetRun {
  readonly environment: StepEnvironment & { readonly target: Target };
  readonly #definition: Definition;
  readonly #skipReasons: string[] = [];
  readonly #remarks: FailureText[] = [];
  /** Failures after which the job keeps going. */
  readonly #failures: FailureText[] = [];
  #hasStarted = false;
  /** Says where the work would be left if it ended now. It is undefined as long as no step has changed the target. */
  #whereWorkStopped: string | undefined;

  constructor(definition: Definition, environment: TargetRun['environment']) {
    this.#definition = definition;
    this.environment = environment;
  }

  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  get isChanged(): boolean {
    return this.#whereWorkStopped !== undefined;
  }

  /** Whether a step has changed the target, and a cleanup step may have undone that. */
  get mayBeUndone(): boolean {
    const { onError, finally: finallySteps } = this.#definition;
    return (
      this.isChanged &&
      hasMadeChange(
        [...onError, ...finallySteps].filter(({ each }) => each),
        this.environment.values,
      )
    );
  }

  /** Runs the steps of one phase. Resolves with the result if the target cannot go on. */
  async runSteps(
    steps: readonly YamlStep[],
    environment: StepEnvironment,
  ): Promise<TargetResult | undefined> {
    const { name } = this.environment.target;
    this.#hasStarted = true;
    for (const step of steps) {
      try {
        const end = await runStep(step, environment, (text) => void this.#remarks.push(text));
        if (end.verdict === 'held') return this.unfinished(end);
        if (end.verdict === 'skipped' && environment.leftOut?.has(step.label)) this.#remarks.push(end);
        else if (end.verdict === 'skipped') this.#skipReasons.push(end.why);
        else if (changes(step)) this.#whereWorkStopped = `the work stopped after the step ${step.label}`;
      } catch (error) {
        if (error instanceof HostHeld) return this.leftOut(error.held);
        if (isCancelled(error)) {
          if (error instanceof Interrupted || (changes(step) && hasBegun(step, environment)))
            this.#whereWorkStopped = `the work stopped during the step ${step.label}`;
          return { ...this.unfinished({ why: messageOf(error) }), error };
        }
        if (!isFailure(error)) throw error;
        if (!this.#definition.keepGoing)
          return {
            name,
            verdict: 'failed',
            ...joinFailures([{ why: messageOf(error) }, ...this.#remarks]),
            error,
          };
        this.#failures.push(stepFailure(step.label, error));
      }
    }
    return undefined;
  }

  /** The result if the remaining steps are not run. */
  unfinished(cause: FailureText): TargetResult {
    const { why } = cause;
    const { name } = this.environment.target;
    if (this.#failures.length > 0)
      return { name, verdict: 'failed', ...joinFailures([...this.#failures, cause]) };
    if (!this.isChanged) return { name, verdict: 'held', why };
    return { name, verdict: 'interrupted', why: joinClauses(this.#whereWorkStopped, why) };
  }

  /** The result if a claim or an outage comes before the first change. */
  leftOut(held: Held): TargetResult {
    const why = held.host === this.environment.target.name ? held.why : describeNeededHost(held);
    const result = this.unfinished({ why });
    return result.verdict === 'held' ? { ...result, held, heldBy: held.heldBy } : result;
  }

  /** The result if the run ends while the target waits for its next phase. */
  leftWaiting(why: string): TargetResult {
    if (!this.#hasStarted) return this.unfinished({ why: joinClauses('no step was run', why) });
    const result = this.unfinished({ why });
    return result.verdict === 'interrupted' ? result : this.unfinished(unfinishedSteps(why));
  }

  /** The result after the last phase. */
  completed(): TargetResult {
    const { name } = this.environment.target;
    if (this.#failures.length > 0)
      return { name, verdict: 'failed', ...joinFailures([...this.#failures, ...this.#remarks]) };
    const neededNoChange = !this.isChanged && this.#skipReasons.length > 0;
    const verdict = neededNoChange ? 'skipped' : 'done';
    const reasons = [
      ...(verdict === 'skipped' ? this.#skipReasons : []),
      ...this.#remarks.map(({ why }) => why),
    ];
    return { name, verdict, why: reasons.length === 0 ? NO_REMARKS : joinClauses(...reasons) };
  }

  /** Runs `onError` if the target has failed, then `finally`. Their failures become part of the result. */
  async cleanUp(result: TargetResult, environment: StepEnvironment): Promise<TargetResult> {
    // Nothing has been changed, and cleanup would be the first change.
    if (result.heldBy !== undefined) return result;
    const { onError, finally: finallySteps } = this.#definition;
    const hasFailed = result.verdict === 'failed';
    const steps = [...(hasFailed ? onError : []), ...finallySteps].filter(({ each }) => each);
    const faults = await runCleanupSteps(steps, environment, hasFailed ? result : undefined);
    if (faults.length === 0) return result;
    const isComplete = result.verdict === 'done' || result.verdict === 'skipped';
    return { ...result, verdict: 'failed', ...joinFailures(isComplete ? faults : [result, ...faults]) };
  }
}
