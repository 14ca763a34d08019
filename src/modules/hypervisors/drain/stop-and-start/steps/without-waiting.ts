/** While servers are off, a run must wait neither for the end of a freeze nor for a person's decision. */
import { CallError } from '../../../../../common/errors.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { StepOptions, Verdict } from '../../../../../core/engine/job.ts';

/** Returns a context whose steps fail where they would park the run, so that its cleanup starts the servers again. */
export function failingInsteadOfWaiting<Options>(ctx: Context<Options>): Context<Options> {
  return {
    ...ctx,
    step: (key, options, act) => {
      const verify = options.verify && ((scope: StepScope) => verifyOrFail(options, scope));
      return ctx.step(key, { ...options, failsIfFrozen: true, verify }, act);
    },
  };
}

async function verifyOrFail<T>({ verify, effect }: StepOptions<T>, scope: StepScope): Promise<Verdict<T>> {
  const verdict = await verify!(scope).catch((error: unknown): Verdict<T> => {
    if (!(error instanceof CallError)) throw error;
    return { happened: 'unclear', evidence: error.message };
  });
  if (verdict.happened === 'unclear') return { happened: 'failed', why: verdict.evidence };
  // Only a person may have such a step repeated.
  if (verdict.happened === 'no' && effect === 'once')
    return { happened: 'failed', why: 'the step was interrupted, and there is no sign that it took effect' };
  return verdict;
}
