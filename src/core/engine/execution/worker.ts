/**
 * Executes runs in this process: acquires them, renews their leases, and passes on cancel, halt and deadline. A run that
 * parks may be *kept* in memory. If nobody else touches it until it wakes up, it continues without a replay.
 *
 * Each acquisition gets a new *fence*, a token that goes with every write. Redis refuses an earlier fence, so
 * a former owner cannot change the run.
 */
import { randomUUID } from 'node:crypto';
import type { Redis } from 'ioredis';
import { messageOf } from '../../../common/errors.ts';
import { rootJobOf } from '../../../common/run-names.ts';
import type { Clock } from '../clock.ts';
import { type Continuation, continuationOf, type Revive } from '../definition.ts';
import { FenceLost, RedisDistrusted } from '../errors.ts';
import type { Answered, ChildEnd, Log, Mail, Question, StepScope } from '../job.ts';
import type { JobActivity } from '../job-activity.ts';
import type { CallScript, ScriptResult } from '../redis/scripts.ts';
import type { Registry } from '../registry.ts';
import type { RunLog, RunLogs } from '../runs/run-log.ts';
import { describeJobError } from '../site-modules.ts';
import { type AcquiredRun, fenceIfUntouched, parseAcquired } from './acquired-run.ts';
import { type ClockReading, momentNow } from './elapsed.ts';
import {
  type BindContext,
  type ChildRun,
  Execution,
  type ExecutionDependencies,
  type Outcome,
} from './execution.ts';
import { type Keepable, KeptRuns } from './kept-runs.ts';
import { Lease } from './lease.ts';
import { type Culprit, onBehalfOf } from './stray-errors.ts';

/** The run for which clients are created. */
export interface ClientRequest {
  readonly id: string;
  readonly job: string;
  readonly acting: boolean;
  readonly log: Log;
  /** Set if the run is about to take its first step. */
  readonly start?: RunStart | undefined;
}

export type RunStart = Pick<AcquiredRun, 'id' | 'job' | 'trigger' | 'options' | 'wasDeferred'>;

/** Why the configuration no longer lets this run make changes, if so. */
export type WhyDisarmed = (run: Pick<AcquiredRun, 'id' | 'trigger'>) => string | undefined;

export interface WorkerOptions<Clients extends object> {
  /** Unique id of this process. */
  readonly node: string;
  readonly call: CallScript;
  readonly redis: Redis;
  readonly prefix: string;
  readonly timings: { readonly leaseMs: number; readonly renewMs: number; readonly declineMs: number };
  /** Lets scripts tell time that has passed from a jump of Redis's clock. */
  readonly sinceReconciledMs: () => number | undefined;
  readonly logs: RunLogs;
  /** Removes secrets from a text. */
  readonly redact: (text: string) => string;
  readonly log: Log;
  readonly jobs: Registry<Clients>;
  readonly revive: Revive<Clients> | undefined;
  readonly clientsFor: (run: ClientRequest) => Promise<Clients>;
  readonly bindContext?: BindContext<Clients> | undefined;
  readonly whyDisarmed?: WhyDisarmed | undefined;
  readonly mailHost: string;
  readonly askOperators: (run: string, step: string, evidence: string) => Mail | undefined;
  readonly askApproval: (run: string, key: string, question: Question) => Mail | undefined;
  readonly recordNotes: ExecutionDependencies['recordNotes'];
  readonly alertsOnSuccess: (job: string) => boolean;
  readonly clock: Clock;
  /** Number of owners that may be lost in a row, with no step completed, before a run is quarantined. */
  readonly mostLosses: number;
  readonly makeChild: (child: ChildRun) => Promise<void>;
  readonly endOf: (run: string) => Promise<ChildEnd | undefined>;
  readonly isKnownRun: (run: string) => Promise<boolean>;
  readonly requestOf: StepScope['requestOf'];
  readonly noteOf: ExecutionDependencies['noteOf'];
  readonly activityOf: (job: string) => Promise<JobActivity>;
  readonly disputingTime: () => Promise<number | undefined>;
  readonly answerTo: (run: string, key: string) => Promise<Answered | undefined>;
}

/** `refused`: this process may not run it now, because it has ended, is waiting, or has a live owner. */
export type Worked = Outcome | 'refused';

/** This process's claim on a run. A run that is kept gets a new fence and a new lease each time that it wakes up. */
interface Tenure {
  fence: string;
  /** Undefined while the run is parked. */
  lease: Lease | undefined;
}

/** A run whose job has been called in this process. */
interface LoadedRun<Clients extends object> extends Keepable {
  readonly run: AcquiredRun;
  readonly execution: Execution<Clients>;
  readonly tenure: Tenure;
  readonly runLog: RunLog;
}

