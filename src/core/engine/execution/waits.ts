/**
 * Waits that do not occupy a worker. Each check is an attempt of one read step, whose record is overwritten. Between
 * two checks the run is parked, and when it wakes up it is replayed up to the wait.
 */

import { isRetryable, messageOf, PermanentError } from '../../../common/errors.ts';
import { formatDuration } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { toSingleLine } from '../../../common/text/strip-control-chars.ts';
import { HOUR_MS } from '../../../common/time/duration.ts';
import { renderReport } from '../../reports/render-text.ts';
import type { Clock } from '../clock.ts';
import { Blocked, Cancelled, describeCancellation, MisuseError } from '../errors.ts';
import type { Answered, ChildEnd, Json, Mail, Question, StepDisplay, StepScope, Wait } from '../job.ts';
import { endIdleLogins } from '../one-login.ts';
import { messageIdOf, type OutboxItem, toOutboxItems } from '../outbox.ts';
import { checkAnswer } from '../runs/answers.ts';
import type { RunQuestion } from '../runs/records.ts';
import { APPROVAL_PREFIX, displayOf } from './journal.ts';
import type { Steps } from './step.ts';

const EVERY_MS = 60_000;
/** Checks at least this often, even if an event should wake the run. */
const AT_LEAST_EVERY_MS = HOUR_MS;

/** Lines of `about` that are kept, so that records and mails stay small. */
const MAX_ABOUT = 50;

export type WaitCondition<T> = (scope: StepScope) => Promise<T | undefined>;

interface PendingWait<T> extends Wait {
  /** The result when the time runs out; if absent, the step fails. */
  readonly otherwise?: () => T;
  readonly code?: 'child';
  readonly mails?: readonly OutboxItem[];
  readonly asked?: Omit<RunQuestion, 'until'>;
}

export interface WaitDependencies {
  readonly steps: Steps;
  readonly clock: Clock;
  readonly runId: string;
  readonly mailHost: string;
  /** The answer to a question of this or another run, if there is one. */
  readonly answerTo: (key: string, run?: string) => Promise<Answered | undefined>;
  /** See `starterOf`. */
  readonly starter: () => Promise<string | undefined>;
  readonly askApproval: (key: string, question: Question) => Mail | undefined;
}

export class Waits {
  readonly #deps: WaitDependencies;

  constructor(deps: WaitDependencies) {
    this.#deps = deps;
  }

