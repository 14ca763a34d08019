/** Names the hypervisors that would be affected if an operator stopped a run, or all work. */

import { formatList } from '../../../common/format.ts';
import { isInTree } from '../../../common/run-names.ts';
import type { ModuleOverview } from '../../../core/console/overview.ts';

export function describeWorkOnHypervisors({ hypervisors }: ModuleOverview, runId?: string): string[] {
  const affected = hypervisors.filter(({ run, state }) =>
    runId === undefined ? state === 'in-progress' : state !== 'up-to-date' && isInTree(run, runId),
  );
  if (affected.length === 0) return [];
  const names = affected.map(({ name }) => name);
  return [
    runId === undefined
      ? `Hypervisors in progress: ${formatList(names, 8)}.`
      : `This run affects ${formatList(names, 12)}.`,
  ];
}
