/**
 * Creates runs from schedules. An instant is a time at which a schedule is due. Every daemon checks the schedules, and
 * two records in Redis make each instant become exactly one run, or one entry that says why there is no run: the ledger
 * has the outcome of each instant, and the cursor is the time up to which the schedule has been handled.
 */

import type { Redis } from 'ioredis';
import { messageOf } from '../../common/errors.ts';
import { formatRunId, idPrefix } from '../../common/run-names.ts';
import { compareText } from '../../common/text/compare-text.ts';
import { DAY_MS, HOUR_MS } from '../../common/time/duration.ts';
import type { Json, Log } from './job.ts';
import type { CallScript } from './redis/scripts.ts';
import type { Instant, ScheduleFault } from './runs/records.ts';
import { type Due, LATE_MS, nextInstants, planTick, type Schedule } from './schedule.ts';

export type { ScheduleFault } from './runs/records.ts';

/** When and how a scheduled job runs. */
export interface CronJob extends Schedule {
  readonly job: string;
  /** Tells the schedules of one job apart. One of them may have no name. */
  readonly name?: string;
  readonly options: Json;
  readonly acting: boolean;
}

export interface CronOptions {
  readonly call: CallScript;
  readonly redis: Redis;
  readonly prefix: string;
  readonly node: string;
  readonly jobs: readonly CronJob[];
  /** The fields of a new run, as the script `fire-schedule` expects them. */
  readonly fieldsOf: (job: CronJob, instant: Date) => object;
  readonly notify: (run: string) => Promise<void>;
  readonly log: Log;
}

/**
 * The clocks of daemons never differ by this much: a cursor further ahead was written by a daemon whose clock
 * was wrong.
 */
const FARTHEST_AHEAD_MS = HOUR_MS;

/** Only this much of a longer outage is examined. */
const LONGEST_OUTAGE_MS = 31 * DAY_MS;

export class Cron {
  readonly #options: CronOptions;
  /** Jobs whose fault was logged by this process. */
  readonly #logged = new Set<string>();
  #hasMarkedRemovals = false;

  constructor(options: CronOptions) {
    this.#options = options;
  }

  /**
   * Creates the runs that are due by `now`, once, however many daemons call it. A schedule that is new, has
   * changed or has been put back begins now. One that cannot be evaluated does not delay the others; operators are told.
   */
  async tick(now: Date): Promise<void> {
    await this.#trackRemovals(now);
    for (const job of this.#options.jobs) await this.#tickJob(job, now);
  }

  /**
   * A schedule misses nothing while it is not in the configuration. Its cursor is only marked, because another daemon
   * may still have that schedule, and must not lose an instant that is due now.
   */
  async #trackRemovals(now: Date): Promise<void> {
    const { redis, prefix, jobs } = this.#options;
    const [cursors, removed] = [`${prefix}:cursor`, `${prefix}:removed-schedules`];
    const own = jobs.map(cursorOf);
    if (!this.#hasMarkedRemovals)
      for (const cursor of await redis.hkeys(cursors))
        if (!own.includes(cursor)) await redis.sadd(removed, cursor);
    this.#hasMarkedRemovals = true;
    for (const cursor of await redis.smembers(removed))
      if (own.includes(cursor))
        await redis
          .multi()
          .hset(cursors, cursor, now.getTime() - LATE_MS)
          .srem(removed, cursor)
          .exec();
  }

  async #tickJob(job: CronJob, now: Date): Promise<void> {
    const { redis, prefix, call, node, fieldsOf, notify } = this.#options;
    const ledger = ledgerOf(job);
    const cursor = cursorOf(job);
    await redis.hsetnx(`${prefix}:cursor`, cursor, String(now.getTime()));
    const cursorMs = Number(await redis.hget(`${prefix}:cursor`, cursor));
    const after = (await this.#isCursorFromWrongClock(job, cursorMs, now))
      ? new Date(now.getTime() - LATE_MS)
      : new Date(Math.max(cursorMs, now.getTime() - LONGEST_OUTAGE_MS));
    const ruleSince = job.window && (await this.#trackRule(job, now));
    const plan = tryToEvaluate(() => planTick(job, { after, now, ruleSince }));
    if (!plan.ok) return this.#reportFault({ job: job.job, why: plan.why }, { ledger, cursor });
    const planned = plan.value;
    const outage = outageOf(planned);
    for (const { instant, missed } of planned) {
      const run = formatRunId(job.job, instant, job.name === undefined ? '' : `.${job.name}`);
      const { verdict } = await call('fire-schedule', {
        ...fieldsOf(job, instant),
        run,
        job: job.job,
        ledger,
        cursor,
        instant: instant.toISOString(),
        instantMs: String(instant.getTime()),
        overlap: job.overlap,
        onTime: now.getTime() - instant.getTime() <= LATE_MS,
        by: node,
        ...(job.overlap === 'queue' ? { alone: true } : {}),
        ...(missed === undefined ? {} : { missed, outage }),
      });
      if (verdict === 'OK') await notify(run);
    }
  }

  /** Returns since when the schedule has had the settings that decide what a late run would do. */
  async #trackRule(job: CronJob, now: Date): Promise<Date> {
    const { redis, prefix } = this.#options;
    const rules = `${prefix}:catch-up-rules`;
    const rule = JSON.stringify([job.catchUp, job.acting, job.window]);
    const known: { rule?: string; since: number } = JSON.parse(
      (await redis.hget(rules, ledgerOf(job))) ?? '{}',
    );
    if (known.rule === rule) return new Date(known.since);
    await redis.hset(rules, ledgerOf(job), JSON.stringify({ rule, since: now.getTime() }));
    return now;
  }

  /**
   * Whether a daemon whose clock was ahead has written the cursor. If the cursor is only slightly in the future, the
   * sign of that is an instant that is due only now, but is already recorded as missed.
   */
  async #isCursorFromWrongClock(job: CronJob, cursorMs: number, now: Date): Promise<boolean> {
    const aheadMs = cursorMs - now.getTime();
    if (aheadMs <= 0) return false;
    if (aheadMs > FARTHEST_AHEAD_MS) return true;
    const { redis, prefix } = this.#options;
    const history = `${prefix}:ledger:${ledgerOf(job)}`;
    const [due] = await redis.zrevrangebyscore(`${history}:order`, now.getTime(), now.getTime() - LATE_MS);
    return due !== undefined && (await redis.hget(history, due))?.startsWith('missed: ') === true;
  }

