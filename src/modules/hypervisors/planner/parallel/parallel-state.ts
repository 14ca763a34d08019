/** Types for parallel drains: the state from which the scheduler proposes one, and against which it is checked. */

import type { RoomRules } from '../../../openstack/fleet/capacity-rules.ts';
import type { Fleet, Server } from '../../../openstack/fleet/cloud.ts';
import type { Assignment, ParallelLimits } from '../../drain/parallel-limits.ts';
import type { AvoidedTargets } from '../../drain/targets/avoided-targets.ts';
import type { DrainPolicy } from '../../obstacles/servers/drain-policy.ts';
import type { Budget } from '../budgets.ts';

export type AssignedDrain = Assignment & { readonly name: string };

export interface ParallelRules extends RoomRules {
  readonly limits: ParallelLimits;
  readonly budgets: readonly Budget[];
  readonly rackPrefixes: readonly string[];
  readonly policy: DrainPolicy;
  readonly clusterOf: (server: Server) => string | undefined;
}

export interface ParallelState {
  readonly fleet: Fleet;
  /** The drains in progress. Each counts until the run of its hypervisor has ended. */
  readonly underWay: readonly AssignedDrain[];
  /** Hypervisors that this campaign has left disabled. They count as out of service. */
  readonly failed: readonly string[];
  /** Hypervisors that count against the budgets of this window, besides those under way. */
  readonly attempted: readonly string[];
  /** Hypervisors that still need a reboot. Servers sent there would move twice. */
  readonly pending: ReadonlySet<string>;
  readonly avoided: AvoidedTargets;
}
