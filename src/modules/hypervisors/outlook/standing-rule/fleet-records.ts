/** Finds the changes to the records that no check of a single machine can see, such as that the machine has gone. */

import type { HostEvidence } from '../../tables/fix-evidence.ts';
import { type AdvancedRecords, advanceRecords, hasChanges } from '../../updates/clocks/records.ts';
import type { FleetView } from '../fleet/fleet-view.ts';

/** By the name of each machine whose records are behind the view. `stored` also has machines that are no longer listed. */
export function findRecordChanges(
  { machines, site, now }: Pick<FleetView, 'machines' | 'site' | 'now'>,
  stored: ReadonlyMap<string, HostEvidence>,
): Map<string, AdvancedRecords> {
  const listed = new Map(machines.map((machine) => [machine.name, machine]));
  const changes = new Map<string, AdvancedRecords>();
  for (const [name, row] of stored) {
    const machine = listed.get(name);
    const evidence = { ...row, runsRejectedKernel: machine?.evidence.runsRejectedKernel };
    const service = machine && (machine.isOutOfService ? 'out-of-service' : 'in-service');
    const advanced = advanceRecords({ name, evidence, service: service ?? 'retired' }, site, now);
    if (hasChanges(advanced, row)) changes.set(name, advanced);
  }
  return changes;
}
