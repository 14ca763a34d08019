/**
 * The engine's interface for jobs: how a job is declared, and the context that its runs receive.
 *
 * A job is a definition, and a run is one execution of it. A step is a named part of a run whose result is recorded in
 * the run's journal. The effect of a step says whether it is safe to repeat. A step is unknown if it started and its
 * outcome is not known. A parked run is waiting without occupying a worker.
 */

import type { z } from 'zod';
import type { Layout } from '../../common/settings-layout.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import type { ValueSpec } from '../../common/value-spec.ts';
import type { Report, ReportItem } from '../reports/report.ts';
import type { Timers } from './clock.ts';
import type { JournalEntry, StepDisplay } from './execution/journal.ts';
import type { Compute } from './execution/worker-thread.ts';
import type { JobActivity } from './job-activity.ts';
import type { Answered, Effect, Json, LastOutput, Note, RunningCommand, Trigger } from './runs/records.ts';
import type { DeclaredTable, PlainTableName, SplitTable, TableName } from './table-name.ts';

export type { Report } from '../reports/report.ts';
export type { Sheet } from '../reports/sheet.ts';
export type { JournalEntry, StepDisplay } from './execution/journal.ts';
export type { Answered, Effect, Json, Note, Trigger } from './runs/records.ts';

/** The result of checking whether the effect of a step happened. */
export type Verdict<T> =
  | { readonly happened: 'yes'; readonly value: T }
  | { readonly happened: 'no' }
  /** It ended in failure: the step fails and is not tried again. */
  | { readonly happened: 'failed'; readonly why: string }
  /** `begun: false`: it left no trace, see `leavesTrace`. `ended`: the step's `command` is known not to be running. */
  | {
      readonly happened: 'unclear';
      readonly evidence: string;
      readonly begun?: false;
      readonly ended?: true;
    };

/** A command that a step runs on a host, and that would keep running there if the run simply ended. */
export interface StepCommand extends RunningCommand {
  /** Ends the command with its child processes, whichever process has started it. Safe to repeat. */
  readonly stop: (scope: StepScope) => Promise<StoppedCommand>;
  /** The engine calls this once the journal has the step's result or its failure. */
  readonly onSettled?: (step: SettledStep) => void;
  /** The engine stores this with the step's failure. */
  readonly lastOutput?: () => LastOutput;
}

/** The last try of a step that has ended. The first three fields are those of its `StepScope`. */
export interface SettledStep {
  readonly idempotencyKey: string;
  readonly attempt: number;
  readonly since: Date;
  /** Whether an earlier step has failed or may still fail. Resuming the run there would verify this step again. */
  readonly mayBeVerifiedAgain: boolean;
}

export interface StoppedCommand {
  /** `finished`: it had already ended by itself. `may-run`: it is not known to be dead. */
  readonly kind: 'stopped' | 'finished' | 'not-started' | 'may-run';
  /** What became of the command, for people. */
  readonly text: string;
}

export interface Retry {
  /** Total number of tries, including the first. */
  readonly tries: number;
  /** Pause before the second try; it doubles from there, with jitter. */
  readonly firstMs: number;
  readonly maxMs: number;
}

