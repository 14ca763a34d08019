/** Lists the hosts of all maintenances that are in force, in the state that their rows have stored. */
import { byName } from '../../src/common/names.ts';
import type { Engine } from '../../src/core/engine/engine.ts';
import { engineSource } from '../../src/modules/hypervisors/outlook/fleet/engine-source.ts';
import {
  listOpenHosts,
  type MaintenanceRecord,
  toHostMaintenance,
  toMaintenanceRecord,
} from '../../src/modules/hypervisors/tables/maintenances.ts';
import { readMaintenances } from '../../src/modules/hypervisors/tables/read-holds.ts';

export async function listMaintenances(
  engine: Pick<Engine, 'control' | 'runs'>,
): Promise<MaintenanceRecord[]> {
  return (await readMaintenances(engineSource(engine, new Date())))
    .flatMap((row) => listOpenHosts(row).map((name) => toMaintenanceRecord(toHostMaintenance(row, name))))
    .toSorted((a, b) => byName(a.hypervisor, b.hypervisor));
}
