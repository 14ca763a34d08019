/**
 * Housekeeping of a daemon: reconciles runs, starts scheduled runs, sends alerts and mails, and deletes
 * expired records. The tasks run independently, so none delays another.
 */

import type { Redis } from 'ioredis';
import type { ScheduledTask } from 'node-cron';
import { HOUR_MS } from '../../../common/time/duration.ts';
import { type FormatAlert, postAlerts } from '../alerts.ts';
import type { Clock } from '../clock.ts';
import type { Cron } from '../cron.ts';
import type { Log } from '../job.ts';
import { type Deliver, type MailRate, sendDue } from '../outbox.ts';
import { ClockGuard, NOTEWORTHY_MS } from '../redis/clock-guard.ts';
import type { RedisTrust } from '../redis/redis-trust.ts';
import type { CallScript } from '../redis/scripts.ts';
import { type DaemonState, Liveness } from './liveness.ts';
import { type HousekeepingTask, type PeriodicTask, PeriodicTasks } from './periodic-tasks.ts';
import type { Retention } from './retention.ts';

/**
 * schedule.ts computes what is due, and two timers ask it. node-cron follows the wall clock, so runs start on the minute,
 * but it falls silent when that clock is set back. The interval does not depend on the wall clock.
 */
const EVERY_MINUTE = '* * * * *';
const SCHEDULES_EVERY_MS = 10_000;
const FORGET_EVERY_MS = HOUR_MS;
/**
 * Schedules are checked every ten seconds and a due run is taken at once, so after this long something is
 * stuck.
 */
const SCHEDULES_STUCK_MS = 60_000;
const RUN_STUCK_MS = 60_000;

export interface HousekeepingOptions {
  readonly call: CallScript;
  readonly redis: Redis;
  readonly prefix: string;
  /** Unique id of this process. */
  readonly node: string;
  readonly clock: Clock;
  readonly trust: RedisTrust;
  readonly cron: Cron;
  /** Whether any job is scheduled. */
  readonly scheduled: boolean;
  readonly retention: Retention;
  readonly timings: {
    readonly leaseMs: number;
    readonly reconcileMs: number;
    readonly graceMs: number;
    readonly hideMailMs: number;
  };
  readonly longWaitMs: Readonly<Record<string, number>> | undefined;
  readonly mailHost: string;
  readonly alertMail: FormatAlert;
  readonly deliver: Deliver;
  readonly pace: MailRate;
  /** See `EngineOptions`. */
  readonly refusals: string | undefined;
  readonly log: Log;
  /** Periodic tasks of the application. They start last, because they may use the others. */
  readonly companions: readonly PeriodicTask[];
  /** Notifies workers of every run that is due. */
  readonly notifyDue: () => Promise<void>;
  /** Abandons all runs at once and writes nothing more. */
  readonly loseAll: () => void;
  /** Whether this process could execute another run. */
  readonly hasCapacity: () => boolean;
  readonly isLeaving: () => boolean;
}

export class Housekeeping {
  readonly #options: HousekeepingOptions;
  readonly #clockGuard: ClockGuard;
  readonly #liveness: Liveness;
  readonly #reconciling: PeriodicTask;
  readonly #schedules: HousekeepingTask;
  readonly #tasks: PeriodicTasks;
  readonly #companions: PeriodicTasks;
  #everyMinute: ScheduledTask | undefined;
  #interval: NodeJS.Timeout | undefined;
  #hasStarted = false;
  #publishedStuck: string | undefined;
  #loggedDoubt: string | undefined;
  /** When it last reconciled the open runs, by the monotonic clock. */
  #reconciledAt: number | undefined;

