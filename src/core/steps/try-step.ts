/** Returns the failure of a step as a value, for procedures that continue with cleanup. */
import { Cancelled, CancelledInDoubt, StepFailed } from '../engine/errors.ts';

export type TriedStep<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: Error };

/** Options for cleanup steps: they keep trying even if a service is down for most of an hour. */
export const CLEANUP = { effect: 'idempotent', retry: { tries: 60 } } as const;

/**
 * The result of `act`, or the error of a step in it that failed permanently, including a `once` step that a
 * cancelled run left with an unknown outcome. Other errors are thrown: cancellation, and bugs.
 */
export async function tryStep<T>(act: () => Promise<T>): Promise<TriedStep<T>> {
  try {
    return { ok: true, value: await act() };
  } catch (error) {
    if (error instanceof StepFailed || error instanceof CancelledInDoubt) return { ok: false, error };
    throw error;
  }
}

/** Whether the engine refused a disruption because the run was cancelled. */
export function isCancelled(error: unknown): error is Error {
  return error instanceof Cancelled;
}
