/** Updates of the stored list of hypervisors. They are committed with the step that made the observation. */

import type { StepScope } from '../../../../core/context.ts';
import type { Fleet } from '../../../openstack/fleet/cloud.ts';
import { kindOf } from '../../../openstack/fleet/host-kinds.ts';
import { BATCHES } from '../batches.ts';
import { LAST_SEEN, type SeenHypervisor } from '../last-seen.ts';
import { type FleetCheck, mergeFleetCheck } from '../merge-last-seen.ts';

export async function recordFleetCheck({ table, now }: StepScope, check: FleetCheck): Promise<void> {
  const rows = table(LAST_SEEN);
  const before = await rows.all();
  const after = mergeFleetCheck(before, check, now().getTime());
  for (const name of before.keys().filter((one) => !after.has(one))) {
    rows.delete(name);
    table(BATCHES).delete(name);
  }
  for (const [name, seen] of after) rows.set(name, seen);
}

/** Records what a run has done to a hypervisor, or has seen of it. `disabled: undefined` means that the run has enabled it. */
export async function recordHypervisorChange(
  { table }: Pick<StepScope, 'table'>,
  name: string,
  change: Partial<
    Pick<SeenHypervisor, 'up' | 'disabled' | 'switchedAt' | 'drainedSince' | 'updatesAfterReboot'>
  >,
): Promise<void> {
  const seen = await table(LAST_SEEN).get(name);
  if (seen !== undefined) table(LAST_SEEN).set(name, { ...seen, ...change });
}

/** Remembers the kind of one hypervisor before its reboot can change what it shows. Pass a fleet of `withRememberedKinds`. */
export async function recordKind({ table }: StepScope, fleet: Fleet, name: string): Promise<void> {
  const host = fleet.hypervisors.find((one) => one.name === name);
  const seen = await table(LAST_SEEN).get(name);
  if (host === undefined || seen === undefined || seen.kind === kindOf(host)) return;
  table(LAST_SEEN).set(name, { ...seen, kind: kindOf(host), hardware: host.hardware });
}
