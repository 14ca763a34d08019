/** The scheduler of parallel drains: chooses the next hypervisor, and starts it only if the checker agrees. */

import { formatCount } from '../../../../common/format.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Hypervisor } from '../../../openstack/fleet/cloud.ts';
import { domainsOf, type FailureDomain, isOfKind } from '../../../openstack/fleet/failure-domains.ts';
import { limitByBudgets } from '../budgets.ts';
import { createDrainProposer } from './parallel-assignment.ts';
import { checkParallelDrain } from './parallel-check.ts';
import type { AssignedDrain, ParallelRules, ParallelState } from './parallel-state.ts';

/** What a parallel campaign does next. Journals store the values, so only the names may change. */
export const Next = {
  drainInParallel: 'parallel',
  /** Nothing else starts until that hypervisor is done. */
  drainAlone: 'alone',
  skipOverBudget: 'held',
  wait: 'wait',
  collectEndedRun: 'ended',
  stop: 'stop',
} as const;

export type NextDrain =
  | { readonly is: typeof Next.drainInParallel; readonly name: string; readonly drain: AssignedDrain }
  | { readonly is: typeof Next.drainAlone; readonly name: string; readonly why: string }
  | { readonly is: typeof Next.skipOverBudget; readonly name: string; readonly why: string }
  | { readonly is: typeof Next.wait; readonly why: string };

/** Limits the work of one decision on a large, full cloud. */
export const MAX_PROPOSALS = 25;

/** Chooses the first hypervisor of `queue` that may start now. It waits only if a drain is under way. */
export function nextDrain(
  queue: readonly [string, ...string[]],
  state: ParallelState,
  rules: ParallelRules,
): NextDrain {
  const hosts = new Map(state.fleet.hypervisors.map((host) => [host.name, host]));
  const domains = (name: string): FailureDomain[] => listDomains(hosts.get(name), rules);
  const busy = state.underWay.map(({ name }) => name);
  const outOfService = [...busy, ...state.failed].map(domains);
  const countedInBudgets = [...new Set([...state.attempted, ...busy])].map((name) => ({
    domains: domains(name),
  }));
  const budget = limitByBudgets(rules.budgets, countedInBudgets);
  const propose = createDrainProposer(queue, state, rules);
  const refusals: string[] = [];
  let proposals = 0;

  for (const name of queue) {
    const overBudget = budget.whyNot({ domains: domains(name) });
    if (overBudget !== undefined) return { is: Next.skipOverBudget, name, why: overBudget };
    const whyOverLimit = whyTooManyOutOfService(domains(name), outOfService, rules);
    if (whyOverLimit !== undefined) {
      refusals.push(whyOverLimit);
      continue;
    }
    proposals += 1;
    if (proposals > MAX_PROPOSALS) break;
    const proposal = propose(name);
    if (proposal.kind === 'not-now') {
      refusals.push(proposal.why);
      continue;
    }
    const { drain } = proposal;
    const objections = checkParallelDrain(drain, state, rules);
    if (objections.length === 0) return { is: Next.drainInParallel, name, drain };
    refusals.push(joinClauses('the safety check failed', ...objections));
  }
  const [name] = queue;
  const [why = ''] = refusals;
  return busy.length === 0
    ? { is: Next.drainAlone, name, why }
    : { is: Next.wait, why: `${name} is next, but ${why}` };
}

function listDomains(host: Hypervisor | undefined, { rackPrefixes }: ParallelRules): FailureDomain[] {
  return host === undefined ? [] : domainsOf(host, rackPrefixes);
}

/**
 * Returns why one more hypervisor may not go out of service, or undefined if it may. `domainsOfOutages` has the
 * failure domains of each hypervisor that is out of service already.
 */
export function whyTooManyOutOfService(
  ownDomains: readonly FailureDomain[],
  domainsOfOutages: readonly (readonly FailureDomain[])[],
  { limits }: Pick<ParallelRules, 'limits'>,
): string | undefined {
  if (domainsOfOutages.length >= limits.hypervisors)
    return `the campaign has ${formatCount(domainsOfOutages.length, 'hypervisor')} out of service (parallel.hypervisors)`;
  for (const domain of ownDomains) {
    if (isOfKind(domain, 'aggregate')) continue;
    const limit = isOfKind(domain, 'zone') ? 'perZone' : 'perRack';
    const count = domainsOfOutages.filter((other) => other.includes(domain)).length;
    if (count >= limits[limit])
      return `${domain} has ${formatCount(count, 'hypervisor')} out of service (parallel.${limit})`;
  }
  if (limits.zones === undefined) return undefined;
  const zones = new Set(
    [ownDomains, ...domainsOfOutages].flat().filter((domain) => isOfKind(domain, 'zone')),
  );
  return zones.size > limits.zones ? `${zones.size} zones would be affected (parallel.zones)` : undefined;
}
