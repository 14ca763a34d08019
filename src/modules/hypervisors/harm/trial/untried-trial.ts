/** Whether the latest trial has left the start of servers untried. */

import type { UntriedStarts } from '../../names/untried-starts.ts';
import { listNewVersions, listVersions } from '../../names/update.ts';
import type { WatchedMachines } from '../../tables/watched-machines.ts';

/** One hypervisor that has started all its test servers speaks for the update. The answer stands until the next test. */
export function findUntriedTrial(
  machines: WatchedMachines,
): { readonly hypervisor: string; readonly reason: UntriedStarts } | undefined {
  const tested = Object.entries(machines)
    .flatMap(([name, { boot }]) => (boot?.untriedStarts || boot?.bootedImages ? { ...boot, name } : []))
    .toSorted((a, b) => b.since - a.since);
  const [latest] = tested;
  if (latest?.untriedStarts === undefined) return undefined;
  const [version = ''] = listNewVersions(latest);
  const isTried = tested.some((boot) => !boot.untriedStarts && listVersions(boot).includes(version));
  return isTried ? undefined : { hypervisor: latest.name, reason: latest.untriedStarts };
}
