/** Runs a single step: checks whether it is needed, executes it, and handles its failure. */
import { messageOf } from '../common/errors.ts';
import { isCancelled } from '../common/steps/try-step.ts';
import type { YamlStep } from './definition.ts';
import { PROBE_TIMEOUT_MS, runProbe } from './run-command.ts';
import { isFailure, type StepContext, type StepEnd } from './step-type.ts';
import type { Target } from './targets.ts';
import { fillString } from './template.ts';

/** Context shared by all steps of a target or run. */
export type StepEnvironment = Omit<StepContext, 'key' | 'host'> & { readonly target?: Target };

/** The step's key in the journal: `restart-agents hv07`. */
function keyOf({ label }: YamlStep, target: Target | undefined): string {
  return target === undefined ? label : `${label} ${target.name}`;
}

function hostOf({ on }: YamlStep, { target, values }: StepEnvironment): string | undefined {
  return on === undefined ? target?.name : fillString(on, values);
}

/** Why the step can be skipped; undefined if it is needed. A journal step of its own, so a failed check starts nothing. */
export async function whyNotNeeded(step: YamlStep, around: StepEnvironment): Promise<string | undefined> {
  const { unless } = step.action;
  const host = hostOf(step, around);
  if (unless === undefined || host === undefined) return undefined;
  const options = { effect: 'read', timeoutMs: 2 * PROBE_TIMEOUT_MS } as const;
  const found = await around.ctx.step<string | null>(
    `unless ${keyOf(step, around.target)}`,
    options,
    async (scope) => {
      const seen = await runProbe(around, { probe: unless, host }, scope.signal);
      if ('fault' in seen) return null;
      scope.skipped(seen.fits);
      return seen.fits;
    },
  );
  return found ?? undefined;
}

/** Throws if the step fails, unless its `onError` is `continue`: then calls `remark` with the failure. */
export async function runStep(
  step: YamlStep,
  around: StepEnvironment,
  remark: (words: string) => void,
): Promise<StepEnd> {
  const key = keyOf(step, around.target);
  try {
    const why = await whyNotNeeded(step, around);
    if (why !== undefined) return { verdict: 'skipped', why };
    const work = () => step.action.work({ ...around, key, host: hostOf(step, around) });
    return await (step.action.usesChildRun ? withoutLease(around, work) : work());
  } catch (error) {
    if (!isFailure(error) || !step.continueOnError) throw error;
    remark(`${key} failed, and its onError is continue: ${messageOf(error)}`);
    return { verdict: 'done', why: '' };
  }
}

/** Name of the lease that a run holds while it works on a target. */
export function leaseOf({ name }: Target): string {
  return `hypervisor ${name}`;
}

export function takeLease({ ctx, job }: StepEnvironment, target: Target): Promise<void> {
  return ctx.lease(leaseOf(target), `${job} works on it`);
}

/** Releases the target's lease during `work`, because another run may need it. */
async function withoutLease<T>(around: StepEnvironment, work: () => Promise<T>): Promise<T> {
  const { ctx, target } = around;
  if (target === undefined) return work();
  await ctx.release(leaseOf(target));
  const result = await work();
  await takeLease(around, target);
  return result;
}

/** Runs every cleanup step, even if earlier ones fail. Resolves with descriptions of the failures. */
export async function runCleanupSteps(
  steps: readonly YamlStep[],
  around: StepEnvironment,
): Promise<string[]> {
  const failed: string[] = [];
  for (const step of steps) {
    try {
      await runStep(step, around, (words) => void failed.push(words));
    } catch (error) {
      if (!isFailure(error) && !isCancelled(error)) throw error;
      failed.push(`${keyOf(step, around.target)} failed: ${messageOf(error)}`);
    }
  }
  return failed;
}
