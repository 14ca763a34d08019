/** Turns the options of a campaign into the rules that its planners take. */

import { clusterOf } from '../../obstacles/servers/cluster-members.ts';
import type { DrainPolicy } from '../../obstacles/servers/drain-policy.ts';
import { longestBootTimeout } from '../../options/boot-timeout.ts';
import type { CampaignContext } from '../../options/campaign-options.ts';
import { roomRules } from '../../options/capacity-options.ts';
import type { ParallelRules } from '../../planner/parallel/parallel-state.ts';
import type { StartLimits } from '../../planner/start-limits.ts';

/** The site's rules for drains that run side by side. */
export function parallelRulesOf(
  { options }: Pick<CampaignContext, 'options'>,
  serversThatKeepFailing?: readonly string[],
  lastResort?: Pick<DrainPolicy, 'agreed' | 'toUnpause' | 'erased'>,
): ParallelRules {
  const { parallel: limits, budgets, rackPrefixes } = options;
  return {
    limits,
    budgets,
    rackPrefixes,
    // The scheduler counts every hypervisor that is out of service itself, so no extra headroom is kept for batches.
    ...roomRules({ ...options, parallelEmpty: { atOnce: 1 } }),
    policy: { ...options, serversThatKeepFailing, ...lastResort },
    clusterOf: (server) => clusterOf(server, options.classes),
  };
}

/** The site's limits on which hypervisors may start: rings, budgets and window. */
export function startLimitsOf({ options, window }: Pick<CampaignContext, 'options' | 'window'>): StartLimits {
  const { rings, ringDays, budgets, rackPrefixes, outsideWindow } = options;
  return {
    rings,
    ringDays,
    budgets,
    rackPrefixes,
    backSeconds: longestBootTimeout(options) * 60,
    window: outsideWindow ? undefined : window,
  };
}
