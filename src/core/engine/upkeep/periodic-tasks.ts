/** Runs periodic tasks of a daemon, independently of runs. */
import { messageOf } from '../../../common/errors.ts';
import type { Log } from '../job.ts';
import { type StopTimer, startInterval } from '../timer.ts';
import { withoutRepeats } from '../without-repeats.ts';

/** A task that never runs twice at the same time. */
export interface HousekeepingTask {
  /** Completes "could not …" in the log. */
  readonly what: string;
  /** An error affects only this execution. */
  work(): Promise<void>;
}

export interface PeriodicTask extends HousekeepingTask {
  readonly everyMs: number;
}

/** Runs each task at its own interval, from `start` until `end`. None waits for another. */
export class PeriodicTasks {
  readonly #tasks: readonly PeriodicTask[];
  readonly #log: Log;
  readonly #timers: StopTimer[] = [];
  readonly #running = new Map<HousekeepingTask, Promise<void>>();

  constructor(tasks: readonly PeriodicTask[], log: Log) {
    this.#tasks = tasks;
    this.#log = withoutRepeats(log);
  }

  /** Runs each task now, and then at its interval. */
  start(): void {
    for (const task of this.#tasks) {
      void this.turn(task);
      this.#timers.push(startInterval(task.everyMs, () => void this.turn(task)));
    }
  }

  /** Starts no further executions. */
  end(): void {
    for (const stop of this.#timers) stop();
  }

  /** Resolves when no task is running. */
  async settled(): Promise<void> {
    await Promise.all(this.#running.values());
  }

  /** Runs a task now, or waits for the execution in progress. Never rejects. */
  turn(task: HousekeepingTask): Promise<void> {
    return this.#running.getOrInsertComputed(task, () => this.#turn(task));
  }

  async #turn(task: HousekeepingTask): Promise<void> {
    try {
      await task.work();
    } catch (error) {
      this.#log.warn(`could not ${task.what}`, { why: messageOf(error) });
    } finally {
      this.#running.delete(task);
    }
  }
}
