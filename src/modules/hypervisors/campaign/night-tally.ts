/** Sorts the hypervisors of a campaign by what became of them, so that each is counted once. */

import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import { toSentences } from '../../../core/reports/text.ts';
import type { ServerReview } from '../drain/harm/describe-harm.ts';
import { Verdict } from '../names/verdict.ts';
import type { RebootPlan, RebootPlanInput } from '../reboot/plan/reboot-plan.ts';
import type { RebootOutcome } from '../reboot/reboot-outcome.ts';
import { keepObstructed, namesIn, type Obstructed } from '../state/obstructed.ts';

export type ReportedPlan = RebootPlan & {
  readonly needs?: RebootPlanInput['needs'];
  /** Settings that match nothing and, in a dry run, health checks that fail. */
  readonly warnings?: readonly string[];
  /** The hypervisors that had obstacles when the plan was made. Journals of earlier releases lack it. */
  readonly obstructed?: readonly Obstructed[];
  /** How long recent drains took, relative to their estimates by size. */
  readonly drainFactor?: number;
};

/** The hypervisors of a plan that other runs have taken during the campaign, such as the waits of earlier nights. */
export type TakenByOthers = Readonly<Record<'rebooted' | 'inProgress', readonly string[]>>;

/** Why a campaign has ended early. */
export interface CampaignStop {
  /** Why the remaining hypervisors were not started. */
  readonly stopped?: string;
  /** The breaker that tonight's failures have opened, and how to reset it. */
  readonly openBreaker?: string;
  /** A health check kept failing. */
  readonly isUnhealthy?: true;
  readonly cancelled?: true;
}

export interface CampaignResult extends CampaignStop {
  readonly plan: ReportedPlan;
  readonly limit: number;
  /** The outcomes so far. A planned hypervisor that has no outcome was not started. */
  readonly outcomes: readonly RebootOutcome[];
  /** The hypervisors that have obstacles after the night. Absent until then. */
  readonly obstructed?: readonly Obstructed[] | undefined;
  /** The hypervisors that other runs have worked on. It is absent until the night has been reviewed. */
  readonly byOthers?: TakenByOthers;
  /** The hypervisors of the plan for which this run has started a wait. */
  readonly startedWaits?: readonly string[];
  /** The planned waits that this run did not start. */
  readonly unstartedWaits?: readonly { readonly name: string; readonly why: string }[];
  /** The ids of the waiting runs that the campaign has started, by hypervisor. */
  readonly waitRuns?: ReadonlyMap<string, string> | undefined;
  /** The names of the servers for which this run has sent a notice of a restart. */
  readonly announcedServers?: readonly string[];
  /** How the moved servers are doing. It is absent until the night has ended. */
  readonly servers?: ServerReview;
  /** The site's time zone. */
  readonly zone: string;
  /** When the remaining hypervisors will be done. */
  readonly forecast?: string | null;
  readonly at: Date;
}

export const WHY_CLEARED = 'No reboot was possible when this run was planned, but nothing is in the way now';

export interface NightTally {
  readonly rebooted: readonly RebootOutcome[];
  readonly failed: readonly RebootOutcome[];
  /** They no longer needed a reboot when their turn came. */
  readonly upToDate: readonly RebootOutcome[];
  /** Their drain failed. */
  readonly returned: readonly RebootOutcome[];
  /** A check refused them when their turn came. */
  readonly refused: readonly RebootOutcome[];
  readonly obstructed: readonly Obstructed[];
  readonly byOthers: TakenByOthers;
  /** They were planned, but not started. */
  readonly unreached: readonly string[];
  /** They are over the option `limit`. */
  readonly later: readonly string[];
  /** The plan left them out because of an obstacle that the night has removed. */
  readonly cleared: readonly string[];
}

/** A hypervisor that has an obstacle after the night is counted for that, even if its drain failed or was refused. */
export function tallyNight(night: CampaignResult): NightTally {
  const { plan, outcomes, byOthers = { rebooted: [], inProgress: [] } } = night;
  const endedAs = (wanted: Verdict) => outcomes.filter(({ verdict }) => verdict === wanted);
  const rebooted = endedAs(Verdict.rebooted);
  const failed = endedAs(Verdict.failed);
  const upToDate = endedAs(Verdict.notNeeded);
  const returned = endedAs(Verdict.returnedToService);
  const refused = endedAs(Verdict.notStarted);
  const finished = new Set([...rebooted, ...failed, ...upToDate].map(({ name }) => name));
  const takenByOthers = new Set([...byOthers.rebooted, ...byOthers.inProgress]);

  const obstructedAtStart = listObstructed(plan, night.at.getTime());
  const obstructed = keepObstructed(
    night.obstructed ?? obstructedAtStart,
    (name) => !finished.has(name) && !takenByOthers.has(name),
  );
  const explained = new Set([...namesIn(obstructed), ...takenByOthers]);

  // A hypervisor that fits several of the remaining groups goes into the first of them.
  const counted = new Set([...explained, ...outcomes.map(({ name }) => name)]);
  const takeUncounted = (names: readonly string[]): string[] => {
    const uncounted = names.filter((name) => !counted.has(name));
    for (const name of uncounted) counted.add(name);
    return uncounted;
  };
  const unreached = takeUncounted(plan.order.map(({ name }) => name));
  const cleared = takeUncounted(namesIn(obstructedAtStart));
  const later = takeUncounted(plan.later);
  return {
    rebooted,
    failed,
    upToDate,
    returned: returned.filter(({ name }) => !explained.has(name)),
    refused: refused.filter(({ name }) => !explained.has(name)),
    obstructed,
    byOthers,
    unreached,
    later,
    cleared,
  };
}

export function listObstructed(plan: ReportedPlan, now: EpochMs): readonly Obstructed[] {
  return plan.obstructed ?? convertEarlierPlan(plan, now);
}

/** A plan of an earlier release has only a sentence for each hypervisor. */
function convertEarlierPlan(plan: RebootPlan, now: EpochMs): Obstructed[] {
  const { left: leftDisabled = [], waits, held } = plan;
  const others = held.filter(({ name }) => leftDisabled.every((hypervisor) => hypervisor.name !== name));
  const labelled = [
    ['failed', leftDisabled],
    ['blocked', [...waits, ...others.filter(({ isBlocked }) => isBlocked)]],
    ['skipped', others.filter(({ isBlocked, unchecked }) => !isBlocked && unchecked === undefined)],
    ['unknown', others.filter(({ unchecked }) => unchecked !== undefined)],
  ] as const;
  const unexplained = {
    code: 'unexplained',
    who: 'operator',
    since: toIso(now),
    nextStep: '',
    actions: [],
  } as const;
  return labelled.flatMap(([label, hypervisors]) =>
    hypervisors.map(({ name, why }) => ({
      names: [name],
      label,
      unpatchedSince: held.some((hypervisor) => hypervisor.name === name) ? unexplained.since : undefined,
      obstacles: [{ ...unexplained, cause: toSentences(why) }],
    })),
  );
}

/** Returns the fleet check's answers without the hypervisors that were rebooted or needed no reboot. */
export function listRemainingNeeds({
  plan: { needs = {} },
  outcomes,
}: CampaignResult): RebootPlanInput['needs'] {
  const met = outcomes.filter(({ verdict }) => verdict === Verdict.rebooted || verdict === Verdict.notNeeded);
  const upToDate = new Set(met.map(({ name }) => name));
  return Object.fromEntries(Object.entries(needs).filter(([name]) => !upToDate.has(name)));
}
