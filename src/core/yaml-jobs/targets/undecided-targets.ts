/**
 * A target is undecided if the outcome of a step on it is unknown, and an operator has been asked. This must not hold
 * up the job on its other targets. A run that has nothing else left to do therefore records its undecided targets and
 * lets the job's next run start. Later runs skip those targets until the asking run has ended.
 */
import type { Context, StepScope } from '../../context.ts';
import { defineTable } from '../../engine/table-name.ts';
import type { Definition } from '../definition.ts';
import { hasIndependentTargets } from '../phases.ts';
import { paceOf, type TargetSelection } from './targets.ts';

/** The key is the id of a run. The Lua scripts let other runs overlap with these runs, and delete a row when its run ends. */
const UNDECIDED_TARGETS = defineTable<{ job: string; names: readonly string[]; isShared?: boolean }>(
  'undecided targets',
);

/** Records the undecided targets and lets the job's next run start, unless a command of this run may still be running. */
export async function giveUpTurn(
  ctx: Context<unknown>,
  { name: job, targets }: Definition,
  names: readonly string[],
): Promise<void> {
  const isIdle = await ctx.step(`undecided targets: ${names.length}`, { effect: 'read' }, async (scope) => {
    if (scope.journal().some(({ running }) => running !== undefined)) return false;
    scope.table(UNDECIDED_TARGETS).set(ctx.runId, { job, names, isShared: targets?.shared });
    return true;
  });
  if (isIdle) await ctx.release(`job ${job}`);
}

/**
 * Skips the targets that are undecided in an earlier run of the same job. A scheduled run also skips those that are
 * undecided in other jobs, instead of waiting for their leases, if that stays within `maxFailed` and its targets do not
 * depend on each other.
 */
export async function withoutUndecided(
  { order, held }: Pick<TargetSelection, 'order' | 'held'>,
  { definition, isScheduled }: { readonly definition: Definition; readonly isScheduled: boolean },
  scope: StepScope,
): Promise<Omit<TargetSelection, 'warnings'>> {
  const { name: job, targets } = definition;
  const selected = new Set(order.map(({ name }) => name));
  // These map the name of a target to the run that is asking about it.
  const askedByThisJob = new Map<string, string>();
  const askedByOtherJobs = new Map<string, string>();
  for (const [run, row] of await scope.table(UNDECIDED_TARGETS).all()) {
    if (await scope.hasEnded(run)) continue;
    for (const name of row.names) {
      if (row.job === job) askedByThisJob.set(name, run);
      else if (selected.has(name) && !row.isShared && !targets?.shared) askedByOtherJobs.set(name, run);
    }
  }
  const isWithinLimit =
    askedByThisJob.size + askedByOtherJobs.size <= paceOf(targets, order.length).maxFailed;
  const skipsOthers = isScheduled && isWithinLimit && hasIndependentTargets(definition);
  const askingRuns = skipsOthers ? new Map([...askedByOtherJobs, ...askedByThisJob]) : askedByThisJob;
  const skipped = order
    .filter(({ name }) => askingRuns.has(name))
    .map(({ name }) => ({
      name,
      why: `an operator has yet to decide whether a step of ${askingRuns.get(name)} took effect there`,
    }));
  return {
    order: order.filter(({ name }) => !askingRuns.has(name)),
    held: [...held, ...skipped],
    undecided: askingRuns.size,
  };
}