export interface StepOptions<T> extends StepDisplay {
  readonly effect: Effect;
  /** Facts for people that are known before the step begins. `StepScope.describe` replaces them. */
  readonly details?: Json;
  /**
   * Checks whether the effect happened. Required for `verify`. For `once` it can turn unknown into done, and
   * allows another run only if the step never began. For `idempotent` it can save a repetition. Its writes to tables
   * are committed if it finds that the effect happened.
   */
  readonly verify?: (scope: StepScope) => Promise<Verdict<T>>;
  /** What the step depends on. A resumed run whose inputs differ from the journal parks for a decision. */
  readonly inputs?: Json;
  /** Time limit for one try, in ms. Default: ten minutes. */
  readonly timeoutMs?: number;
  /** Time limit for one call of `verify`, in ms. Default: ten minutes. */
  readonly verifyTimeoutMs?: number;
  /** `verify` also receives `revoked`, and then stops what a dead owner left running. */
  readonly verifyStops?: boolean;
  /**
   * The effect always leaves a trace that `verify` can find, so without one even a `once` step may be run
   * again.
   */
  readonly leavesTrace?: boolean;
  /**
   * The name of this machine, if the effect takes place on it. If the step is interrupted, only a daemon on the same
   * machine continues it; without one, a person is asked.
   */
  readonly machine?: string;
  /**
   * After Redis has lost data, a run that starts its job again asks before each `once` step, which may have run in the
   * lost time. This step needs no question, because it checks first that it can do no harm.
   */
  readonly isSafeAfterDataLoss?: boolean;
  readonly retry?: Partial<Retry>;
  /**
   * The step starts a disruption that users could notice. A freeze holds it back before it begins, a
   * cancelled or disarmed run refuses it, and both cancel and halt revoke it while it is running (unless it is `once`).
   * Cleanup steps are not disruptive.
   */
  readonly disruptive?: boolean;
  /**
   * For a disruptive step that must not be held back, because users are already affected. During a freeze, or in a
   * disarmed run, it fails with the code `frozen` and without beginning, so that the job can clean up.
   */
  readonly failsIfFrozen?: boolean;
  /**
   * What the step does in a disarmed run. With `stop`, it stops the run like a disruptive step, although a freeze lets it
   * pass. With `fail`, it fails with the code `frozen`, and the run goes on. With `hold`, the run waits until it is armed
   * again, as with `Job.holdsIfDisarmed`.
   */
  readonly ifDisarmed?: 'stop' | 'fail' | 'hold';
  /**
   * For a disruptive step that begins with checks: it calls `pointOfNoReturn`, and does nothing before that which could
   * not be repeated. If it is interrupted earlier, it runs again without a question, whatever its effect.
   */
  readonly hasPointOfNoReturn?: boolean;
  /** While `verify` gets no answer, the run waits and tries again for this long after the step began. Then it asks a person. */
  readonly patienceMs?: number | undefined;
  /**
   * The command that the step runs. `cancel --now` and the time limit of the run stop it, whatever the effect, and the
   * step then throws `Cancelled`. If it is not known to be dead, the run keeps its leases and asks a person. A
   * `protected` command is stopped only after a confirmation, and its step then fails. No other command starts in a
   * cancelled run.
   */
  readonly command?: StepCommand;
  /**
   * The step is part of the cleanup. It gets its whole time limit even after the run has exceeded its own. A resumed run
   * repeats it, whatever its effect, after new work on its `target`, or after any new work if it has none.
   */
  readonly cleanup?: boolean;
  /** The key, effect or inputs that this step had in earlier versions of the job. Runs that began it then keep its record. */
  readonly formerly?: { readonly key?: string; readonly effect?: Effect; readonly inputs?: Json };
  /** Earlier versions of the job lacked this step, and runs that are already past it catch up on it. */
  readonly added?: boolean;
  /** Called when the step stops to ask a person whether it happened, so that other branches of the job can go on. */
  readonly onUnknown?: () => void;
}

/**
 * State between runs: a hash in Redis. Writes are buffered and committed together with the end of the step.
 * This is Nightshift's own memory, so a step that only reads may write to it, even in a dry run.
 */
export interface TypedTable<Row extends Json> {
  get(key: string): Promise<Row | undefined>;
  /** `keep` maps each row before the next one is parsed, so that a large table takes less memory. */
  all<Kept extends Json>(keep: (row: Row) => Kept): Promise<ReadonlyMap<string, Kept>>;
  all(): Promise<ReadonlyMap<string, Row>>;
  set(key: string, row: Row): void;
  /** For an observation. It is dropped if the stored row has a later `at` when the step ends. */
  setUnlessOlder(key: string, row: Row & { readonly at: string | EpochMs }): void;
  /**
   * For a row that several runs change. If somebody else has written it when the step ends, the pure function `change` is
   * applied to that row instead. Undefined stands for no row.
   */
  update(key: string, change: (row: Row | undefined) => Row | undefined): Promise<void>;
  delete(key: string): void;
}

