/** Asks the scheduler how many drains of middling size it would start together on the cloud as it is. */

import type { Server } from '../../../openstack/fleet/cloud.ts';
import { clusterOf } from '../../obstacles/servers/cluster-members.ts';
import { Next, nextDrain } from '../../planner/parallel/parallel-scheduler.ts';
import type { AssignedDrain, ParallelRules } from '../../planner/parallel/parallel-state.ts';
import type { RebootPlanInput } from '../../planner/reboot-plan.ts';
import { withoutReservations } from '../../tables/reservations.ts';
import type { Backlog } from './campaign-backlog.ts';

/** The rules without their one function, so that they can be sent to another thread. */
export type DrainRules = Omit<ParallelRules, 'clusterOf'>;

export interface PossibleDrains {
  /** How many hypervisors the cloud has room to take out of service. */
  readonly outOfService: number;
  /** How many of them can migrate servers at the same time, within the limits for the network and for clusters. */
  readonly migrating: number;
}

export function countPossibleDrains(
  plannerInput: RebootPlanInput,
  { queue }: Backlog,
  configuredRules: DrainRules,
): PossibleDrains {
  const names = queue.filter(({ guests }) => guests > 0).map(({ name }) => name);
  // The scheduler begins in the middle of the queue, where the drains have a typical size.
  const middle = Math.floor(names.length / 2);
  const order = [...names.slice(middle), ...names.slice(0, middle)];
  const fleet = withoutReservations(plannerInput.fleet, plannerInput.reserved);
  const { avoided } = plannerInput;
  const rules = {
    ...configuredRules,
    // The projection applies moveOnce and the budgets itself, because their effect changes with each reboot.
    limits: { ...configuredRules.limits, moveOnce: false },
    budgets: [],
    clusterOf: (server: Server) => clusterOf(server, configuredRules.policy.classes),
  };
  const withoutNetworkLimits = { ...rules.limits, links: [], migrations: undefined, perTarget: undefined };
  return {
    outOfService: countStarts({ fleet, avoided }, order, {
      ...rules,
      limits: withoutNetworkLimits,
      clusterOf: () => undefined,
    }),
    migrating: countStarts({ fleet, avoided }, order, rules),
  };
}

/** Starts drains without ever finishing one, until the scheduler refuses the next. */
function countStarts(
  cloud: Pick<RebootPlanInput, 'fleet' | 'avoided'>,
  order: readonly string[],
  rules: ParallelRules,
): number {
  if (rules.limits.hypervisors <= 1) return 1;
  const pending = new Set(order);
  const underWay: AssignedDrain[] = [];
  for (;;) {
    const [first, ...rest] = pending;
    // If every drain could start, the cloud sets no limit of its own.
    if (first === undefined) return rules.limits.hypervisors;
    const next = nextDrain(
      [first, ...rest],
      { ...cloud, underWay, pending, failed: [], attempted: [] },
      rules,
    );
    if (next.is !== Next.drainInParallel) return Math.max(1, underWay.length);
    underWay.push(next.drain);
    pending.delete(next.name);
  }
}
