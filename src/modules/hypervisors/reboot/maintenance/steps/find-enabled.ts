/** Finds the hosts that an outage has closed, and that somebody has enabled since. */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Cloud } from '../../../../openstack/fleet/cloud.ts';
import { unlessCloudIsAway } from '../../../machine/probes/steps/probe-machines.ts';
import type { Maintenance } from '../../../tables/maintenances.ts';
import { listClosedHosts } from '../due.ts';

/** Hosts with a refusal are left out, because they are tried again anyway. */
export async function findEnabledHosts(cloud: Cloud, row: Maintenance, now: EpochMs): Promise<string[]> {
  const closed = listClosedHosts(row, now).filter((name) => row.hosts[name]!.refusal === undefined);
  if (closed.length === 0) return [];
  const services = await unlessCloudIsAway(() => cloud.serviceStates(closed));
  return closed.filter((name) => services?.has(name) && services.get(name)!.disabled === undefined);
}
