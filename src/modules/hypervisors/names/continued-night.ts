/** A night that a fault has interrupted goes on in a child run of its campaign. */
import { childKeyOrId, topRunOf } from '../../../common/run-names.ts';

/** The key of that run, which is therefore the end of its id. */
export const CONTINUED = 'continued';

export function isContinuation({ runId }: { readonly runId: string }): boolean {
  return childKeyOrId(runId) === CONTINUED;
}

/** A run reports on the work of this run and of all runs below it. */
export function rootOfReport({ runId }: { readonly runId: string }): string {
  return isContinuation({ runId }) ? topRunOf(runId) : runId;
}
