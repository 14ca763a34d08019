/** Gives the view its facts outside a run. */
import type { ExplainEngine } from '../../../../core/actions/explain.ts';
import { readActivity } from '../../../../core/engine/runs/read-activity.ts';
import { canResume, isOver } from '../../../../core/engine/runs/runs.ts';
import type { FactSource } from './stored-facts.ts';

export function engineSource(
  { control, runs }: Pick<ExplainEngine, 'control' | 'runs'>,
  now: Date,
): FactSource {
  return {
    activityOf: (job) => readActivity({ control, runs }, job, now),
    rows: (table) => control.rows(table),
    activeRunsOn: (hypervisors) => runs.holders(hypervisors.map(([name]) => `hypervisor ${name}`)),
    mayResume: async (run) =>
      (await runs.briefs([run])).some((brief) => canResume(brief) || !isOver(brief.state)),
    isOpen: async (run) =>
      (await runs.briefs([run])).some(({ state, outdated }) => !isOver(state) && !outdated),
  };
}
