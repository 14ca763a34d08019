/** Rules for which of the hypervisors that could be rebooted go tonight: rings, maintenance window and budgets. */

import { DAY_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { type SiteWindow, whyNotNow, windowAt } from '../../../common/time/window.ts';
import type { Fleet } from '../../openstack/fleet/cloud.ts';
import { domainsOf, type FailureDomain } from '../../openstack/fleet/failure-domains.ts';
import { ANYWHERE } from '../../openstack/fleet/migration-compatibility.ts';
import { SAME_RUN_MS } from '../options/timetable.ts';
import type { RebootNeed } from '../tables/reboot-need.ts';
import { type Budget, limitByBudgets } from './budgets.ts';
import type { Exclusions } from './exclusions.ts';
import { limitByAllRings } from './rings/image-rings.ts';
import type { RolloutRule } from './rings/kind-rings.ts';
import type { RingInput, RingSettings } from './rings/rollout-progress.ts';
import type { StartRule } from './start-rules.ts';

/** The site's rules. By default every hypervisor that can be rebooted is. */
export interface StartLimits extends RingSettings {
  readonly budgets: readonly Budget[];
  readonly rackPrefixes: readonly string[];
  /** The longest that a reboot may take. */
  readonly backSeconds: number;
  /** Set where the run must stay within a maintenance window. */
  readonly window?: CampaignWindow | undefined;
}

interface CampaignWindow extends SiteWindow {
  /** The scheduled starts of the campaign in the last day. */
  readonly starts?: readonly EpochMs[];
}

export const NO_START_LIMITS: StartLimits = {
  rings: [],
  ringDays: 1,
  budgets: [],
  rackPrefixes: [],
  backSeconds: 0,
};

const NO_OTHER_WORK = { sources: [], reach: ANYWHERE, underWay: [] };

interface StartRuleInput {
  readonly fleet: Fleet;
  readonly needs: Readonly<Record<string, RebootNeed>>;
  readonly lost: readonly string[];
  readonly exclusions: Exclusions;
  readonly startLimits: StartLimits;
}

interface RuleCandidate {
  readonly name: string;
  readonly domains: readonly FailureDomain[];
  /** Drain and reboot together, 90th percentile. */
  readonly needSeconds: number;
}

/**
 * Returns the rules that a hypervisor must pass (`all`), and two of them by name for callers that need only one.
 * `ready` names the hypervisors that have no other obstacle. With `tonight`, rings choose members that bring guests,
 * and keep places for the reboots of other runs.
 */
export function createStartRules(
  { fleet, needs, lost, exclusions, startLimits }: StartRuleInput,
  ready: readonly string[],
  tonight: Pick<RingInput, 'sources' | 'reach' | 'underWay'> = NO_OTHER_WORK,
): {
  readonly rings: RolloutRule;
  readonly budget: StartRule<RuleCandidate>;
  readonly all: readonly StartRule<RuleCandidate>[];
} {
  const { now, records } = exclusions;
  const rings = limitByAllRings(startLimits, { ...exclusions, ...tonight, fleet, needs, lost, ready });
  const since = budgetStart(startLimits.window, now);
  const spent = fleet.hypervisors.flatMap((hypervisor) => {
    const record = records[hypervisor.name];
    const wasAttemptedInPeriod = record !== undefined && record.at >= since;
    return wasAttemptedInPeriod ? [{ domains: domainsOf(hypervisor, startLimits.rackPrefixes) }] : [];
  });
  const budget = limitByBudgets(startLimits.budgets, spent);
  return { rings, budget, all: [rings, limitByWindow(startLimits.window, now), budget] };
}

/** Start of the period that a budget covers: when the window opened, or a day ago if there is no window. */
export function budgetStart(window: SiteWindow | undefined, now: EpochMs): EpochMs {
  const current = window && windowAt(window.times, window.zone, now).current;
  return current?.opensAt.getTime() ?? now - DAY_MS;
}

/** Whether a campaign that is running `now` may still start a hypervisor at the time `at`. */
export function isTonight(at: EpochMs, window: SiteWindow | undefined, now: EpochMs): boolean {
  if (window === undefined) return at < now + SAME_RUN_MS;
  const { current } = windowAt(window.times, window.zone, now);
  return current !== undefined && at < current.startBy.getTime();
}

/**
 * Returns the time halfway between the campaign's first scheduled start in the window and the end of the window. Until
 * then, a hypervisor may start however long it is predicted to take. Otherwise a wrong prediction would never be
 * corrected. This is safe, because a drain that really takes too long stops before the window closes.
 */
export function endOfEarlyNight(
  { opensAt, backBy }: { readonly opensAt: Date; readonly backBy: Date },
  starts: readonly EpochMs[] = [],
): EpochMs {
  const firstStart = starts.find((start) => start >= opensAt.getTime()) ?? opensAt.getTime();
  return (firstStart + backBy.getTime()) / 2;
}

/** Why a hypervisor that is predicted to take `needSeconds` may not start now; undefined if it may. */
export function whyNotInWindow(
  window: CampaignWindow,
  now: EpochMs,
  needSeconds: number,
): string | undefined {
  const { current } = windowAt(window.times, window.zone, now);
  const isEarly = current !== undefined && now < endOfEarlyNight(current, window.starts);
  return whyNotNow(window, now, isEarly ? 0 : needSeconds * 1000);
}

/** While the window is open, leaves out the hypervisors that could not be back before it closes. */
function limitByWindow(window: CampaignWindow | undefined, now: EpochMs): StartRule<RuleCandidate> {
  const isOpen = window !== undefined && windowAt(window.times, window.zone, now).mayStart;
  return {
    code: 'window',
    whyNot: ({ needSeconds }) => (isOpen ? whyNotInWindow(window, now, needSeconds) : undefined),
    take: () => {},
  };
}
