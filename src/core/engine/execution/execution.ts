/**
 * Executes one run for one owner: runs its job from the top until the run ends, waits, or passes to another
 * owner.
 *
 * A branch of the job that must wait is suspended. When no other branch can continue either, the run is parked. The
 * next owner replays it, unless it is this process, which may `resume` the suspended branches instead.
 */

import { setImmediate as turn } from 'node:timers/promises';
import { messageOf } from '../../../common/errors.ts';
import { isMapping } from '../../../common/is-mapping.ts';
import { childRunId } from '../../../common/run-names.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { withLines } from '../../reports/render-text.ts';
import type { Continuation } from '../definition.ts';
import {
  type Block,
  Blocked,
  Cancelled,
  describeCancellation,
  FenceLost,
  MisuseError,
  RedisDistrusted,
  StepFailed,
  TIME_LIMIT,
} from '../errors.ts';
import type { EngineContext, Job, Json, Mail, Note, StepDisplay } from '../job.ts';
import { Logins } from '../one-login.ts';
import type { OutboxItem } from '../outbox.ts';
import { starterOf } from '../runs/answers.ts';
import { parseOptions } from '../runs/run-options.ts';
import { describeJobError } from '../site-modules.ts';
import type { AcquiredRun } from './acquired-run.ts';
import { HANDED_OVER } from './attempt.ts';
import { displayOf } from './journal.ts';
import { ReplayCheck } from './replay-check.ts';
import { ScheduledMails } from './scheduled-mails.ts';
import { Steps } from './step.ts';
import type { StepDependencies } from './step-scope.ts';
import { type WaitDependencies, Waits } from './waits.ts';

/** `lost`: another owner has the run, or Redis is not trusted; nothing more was written. */
export type Outcome = 'succeeded' | 'failed' | 'cancelled' | 'waiting' | 'needs-decision' | 'queued' | 'lost';

export type ExecutionDependencies = Omit<
  StepDependencies,
  | 'runId'
  | 'resumes'
  | 'reopenedAt'
  | 'retries'
  | 'isRetry'
  | 'acting'
  | 'hasEnded'
  | 'repeats'
  | 'journal'
  | 'changedTo'
> &
  Pick<WaitDependencies, 'answerTo' | 'askApproval'> & {
    readonly alertOnSuccess: boolean;
    readonly recordNotes: RecordNotes | undefined;
    /** Leaves the run to other daemons; false if all of them have tried it. */
    readonly decline: (why: string) => Promise<boolean>;
    /** Creates a child run, or finds the existing one. */
    readonly makeChild: (child: ChildRun) => Promise<void>;
  };

export type RecordNotes = (run: Pick<AcquiredRun, 'id' | 'job'>, notes: readonly Note[]) => Promise<void>;

/** Returns the `ctx` that the job gets, which may check its calls. As a method, it lets any engine be an `Engine<object>`. */
export type BindContext<Clients> = {
  bind(
    ctx: EngineContext<unknown> & Clients,
    job: Pick<Job, 'selectsArmedTargets' | 'readsAnyHost'>,
  ): Promise<EngineContext<unknown> & Clients>;
}['bind'];

export interface ChildRun {
  readonly id: string;
  readonly job: string;
  readonly options: Json;
  /** See `Job.passesOn`. */
  readonly inherited: readonly string[];
  readonly acting: boolean;
  readonly parent: string;
  /** The fence of the parent. */
  readonly fence: string;
  /** It is cancelled with its parent. */
  readonly attached: boolean;
}

type ChildRequest = { readonly job: string; readonly options: Json; readonly label?: string | StepDisplay };

/** Why a run cannot continue, and all leases and slots that would let it. */
type Parking = Omit<Block, 'lease' | 'slot'> & {
  readonly leases?: readonly string[];
  readonly slots?: readonly string[];
  readonly endQuestioned?: string;
};

/** `error` is undefined if the job has returned. `result` is what it returned, as JSON. */
type JobEnd = { readonly error: unknown; readonly result?: string | undefined };

interface StatusUpdate {
  notes: Record<string, string>;
  report?: string;
  progress?: string;
  mails?: OutboxItem[];
}

