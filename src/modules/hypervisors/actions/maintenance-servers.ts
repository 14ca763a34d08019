/** Reads the servers of a maintenance, for the views that list them. */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import { listServerStates, type ServerInMaintenance } from '../outlook/maintenances/maintenance-state.ts';
import { listHostsIn, type Maintenance } from '../tables/maintenances.ts';
import { SERVER_LISTS } from '../tables/servers.ts';
import { readListTime } from './list-age.ts';

/** A drain without a date stores no plan, so the servers that it has yet to move come from the last list of its host. */
export async function readServersOf(control: RunControl, row: Maintenance): Promise<ServerInMaintenance[]> {
  const stored = listServerStates(row);
  const host = findUnplannedHost(row);
  if (host === undefined) return stored;
  const listed = (await control.row(SERVER_LISTS, host)) ?? [];
  const left = listed.filter(({ id, status }) => status !== 'SHUTOFF' && !(id in row.servers));
  return [...left.map(({ id, name }) => ({ id, name, host, state: 'not-moved' }) as const), ...stored];
}

/** When the maintenance last went through its servers. What it has done to them since then is in its list too. */
export async function readServersTime(control: RunControl, row: Maintenance): Promise<EpochMs> {
  const host = findUnplannedHost(row);
  const listedAt = host === undefined ? undefined : await readListTime(control, host);
  return listedAt ?? row.plannedAt ?? row.advancedAt ?? row.since;
}

function findUnplannedHost(row: Maintenance): string | undefined {
  return row.outage === undefined ? listHostsIn(row, 'draining')[0] : undefined;
}