/** Opens a table that was declared with `defineTable`, or any table by its plain name. */
export interface OpenTable {
  <Row extends Json>(table: SplitTable<Row>): Omit<TypedTable<Row>, 'delete' | 'setUnlessOlder'>;
  <Row extends Json>(table: DeclaredTable<Row>): TypedTable<Row>;
  (name: PlainTableName): Table;
}

/** A table that was opened by its plain name. Each read states the type that it expects. */
interface Table {
  get<T extends Json>(key: string): Promise<T | undefined>;
  /** `keep` maps each row before the next one is parsed, so that a large table takes less memory. */
  all<T extends Json>(keep?: (row: T) => T): Promise<ReadonlyMap<string, T>>;
  set(key: string, value: Json): void;
  delete(key: string): void;
}

export interface Mail {
  /** Mail addresses, and channels such as `webhook:operators`, which are delivered separately. */
  readonly to: readonly string[];
  readonly subject: string;
  readonly text: string;
  /** The text part for mail programs, if it differs from `text`, which webhooks and templates get. */
  readonly wrappedText?: string;
  readonly html?: string;
  /** The page of the console to which a mail to operators links at its end. Default: that of the run. */
  readonly path?: string;
  /** A shorter text for Slack, Teams and Matrix. Default: `text`. */
  readonly chat?: string;
  /** Text files. Channels do not get them. */
  readonly attachments?: readonly {
    readonly fileName: string;
    readonly type: string;
    readonly content: string;
  }[];
  /**
   * Identifies the mail regardless of the run, such as `notice.alice.first.20261127`. The
   * Message-ID is derived from it, and the mail is sent only once for as long as the run that posted it first
   * is kept. Default: derived from the run and the key.
   */
  readonly id?: string;
  /** Where answers go. Default: to the sender. */
  readonly replyTo?: string;
  /** Ids of the earlier mails in the same thread, oldest first. */
  readonly thread?: readonly string[];
  /**
   * This mail to `ctx.operators` explains why the run is about to fail, so its readers get no alert about that failure as
   * well.
   */
  readonly reportsFailure?: boolean;
  /**
   * For a mail that a step sends to addresses: it is kept until the run ends, in whatever way. A later mail with the same
   * key replaces it.
   */
  readonly atEnd?: boolean;
  /** For a mail that a delay would make untrue. The outbox sends the last revision whose time has come, if any. */
  readonly revisions?: readonly MailRevision[];
  /**
   * From this time on, no wording of the mail is true, so the outbox does not send it. Its receipt tells the job to write
   * a new one. ISO 8601 in UTC.
   */
  readonly outdatedAt?: string;
  /** Its job follows up on a failed delivery, so `status` does not list it among the dropped mails. */
  readonly isForOwner?: boolean;
  /** For templates of notifications. Default: a report of the run's job. */
  readonly cause?: MailCause;
  /**
   * A `MailReceipt` that the step has written, and that the outbox updates after each try for as long as it has this
   * `postedAt`. Does not apply to channels.
   */
  readonly receipt?: {
    readonly table: TableName<MailReceipt> | PlainTableName;
    readonly key: string;
    readonly postedAt: string;
  };
}

/** Replaces the wording of a mail that is still in the outbox at the time `ifSentFrom`, which is ISO 8601 in UTC. */
interface MailRevision extends Pick<Mail, 'subject' | 'text' | 'wrappedText' | 'html'> {
  readonly ifSentFrom: string;
  /** It leaves out what the receipt stands for, so the receipt says that the mail is outdated. */
  readonly isRemainder?: boolean;
}

/** What has become of a mail. Times are ISO 8601 in UTC. */
export type MailReceipt = {
  /** `refused` includes a mail that the outbox has given up on. */
  readonly state: 'waiting' | 'accepted' | 'refused';
  readonly postedAt: string;
  /** The time of the latest try. */
  readonly at: string;
  /** Why that try failed. */
  readonly why?: string;
  /** It was given up because the site had no relay, which says nothing about its address. */
  readonly lacksRelay?: true;
  /** It was given up because it had waited until its dates were no longer true. That says nothing about its address either. */
  readonly isOutdated?: true;
  /** See `Mail`. */
  readonly outdatedAt?: string;
};