  constructor(options: HousekeepingOptions) {
    this.#options = options;
    const { clock, redis, prefix, node, log, scheduled, retention, timings } = options;
    const { reconcileMs, leaseMs } = timings;
    this.#clockGuard = new ClockGuard({ clock, redis, prefix, node, log });
    this.#liveness = new Liveness({
      reconcileWithinMs: 10 * reconcileMs + leaseMs,
      ...(scheduled ? { tickWithinMs: SCHEDULES_STUCK_MS } : {}),
      dueMs: RUN_STUCK_MS + leaseMs,
    });
    this.#reconciling = {
      what: 'reconcile the open runs',
      everyMs: reconcileMs,
      work: () => this.reconcile(),
    };
    this.#schedules = { what: 'check the schedules', work: () => this.#tickCron() };
    this.#tasks = new PeriodicTasks(
      [
        this.#reconciling,
        {
          what: 'send operator alerts',
          everyMs: reconcileMs,
          work: () => this.#trusted(() => this.postAlerts()),
        },
        // A separate task, so that a slow mail server does not make this process look dead.
        { what: 'send mails', everyMs: reconcileMs, work: () => this.#trusted(() => this.sendDue()) },
        {
          what: 'delete expired records',
          everyMs: FORGET_EVERY_MS,
          work: () => this.#trusted(() => retention.turn()),
        },
      ],
      log,
    );
    this.#companions = new PeriodicTasks(options.companions, log);
  }

  /** Starts all tasks. `listen` is called after the first reconciliation. */
  async start(listen: () => Promise<void>): Promise<void> {
    this.#tasks.start();
    await this.#tasks.turn(this.#reconciling);
    // Loaded here, because commands never start these tasks.
    const { schedule } = await import('node-cron');
    await listen();
    if (this.#options.scheduled) {
      const tick = (): Promise<void> => this.#tasks.turn(this.#schedules);
      // By default, node-cron skips a tick that is a second late, and prints a warning of its own.
      this.#everyMinute = schedule(EVERY_MINUTE, tick, {
        timezone: 'UTC',
        missedExecutionTolerance: 10_000,
        suppressMissedWarning: true,
      });
      this.#interval = setInterval(() => void tick(), SCHEDULES_EVERY_MS);
      await tick();
    }
    this.#hasStarted = true;
    this.#companions.start();
  }

  /** Starts no further tasks. */
  async end(): Promise<void> {
    this.#companions.end();
    this.#tasks.end();
    clearInterval(this.#interval);
    await this.#everyMinute?.destroy();
  }

  /** Resolves when no task is running. */
  async settled(): Promise<void> {
    await Promise.all([this.#tasks.settled(), this.#companions.settled()]);
  }

  /** Undefined until the tasks have started. */
  get daemonState(): DaemonState | undefined {
    const isLeaving = this.#options.isLeaving();
    if (!this.#hasStarted) return isLeaving ? { isLeaving } : undefined;
    const { runsStuck, schedulesStuck, overdue } = this.#liveness;
    const schedulesHeld =
      this.#options.scheduled || this.#clockGuard.isDisputed ? this.schedulesHeld : undefined;
    return { isLeaving, runsStuck, schedulesStuck, schedulesHeld, overdue };
  }

  /** Why schedules are paused in this process; undefined if they are not. */
  get schedulesHeld(): string | undefined {
    return this.#clockGuard.objection;
  }

  /** Time since this process last began a reconciliation that succeeded, by the steady clock. */
  get sinceReconciledMs(): number | undefined {
    return this.#reconciledAt === undefined ? undefined : Math.ceil(performance.now() - this.#reconciledAt);
  }

  /** Turns pending alerts into mails. */
  postAlerts(): Promise<void> {
    const { redis, prefix, call, mailHost, alertMail } = this.#options;
    return postAlerts({ redis, prefix, call, mailHost, alertMail });
  }

  /** Sends the mails that are due; returns how many were sent. */
  sendDue(): Promise<number> {
    const { call, deliver, pace, refusals, log, timings, clock } = this.#options;
    return sendDue({
      call,
      deliver,
      pace,
      refusals,
      log,
      now: () => clock.now(),
      hideMs: timings.hideMailMs,
    });
  }

  /**
   * Renews this daemon's entry, recovers runs whose owner is gone or stuck, and notifies workers of runs that
   * are due.
   */
  async reconcile(): Promise<void> {
    const { trust, redis, prefix, node, timings, call, longWaitMs, notifyDue, loseAll } = this.#options;
    await trust.check(redis);
    if (trust.doubt !== undefined) {
      loseAll();
      if (trust.loss !== undefined) this.#logDoubt(trust.loss);
      return;
    }
    this.#loggedDoubt = undefined;
    const { reconcileMs, leaseMs, graceMs } = timings;
    const now = await this.#clockGuard.compare();
    await redis.zremrangebyscore(`${prefix}:nodes`, '-inf', now);
    await redis.zadd(`${prefix}:nodes`, now + 3 * reconcileMs + leaseMs, node);
    const startedAt = performance.now();
    const sinceMs = this.sinceReconciledMs;
    const isFull = !this.#options.hasCapacity();
    await call('reap-stale-runs', {
      node,
      isFull,
      graceMs,
      leaseMs,
      longWaitMs,
      mostMs: NOTEWORTHY_MS,
      sinceMs,
    });
    this.#reconciledAt = startedAt;
    await notifyDue();
    await this.#publishStuckSchedules();
    this.#liveness.reconciled(await this.#longestDue(now));
  }

  /** The run that has waited longest for a worker, if this process could execute another run. */
  async #longestDue(now: number): Promise<{ run: string; forMs: number } | undefined> {
    const { redis, prefix, hasCapacity } = this.#options;
    const [run, since] = await redis.zrange(`${prefix}:open`, '0', '0', 'WITHSCORES');
    if (run === undefined || !hasCapacity()) return undefined;
    return { run, forMs: now - Number(since) };
  }

  /** Schedules that are left alone for a known reason are not stuck. */
  async #tickCron(): Promise<void> {
    await this.#trusted(async () => {
      await this.#clockGuard.compare();
      if (this.schedulesHeld === undefined) await this.#options.cron.tick(this.#options.clock.now());
    });
    this.#liveness.ticked();
  }

  /** Lists stuck schedules with those that are paused, so that `status` shows them on every machine. */
  async #publishStuckSchedules(): Promise<void> {
    const { redis, prefix, node, log } = this.#options;
    const why = this.#hasStarted ? this.#liveness.schedulesStuck : undefined;
    if (why === this.#publishedStuck) return;
    if (why === undefined) await redis.hdel(`${prefix}:held-schedules`, node);
    else {
      await redis.hset(`${prefix}:held-schedules`, node, why);
      log.error(why, { next: 'look for the cause in this log, and restart the daemon' });
    }
    this.#publishedStuck = why;
  }

  /** Does it only if Redis is trusted. */
  async #trusted(work: () => Promise<unknown>): Promise<void> {
    if (this.#options.trust.doubt === undefined) await work();
  }

  #logDoubt(why: string): void {
    if (why === this.#loggedDoubt) return;
    this.#loggedDoubt = why;
    const { log, trust } = this.#options;
    const next = trust.newerFormat ? 'upgrade this daemon' : 'nightshift accept-redis';
    log.error('the data in Redis cannot be trusted, so no runs are started', {
      why,
      ...(trust.storageFault === undefined && { next }),
    });
  }
}