  async #reportFault(fault: ScheduleFault, names: { ledger: string; cursor: string }): Promise<void> {
    const { call, log } = this.#options;
    if (!this.#logged.has(fault.job))
      log.error('invalid schedule: the job is not started', {
        ...fault,
        next: 'correct its schedule in the configuration and reload the daemon',
      });
    this.#logged.add(fault.job);
    await call('unschedule', { ...fault, ...names });
  }

  has(job: string): boolean {
    return this.#options.jobs.some((one) => one.job === job);
  }

  /** Past instants and what became of them, newest first. */
  async history(limit = 50, isWanted: (schedule: CronJob) => boolean = () => true): Promise<Instant[]> {
    const { redis, prefix, jobs } = this.#options;
    const rows = await Promise.all(
      jobs.filter(isWanted).map(async (schedule) => {
        const historyKey = `${prefix}:ledger:${ledgerOf(schedule)}`;
        const latest = await redis.zrange(`${historyKey}:order`, '0', String(limit - 1), 'REV');
        const entries = latest.length === 0 ? [] : await redis.hmget(historyKey, ...latest);
        return latest.map((at, i): Instant => {
          const entry = entries[i] ?? '';
          const outcome = entry.startsWith(idPrefix(schedule.job)) ? { run: entry } : { leftOut: entry };
          return { ...instantOf(schedule, at), ...outcome };
        });
      }),
    );
    return rows
      .flat()
      .toSorted((a, b) => (a.at < b.at ? 1 : -1))
      .slice(0, limit);
  }

  /** The next `count` instants of each schedule after `from`, soonest first; without the jobs that `faults` names. */
  forecast(from: Date, count = 3): Instant[] {
    return this.#options.jobs
      .flatMap((job) => {
        const ahead = tryToEvaluate(() => nextInstants(job, from, count));
        return ahead.ok ? ahead.value.map((at) => instantOf(job, at.toISOString())) : [];
      })
      .toSorted((a, b) => compareText(a.at, b.at));
  }

  /** The jobs whose schedule cannot be evaluated. */
  faults(now: Date): ScheduleFault[] {
    return this.#options.jobs.flatMap((job) => {
      const next = tryToEvaluate(() => nextInstants(job, now, 1));
      return next.ok ? [] : [{ job: job.job, why: next.why }];
    });
  }
}

/** The name under which the history of a schedule is stored. */
function ledgerOf({ job, name }: CronJob): string {
  return name === undefined ? job : `${job}/${name}`;
}

function cursorOf(job: CronJob): string {
  return `${ledgerOf(job)} ${job.cron} ${job.zone}`;
}

function instantOf({ job, name }: CronJob, at: string): Instant {
  return { job, ...(name !== undefined && { schedule: name }), at };
}

type Attempted<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly why: string };

function tryToEvaluate<T>(work: () => T): Attempted<T> {
  try {
    return { ok: true, value: work() };
  } catch (error) {
    return { ok: false, why: messageOf(error) };
  }
}

/** Summary of the missed instants, as `fire-schedule` reports it; undefined if there are none. */
function outageOf(planned: readonly Due[]): object | undefined {
  const missed = planned.filter((due) => due.missed !== undefined).map(({ instant }) => instant.getTime());
  if (missed.length === 0) return undefined;
  const late = planned.length > missed.length;
  return { first: missed[0], last: missed.at(-1), missed: missed.length, late };
}
