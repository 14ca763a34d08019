/**
 * Runs the steps that turn the data of an earlier release into today's format. One process does so at a time, under a
 * lease, and only when no older process is alive. If it is killed, the next one repeats the step that was interrupted.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { messageOf } from '../../../common/errors.ts';
import { formatList } from '../../../common/format.ts';
import type { Clock } from '../clock.ts';
import type { Log } from '../job.ts';
import { nameOfNode } from '../runs/reception.ts';
import { beginStateMigration, DATA_FORMAT, finishStateMigration } from './data-format.ts';
import type { RedisTrust } from './redis-trust.ts';
import type { CallScript } from './scripts.ts';

/** Redis and the state directory, as a step gets them. */
export interface StoredPlaces {
  readonly redis: Redis;
  /** Every key begins with it, followed by a colon. */
  readonly prefix: string;
  readonly stateDir: string;
  readonly now: Date;
}

/** The process can be killed at any point, so a step must give the same result when it is repeated, also in part. */
export interface DataStep<Data = StoredPlaces> {
  /** What people read while it runs, such as "Convert the notices to owners". No two steps have the same. */
  readonly label: string;
  /** The format that it helps to produce. Data that has this format, or a later one, never goes through the step. */
  readonly toFormat: number;
  /**
   * The step needs the files of every machine, so it runs once for each state directory. Daemons on other machines may
   * already be working on Redis by then. Any other step runs once for all, while no daemon is working.
   */
  readonly isPerStateDirectory?: true;
  readonly run: (data: Data) => Promise<void>;
}

interface MigrationOptions {
  readonly call: CallScript;
  readonly redis: Redis;
  /** The steps get a connection of their own, which is cut when the lease is lost. */
  readonly connect: () => Redis;
  readonly prefix: string;
  readonly stateDir: string;
  readonly node: string;
  readonly trust: RedisTrust;
  readonly clock: Clock;
  readonly log: Log;
  readonly leaseMs: number;
  readonly pollMs: number;
}

export class Migration {
  readonly #options: MigrationOptions;
  readonly #ended = new AbortController();
  #running: Promise<void> | undefined;
  #status: string | undefined;

  constructor(options: MigrationOptions) {
    this.#options = options;
  }

  /** What the migration is doing or waiting for, or why it has failed. */
  get status(): string | undefined {
    return this.#status;
  }

  /**
   * Resolves when the data has today's format, or after `end`. It leaves alone a Redis that has lost data until a person
   * has accepted that, because the steps would take outdated journals for the truth.
   */
  run(loadSteps: () => Promise<readonly DataStep[]>): Promise<void> {
    this.#running ??= this.#run(loadSteps).finally(() => (this.#running = undefined));
    return this.#running;
  }

  /** Resolves when the step in progress has finished. No further step begins. */
  async end(): Promise<void> {
    this.#ended.abort();
    await this.#running?.catch(() => {});
  }

  async #run(loadSteps: () => Promise<readonly DataStep[]>): Promise<void> {
    const { trust, redis, pollMs } = this.#options;
    const { signal } = this.#ended;
    try {
      while (trust.awaitsMigration && !signal.aborted) {
        const steps = await loadSteps();
        const { verdict, rest } = await this.#call('begin');
        const names = rest[0] as string[];
        if (verdict === 'OK') await this.#underLease(steps, rest[1] as number, names);
        else {
          this.#report(describeWait(verdict, names));
          await sleep(pollMs, undefined, { signal }).catch(() => {});
        }
        await trust.check(redis);
      }
      this.#status = undefined;
    } catch (error) {
      this.#status = `the migration has failed: ${messageOf(error)}`;
      throw error;
    }
  }

  /** Redis had `formatOfRedis` before the steps whose labels are in `done`. */
  async #underLease(
    steps: readonly DataStep[],
    formatOfRedis: number,
    done: readonly string[],
  ): Promise<void> {
    const { connect, prefix, stateDir, clock, leaseMs, log } = this.#options;
    const redis = connect();
    const renew = (): void => void this.#hold('renew').catch(() => redis.disconnect());
    const renewing = setInterval(renew, leaseMs / 5).unref();
    try {
      const formatOfFiles = beginStateMigration(stateDir, formatOfRedis);
      const due = steps.filter(({ label, toFormat, isPerStateDirectory }) =>
        isPerStateDirectory ? formatOfFiles < toFormat : formatOfRedis < toFormat && !done.includes(label),
      );
      for (const step of due) {
        if (this.#ended.signal.aborted) return;
        const { label } = step;
        this.#report(`migrating the data, step ${steps.indexOf(step) + 1} of ${steps.length}: ${label}`);
        await step.run({ redis, prefix, stateDir, now: clock.now() });
        await this.#hold('record', label);
      }
      await this.#hold('finish');
      finishStateMigration(stateDir);
      log.info(`the data has been migrated to format ${DATA_FORMAT}`);
    } finally {
      clearInterval(renewing);
      redis.disconnect();
      await this.#call('release');
    }
  }

  /** Throws if the lease has expired. */
  async #hold(act: 'renew' | 'record' | 'finish', step?: string): Promise<void> {
    const { verdict } = await this.#call(act, step);
    if (verdict === 'LOST') throw new Error('this daemon has lost the lease of the migration');
  }

  #call(act: string, step?: string): ReturnType<CallScript> {
    const { call, node, leaseMs } = this.#options;
    return call('migrate', { act, step, node, leaseMs });
  }

  #report(status: string): void {
    if (status !== this.#status) this.#options.log.info(status);
    this.#status = status;
  }
}

function describeWait(verdict: string, nodes: readonly string[]): string {
  const names = formatList([...new Set(nodes.map(nameOfNode))].toSorted());
  return verdict === 'BUSY'
    ? `waiting for the daemon ${names}, which is migrating the data`
    : `the data will be migrated once you have stopped the older Nightshift that is running as ${names}`;
}