export class Execution<Clients extends object> {
  readonly #run: AcquiredRun;
  readonly #deps: ExecutionDependencies;
  readonly #continuation: Continuation<Clients>;
  readonly #replayCheck: ReplayCheck;
  readonly #steps: Steps;
  readonly #waits: Waits;
  readonly #scheduled: ScheduledMails;
  readonly #logins = new Logins();
  #fence: string;
  #jobEnd: Promise<JobEnd> | undefined;
  #stopped = Promise.withResolvers<Parking | 'lost'>();
  #blocks: Block[] = [];
  /** For each of the blocks that is a wait, the function that checks it again. */
  readonly #waitRechecks: (() => void)[] = [];
  #isSuspended = false;
  /** The key of each run that it started, by run id. */
  readonly #childKeysById = new Map<string, string>();
  /** How often the job has acquired each lease; a replay repeats the same number. */
  readonly #leaseCounts = new Map<string, number>();
  /** The number of calls from the job into the engine that have not returned yet. */
  #inFlight = 0;
  /** The job has returned or thrown; none of its branches begins anything more. */
  #hasJobReturned = false;
  readonly #allCallsEnded = Promise.withResolvers<void>();
  #expired = false;
  /** The latest `AcquiredRun.interrupt` that this process has received. */
  #interrupt: string | undefined;
  #handingOver = false;
  #update: StatusUpdate = { notes: {} };
  #updating: Promise<void> | undefined;
  /** The site's time zone, for the lines of reports. The clients name it. */
  #zone = 'UTC';

