/** Finds the hypervisors that the next campaign could reboot if they were empty. */

import { findHostReasons } from '../hypervisors/obstacles/kinds/host-obstacles.ts';
import type { RebootSettings } from '../hypervisors/options/reboot-options.ts';
import { type Exclusions, whyExcluded } from '../hypervisors/planner/exclusions.ts';
import { createStartRules, type StartLimits } from '../hypervisors/planner/start-limits.ts';
import { applyStartRules } from '../hypervisors/planner/start-rules.ts';
import { byUrgency, type Urgencies } from '../hypervisors/planner/urgency.ts';
import { type RebootNeed, updateOf } from '../hypervisors/tables/reboot-need.ts';
import type { Fleet } from '../openstack/fleet/cloud.ts';
import { domainsOf } from '../openstack/fleet/failure-domains.ts';
import { kindOf } from '../openstack/fleet/host-kinds.ts';

export interface RebootCandidatesInput {
  readonly rules: RebootSettings;
  readonly fleet: Fleet;
  readonly needs: Readonly<Record<string, RebootNeed>>;
  readonly exclusions: Exclusions;
  readonly startLimits: StartLimits;
}

export interface RebootCandidates {
  /** Each of these may start on its own. If a rule admits only some, the campaign prefers the empty ones. */
  readonly names: readonly string[];
  /** How many of them the rings and budgets admit in one night. */
  readonly places: number;
}

export function rebootCandidates({
  rules,
  fleet,
  needs,
  exclusions,
  startLimits,
}: RebootCandidatesInput): RebootCandidates {
  const ready = fleet.hypervisors.filter((host) => {
    const { name, up, disabled, aggregates } = host;
    const need = needs[name];
    const obstacles = findHostReasons({ rules, need, aggregates, disabled, isServiceDown: !up, armed: true });
    if (obstacles.length > 0 || need?.need !== 'yes') return false;
    return whyExcluded(exclusions, { name, ...updateOf(need), kind: kindOf(host) }) === undefined;
  });
  const startRules = createStartRules(
    { fleet, needs, lost: [], exclusions, startLimits },
    ready.map(({ name }) => name),
  ).all;
  const candidates = ready
    .map((hypervisor) => ({
      name: hypervisor.name,
      domains: domainsOf(hypervisor, startLimits.rackPrefixes),
      needSeconds: 0,
    }))
    .filter((candidate) => startRules.every((rule) => rule.whyNot(candidate) === undefined));
  const { order } = applyStartRules(candidates, startRules, Infinity);
  return { names: candidates.map(({ name }) => name), places: order.length };
}

/**
 * Returns the hypervisors that may be emptied for a campaign that reboots only `limit` of them. The campaign starts with
 * empty hypervisors, so emptying a less urgent one would displace a more urgent one.
 */
export function mostUrgent(names: readonly string[], urgencies: Urgencies, limit: number): string[] {
  const compare = (a: string, b: string): number => byUrgency(urgencies[a], urgencies[b]);
  const sorted = names.toSorted(compare);
  const firstLeftOut = sorted[limit];
  if (firstLeftOut === undefined) return [...names];
  const moreUrgent = names.filter((name) => compare(name, firstLeftOut) < 0);
  // If the limit falls within the most urgent group, any member of that group will do.
  return moreUrgent.length > 0 ? moreUrgent : names.filter((name) => compare(name, firstLeftOut) === 0);
}