export interface ScheduledMail {
  readonly at: Date;
  /** `waitsFor` completes the sentence "the run waits for …"; it is undefined while a step is running. */
  readonly write: (waitsFor: string | undefined) => Mail;
}

export interface MailCause {
  readonly event: string;
  readonly job: string;
  /** Set if the event is about one host. Its failure and its recovery have the same `key`. */
  readonly about?: { readonly host: string; readonly key: string; readonly run: string };
}

export interface Log {
  info(message: string, fields?: object): void;
  warn(message: string, fields?: object): void;
  error(message: string, fields?: object): void;
}

/** What the function of a step receives. */
export interface StepScope {
  /**
   * Aborts when the result is no longer wanted: the step timed out, or the run has another owner. Leave the
   * effect alone.
   */
  readonly signal: AbortSignal;
  /**
   * Aborts, for disruptive steps only, when the effect itself is to be stopped (cancel, halt): stop it, leave
   * a consistent state, then throw. The engine waits for that.
   */
  readonly revoked: AbortSignal;
  /** The same for every try of this step, in every process. Use it to name remote effects. */
  readonly idempotencyKey: string;
  /** 1 for the first try, counted across all owners. One that was interrupted before `pointOfNoReturn` does not count. */
  readonly attempt: number;
  /** When the step first began, under any owner. */
  readonly since: Date;
  /** Whether a person resumed the run. Available only in steps, so that a replay takes the same path. */
  readonly resumed: boolean;
  /** When the run was last resumed after it had ended. */
  readonly resumedAt?: Date | undefined;
  /** The key with which the daemon has resumed the run by itself, unless a person has resumed it since. */
  readonly retriedFor: string | undefined;
  /**
   * Who had cancelled the run when this try began, and why; undefined if it was not cancelled. Available only
   * in steps, for the same reason.
   */
  readonly cancelled: string | undefined;
  /** Why the configuration no longer lets this run make changes. For a step that then leaves out part of its work. */
  readonly whyDisarmed?: string | undefined;
  /** The current time. Anything derived from it must be part of what the step returns. */
  readonly now: () => Date;
  readonly log: Log;
  /**
   * For pure computation of more than 100 ms, called as `compute(import.meta.resolve(FILE), planX, …)`.
   * Ends with `signal`.
   */
  readonly compute: Compute;
  readonly table: OpenTable;
  /** Short waits, on the clock of the run. To wait for more than half a minute, park the run instead. */
  readonly timers: Timers;
  /**
   * Reports that there was nothing to do, and why. The step counts as skipped; its return value is still
   * journalled.
   */
  skipped(why: string): void;
  /**
   * Keeps facts for people with the record of this step, such as the result of each check. Unlike a return value, they
   * are kept even if the step fails. A later call replaces them.
   */
  describe(details: Json): void;
  /** Finds a global pattern in the lines of JSON that the run has logged so far, under any owner. */
  readonly searchLog: (pattern: RegExp) => AsyncIterable<RegExpExecArray>;
  /** In `verify` and `stop`: whether the try in question, under any owner, has called `markUntraced`. */
  readonly untraced: boolean;
  /**
   * Journals at once that this try is about to act without leaving its usual trace. Finding no trace later
   * then proves nothing.
   */
  readonly markUntraced: () => Promise<void>;
  /**
   * Call it directly before each request of a step with `hasPointOfNoReturn`. In one atomic call, it checks for a freeze,
   * a halt and a cancellation, and journals that the effect may happen from now on. A refusal ends the try, with the same
   * consequences as before a disruptive step. `failsIfFrozen` is for a step that learns only now that it must not wait.
   */
  readonly pointOfNoReturn: (options?: { readonly failsIfFrozen?: boolean | undefined }) => Promise<void>;
  /**
   * Reads what the effect is about to change. `pointOfNoReturn` journals the value, so that later tries and `verify` get
   * it instead of a new reading. A step has one such value, which must not contain a secret.
   */
  baseline<Value extends Json>(read: () => Promise<Value>): Promise<Value>;
  /** The steps of this run so far, in the order in which they began. For reports, not for decisions. */
  journal(): JournalEntry[];
  /**
   * The answer that a person gave to a question of this or another run, even if it has not been asked yet;
   * undefined if there is no answer. Does not wait for one.
   */
  readonly answer: (key: string, run?: string) => Promise<Answered | undefined>;
  /** Whether that run has ended, in any state; false if the run is not known (any more). */
  readonly hasEnded: (run: string) => Promise<boolean>;
  /** Whether this installation has a record of that run. */
  readonly isKnownRun: (run: string) => Promise<boolean>;
  /** The job of a run and the options that it was given, without their defaults. Undefined once the run has ended. */
  readonly requestOf: (run: string) => Promise<{ readonly job: string; readonly options: Json } | undefined>;
  /** What this run has last noted about a subject, under any owner. For keeping notes up to date, not for decisions. */
  readonly noteAbout: (subject: string) => Promise<Note | undefined>;
  /** Whether a job is making changes right now, and what keeps it from doing so. */
  readonly activityOf: (job: string) => Promise<JobActivity>;
  /** Redis's time in ms since the epoch, if it differs from `now` by more than a few minutes. Either may be the wrong one. */
  readonly disputingTime: () => Promise<number | undefined>;
  /** Makes the run that started this one check again what it is waiting for, so that it need not poll. */
  readonly signalParent: () => Promise<void>;
  /** Queues a mail that is sent once the end of the step is journalled, and not before. */
  mail(key: string, mail: Mail): void;
  /** The Message-ID that `mail` gives to a mail with this key. */
  messageId(key: string, mail: Pick<Mail, 'id'>): string;
  /** Withdraws a mail that an earlier step has queued with `atEnd`, once the end of this step is journalled. */
  withdrawEndMail(key: string): void;
}