  constructor(run: AcquiredRun, continuation: Continuation<Clients>, deps: ExecutionDependencies) {
    this.#run = run;
    this.#fence = run.fence;
    this.#deps = deps;
    const { id, resumes, reopenedAt, retries, isRetry, acting, repeats, journal } = run;
    const { job, changed } = continuation;
    const changedTo = changed ? (job.version ?? 1) : undefined;
    this.#continuation = continuation;
    const removedSteps =
      typeof job.removedSteps === 'function' ? job.removedSteps(continuation.options) : job.removedSteps;
    this.#replayCheck = new ReplayCheck(journal, { changed, removedSteps });
    this.#scheduled = new ScheduledMails(run, deps);
    const afterPause = () => this.#postDueMails();
    this.#steps = new Steps(
      {
        ...deps,
        runId: id,
        resumes,
        reopenedAt,
        retries,
        isRetry,
        acting,
        hasEnded: this.#hasEnded,
        repeats,
        journal,
        changedTo,
        afterPause,
      },
      this.#replayCheck,
    );
    const starter = () => starterOf(deps.redis, deps.prefix, id);
    this.#waits = new Waits({ ...deps, steps: this.#steps, runId: id, starter });
    if (run.cancel !== undefined) this.cancel(run.cancel, run.interrupt);
    if (run.expired) this.expire();
  }

  /** Runs the job to its end or next wait, whatever it does. Resolves with the outcome. */
  work(clients: () => Promise<Clients>, bind: BindContext<Clients> = async (ctx) => ctx): Promise<Outcome> {
    return this.#logins.during(() => {
      this.#jobEnd = this.#runJob(clients, bind);
      return this.#untilStopped();
    });
  }

  /** Whether the run is parked only because of waits, and none of its branches has called the engine since. */
  get canResume(): boolean {
    return this.#isSuspended && this.#inFlight === 0 && !this.#steps.gone.aborted;
  }

  /** Whether the run leaves room for new ones: it only watches commands, or it is a child, which its parent paces. */
  get leavesRoom(): boolean {
    return this.#steps.isWatching || this.#run.trigger.kind === 'run';
  }

  /** Like `work`, but continues where the run was parked. Only for a run that nobody else has touched since. */
  resume(fence: string): Promise<Outcome> {
    this.#fence = fence;
    this.#isSuspended = false;
    this.#stopped = Promise.withResolvers();
    this.#blocks = [];
    for (const check of this.#waitRechecks.splice(0)) check();
    return this.#logins.during(() => this.#untilStopped());
  }

  async #untilStopped(): Promise<Outcome> {
    try {
      const end = await Promise.race([this.#jobEnd!, this.#stopped.promise]);
      if (end === 'lost') return 'lost';
      if (this.#hasEnded && !this.#handingOver) return await this.#closeAgain();
      if (!isParking(end)) return await this.#end(end);
      const outcome = await this.#park(this.#withScheduledMails(end));
      const areAllBlocksWaits = this.#waitRechecks.length === this.#blocks.length;
      this.#isSuspended = end.state === 'waiting' && areAllBlocksWaits;
      return outcome;
    } catch (error) {
      if (error instanceof FenceLost || error instanceof RedisDistrusted) return 'lost';
      throw error;
    } finally {
      const reason = new FenceLost('this process is no longer executing the run');
      if (this.canResume) this.#steps.suspend(reason);
      else this.#steps.leave(reason);
    }
  }

  /** The run was cancelled: revokes running disruptions; no new one begins. With `interrupt`, its commands are stopped. */
  cancel(why: string, interrupt?: string): void {
    this.#steps.cancel(why);
    if (interrupt === undefined) return;
    this.#interrupt = interrupt;
    this.#steps.interrupt(JSON.parse(interrupt) as string[]);
  }

  /** The run exceeded its time limit: like `cancel --now`, but the run ends as failed. */
  expire(): void {
    this.#expired = true;
    this.#steps.cancel(TIME_LIMIT);
    this.#steps.interrupt([]);
  }

  /** Revokes running disruptions; their steps are resumed after the thaw. */
  halt(why: string): void {
    this.#steps.halt(why);
  }

  /** The run has another owner or Redis is not trusted: stops at once and writes nothing more. */
  lose(): void {
    this.#steps.leave(new FenceLost(`run ${this.#run.id} was taken over by another process`));
    this.#stopped.resolve('lost');
  }

  /**
   * The lease has expired, so the next owner may already be doing what a running step does. Between two steps
   * nothing is running, and the run waits for Redis, which knows its owner.
   */
  lapse(): void {
    if (this.#steps.isStepRunning) this.lose();
  }

  /** Hands the run over to its next owner, as soon as no `once` step is running. */
  handOver(): void {
    this.#handingOver = true;
    this.#steps.handOver();
    this.#parkIfBlocked();
  }

  /**
   * Whether the run had already ended, and is replayed only to stop the commands that it left running. It then takes no
   * leases, reports nothing and begins no step.
   */
  get #hasEnded(): boolean {
    return this.#run.endedAs !== undefined;
  }

  get #needsLeases(): boolean {
    return this.#run.acting && !this.#hasEnded;
  }

  async #closeAgain(): Promise<Outcome> {
    const state = this.#run.endedAs as Outcome;
    await this.#call('end-run', { state });
    return state;
  }

  async #runJob(clients: () => Promise<Clients>, bind: BindContext<Clients>): Promise<JobEnd> {
    try {
      const { job, options } = this.#continuation;
      const ctx = this.#context(parseOptions(this.#run.job, job.options, options));
      if (this.#run.alone)
        await ctx.lease(`job ${this.#run.job}`, 'only one run of this job is allowed at a time');
      const site = await clients();
      this.#zone = (site as { zone?: string } | undefined)?.zone ?? 'UTC';
      const result = await job.run(await bind({ ...site, ...ctx }, job));
      return { error: undefined, result: result === undefined ? undefined : serializeResult(result) };
    } catch (error) {
      return { error: error ?? new Error('the job threw null or undefined instead of an error') };
    } finally {
      while (this.#updating !== undefined) await this.#updating;
      // If one of several branches failed, the running steps of the others are completed and journalled.
      this.#hasJobReturned = true;
      if (this.#inFlight > 0) await this.#allCallsEnded.promise;
    }
  }

  #context(options: unknown): EngineContext<unknown> {
    const steps = this.#steps;
    const { id, trigger, wasDeferred, acting, journal } = this.#run;
    return {
      options,
      isOptionSet: (name) => isMapping(this.#run.options) && name in this.#run.options,
      writtenOptions: isMapping(this.#run.options) ? this.#run.options : {},
      runId: id,
      trigger: wasDeferred ? { ...trigger, isDeferred: true } : trigger,
      acting,
      signal: steps.gone,
      log: this.#deps.runLog.log,
      now: () => steps.now,
      step: (key, options, fn) =>
        this.#guarded(
          () => steps.run(key, options, fn),
          ({ state }) => state === 'needs-decision' && options.onUnknown?.(),
        ),
      resumes: this.#run.resumes,
      hasBegun: (key) => journal.has(key),
      predates: (key, next) => !journal.has(key) && journal.has(next),
      waitUntil: (key, wait, look) => this.#waiting(() => this.#waits.until(key, wait, look)),
      sleep: (key, ms, label) => this.#waiting(() => this.#waits.sleep(key, ms, displayOf(label))),
      approval: (key, question) => this.#waiting(() => this.#waits.approval(key, question)),
      start: (key, job, options, label) =>
        this.#guarded(() => this.#start(key, { job, options, label, attached: false })),
      call: async (key, job, options, label) => (await this.#fork(key, { job, options, label })).end(),
      fork: (key, job, options, label) => this.#fork(key, { job, options, label }),
      slot: (name, places, why) => this.#guarded(() => this.#slot(name, places, why)),
      lease: (name, why, onWait) => this.#guarded(() => this.#lease(name, why), onWait),
      shareLease: (name, why, onWait) =>
        this.#guarded(() => this.#lease(name, why, { shared: true }), onWait),
      release: (name) => this.#guarded(() => this.#release(name)),
      mail: (key, mail, label) => this.#guarded(() => this.#mail(key, mail, label)),
      scheduleMail: (key, mail) => {
        if (acting) this.#scheduled.schedule(key, mail);
      },
      withdrawMail: (key) => this.#scheduled.withdraw(key),
      note: (note) =>
        this.#updateStatus((update) => void (update.notes[note.subject] = JSON.stringify(note))),
      report: (report) =>
        this.#updateStatus((update) => void (update.report = JSON.stringify(withLines(report, this.#zone)))),
      progress: (done, total, unit) =>
        this.#updateStatus((update) => void (update.progress = JSON.stringify({ done, total, unit }))),
    };
  }

  /** The id is the same in every process, so a child is created only once. In a dry run it is a dry run, too. */
  async #start(key: string, { label, ...child }: ChildRequest & { attached: boolean }): Promise<string> {
    const { id: parent, acting } = this.#run;
    const id = childRunId(parent, key);
    const other = this.#childKeysById.get(id);
    if (other !== undefined && other !== key)
      throw new MisuseError(`"${other}" and "${key}" would both start the run ${id}; rename one of them`);
    this.#childKeysById.set(id, key);
    const options = acting
      ? ({ effect: 'idempotent', disruptive: true } as const)
      : ({ effect: 'read' } as const);
    return this.#steps.run(`start ${key}`, { ...options, ...displayOf(label) }, async () => {
      const { job, options: own } = this.#continuation;
      const inherited = (job.passesOn ?? []).filter((name) => (own as Record<string, Json>)[name] === true);
      await this.#deps.makeChild({ ...child, inherited, id, acting, parent, fence: this.#fence });
      return id;
    });
  }

  async #fork(key: string, child: ChildRequest) {
    const id = await this.#guarded(() => this.#start(key, { ...child, attached: true }));
    return { id, end: () => this.#waiting(() => this.#waits.end(key, id, this.#deps.endOf)) };
  }

  async #slot(name: string, places: number, why: string): Promise<void> {
    if (!this.#needsLeases) return;
    const { verdict, rest } = await this.#call('acquire-slot', { name, places, why });
    if (verdict === 'CANCELLED') throw new Cancelled(`cancelled by ${String(rest[0])}`);
    if (verdict !== 'WAIT') return;
    const slot = places === 1 ? 'the only slot' : `one of the ${places} slots`;
    throw new Blocked({ state: 'waiting', why: `${slot} of "${name}"`, slot: name });
  }

  // A dry run holds nothing, so it neither waits nor keeps others waiting.
  async #lease(name: string, why: string, mode?: { readonly shared: true }): Promise<void> {
    if (!this.#needsLeases) return;
    const nth = (this.#leaseCounts.get(name) ?? 0) + 1;
    this.#leaseCounts.set(name, nth);
    const { verdict, rest } = await this.#call('acquire-lease', { name, why, nth, ...mode });
    if (verdict === 'CANCELLED') throw new Cancelled(`cancelled by ${String(rest[0])}`);
    if (verdict !== 'WAIT') return;
    if (this.#steps.cancelled !== undefined) throw new Cancelled(describeCancellation(this.#steps.cancelled));
    const [holder, holds] = rest as [string, string];
    const what = `"${name}", which is held by ${holder}${holds === '' ? '' : ` (${holds})`}`;
    throw new Blocked({ state: 'waiting', why: what, lease: name });
  }

  async #release(name: string): Promise<void> {
    if (this.#needsLeases) await this.#call('release-lease', { name, nth: this.#leaseCounts.get(name) ?? 0 });
  }

  async #mail(key: string, mail: Mail, label?: string): Promise<void> {
    // A site's job runs without a check of its types, and a dry run should find this mistake too.
    if (!Array.isArray((mail as Mail | undefined)?.to))
      throw new MisuseError(
        "ctx.mail needs a key and a list of recipients, as in ctx.mail('report', { to: ctx.operators, subject, text })",
      );
    if (!this.#run.acting) {
      this.#deps.runLog.log.info('dry run: mail not sent', { subject: mail.subject, to: mail.to });
      return;
    }
    await this.#steps.run(`mail ${key}`, { effect: 'idempotent', label }, (scope) => {
      scope.mail(key, mail);
      return Promise.resolve();
    });
  }

  #postDueMails(): void {
    const due = this.#scheduled.takeDue();
    if (due.length > 0)
      this.#updateStatus((update) => void (update.mails = [...(update.mails ?? []), ...due]));
  }

  /** A run that waits posts the scheduled mails that are due, and wakes for the next one. */
  #withScheduledMails(parking: Parking): Parking {
    if (parking.state !== 'waiting') return parking;
    const mails = [...(parking.mails ?? []), ...this.#scheduled.takeDue(parking.why)];
    const wakeInMs = Math.min(parking.wakeInMs ?? Infinity, this.#scheduled.wakeInMs);
    return { ...parking, ...(mails.length > 0 && { mails }), ...(Number.isFinite(wakeInMs) && { wakeInMs }) };
  }

  /** Updates made in one turn of the event loop are written together. */
  #updateStatus(change: (update: StatusUpdate) => void): void {
    if (this.#hasEnded) return;
    change(this.#update);
    this.#updating ??= this.#guarded(async () => {
      await turn();
      this.#updating = undefined;
      const update = this.#update;
      this.#update = { notes: {} };
      await this.#call('update-run-status', update);
      const notes = this.#run.acting
        ? Object.values(update.notes).map((note) => JSON.parse(note) as Note)
        : [];
      if (notes.length > 0) await this.#deps.recordNotes?.(this.#run, notes);
    }).catch((error: unknown) => {
      this.#deps.runLog.log.warn('could not save notes or progress of the run', { why: messageOf(error) });
    });
  }

  /**
   * Runs a call of the job. If the run must stop there, the promise never settles, which suspends that branch
   * of the job.
   */
  async #guarded<T>(act: () => Promise<T>, onBlocked?: (block: Block) => unknown): Promise<T> {
    if (this.#hasJobReturned) return new Promise<never>(() => {});
    this.#inFlight += 1;
    try {
      const pending = act();
      if (this.#replayCheck.held > 0) this.#parkIfBlocked();
      return await pending;
    } catch (error) {
      if (error instanceof Cancelled) this.#replayCheck.relax();
      if (error instanceof Blocked) {
        this.#blocks.push(error.block);
        onBlocked?.(error.block);
      } else if (error instanceof FenceLost || error instanceof RedisDistrusted) this.lose();
      else throw error;
    } finally {
      this.#inFlight -= 1;
      if (this.#hasJobReturned && this.#inFlight === 0) this.#allCallsEnded.resolve();
      this.#parkIfBlocked();
    }
    return new Promise<never>(() => {});
  }

  /** Like `#guarded`, for a wait. If the run is resumed, the wait is checked again, and the promise may still settle. */
  async #waiting<T>(wait: () => Promise<T>): Promise<T> {
    for (;;) {
      const resumed = Promise.withResolvers<void>();
      const checked = this.#guarded(wait, () => this.#waitRechecks.push(resumed.resolve));
      // If the wait blocks, `checked` never settles, and the loop continues only when the run is resumed.
      const finished = await Promise.race([checked.then((value) => ({ value })), resumed.promise]);
      if (finished) return finished.value;
    }
  }

  /** Parks the run when something blocks it and nothing has been in flight for a turn of the event loop. */
  #parkIfBlocked(): void {
    const mayHaveToPark = this.#handingOver || this.#blocks.length > 0 || this.#replayCheck.held > 0;
    if (!mayHaveToPark) return;
    setImmediate(() => {
      // `ReplayCheck` holds a new step back until the replay has reached the journalled steps that it might repeat. If
      // only such held steps are in flight, the replay cannot get any further.
      if (this.#inFlight === this.#replayCheck.held) this.#replayCheck.release();
      const isAboutToEnd = this.#hasJobReturned && !this.#handingOver;
      if (this.#inFlight > 0 || isAboutToEnd) return;
      const parking = this.#handingOver ? HANDED_OVER : joinBlocks(this.#blocks);
      if (parking !== undefined) this.#stopped.resolve(parking);
    });
  }

  async #park({ wakeInMs, questions = [], ...parking }: Parking): Promise<Outcome> {
    const isMismatch = parking.conflict !== undefined || parking.endQuestioned !== undefined;
    const machine = parking.conflict?.machine;
    const whichDaemon =
      machine === undefined ? 'whose version of the job matches the steps of this run' : `on ${machine}`;
    if (isMismatch && (await this.#deps.decline(`a daemon ${whichDaemon}`))) return 'waiting';
    // A simulated clock has alarms, and wakes the run itself. Otherwise Redis gets the time.
    const { alarms } = this.#deps.clock;
    if (wakeInMs !== undefined) alarms?.set(this.#run.id, wakeInMs);
    const { rest } = await this.#call('park-run', {
      ...parking,
      ...(questions.length === 0 ? {} : { questions: JSON.stringify(questions) }),
      ...(wakeInMs === undefined || alarms !== undefined ? {} : { wakeInMs }),
      ...(this.#steps.cancelled === undefined ? {} : { cancelKnown: true }),
      interruptKnown: this.#interrupt,
    });
    return (rest[0] as Outcome | undefined) ?? 'queued';
  }

  async #end({ error, result }: JobEnd): Promise<Outcome> {
    const { definition } = this.#continuation;
    // A forgotten step is in the journal, but the job has ended without calling it. An operator is asked about that
    // once for each version of the job.
    const forgotten =
      error === undefined || this.#replayCheck.strict ? this.#replayCheck.forgotten : undefined;
    if (forgotten !== undefined && this.#run.endQuestioned !== definition) {
      const ends = error === undefined ? 'ends' : 'fails';
      const why = joinClauses(
        'an operator',
        `The step "${forgotten}" was run by another version of this job, and the current version ${ends} without calling it`,
        error === undefined ? undefined : this.#deps.sanitize(messageOf(error)),
        'Correct the job or check what that step left behind, then resume the run',
      );
      return this.#park({ state: 'needs-decision', why, endQuestioned: definition });
    }
    if (error === undefined) {
      await this.#call('end-run', {
        state: 'succeeded',
        alertOnSuccess: this.#deps.alertOnSuccess,
        ...(result === undefined ? {} : { result }),
      });
      return 'succeeded';
    }
    const why = this.#deps.sanitize(describeJobError(error));
    // A failed cleanup counts as a failure even in a cancelled run, so that the run can be resumed there.
    const state = error instanceof Cancelled && !this.#expired ? 'cancelled' : 'failed';
    this.#deps.runLog.log.error(`run ${state}`, { why });
    const failedStep = error instanceof StepFailed ? { failedStep: error.step } : {};
    await this.#call('end-run', { state, error: why, ...failedStep });
    return state;
  }

  #call(
    name: 'acquire-lease' | 'acquire-slot' | 'release-lease' | 'update-run-status' | 'park-run' | 'end-run',
    args: object,
  ) {
    return this.#deps.call(name, args);
  }
}

