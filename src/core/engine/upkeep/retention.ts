/**
 * Deletes expired records: ended runs with everything that belongs to them, their logs, sent mails, and past
 * schedule entries, each after its own retention period.
 *
 * Each script examines a few records and decides itself what to delete, so any number of daemons can do this
 * at once, and one that stops midway leaves nothing partly deleted.
 */

import type { Redis } from 'ioredis';
import { rootJobOf, topRunOf } from '../../../common/run-names.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { Log } from '../job.ts';
import type { CallScript } from '../redis/scripts.ts';
import type { RunLogs } from '../runs/run-log.ts';
import { isOver, type RunState } from '../runs/runs.ts';

/** Retention periods in days, counted from the last change. */
export interface Keep {
  /**
   * Runs, after their end. The newest runs of each job stay, and so do run trees in which any run ended more
   * recently.
   */
  readonly runsDays: number;
  /** Logs of runs on this machine, after their last line. */
  readonly logsDays: number;
  /**
   * The text of mails, after they were sent or failed permanently. Their outcome is kept as long as
   * their run.
   */
  readonly mailsDays: number;
  /** Past schedule entries. */
  readonly ledgerDays: number;
  /** By job, how many successful runs stay. Older ones go before `runsDays` have passed. */
  readonly successfulRunsByJob?: Readonly<Record<string, number | undefined>>;
  /** How many of the other ended runs of each job in `successfulRunsByJob` stay. */
  readonly failedRuns?: number | undefined;
}

export const KEEP: Keep = { runsDays: 90, logsDays: 90, mailsDays: 30, ledgerDays: 400 };

/** Number of deleted records. */
export interface DeletedCounts {
  readonly runs: number;
  readonly logs: number;
  readonly mails: number;
  readonly instants: number;
}

export interface RetentionOptions {
  readonly call: CallScript;
  /** For reads only. */
  readonly redis: Redis;
  readonly prefix: string;
  readonly logs: RunLogs;
  readonly log: Log;
  readonly keep: Keep;
  /** The runs that stay although they have expired. */
  readonly listNeededRuns: () => Promise<readonly string[]>;
  /** Checks again whether Redis is trusted. */
  readonly isTrusted: () => Promise<boolean>;
  /** True once the process is shutting down: deletion then ends early. */
  readonly isLeaving: () => boolean;
}

/** The newest runs of each job stay, however old, so that people can see how it last went. */
const NEWEST_RUNS = 10;
/** One script call handles this many records, so that other clients of Redis do not have to wait. */
const BATCH_SIZE = 20;
/** One turn deletes this many records of each kind. The rest follows in the next turn. */
const MAX_PER_TURN = 10_000;

export class Retention {
  readonly #options: RetentionOptions;

  constructor(options: RetentionOptions) {
    this.#options = options;
  }

  /** Deletes what has expired, up to ten thousand of each kind. Safe to repeat. */
  async turn(): Promise<DeletedCounts> {
    const { keep, log, listNeededRuns } = this.#options;
    const needed = await listNeededRuns();
    const forgotten: DeletedCounts = {
      instants: await this.#forgetInstants(keep.ledgerDays * DAY_MS),
      mails: await this.#inBatches('forget-mails', { keptMs: keep.mailsDays * DAY_MS }),
      runs:
        (await this.#forgetRuns(keep.runsDays * DAY_MS, needed)) + (await this.#forgetSurplusRuns(needed)),
      logs: await this.#forgetLogs(),
    };
    const hasDeleted = Object.values(forgotten).some((count) => count > 0);
    if (hasDeleted) log.info('deleted expired records', forgotten);
    return forgotten;
  }

  /** Deletes expired runs, oldest first, and returns their number. */
  async #forgetRuns(keptMs: number, needed: readonly string[]): Promise<number> {
    const { call, redis, prefix, isLeaving } = this.#options;
    let forgotten = 0;
    // Runs that had to stay remain at the start of the list, so the next batch begins after them.
    let keptCount = 0;
    while (forgotten < MAX_PER_TURN && !isLeaving()) {
      // A run created later cannot have ended before.
      const cutoff = String(Date.now() - keptMs);
      const runs = await redis.zrangebyscore(
        `${prefix}:runs`,
        '-inf',
        cutoff,
        'LIMIT',
        keptCount,
        BATCH_SIZE,
      );
      if (runs.length === 0) break;
      const { rest } = await call('forget-runs', {
        runs,
        needed,
        keptMs,
        newest: NEWEST_RUNS,
        most: BATCH_SIZE,
      });
      const [deletedInBatch, keptInBatch] = rest;
      forgotten += Number(deletedInBatch);
      keptCount += Number(keptInBatch);
    }
    return forgotten;
  }