/** What a run waits for, and for how long. */
export interface Wait extends StepDisplay {
  /** Completes the sentence "waits for …"; a function is called after each check. */
  readonly why: string | (() => string);
  readonly withinMs: number;
  /** Pause between two checks. Default: one minute. */
  readonly everyMs?: number;
  /**
   * Keep waiting even if the run is cancelled, because what it waits for cannot be stopped and must end
   * before the run does.
   */
  readonly throughCancel?: true;
}

export interface Question {
  readonly question: string;
  /** What somebody has to know in order to answer. */
  readonly details?: readonly ReportItem[];
  readonly withinMs: number;
  /** The answer if nobody responds in time. */
  readonly otherwise: 'yes' | 'no';
  /** What the answer affects, one item per line, such as `hv07: 11 servers are migrated`. */
  readonly about?: readonly string[];
  /** Asks for a value with the answer yes. It needs a default if `otherwise` is yes. */
  readonly value?: ValueSpec;
  /** Whoever started the run, or its topmost parent, may not answer yes. `otherwise` must be no. */
  readonly secondPerson?: boolean;
}

/** How a child run ended: with its return value, or the reason why it failed. */
export type ChildEnd = {
  readonly id: string;
  readonly job: string;
  readonly state: string;
  readonly result?: Json;
  readonly error?: string;
  /** What it reported to people. */
  readonly notes: readonly Note[];
};

/** A child run that has started. */
export interface ForkedRun {
  readonly id: string;
  /** Parks until the run has ended, in any state. Call it once. */
  readonly end: () => Promise<ChildEnd>;
}

