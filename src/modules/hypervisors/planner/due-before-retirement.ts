/** Chooses the retiring hosts that a campaign patches: those that will still have running guests when they are due. */

import { DAY_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Fleet, Server } from '../../openstack/fleet/cloud.ts';
import { interpretStatus } from '../obstacles/servers/server-status.ts';
import { isDisabledBy } from '../tables/disable-reason.ts';
import { isRetirement, type Maintenance } from '../tables/maintenances.ts';
import type { Urgencies } from './urgency.ts';

export function listDueBeforeRetirement(
  rows: readonly Maintenance[],
  { hypervisors, servers }: Pick<Fleet, 'hypervisors' | 'servers'>,
  urgencies: Urgencies,
): string[] {
  return rows.filter(isRetirement).flatMap((row) => {
    const retiring = hypervisors.filter(({ disabled }) => isDisabledBy(row.run, disabled));
    // A move may take its whole night.
    const isStillThere = ({ id }: Server, at: EpochMs): boolean => {
      const fate = row.servers[id]?.fate;
      return fate?.kind !== 'moves' || at < fate.at + DAY_MS;
    };
    return retiring.flatMap(({ name }) => {
      const dueAt = urgencies[name]?.dueAt;
      const guests = servers.filter(
        (one) => one.hypervisor === name && interpretStatus(one).kind !== 'at-rest',
      );
      return dueAt !== undefined && guests.some((guest) => isStillThere(guest, dueAt)) ? name : [];
    });
  });
}
