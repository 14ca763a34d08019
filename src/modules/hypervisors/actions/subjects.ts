/** The names that `why` understands although no run may have written a note about them. */

import type { ListSubjects } from '../../../core/actions/explain.ts';
import { valueIn } from '../../../core/config/read-config.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import { LAST_SEEN } from '../tables/last-seen.ts';

/** Unlike the view of the fleet, this is quick, and works with a faulty configuration. */
export async function readHypervisorNames(control: Pick<RunControl, 'rows'>): Promise<string[]> {
  return [...(await control.rows(LAST_SEEN)).keys()];
}

const listSubjects: ListSubjects = async ({ control }, rawConfig) => {
  const hypervisors = await readHypervisorNames(control);
  return [
    ...Object.keys(valueIn(rawConfig, 'fixes') ?? {}).map((id) => `vulnerability ${id}`),
    ...hypervisors.map((name) => `hypervisor ${name}`),
  ];
};

export default listSubjects;
