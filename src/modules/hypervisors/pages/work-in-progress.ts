/** Names the hypervisors that would be affected if an operator stopped a run, or all work. */

import { formatList } from '../../../common/format.ts';
import { isInTree } from '../../../common/run-names.ts';
import type { ModuleOverview } from '../../../core/console/overview.ts';

export function describeWorkOnHypervisors({ hypervisors }: ModuleOverview, runId?: string): string[] {
  if (runId === undefined) {
    const inProgress = hypervisors.filter(({ state }) => state === 'in-progress').map(({ name }) => name);
    return inProgress.length === 0 ? [] : [`Hypervisors in progress: ${formatList(inProgress, 8)}.`];
  }
  const affected = hypervisors
    .filter(({ run, state }) => state !== 'up-to-date' && isInTree(run, runId))
    .map(({ name }) => name);
  return affected.length === 0 ? [] : [`This run affects ${formatList(affected, 12)}.`];
}
