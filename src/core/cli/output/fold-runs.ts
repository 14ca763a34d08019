/** Shortens a list of runs by counting children and idle runs. Those that failed or need a person stay visible. */

import { needsAttention, runStateName } from '../../actions/describe-runs.ts';
import type { RunSummary, Runs } from '../../engine/runs/runs.ts';
import { NOTHING_NEW } from '../../steps/refused.ts';

export type ListedRun = RunSummary & {
  /** A sentence that counts its children. */
  readonly folded?: string;
  /** Set if it stands for several runs of its job that found nothing new. */
  readonly idle?: { readonly count: number; readonly since: string };
};

/** Of the idle runs of each job, only the newest stays. The list begins with the newest run. */
export function foldIdleRuns(runs: readonly RunSummary[]): ListedRun[] {
  const idleByJob = Map.groupBy(runs.filter(isIdle), ({ job }) => job);
  return runs.flatMap((run) => {
    const alike = isIdle(run) ? idleByJob.get(run.job)! : [run];
    if (alike.length === 1) return run;
    return run === alike[0] ? { ...run, idle: { count: alike.length, since: alike.at(-1)!.createdAt } } : [];
  });
}

/** Whoever has started a run by hand looks for it, whatever it has found. */
function isIdle({ state, trigger, outcome }: RunSummary): boolean {
  return state === 'succeeded' && trigger.kind === 'cron' && outcome === NOTHING_NEW;
}

export async function withChildren(runs: Runs, parents: readonly ListedRun[]): Promise<ListedRun[]> {
  const trees = parents.map(async (parent) => {
    const children = await runs.descendants(parent.id);
    if (children.length === 0) return [parent];
    const counts = [...Map.groupBy(children, runStateName)].map(
      ([state, { length }]) => `${length} ${state}`,
    );
    return [
      { ...parent, folded: `Child runs: ${counts.join(', ')}.` },
      ...children.filter((child) => needsAttention(child) || child.questions !== undefined),
    ];
  });
  return (await Promise.all(trees)).flat();
}
