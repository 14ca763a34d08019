/**
 * The lease of a run as its owner sees it. It is counted from the moment when the last confirmed renewal was
 * sent, so it expires here before it expires in Redis.
 */

import { type StopTimer, sleep, startInterval, startTimer } from '../timer.ts';
import { type ClockReading, momentNow, passedMs } from './elapsed.ts';

export interface LeaseOptions {
  readonly leaseMs: number;
  readonly renewMs: number;
  /** Renews it in Redis, however long Redis takes to respond; true if granted. Never rejects. */
  readonly renew: () => Promise<boolean>;
  /** Called shortly after it has expired. Use `isOver` to know at once. */
  readonly onOver: () => void;
}

export class Lease {
  readonly #options: LeaseOptions;
  #since: ClockReading;
  #renewing: Promise<boolean> | undefined;
  #stopRenewing: StopTimer | undefined;
  #stopWatching: StopTimer | undefined;
  #givenUp = false;

  /** `since`: when it was requested. */
  constructor(options: LeaseOptions, since: ClockReading) {
    this.#options = options;
    this.#since = since;
  }

  /** Ms since it expired; negative while it is valid. */
  get overForMs(): number {
    const { leaseMs } = this.#options;
    return passedMs(this.#since, leaseMs) - leaseMs;
  }

  get isOver(): boolean {
    return this.overForMs >= 0;
  }

  /** Renews it regularly until `giveUp`. */
  startRenewing(): void {
    this.#stopRenewing = startInterval(this.#options.renewMs, () => void this.#renew());
    this.#watch();
  }

  giveUp(): void {
    this.#givenUp = true;
    this.#stopRenewing?.();
    this.#stopWatching?.();
  }

  /** Resolves once it is valid, however long Redis is down, or was given up. */
  async held(): Promise<void> {
    while (this.isOver && !this.#givenUp) {
      if (!(await this.#renew())) await sleep(this.#options.renewMs);
    }
  }

  #renew(): Promise<boolean> {
    this.#renewing ??= this.#requestRenewal().finally(() => {
      this.#renewing = undefined;
    });
    return this.#renewing;
  }

  async #requestRenewal(): Promise<boolean> {
    const { renew, renewMs } = this.#options;
    for (;;) {
      const sent = momentNow();
      if (!(await renew())) return false;
      if (this.#givenUp) return true;
      this.#since = sent;
      this.#watch();
      // A late confirmation means that the next renewal is already due.
      if (passedMs(sent, renewMs) < renewMs) return true;
    }
  }

  #watch(): void {
    this.#stopWatching?.();
    this.#stopWatching = startTimer(Math.max(1, -this.overForMs), () => {
      if (this.isOver) this.#options.onOver();
      else this.#watch();
    });
  }
}

/**
 * Makes a signal call `look`, which may abort it, before it reports whether it is aborted. `AbortSignal.any`
 * reads its signals once, when it is called.
 */
export function withCheck(signal: AbortSignal, look: () => void): AbortSignal {
  return Object.defineProperties(signal, {
    aborted: {
      get: () => {
        look();
        return Reflect.get<AbortSignal, 'aborted'>(AbortSignal.prototype, 'aborted', signal);
      },
    },
    throwIfAborted: {
      value: () => {
        look();
        AbortSignal.prototype.throwIfAborted.call(signal);
      },
    },
  });
}
