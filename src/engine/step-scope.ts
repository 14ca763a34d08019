/** The scope passed to one try of a step. Its table writes and mails are buffered until the step has ended. */
import type { Attempt, StepDependencies } from './attempt.ts';
import type { StepScope } from './job.ts';
import { messageIdOf, type OutboxItem, toOutboxItems } from './outbox.ts';
import { type TableWrite, tableIn } from './tables.ts';
import { openComputeThread } from './worker-thread.ts';

export interface AttemptScope extends StepScope {
  readonly stop: AbortController;
  readonly revoke: AbortController;
  readonly writes: TableWrite[];
  readonly mails: OutboxItem[];
  skippedWhy: string | undefined;
}

/**
 * `signal` is the one of `stop` itself: combining two signals would cost as much as everything else around a
 * try.
 */
export function scopeOf<T>(
  { key, tries, startedAt }: Attempt<T>,
  deps: StepDependencies,
  given: Pick<AttemptScope, 'stop' | 'signal' | 'timers' | 'cancelled'>,
): AttemptScope {
  const { redis, prefix, mailHost, runLog, runId, resumes, clock } = deps;
  const revoke = new AbortController();
  const writes: TableWrite[] = [];
  const mails: OutboxItem[] = [];
  const scope: AttemptScope = {
    ...given,
    revoke,
    writes,
    mails,
    skippedWhy: undefined,
    revoked: revoke.signal,
    idempotencyKey: `${runId}/${key}`,
    attempt: tries,
    since: new Date(startedAt),
    resumed: resumes > 0,
    now: () => clock.now(),
    log: runLog.forStep(key, tries),
    compute: openComputeThread(given.signal, (work) => clock.standStill?.(work)),
    table: (name) => tableIn(redis, prefix, name, writes),
    answer: (question, run) => deps.answerTo(question, run),
    hasEnded: async (run) => (await deps.endOf(run)) !== undefined,
    mail: (name, mail) =>
      void mails.push(
        ...toOutboxItems(mail, {
          run: runId,
          messageId: messageIdOf(runId, name, mailHost, resumes),
          host: mailHost,
        }),
      ),
    skipped: (why) => {
      scope.skippedWhy = why;
    },
  };
  return scope;
}