/** What every run receives in addition to the clients. */
export interface EngineContext<Options> {
  readonly options: Options;
  /** Whether the request or the configuration has set this option. Otherwise it has its default. */
  readonly isOptionSet?: (name: string) => boolean;
  /** The options as the request and the configuration have set them, without defaults. */
  readonly writtenOptions?: Readonly<Record<string, unknown>>;
  readonly runId: string;
  /** `isDeferred`: it was started for a later time, so whoever started it may not be watching. */
  readonly trigger: Trigger & { readonly isDeferred?: true };
  /** False: a dry run. The engine itself refuses steps with any effect other than `read`. */
  readonly acting: boolean;
  /** Aborts when the run is cancelled or killed, or has another owner. */
  readonly signal: AbortSignal;
  readonly log: Log;
  /** Time of the last step replayed or done, so that a replay sees the same times. */
  now(): Date;
  /**
   * Runs `fn` and journals what it returns; a resumed run takes the journalled value instead. If the process
   * dies between the effect and the journal entry, `effect` decides what happens to the step. Keys are unique
   * within a run. A step that failed permanently fails again with the same message and `code` when
   * replayed. Decide by the code, because a later version may reword the message.
   */
  step<T extends Json | void>(
    key: string,
    options: StepOptions<T>,
    fn: (scope: StepScope) => Promise<T>,
  ): Promise<T>;
  /**
   * Whether this run passed the place of the step `key` before that step was added to the job. `next` is the key of a
   * step that always follows it; the key of `approval(KEY)` is `approval KEY`.
   */
  predates(key: string, next: string): boolean;
  /** Whether the journal has the step. For branches whose order depends on timing: a replay must start the same ones. */
  hasBegun(key: string): boolean;
  /** How often the run has been resumed. A `read` step with this number in its key looks afresh after each resume. */
  readonly resumes: number;
  /**
   * Acquires the exclusive lease `name`. Parks the run while another run holds it; first come, first served.
   * Kept until `release` or the end of the run. A replay does not acquire again what the run has released
   * since. Acquiring it twice in a run gives one lease. `onWait` is called if it has to wait.
   */
  lease(name: string, why: string, onWait?: () => void): Promise<void>;
  /** Like `lease`, but runs that share a lease hold it together. They still exclude a run that needs it alone. */
  shareLease(name: string, why: string, onWait?: () => void): Promise<void>;
  release(name: string): Promise<void>;
  /**
   * Calls `look` until it returns a value. Between two calls the run is parked and takes up no worker and no
   * slot, for weeks if necessary; it keeps its leases. A retryable error counts as no value. Fails
   * permanently after `withinMs`.
   */
  waitUntil<T extends Json>(
    key: string,
    wait: Wait,
    look: (scope: StepScope) => Promise<T | undefined>,
  ): Promise<T>;
  /** Parks the run for `ms`. */
  sleep(key: string, ms: number, label?: string | StepDisplay): Promise<void>;
  /**
   * Asks operators by mail; the answer may already have been given. Parks the run until there is an answer or
   * the time runs out.
   */
  approval(key: string, question: Question): Promise<Answered>;
  /**
   * Starts another run, exactly once; its id is derived from the id of this run and the key. It outlives this
   * run. A frozen, disarmed or cancelled run starts none.
   */
  start(key: string, job: string, options: Json, label?: string): Promise<string>;
  /** Like `start`, but parks until that run has ended, in any state. Cancelling this run cancels it. */
  call(key: string, job: string, options: Json, label?: string | StepDisplay): Promise<ChildEnd>;
  /** Like `call`, but this run continues until it asks for the end. The end of that run wakes any wait of this one. */
  fork(key: string, job: string, options: Json, label?: string): Promise<ForkedRun>;
  /**
   * Takes one of `places` slots called `name`, first come, first served; parks the run while all are taken.
   * If runs ask for different numbers, none shares the slots with more runs than it has allowed.
   * The slot is given up whenever the run parks: use a lease for what must be held across waits.
   */
  slot(name: string, places: number, why: string): Promise<void>;
  /** Puts a mail into the outbox, once; its Message-ID is derived from the run and the key. */
  mail(key: string, mail: Mail, label?: string): Promise<void>;
  /**
   * Sends a mail at a later time, once, unless the run has withdrawn it or ended by then. It is also sent while a freeze
   * or a halt holds the run, or a step is polling, but not while the run needs a decision.
   */
  scheduleMail(key: string, mail: ScheduledMail): void;
  withdrawMail(key: string): void;
  note(note: Note): void;
  report(report: Report): void;
  progress(done: number, total: number, unit: string): void;
}

