/** What campaigns and defragmentation must know of outages whose hosts are still in service. For use inside a step. */

import type { StepScope } from '../../../../core/context.ts';
import { byStart } from '../maintenance-periods.ts';
import { listHostsIn, MAINTENANCES, type Maintenance } from '../maintenances.ts';

/** The next one of each hypervisor. A host that is draining or further is disabled, and so is left alone anyway. */
export async function readPlannedOutages({
  table,
}: Pick<StepScope, 'table'>): Promise<Map<string, Maintenance>> {
  const rows = [...(await table(MAINTENANCES).all()).values()].toSorted(byStart).toReversed();
  return new Map(rows.flatMap((row) => listHostsIn(row, 'planned').map((name) => [name, row] as const)));
}
