/** Errors that the engine throws to stop a step or a run. Jobs never need to catch them. */

import { PermanentError } from '../../common/errors.ts';
import type { Effect, LastOutput, RunQuestion } from './runs/records.ts';

/** A step that the job calls, and the journalled step that may be its earlier form. */
export interface StepConflict {
  readonly key: string;
  readonly effect: Effect;
  /** Digest of the declared inputs. */
  readonly inputs: string | undefined;
  /** Key of the journalled step; equal to `key` if its effect or inputs differ. */
  readonly earlier: string;
  /** Where the step began, if the conflict is that this process runs on another machine. */
  readonly machine?: string;
}

/** The run has another owner or has ended: write nothing more. */
export class FenceLost extends Error {
  override readonly name = 'FenceLost';
  readonly retryable = false;
}

/** Redis was flushed, rolled back or replaced since this process last used it, or upgraded by a newer release. */
export class RedisDistrusted extends Error {
  override readonly name = 'RedisDistrusted';
  readonly retryable = false;
  /** Whether `accept-redis` would help. */
  readonly isAcceptable: boolean;
  constructor(message: string | undefined, { isAcceptable = true } = {}) {
    super(message);
    this.isAcceptable = isAcceptable;
  }
}

/** The run was cancelled. Thrown where a disruption would begin, so that the job can clean up. */
export class Cancelled extends PermanentError {
  override readonly name = 'Cancelled';
  override readonly code = 'cancelled';
}

/** Takes the place of "who: why" when a run is stopped by its time limit, and not by a person. */
export const TIME_LIMIT = 'the run exceeded its time limit';

/** The message of a `Cancelled`. */
export function describeCancellation(cause: string | undefined): string {
  return cause === TIME_LIMIT ? cause : `cancelled by ${cause}`;
}

/** As `Cancelled`, from a `once` step whose outcome is unknown: it may have happened, or may still happen. */
export class CancelledInDoubt extends Cancelled {}

/** As `Cancelled`, from a step that had begun to run its command. The message says what became of the command. */
export class Interrupted extends Cancelled {}

/** A step failed permanently. `step` is its key, in the run that threw it and in every replay. */
export class StepFailed extends PermanentError {
  override readonly name = 'StepFailed';
  readonly step: string;
  /** Only if the step ran a command, or got an HTTP response. */
  readonly output: LastOutput | undefined;
  /** It has failed before its point of no return. */
  readonly isBeforePoint: boolean;
  /** Takes the failure as the journal keeps it. */
  constructor(
    step: string,
    {
      why = 'the step failed',
      code,
      output,
      isUnanswered,
      isBeforePoint = false,
    }: {
      readonly why?: string;
      readonly code?: string;
      readonly output?: LastOutput;
      readonly isUnanswered?: true;
      readonly isBeforePoint?: boolean;
    },
  ) {
    super(why, { code, isUnanswered });
    this.step = step;
    this.output = output;
    this.isBeforePoint = isBeforePoint;
  }
}

/** A service has answered a step, but not as expected. The answer is stored with the step's failure. */
export class UnexpectedAnswer extends Error {
  override readonly name = 'UnexpectedAnswer';
  readonly output: LastOutput;
  readonly retryable: boolean;
  constructor(message: string, { output, retryable }: Pick<UnexpectedAnswer, 'output' | 'retryable'>) {
    super(message);
    this.output = output;
    this.retryable = retryable;
  }
}

/** The job does something that its journal or this engine forbids: a bug in the job. */
export class MisuseError extends PermanentError {
  override readonly name = 'MisuseError';
}

/** A person requested something that cannot be done; the message says why, and what can. */
export class RefusedError extends PermanentError {
  override readonly name = 'RefusedError';
}

/** A halt stopped a running step; it is resumed after the thaw. */
export class Halted extends Error {
  override readonly name = 'Halted';
}

/** One try of a step exceeded its time limit; another try may succeed. */
export class TimedOut extends Error {
  override readonly name = 'TimedOut';
  readonly code = 'timed-out';
  readonly retryable = true;
}

/** Why a run cannot continue for now. */
export interface Block {
  readonly state: 'waiting' | 'needs-decision' | 'queued';
  /** Completes the sentence "waits for …". */
  readonly why: string;
  /** For waits that are shown differently from others. */
  readonly code?: 'child' | 'outage' | 'disarmed';
  /** The lease it queues for. */
  readonly lease?: string;
  /** The slot it queues for. */
  readonly slot?: string;
  /** Start and end of the wait, in ms since the epoch, if they differ from the time of parking. */
  readonly sinceMs?: number;
  readonly untilMs?: number;
  /** It checks again after this many ms. */
  readonly wakeInMs?: number;
  /** It continues when the freeze ends. */
  readonly frozen?: true;
  /** The step that does not match the journal. */
  readonly conflict?: StepConflict;
  /** The questions to which it awaits answers. */
  readonly questions?: readonly RunQuestion[];
  /** Outbox items that are posted when the run parks. */
  readonly mails?: readonly { readonly id: string; readonly body: string }[];
}

/** Unwinds from inside a step to the execution, which parks the run. Jobs never see it. */
export class Blocked extends Error {
  override readonly name = 'Blocked';
  readonly block: Block;
  constructor(block: Block) {
    super(block.why);
    this.block = block;
  }
}

/** The code of a step that has failed without beginning, because of its option `failsIfFrozen` or `ifDisarmed`. */
export const FROZEN = 'frozen';

/** The code of a disruptive step that has not begun, because the daemon has resumed its run without a person. */
export const NOT_IN_RETRY = 'not-in-retry';
