/**
 * Tells the workers about a run as soon as it is due: when a script has woken it, or when the wait is over for which this
 * daemon has parked it. If this process dies first, the periodic check of any daemon finds the run.
 */
import type { CallScript } from '../redis/scripts.ts';
import { type StopTimer, startTimer } from '../timer.ts';

/** A timer may fire a moment early, and Redis would then refuse the run. */
const MARGIN_MS = 5;

interface WakeUpOptions {
  /** Never rejects. */
  readonly notify: (run: string) => Promise<void>;
  /** Keeps a job that checks without a pause from keeping the daemon busy. */
  readonly shortestWaitMs: number;
}

export class WakeUps {
  readonly #options: WakeUpOptions;
  readonly #sending = new Set<Promise<void>>();
  /** By run. Undefined unless this process is a daemon. */
  #timers: Map<string, StopTimer> | undefined;

  constructor(options: WakeUpOptions) {
    this.#options = options;
  }

  /** The same scripts, with a notification of each run that they make due. The caller does not wait for it. */
  after(call: CallScript): CallScript {
    return async (name, args, blob) => {
      const result = await call(name, args, blob);
      const { run = '', state, wakeInMs } = args as { run?: string; state?: string; wakeInMs?: number };
      // A daemon that hands a run over notifies the others when it has stopped listening, or it might take the message.
      if (name === 'park-run' && state === 'queued') return result;
      if (name === 'acquire-run' && result.verdict === 'OK') this.#stopTimer(run);
      if (name === 'park-run' && wakeInMs !== undefined) this.#startTimer(run, wakeInMs);
      for (const woken of result.woken ?? []) this.#send(woken);
      return result;
    };
  }

  startTimers(): void {
    this.#timers ??= new Map();
  }

  /** Stops all timers, and resolves when the notifications so far have been sent. */
  async close(): Promise<void> {
    for (const stop of this.#timers?.values() ?? []) stop();
    this.#timers = undefined;
    await Promise.all(this.#sending);
  }

  #startTimer(run: string, ms: number): void {
    this.#stopTimer(run);
    const waitMs = Math.max(ms + MARGIN_MS, this.#options.shortestWaitMs);
    this.#timers?.set(
      run,
      startTimer(waitMs, () => this.#send(run), { ref: false }),
    );
  }

  #stopTimer(run: string): void {
    this.#timers?.get(run)?.();
    this.#timers?.delete(run);
  }

  #send(run: string): void {
    this.#stopTimer(run);
    const sending = this.#options.notify(run).finally(() => this.#sending.delete(sending));
    this.#sending.add(sending);
  }
}