function isParking(end: JobEnd | Parking): end is Parking {
  return 'state' in end;
}

/**
 * Combines the blocks of all branches: any of them may end the wait, and one that needs a person takes
 * precedence.
 */
function joinBlocks(allBlocks: readonly Block[]): Parking | undefined {
  // A branch that waits for its turn has not been replayed completely, so a conflict may still resolve itself.
  const isQueued = allBlocks.some(({ lease, slot }) => lease !== undefined || slot !== undefined);
  const blocks = isQueued ? allBlocks.filter(({ conflict }) => conflict === undefined) : allBlocks;
  const first =
    blocks.find(({ state }) => state === 'needs-decision') ??
    blocks.find(({ questions }) => questions) ??
    blocks[0];
  if (first === undefined) return undefined;
  const { lease: _, slot: __, ...parking } = first;
  const wakes = blocks.flatMap(({ wakeInMs }) => wakeInMs ?? []);
  return {
    ...parking,
    ...(wakes.length === 0 ? {} : { wakeInMs: Math.min(...wakes) }),
    questions: blocks.flatMap(({ questions }) => questions ?? []),
    leases: blocks.flatMap(({ lease }) => lease ?? []),
    slots: blocks.flatMap(({ slot }) => slot ?? []),
    ...(blocks.some(({ frozen }) => frozen) ? { frozen: true } : {}),
  };
}

const MAX_RESULT_BYTES = 64 * 1024;

function serializeResult(result: Json): string {
  const text = JSON.stringify(result);
  const bytes = Buffer.byteLength(text);
  if (bytes <= MAX_RESULT_BYTES) return text;
  throw new MisuseError(`a job may return at most ${MAX_RESULT_BYTES} bytes; this one returned ${bytes}`);
}