export type StepKeys = readonly (string | RegExp)[];

export interface Job<Schema extends z.ZodType = z.ZodType, Clients = unknown> {
  /** A few words, shown in the web console. Default: derived from the name. */
  readonly title?: string;
  /** One sentence, imperative. */
  readonly summary: string;
  readonly options: Schema;
  /** Which options people are shown first, and the subjects of the others. Default: all in one list. */
  readonly layout?: Layout;
  /** Time limit for a run, including waits. */
  readonly timeoutMs?: number;
  /**
   * What happens if the job is started for real, in any way, while such a run of it is open: the new run waits for its
   * turn, or is refused. Runs that another run starts always wait. Default: both run at once.
   */
  readonly overlap?: 'queue' | 'refuse';
  /** In the API and the console, only a permission that names this job may start it. Its options are audited. */
  readonly restricted?: boolean;
  /**
   * The job skips every target for which it is not armed, and does all its work for the others. Under partial arming it
   * may therefore run commands, send mails, and make the calls that cannot be checked, such as silencing alerts. Its
   * changes to servers and hypervisors through `ctx.cloud` and `ctx.bmc` are checked like those of any job.
   */
  readonly selectsArmedTargets?: boolean;
  /** Its `read` steps and waits change nothing, so under partial arming they may run commands on any host. */
  readonly readsAnyHost?: boolean;
  /** Its commands also change hosts that a claim or an outage holds, as those of a backup would. */
  readonly includeHeldHosts?: boolean;
  /**
   * A run is disarmed once the configuration no longer lets its job make changes, and is then cancelled at its next
   * disruptive step. With this, it waits there until the job is armed again, and so do the runs that it calls.
   */
  readonly holdsIfDisarmed?: boolean;
  /**
   * The daemon starts this job to follow up on, or to undo, the work of the run in its trigger. It begins without any
   * arming, and counts as armed while that run's job or one of these is.
   */
  readonly followsUp?: readonly string[];
  /** With false, the ends of its runs raise no alert and need no attention. A run that waits for a decision still does. */
  readonly alerts?: boolean;
  /** The job changes only Nightshift's own records, and does so whether or not the run may act. */
  readonly hasNoDryRun?: boolean;
  /** A sentence on what a dry run does, for a job whose dry run changes Nightshift's own records or files. */
  readonly dryRunNote?: string;
  /** The job whose maintenance window applies if this one has none. */
  readonly windowFrom?: string;
  /**
   * For a run that ends without its work unless the maintenance window is open: how much of the window must be left, in
   * milliseconds. Undefined for a run that waits for the window, or does something useful without it.
   */
  windowNeededMs?(options: z.output<Schema>): number | undefined;
  /** Whether a run does the same with a closed maintenance window, for example because it only plans later work. */
  needsNoWindow?(options: z.output<Schema>): boolean;
  /** Boolean options that, if they are true, are also set for the runs that this job starts, where those have them. */
  readonly passesOn?: readonly string[];
  /**
   * A whole number, 1 by default. Raise it when steps change: daemons with a lower version then leave the runs that
   * this one has created or advanced to other daemons.
   */
  readonly version?: number;
  /** Keys of steps with an effect that earlier versions had and this one no longer calls. They may depend on the run's options. */
  readonly removedSteps?: StepKeys | ((storedOptions: Json) => StepKeys);
  /** Converts the options of a run that an earlier version created. Called only if they do not fit `options`. */
  readonly upgradeOptions?: (
    stored: Readonly<Record<string, Json | undefined>>,
  ) => Record<string, Json | undefined>;
  /** The return value is kept with the run, up to 64 KiB, and passed to the run that called it. */
  run(ctx: EngineContext<z.output<Schema>> & Clients): Promise<Json | void>;
}
