/**
 * Finds the run to which a stray error belongs: a rejection that nobody awaits, or an exception in a callback. Node calls
 * the handlers of the process in the asynchronous context in which the error arose.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { Blocked, Cancelled, FenceLost, Halted, TimedOut } from '../errors.ts';

export interface Culprit {
  readonly run: string;
  /** Makes the run clean up and fail. Resolves with false if it had ended, or could not be told. Never rejects. */
  readonly fail: (error: unknown) => Promise<boolean>;
  /** Drops the run without a handover, so that the end of this process counts towards its quarantine. */
  readonly abandon: () => void;
}

const culprit = new AsyncLocalStorage<Culprit>();

export function onBehalfOf<T>(run: Culprit, work: () => T): T {
  return culprit.run(run, work);
}

export function findCulprit(): Culprit | undefined {
  return culprit.getStore();
}

/** Whether the engine itself has stopped the work that nobody awaits, for example to hand its run over. */
export function isStoppedByEngine(error: unknown): boolean {
  const reason = error instanceof Error && error.name === 'AbortError' ? error.cause : error;
  return [Blocked, Cancelled, FenceLost, Halted, TimedOut].some((kind) => reason instanceof kind);
}
