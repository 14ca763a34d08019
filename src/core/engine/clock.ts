/**
 * Clocks of the engine: Redis's clock for leases, because the clocks of daemons differ, and a replaceable
 * clock for what jobs see.
 */
import type { Redis } from 'ioredis';
import { sleep, timeoutSignal } from './timer.ts';

/**
 * The clock that runs see: real time, or simulated time that runs faster. Leases and timeouts always use real
 * time.
 */
export interface Clock {
  now(): Date;
  /** Converts `ms` of this clock into real ms. */
  realMs(ms: number): number;
  /** Waits within steps. Default: real time. */
  readonly timers?: Timers;
  /** Wakes parked runs. Default: Redis does. */
  readonly alarms?: Alarms;
  /** Stops a simulated clock until `work` has settled. Absent for other clocks. */
  standStill?(work: PromiseLike<unknown>): void;
  /** The clock is expected to agree with those of other machines. Absent for a simulated clock. */
  readonly isReal?: true;
}

/** Waits inside a step. */
export interface Timers {
  /** Resolves after `ms`; rejects with the reason of `signal` if that aborts first. */
  pause(ms: number, signal: AbortSignal): Promise<void>;
  /** Aborts after `ms`. A simulated clock does not advance to it. */
  after(ms: number): AbortSignal;
  /** Random number from 0 to 1, for jitter. */
  chance(): number;
}

/** Wakes parked runs by its own clock. A run has at most one alarm. */
export interface Alarms {
  /** Wakes the run after `ms`. */
  set(run: string, ms: number): void;
  /** The run is being worked on. */
  clear(run: string): void;
}

export const REAL_TIMERS: Timers = {
  pause: sleep,
  after: timeoutSignal,
  chance: () => Math.random(),
};

export const REAL_CLOCK: Clock = { now: () => new Date(), realMs: (ms) => ms, isReal: true };

/** Redis's clock, in ms since the epoch. */
export async function redisNow(redis: Redis): Promise<number> {
  const [seconds = 0, micros = 0] = (await redis.time()).map(Number);
  return seconds * 1000 + Math.floor(micros / 1000);
}