  /** See `EngineContext.waitUntil`. Throws `Blocked` while `look` returns nothing. */
  until<T extends Json>(key: string, wait: PendingWait<T>, look: WaitCondition<T>): Promise<T> {
    return this.#deps.steps.run<T>(key, { effect: 'read', ...displayOf(wait) }, async (scope) => {
      const { found, error } = await this.#check(look, scope);
      return found ?? this.#parkOrTimeOut(wait, scope, error);
    });
  }

  async sleep(key: string, ms: number, display: StepDisplay): Promise<void> {
    const { clock } = this.#deps;
    const wait = { ...display, why: 'a pause to end', withinMs: ms, everyMs: ms, otherwise: () => true };
    await this.until(key, wait, (scope) =>
      Promise.resolve(clock.now().getTime() - scope.since.getTime() >= ms ? true : undefined),
    );
  }

  async approval(key: string, question: Question): Promise<Answered> {
    const { runId, mailHost, askApproval, answerTo, starter } = this.#deps;
    const { otherwise, value, secondPerson } = question;
    const notBy = secondPerson ? await starter() : undefined;
    const about = shortened(question.about ?? []);
    const asked = {
      key,
      ...wordsOf(question),
      about,
      otherwise,
      ...(value && { value }),
      ...(notBy && { notBy }),
    };
    const defaultAnswer = checkAnswer(asked, {
      answer: otherwise,
      by: 'nobody',
      why: 'nobody answered in time',
    });
    if ('fault' in defaultAnswer || (secondPerson && otherwise === 'yes'))
      throw new MisuseError(
        `question "${key}" cannot default to yes, because it requires a value or approval by a second person`,
      );
    const mail = askApproval(key, { ...question, about });
    const messageId = messageIdOf(runId, `approve ${key}`, mailHost);
    const wait: PendingWait<Answered> = {
      asked,
      why: `an answer to "${question.question}"`,
      withinMs: question.withinMs,
      everyMs: AT_LEAST_EVERY_MS,
      otherwise: () => defaultAnswer,
      ...(mail && { mails: toOutboxItems(mail, { run: runId, messageId, host: mailHost }) }),
    };
    return this.until(APPROVAL_PREFIX + key, wait, async ({ log }) => {
      const storedAnswer = await answerTo(key);
      if (storedAnswer === undefined) return undefined;
      const checked = checkAnswer(asked, storedAnswer);
      if (!('fault' in checked)) return checked;
      log.warn(`the answer that ${storedAnswer.by} gave in advance is not valid and was ignored`, {
        why: checked.fault,
      });
      return undefined;
    });
  }

  /** Parks until the run `child` has ended, which wakes this one. */
  end(key: string, child: string, endOf: (run: string) => Promise<ChildEnd | undefined>): Promise<ChildEnd> {
    const wait: PendingWait<ChildEnd> = {
      label: `Wait for the child run ${key}`,
      phase: 'child-run',
      why: `${child} to end`,
      code: 'child',
      withinMs: Number.POSITIVE_INFINITY,
      everyMs: AT_LEAST_EVERY_MS,
      throughCancel: true,
    };
    return this.until(`end of ${key}`, wait, () => endOf(child));
  }

  async #check<T>(look: WaitCondition<T>, scope: StepScope): Promise<{ found?: T; error?: unknown }> {
    endIdleLogins();
    try {
      return { found: await look(scope) };
    } catch (error) {
      if (!isRetryable(error)) throw error;
      scope.signal.throwIfAborted();
      scope.log.warn('the check failed and will be retried', { why: messageOf(error) });
      return { error };
    }
  }

  #parkOrTimeOut<T>(wait: PendingWait<T>, { since }: StepScope, lastError: unknown): T {
    const { withinMs, everyMs = EVERY_MS, otherwise, mails, throughCancel, asked, code } = wait;
    const why = typeof wait.why === 'function' ? wait.why() : wait.why;
    const { clock, steps } = this.#deps;
    if (steps.cancelled !== undefined && throughCancel === undefined) {
      throw new Cancelled(
        joinClauses(describeCancellation(steps.cancelled), `The run was waiting for ${why}`),
      );
    }
    const untilMs = since.getTime() + withinMs;
    const leftMs = untilMs - clock.now().getTime();
    if (leftMs <= 0) {
      if (otherwise !== undefined) return otherwise();
      throw new PermanentError(`timed out after ${formatDuration(withinMs)} waiting for ${why}`, {
        isUnanswered: lastError !== undefined,
      });
    }
    // The jobs of a site run without a type check.
    if (Number.isNaN(Math.min(everyMs, leftMs)))
      throw new MisuseError(
        `the wait for ${why} has no valid duration (withinMs: ${withinMs}, everyMs: ${everyMs}); give numbers of milliseconds`,
      );
    const hasDeadline = Number.isFinite(leftMs);
    const until = hasDeadline && asked ? { until: new Date(untilMs).toISOString() } : {};
    throw new Blocked({
      state: 'waiting',
      why,
      ...(code && { code }),
      sinceMs: since.getTime(),
      ...(hasDeadline && { untilMs }),
      wakeInMs: Math.ceil(clock.realMs(Math.min(everyMs, leftMs, AT_LEAST_EVERY_MS))),
      ...(mails === undefined ? {} : { mails }),
      ...(asked && { questions: [{ ...asked, ...until }] }),
    });
  }
}

function shortened(lines: readonly string[]): readonly string[] {
  if (lines.length <= MAX_ABOUT) return lines;
  return [...lines.slice(0, MAX_ABOUT - 1), `and ${lines.length - MAX_ABOUT + 1} more`];
}

/** Programs that read only `question` get the details, too. */
function wordsOf({
  question,
  details = [],
}: Question): Pick<RunQuestion, 'question' | 'headline' | 'details'> {
  if (details.length === 0) return { question };
  const lines = renderReport(
    { headline: question, sections: [{ key: 'details', items: details }] },
    { zone: 'UTC' },
  );
  return { question: toSingleLine(lines.join(' ')), headline: question, details };
}
