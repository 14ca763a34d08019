/** Reads the needs of the hypervisors inside a step. It is cheaper than the view of the whole fleet. */

import { formatInstants } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { findHypervisor } from '../../../names/find-hypervisor.ts';
import { findOpenNeed, needsReboot, withKnownKernel } from '../../../tables/current-need.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import type { RebootNeed } from '../../../tables/reboot-need.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { KERNEL_UPDATES } from '../../../tables/updates.ts';

const ALL_HOSTS: readonly string[] = [];

/** Returns the last answer of each hypervisor that has not been rebooted since. An empty list of hosts stands for all of them. */
export async function readOpenNeeds(
  { table }: StepScope,
  hosts: readonly string[],
): Promise<Record<string, RebootNeed>> {
  const [hypervisors, reboots] = await Promise.all([table(LAST_SEEN).all(), table(REBOOTS).all()]);
  const names = [...hypervisors.keys()];
  const wanted = new Set(
    hosts.map((typed) => (hypervisors.has(typed) ? typed : findHypervisor(typed, names))),
  );
  const kernelUpdates = await table(KERNEL_UPDATES).all();
  const needs: Record<string, RebootNeed> = {};
  for (const [name, seen] of hypervisors) {
    const isWanted = hosts.length === 0 || wanted.has(name);
    const need = findOpenNeed({ seen, reboot: reboots.get(name) });
    if (isWanted && need !== undefined)
      needs[name] = withKnownKernel(formatInstants(need, { at: true }), kernelUpdates);
  }
  return needs;
}

/** Returns the names of the hypervisors that are known to need a reboot. */
export async function readPendingReboots(scope: StepScope): Promise<string[]> {
  const needs = Object.entries(await readOpenNeeds(scope, ALL_HOSTS));
  return needs.filter(([, need]) => needsReboot(need)).map(([name]) => name);
}
