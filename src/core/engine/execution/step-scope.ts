/** The scope passed to one attempt of a step. Its table writes and mails are buffered until the step has ended. */

import type { Redis } from 'ioredis';
import type { Clock } from '../clock.ts';
import type { Answered, ChildEnd, Json, Mail, OpenTable, StepDisplay, StepScope } from '../job.ts';
import { messageIdFor, messageIdOf, type OutboxItem, toOutboxItems } from '../outbox.ts';
import type { ScriptName, ScriptResult } from '../redis/scripts.ts';
import type { RunLog } from '../runs/run-log.ts';
import type { ConvertedTable } from '../table-name.ts';
import { type TableWrite, tableIn } from '../tables.ts';
import { entriesOf, type StepRecord } from './journal.ts';
import type { Lease } from './lease.ts';
import { openComputeThread } from './worker-thread.ts';

/** The configuration no longer lets a run make changes. It cannot change under an owner, because a reload hands runs over. */
interface Disarming {
  readonly why: string;
  /** See `Job.holdsIfDisarmed`. */
  readonly holds: boolean;
}

/** What steps need from their run. */
export interface StepDependencies {
  readonly runId: string;
  readonly resumes: number;
  readonly reopenedAt: Date | undefined;
  readonly retries: readonly string[];
  readonly isRetry: boolean;
  /** False in a dry run. */
  readonly acting: boolean;
  readonly disarming?: Disarming | undefined;
  /** See `AcquiredRun.endedAs`. */
  readonly hasEnded: boolean;
  /** See `AcquiredRun.repeats`. */
  readonly repeats: string | undefined;
  readonly journal: Map<string, StepRecord>;
  /** The version of the job, if the job has changed since the run began. */
  readonly changedTo: number | undefined;
  /** Calls a script on this run, with its fence. */
  readonly call: (name: ScriptName, args: object, blob?: Buffer) => Promise<ScriptResult>;
  /** Called whenever a step has paused. */
  readonly afterPause?: () => void;
  /** No step runs without it. */
  readonly lease: Pick<Lease, 'isOver' | 'held'>;
  /** The clock that the job sees. */
  readonly clock: Clock;
  /** For reads only: blobs and tables. */
  readonly redis: Redis;
  readonly prefix: string;
  readonly mailHost: string;
  readonly runLog: RunLog;
  /** Prepares text from outside, such as an error message, for storage: removes secrets and truncates it. */
  readonly sanitize: (text: string) => string;
  /** The mail that asks operators about a step whose outcome is unknown. */
  readonly askOperators: (step: string, evidence: string) => Mail | undefined;
  /** The answer to a question of this or another run, if there is one. */
  readonly answerTo: (key: string, run?: string) => Promise<Answered | undefined>;
  /** How a run ended; undefined if it has not. */
  readonly endOf: (run: string) => Promise<ChildEnd | undefined>;
  readonly isKnownRun: (run: string) => Promise<boolean>;
  readonly requestOf: StepScope['requestOf'];
  readonly noteOf: (run: string, subject: string) => ReturnType<StepScope['noteAbout']>;
  readonly activityOf: StepScope['activityOf'];
  readonly disputingTime: StepScope['disputingTime'];
}

export interface AttemptScope extends StepScope {
  readonly stop: AbortController;
  readonly revoke: AbortController;
  readonly writes: TableWrite[];
  /** An entry with nothing but a key withdraws the mail that is kept for the end of the run. */
  readonly mails: (OutboxItem | { readonly key: string })[];
  skippedWhy: string | undefined;
}

/**
 * `signal` is the one of `stop` itself: combining two signals would cost as much as everything else around a
 * try.
 */
export function scopeOf(
  attempt: {
    readonly key: string;
    readonly tries: number;
    readonly startedAt: string;
    readonly options: StepDisplay;
    details?: Json;
    baseline?: Json | undefined;
    readonly isBeforePoint?: boolean;
  },
  deps: StepDependencies,
  given: Pick<
    AttemptScope,
    'stop' | 'signal' | 'timers' | 'cancelled' | 'untraced' | 'markUntraced' | 'pointOfNoReturn'
  >,
): AttemptScope {
  const { key, tries, startedAt } = attempt;
  const { redis, prefix, mailHost, runLog, runId, resumes, retries, clock } = deps;
  const revoke = new AbortController();
  const writes: TableWrite[] = [];
  const mails: AttemptScope['mails'] = [];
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
    resumed: resumes > retries.length,
    resumedAt: deps.reopenedAt,
    retriedFor: deps.isRetry ? retries.at(-1) : undefined,
    whyDisarmed: deps.disarming?.why,
    now: () => clock.now(),
    log: runLog.forStep(key, tries, attempt.options),
    searchLog: runLog.search,
    compute: openComputeThread(given.signal, clock),
    table: ((table: string | ConvertedTable<Json>) => tableIn(redis, prefix, table, writes)) as OpenTable,
    answer: (question, run) => deps.answerTo(question, run),
    signalParent: async () => {
      await deps.call('signal-parent', {});
    },
    activityOf: deps.activityOf,
    disputingTime: deps.disputingTime,
    hasEnded: async (run) => (await deps.endOf(run)) !== undefined,
    isKnownRun: deps.isKnownRun,
    requestOf: deps.requestOf,
    noteAbout: (subject) => deps.noteOf(runId, subject),
    mail: (name, mail) =>
      void mails.push(
        ...toOutboxItems(mail, {
          run: runId,
          messageId: messageIdOf(runId, name, mailHost, resumes),
          host: mailHost,
        }).map((item, index) => ({ ...item, key: `${name} ${index}` })),
      ),
    messageId: (name, { id }) =>
      id === undefined ? messageIdOf(runId, name, mailHost, resumes) : messageIdFor(id, mailHost),
    withdrawEndMail: (name) => void mails.push({ key: `${name} 0` }),
    describe: (details) => {
      const clean = (_: string, value: unknown) => (typeof value === 'string' ? deps.sanitize(value) : value);
      attempt.details = JSON.parse(JSON.stringify(details, clean)) as Json;
    },
    baseline: async <Value extends Json>(read: () => Promise<Value>) => {
      if (attempt.isBeforePoint || attempt.baseline === undefined) attempt.baseline = await read();
      return attempt.baseline as Value;
    },
    journal: () => entriesOf(deps.journal),
    skipped: (why) => {
      scope.skippedWhy = why;
    },
  };
  return scope;
}
