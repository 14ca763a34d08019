/** The facts about a cloud that an audit examines. */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { Fleet } from '../../openstack/fleet/cloud.ts';
import type { OrphanedAllocation } from '../../openstack/fleet/orphaned-allocations.ts';
import type { DrainPolicy } from '../obstacles/servers/drain-policy.ts';
import type { Claims } from '../tables/claims.ts';
import type { Holds } from '../tables/holder.ts';
import type { RebootNeed } from '../tables/reboot-need.ts';
import type { RebootRecords } from '../tables/reboots.ts';

export interface AuditInput extends Holds {
  readonly fleet: Fleet;
  readonly fleetReadAt: EpochMs;
  /** Whether each hypervisor needs a reboot, by its name. */
  readonly needs: Readonly<Record<string, RebootNeed>>;
  /** Set if the hosts were not checked. `needs` is then empty. */
  readonly whyHostsUnchecked?: string;
  readonly orphanedAllocations: readonly OrphanedAllocation[];
  /** Since when resizes have been waiting for confirmation, by server id. */
  readonly resizedAt: Readonly<Record<string, EpochMs>>;
  /** When Nova last updated the migration of each server that is being moved, by server id. */
  readonly migrationUpdatedAt: Readonly<Record<string, EpochMs>>;
  readonly policy: DrainPolicy;
  /** How the latest reboot of each hypervisor ended. */
  readonly reboots: RebootRecords;
  readonly claims: Claims;
  /** Hypervisors whose run was lost or killed. */
  readonly orphanedHypervisors: readonly string[];
}