type FencedRun = Pick<AcquiredRun, 'id' | 'fence'>;

/** Longer errors would bloat every list of runs. */
const MAX_ERROR_LENGTH = 4000;

export class Worker<Clients extends object> {
  readonly #options: WorkerOptions<Clients>;
  readonly #active = new Map<string, Promise<Worked>>();
  readonly #executions = new Set<Execution<Clients>>();
  readonly #kept = new KeptRuns<LoadedRun<Clients>>();
  /** Runs that were lost because Redis did not respond, and not through their own fault. */
  readonly #lostToOutage = new Set<string>();
  #leaving = false;
  /**
   * When Redis last became reachable. For one lease after that, other owners may not have had a chance to
   * renew theirs.
   */
  #reachableSince = performance.now();

  constructor(options: WorkerOptions<Clients>) {
    this.#options = options;
    options.redis.on('ready', () => {
      this.#reachableSince = performance.now();
    });
  }

  /** True once it accepts no further runs. */
  get leaving(): boolean {
    return this.#leaving;
  }

  /** Number of runs being executed. */
  get active(): number {
    return this.#active.size;
  }

  /** Number of runs being executed that count against the default limit; see `Execution.leavesRoom`. */
  get busy(): number {
    return this.active - [...this.#executions].filter(({ leavesRoom }) => leavesRoom).length;
  }

  /** Executes a run as far as possible. Refuses a run that it is already executing. */
  async work(id: string): Promise<Worked> {
    if (this.#leaving || this.#active.has(id)) return 'refused';
    const worked = this.#work(id).finally(() => this.#active.delete(id));
    this.#active.set(id, worked);
    return worked;
  }

  /** Resumes the run from memory if possible, and otherwise starts or replays it from its journal. */
  async #work(id: string): Promise<Worked> {
    const kept = this.#kept.take(id);
    const acquiredAt = momentNow();
    try {
      const answer = await this.#acquire(id, kept);
      const fence = fenceIfUntouched(answer);
      if (kept !== undefined) {
        if (fence !== undefined) return await this.#resume(kept, fence, acquiredAt);
        // A duplicate message can arrive while the run is still waiting. Redis then answers NOT_DUE, and the kept run
        // may be resumed later. After any other answer, it is of no more use.
        if (answer.verdict === 'NOT_DUE') this.#keepOrDiscard(kept);
        else kept.discard();
      }
      if (answer.verdict !== 'OK') return 'refused';
      const run = parseAcquired(id, answer);
      const continuation = await continuationOf(run, this.#options);
      return await ('lacks' in continuation
        ? this.#leaveToOthers(run, continuation.lacks)
        : this.#execute(run, continuation, acquiredAt));
    } catch (error) {
      if (error instanceof FenceLost || error instanceof RedisDistrusted) return 'refused';
      throw error;
    }
  }

  #resume(kept: LoadedRun<Clients>, fence: string, acquiredAt: ClockReading): Promise<Outcome> {
    kept.tenure.fence = fence;
    return this.#workUnderLease(kept, acquiredAt, () => kept.execution.resume(fence));
  }

  /** Asks Redis for the run. Without an answer, nothing shows whether `kept` is still current, so it is discarded. */
  async #acquire(id: string, kept: LoadedRun<Clients> | undefined): Promise<ScriptResult> {
    const { call, node, timings, clock } = this.#options;
    // After an outage of Redis, other owners get this long to renew their leases before their runs are taken.
    const patienceMs = Math.max(0, Math.ceil(timings.leaseMs - (performance.now() - this.#reachableSince)));
    try {
      const answer = await call('acquire-run', {
        run: id,
        node,
        leaseMs: timings.leaseMs,
        patienceMs,
        sinceMs: this.#options.sinceReconciledMs(),
        mostLosses: this.#options.mostLosses,
        // A loss that an outage caused does not count towards the run's quarantine.
        ...(this.#lostToOutage.delete(id) ? { cutOff: true } : {}),
        // Another owner changes `fence`, and a person's decision changes `said`. Either one forces a replay.
        ...(kept?.execution.canResume && { kept: { fence: kept.tenure.fence, said: kept.run.said } }),
      });
      if (answer.verdict === 'OK') clock.alarms?.clear(id);
      return answer;
    } catch (error) {
      kept?.discard();
      throw error;
    }
  }

  /** Leaves a run that this process cannot execute to other daemons, and to a person if none takes it in time. */
  async #leaveToOthers(run: AcquiredRun, why: string): Promise<Outcome> {
    const { call, log } = this.#options;
    const owned = { run: run.id, fence: run.fence };
    if (run.cancel !== undefined && run.journal.size === 0) {
      await call('end-run', { ...owned, state: 'cancelled', error: `cancelled by ${run.cancel}` });
      return 'cancelled';
    }
    if (await this.#decline(run, { why, patient: true })) return 'waiting';
    log.error('no daemon can continue this run', { run: run.id, waitsFor: why });
    await call('park-run', {
      ...owned,
      state: 'needs-decision',
      why,
      // Redis requeues a run that parks without knowing of its cancellation or interruption. That would not help here.
      cancelKnown: true,
      interruptKnown: run.interrupt,
    });
    return 'needs-decision';
  }

  /** False if it is time to ask a person instead. `patient`: also waits for daemons that have yet to start. */
  async #decline({ id, fence }: FencedRun, reason: { why: string; patient: boolean }): Promise<boolean> {
    const { call, node, log, timings } = this.#options;
    const { verdict } = await call('decline-run', {
      run: id,
      fence,
      node,
      declineMs: timings.declineMs,
      ...reason,
    });
    if (verdict === 'OK')
      log.info('this daemon cannot continue a run and is leaving it to other daemons', {
        run: id,
        waitsFor: reason.why,
      });
    return verdict === 'OK';
  }

  /**
   * Hands over all runs and accepts no others. Waits for running `once` steps. Resolves with the runs that
   * need a new owner.
   */
  async handOver(): Promise<string[]> {
    this.#leaving = true;
    this.#kept.discardAll();
    for (const execution of this.#executions) execution.handOver();
    const active = [...this.#active];
    const ends = await Promise.allSettled(active.map(([, worked]) => worked));
    return active.flatMap(([id], i) => {
      const end = ends[i];
      return end?.status === 'fulfilled' && end.value === 'queued' ? [id] : [];
    });
  }

  /** Abandons all runs at once and writes nothing more. */
  loseAll(): void {
    this.#kept.discardAll();
    for (const execution of this.#executions) execution.lose();
  }

  /** Starts or replays a run. */
  async #execute(
    run: AcquiredRun,
    continuation: Continuation<Clients>,
    acquiredAt: ClockReading,
  ): Promise<Outcome> {
    const { logs, log, clientsFor, bindContext, whyDisarmed } = this.#options;
    const why = run.acting ? whyDisarmed?.(run) : undefined;
    const disarming = why === undefined ? undefined : { why, holds: await this.#holdsIfDisarmed(run) };
    const runLog = logs.open(run.job, run.id);
    if (runLog.lost !== undefined)
      log.error('the log of a run cannot be written', { run: run.id, why: runLog.lost });
    const tenure: Tenure = { fence: run.fence, lease: undefined };
    const execution = new Execution(run, continuation, {
      ...this.#dependenciesOf(run, { tenure, runLog }),
      disarming,
    });
    const loaded: LoadedRun<Clients> = {
      run,
      execution,
      tenure,
      runLog,
      get steps() {
        return run.journal.size;
      },
      discard() {
        execution.lose();
        runLog.close();
      },
    };
    return this.#workUnderLease(loaded, acquiredAt, () =>
      execution.work(
        () =>
          // The permissions of a run are those of its first ancestor, whose job its id begins with.
          clientsFor({
            id: run.id,
            job: rootJobOf(run.id),
            acting: run.acting,
            log: runLog.log,
            start: run.journal.size === 0 ? run : undefined,
          }),
        bindContext,
      ),
    );
  }

  /** The cancellation of a called run would fail its caller. */
  async #holdsIfDisarmed({ job, caller }: AcquiredRun): Promise<boolean> {
    const { jobs, requestOf } = this.#options;
    const callersJob = caller === undefined ? undefined : (await requestOf(caller))?.job;
    return [job, callersJob].some((name) => name !== undefined && jobs.get(name)?.job.holdsIfDisarmed);
  }

  /** Holds the lease of the run during `work`. */
  async #workUnderLease(
    loaded: LoadedRun<Clients>,
    acquiredAt: ClockReading,
    work: () => Promise<Outcome>,
  ): Promise<Outcome> {
    const { log, timings } = this.#options;
    const { run, execution, tenure, runLog } = loaded;
    const lease = this.#leaseOf({ id: run.id, fence: tenure.fence }, acquiredAt, execution);
    tenure.lease = lease;
    lease.startRenewing();
    this.#executions.add(execution);
    if (this.#leaving) execution.handOver();
    try {
      const outcome = await onBehalfOf(this.#asCulprit(loaded), work);
      if (outcome === 'lost') {
        const { overForMs } = lease;
        const hasExpired = overForMs >= 0;
        // A process that notices the expiry at once was not stuck itself, so Redis must have been unreachable.
        if (hasExpired && overForMs < timings.renewMs) this.#lostToOutage.add(run.id);
        const message = hasExpired
          ? `the lease was not renewed for ${timings.leaseMs / 1000} s, because Redis did not respond or this process was suspended: another process may continue the run`
          : 'this process has stopped updating the run, because it was killed, another process took it over, or Redis has lost data';
        runLog.log.warn(message);
        log.warn(message, { run: run.id });
      }
      return outcome;
    } finally {
      lease.giveUp();
      tenure.lease = undefined;
      this.#executions.delete(execution);
      this.#keepOrDiscard(loaded);
    }
  }

  /** The failure goes through Redis, because the run may have been parked or handed over since. */
  #asCulprit({ run: { id }, execution }: LoadedRun<Clients>): Culprit {
    const { call, log, redact } = this.#options;
    const fail = async (error: unknown): Promise<boolean> => {
      const cause = redact(describeJobError(error)).slice(0, MAX_ERROR_LENGTH);
      const why = `the job has not handled an error, perhaps because an \`await\` is missing: ${cause}`;
      log.error('a run has not handled an error', { run: id, error });
      // At once, so that no further disruption begins while Redis is being told.
      execution.cancel(`Nightshift: ${why}`);
      try {
        const request = { run: id, by: 'Nightshift', why, isFault: true, nonce: randomUUID() };
        return (await call('cancel', request)).verdict === 'OK';
      } catch {
        return false;
      }
    };
    return { run: id, fail, abandon: () => execution.lose() };
  }

  #keepOrDiscard(loaded: LoadedRun<Clients>): void {
    if (loaded.execution.canResume && !this.#leaving) this.#kept.offer(loaded.run.id, loaded);
    else loaded.discard();
  }

  #dependenciesOf(
    run: AcquiredRun,
    { tenure, runLog }: Pick<LoadedRun<Clients>, 'tenure' | 'runLog'>,
  ): ExecutionDependencies {
    const { call, redis, prefix, mailHost, logs, clock, makeChild, endOf, redact } = this.#options;
    const { askOperators, answerTo, askApproval, activityOf, isKnownRun, requestOf, noteOf } = this.#options;
    return {
      decline: (why) => this.#decline({ id: run.id, fence: tenure.fence }, { why, patient: false }),
      alertOnSuccess: this.#options.alertsOnSuccess(run.job),
      recordNotes: this.#options.recordNotes,
      lease: {
        get isOver() {
          return tenure.lease?.isOver ?? true;
        },
        held: async () => tenure.lease?.held(),
      },
      call: async (name, args, blob) => {
        const { fence } = tenure;
        // Whoever sees the new state, on any machine, also sees the lines that led to it.
        if (name === 'end-run' || name === 'park-run') await logs.share(run.id);
        // A renewal that followed would be refused, and the run would seem to be lost.
        if (name === 'park-run') tenure.lease?.giveUp();
        return call(name, { run: run.id, fence, ...args }, blob);
      },
      redis,
      prefix,
      mailHost,
      runLog,
      sanitize: (text) => {
        const redacted = redact(text);
        return redacted.length > MAX_ERROR_LENGTH ? `${redacted.slice(0, MAX_ERROR_LENGTH)}…` : redacted;
      },
      clock,
      makeChild,
      endOf,
      isKnownRun,
      requestOf,
      noteOf,
      activityOf,
      disputingTime: this.#options.disputingTime,
      answerTo: (key, of = run.id) => answerTo(of, key),
      askOperators: (step, evidence) => askOperators(run.id, step, evidence),
      askApproval: (key, question) => askApproval(run.id, key, question),
    };
  }

  /** Creates the lease of a run. Each renewal also reports cancel, halt, deadline and loss of the run. */
  #leaseOf(run: FencedRun, acquiredAt: ClockReading, execution: Execution<Clients>): Lease {
    const { call, timings, log, sinceReconciledMs } = this.#options;
    const renew = async (): Promise<boolean> => {
      try {
        const { rest } = await call('renew-run', {
          run: run.id,
          fence: run.fence,
          leaseMs: timings.leaseMs,
          sinceMs: sinceReconciledMs(),
        });
        const [cancel, mode, modeWhy, expired, interrupt] = rest as [string, string, string, string, string];
        if (cancel !== '') execution.cancel(cancel, interrupt || undefined);
        if (mode === 'halt') execution.halt(modeWhy);
        const hasExceededTimeLimit = expired === '1';
        if (hasExceededTimeLimit) execution.expire();
        return true;
      } catch (error) {
        if (error instanceof FenceLost || error instanceof RedisDistrusted) execution.lose();
        else log.warn('could not renew the lease of a run', { run: run.id, why: messageOf(error) });
        return false;
      }
    };
    // `lose` stops the run at once. `lapse` does so only during a step, because between steps it can wait for Redis.
    return new Lease({ ...timings, renew, onOver: () => execution.lapse() }, acquiredAt);
  }
}