  /**
   * Even a surplus run stays for a day, because a repeated request must still find it by its idempotency key. A run
   * with an open failure stays too, because deleting it would dismiss that failure. So does the last run on a host.
   */
  async #forgetSurplusRuns(needed: readonly string[]): Promise<number> {
    const { call, keep, logs, isLeaving } = this.#options;
    let forgotten = 0;
    for (const job of Object.keys(keep.successfulRunsByJob ?? {})) {
      for (const run of await this.#surplusRuns(job)) {
        if (forgotten >= MAX_PER_TURN || isLeaving()) return forgotten;
        const { rest } = await call('forget-runs', {
          runs: [run],
          needed,
          keptMs: DAY_MS,
          newest: NEWEST_RUNS,
          most: 1,
          sparesCurrent: true,
        });
        forgotten += Number(rest[0]);
        if (Number(rest[0]) > 0) await logs.forget(run);
      }
    }
    return forgotten;
  }

  /** Runs that other runs have started stay with their parents, and do not count. */
  async #surplusRuns(job: string): Promise<string[]> {
    const { redis, prefix, keep } = this.#options;
    const { successful, failed } = limitsOf(keep, job);
    if (successful === Infinity && failed === Infinity) return [];
    const runsOfJob = await redis.zrangebyscore(`${prefix}:runs:${job}`, '-inf', '+inf');
    const runs = runsOfJob.filter((run) => topRunOf(run) === run);
    if (runs.length <= Math.min(successful, failed)) return [];
    const states = await this.#statesOf(runs);
    const hasFailed = (state: RunState | undefined) =>
      state !== undefined && state !== 'succeeded' && isOver(state);
    return [
      ...runs.filter((_, index) => states[index] === 'succeeded').slice(0, -successful),
      ...runs.filter((_, index) => hasFailed(states[index])).slice(0, -failed),
    ];
  }

  async #forgetInstants(keptMs: number): Promise<number> {
    const { redis, prefix } = this.#options;
    // Names of cursors contain the job and its schedule, including earlier schedules.
    const cursors = await redis.hkeys(`${prefix}:cursor`);
    let forgotten = 0;
    for (const job of new Set(cursors.map((cursor) => cursor.split(' ')[0]))) {
      forgotten += await this.#inBatches('forget-instants', { job, keptMs });
    }
    return forgotten;
  }

  async #inBatches(script: 'forget-mails' | 'forget-instants', args: object): Promise<number> {
    const { call, isLeaving } = this.#options;
    let forgotten = 0;
    while (forgotten < MAX_PER_TURN && !isLeaving()) {
      const { rest } = await call(script, { ...args, most: BATCH_SIZE });
      forgotten += Number(rest[0]);
      if (Number(rest[0]) < BATCH_SIZE) break;
    }
    return forgotten;
  }

  /** Deletes logs that have expired or whose run has been deleted. Never the log of an open run. */
  async #forgetLogs(): Promise<number> {
    const { logs, keep, isTrusted, isLeaving } = this.#options;
    const now = Date.now();
    const shortestMs = Math.min(keep.runsDays, keep.logsDays) * DAY_MS;
    const allLogs = await logs.lastWrittenBefore(new Date(now));
    const surplus = surplusTrees(allLogs, keep);
    const oldLogs = allLogs.filter(
      ({ run, at }) => now - at.getTime() > shortestMs || surplus.has(topRunOf(run)),
    );
    let forgotten = 0;
    for (let i = 0; i < oldLogs.length && forgotten < MAX_PER_TURN && !isLeaving(); i += BATCH_SIZE) {
      const batch = oldLogs.slice(i, i + BATCH_SIZE);
      const states = await this.#statesOf(batch.map(({ run }) => run));
      // A Redis that was flushed in the meantime knows no runs, and these logs are all that is left of them.
      if (!(await isTrusted())) break;
      for (const [j, { run, at }] of batch.entries()) {
        const state = states[j];
        const isOld = now - at.getTime() > keep.logsDays * DAY_MS;
        const isRunDeleted = state === undefined;
        const mayDelete = isRunDeleted || (isOver(state) && isOld);
        if (!mayDelete) continue;
        await logs.forget(run);
        forgotten += 1;
      }
    }
    return forgotten;
  }

  async #statesOf(runs: readonly string[]): Promise<(RunState | undefined)[]> {
    const { redis, prefix } = this.#options;
    const states = runs.map((run) => redis.hget(`${prefix}:run:${run}`, 'state'));
    return (await Promise.all(states)).map((state) => (state ?? undefined) as RunState | undefined);
  }
}

function limitsOf(keep: Keep, job: string): { readonly successful: number; readonly failed: number } {
  return { successful: keep.successfulRunsByJob?.[job] ?? Infinity, failed: keep.failedRuns ?? Infinity };
}

/**
 * The top runs of the trees that have a log here, beyond the number that their job keeps. This finds the logs of
 * deleted child runs, and of runs that another machine has deleted. The newer logs of unknown runs stay, because they
 * may be all that is left after a restore.
 */
function surplusTrees(logs: readonly { run: string; at: Date }[], keep: Keep): Set<string> {
  const newestFirst = logs.toSorted((a, b) => b.at.getTime() - a.at.getTime());
  const treesByJob = Map.groupBy(new Set(newestFirst.map(({ run }) => topRunOf(run))), rootJobOf);
  return new Set(
    [...treesByJob].flatMap(([job, trees]) => {
      const { successful, failed } = limitsOf(keep, job);
      return trees.slice(successful + failed);
    }),
  );
}
