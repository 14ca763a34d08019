/**
 * Pauses schedules while the clocks of this machine and Redis differ too much: runs would start early or
 * late, and it is not known which clock is right.
 */
import type { Redis } from 'ioredis';
import { type Clock, redisNow } from '../clock.ts';
import type { Log } from '../job.ts';
import type { HeldSchedules } from '../runs/records.ts';

export type { HeldSchedules } from '../runs/records.ts';

/** A difference that is logged. */
export const NOTEWORTHY_MS = 2000;
/** Schedules are paused from this difference on. */
const TOO_FAR_MS = 30_000;

/** From this difference on, no date can be judged by one of the clocks alone. */
const DISPUTED_MS = 5 * 60_000;

export interface ClockGuardOptions {
  readonly clock: Clock;
  readonly redis: Redis;
  readonly prefix: string;
  readonly node: string;
  readonly log: Log;
}

type ClockState = 'right' | 'noteworthy' | 'too far';

export class ClockGuard {
  readonly #options: ClockGuardOptions;
  #state: ClockState = 'right';
  #objection: string | undefined;
  #isDisputed = false;

  constructor(options: ClockGuardOptions) {
    this.#options = options;
  }

  /** Why schedules are paused in this process, completing "schedules paused: …"; undefined if they are not. */
  get objection(): string | undefined {
    return this.#objection;
  }

  /** Whether the clocks differ so much that even a daemon without schedules must raise the alarm. */
  get isDisputed(): boolean {
    return this.#isDisputed;
  }

  /**
   * Compares the two clocks and returns Redis's time, in ms since the epoch. Logs changes, and records a
   * reason to pause in Redis for `heldSchedules`. A simulated clock is never checked.
   */
  async compare(): Promise<number> {
    const { clock, redis } = this.#options;
    const asked = performance.now();
    const theirs = await redisNow(redis);
    if (clock.isReal !== true) return theirs;
    const halfWayMs = (performance.now() - asked) / 2;
    const aheadMs = clock.now().getTime() - halfWayMs - theirs;
    // The time at which Redis created the reply is not known exactly, so that uncertainty is deducted.
    const atLeastMs = Math.max(0, Math.abs(aheadMs) - halfWayMs);
    await this.#update(aheadMs, atLeastMs);
    return theirs;
  }

  async #update(aheadMs: number, atLeastMs: number): Promise<void> {
    const { redis, prefix, node, log } = this.#options;
    const state = judgeDifference(atLeastMs);
    const why = `its clock is ${Math.round(Math.abs(aheadMs) / 1000)} s ${aheadMs > 0 ? 'ahead of' : 'behind'} the Redis server's clock`;
    this.#isDisputed = atLeastMs > DISPUTED_MS;
    this.#objection = state === 'too far' ? why : undefined;
    if (state === 'too far') await redis.hset(`${prefix}:held-schedules`, node, why);
    if (state === this.#state) return;

    if (this.#state === 'too far') await redis.hdel(`${prefix}:held-schedules`, node);
    this.#state = state;
    const fields = { aheadMs: Math.round(aheadMs) };
    if (state === 'right')
      log.info("this machine's clock agrees with the Redis server's clock again", fields);
    if (state === 'noteworthy')
      log.warn("this machine's clock differs from the Redis server's clock", fields);
    if (state === 'too far') {
      const next = 'correct the clocks of both machines; schedules then resume automatically';
      log.error('schedules paused: clock skew', { why, next, ...fields });
    }
  }
}

/** Redis's time, if it differs from `clock` by more than a few minutes. A simulated clock is never checked. */
export async function readDisputingTime(clock: Clock, redis: Redis): Promise<number | undefined> {
  if (clock.isReal !== true) return undefined;
  const theirs = await redisNow(redis);
  return Math.abs(clock.now().getTime() - theirs) > DISPUTED_MS ? theirs : undefined;
}

/** The running daemons whose schedules are paused, and why. Removes the entries of daemons that are gone. */
export async function heldSchedules(redis: Redis, prefix: string): Promise<HeldSchedules[]> {
  const held = Object.entries(await redis.hgetall(`${prefix}:held-schedules`));
  if (held.length === 0) return [];
  const living = new Set(await redis.zrangebyscore(`${prefix}:nodes`, await redisNow(redis), '+inf'));
  const gone = held.map(([daemon]) => daemon).filter((daemon) => !living.has(daemon));
  if (gone.length > 0) await redis.hdel(`${prefix}:held-schedules`, ...gone);
  return held.filter(([daemon]) => living.has(daemon)).map(([daemon, why]) => ({ daemon, why }));
}

function judgeDifference(ms: number): ClockState {
  if (ms > TOO_FAR_MS) return 'too far';
  return ms > NOTEWORTHY_MS ? 'noteworthy' : 'right';
}
