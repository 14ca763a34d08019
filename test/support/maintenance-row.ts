/** Builds the row of a maintenance without a date. */
import type { MaintainedHost, Maintenance } from '../../src/modules/hypervisors/tables/maintenances.ts';

export function maintenanceRow(
  name: string,
  host: Partial<MaintainedHost> = {},
  more: Partial<Maintenance> = {},
): Maintenance {
  return {
    run: 'drain-hypervisor~1',
    name,
    by: 'lee',
    reason: 'disk swap',
    since: 0,
    changedAt: 0,
    until: null,
    remindMinutes: 60,
    hosts: { [name]: { stage: 'ready', ...host } },
    servers: {},
    ...more,
  };
}
