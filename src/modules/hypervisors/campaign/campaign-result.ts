/** What a campaign knows about its night: its plan, the outcomes so far, and what has stopped it. */

import { codeOf } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { MemoryLoad } from '../../openstack/fleet/memory-load.ts';
import { CLOUD_UNAVAILABLE } from '../../openstack/fleet/no-cloud.ts';
import type { GroupStrains, StrainedGroup } from '../../openstack/fleet/soft-groups.ts';
import type { ServerReview } from '../harm/describe-harm.ts';
import type { NextTurns, Obstructed } from '../outlook/fleet/obstructed.ts';
import type { RebootPlan, RebootPlanInput } from '../planner/reboot-plan.ts';
import type { RebootOutcome } from '../reboot/reboot-outcome.ts';
import { findUpToDate } from './campaign-progress.ts';

export type ReportedPlan = RebootPlan & {
  readonly needs?: RebootPlanInput['needs'];
  /** Settings that match nothing and, in a dry run, health checks that fail. */
  readonly warnings?: readonly string[];
  /** The hypervisors that had obstacles when the plan was made. */
  readonly obstructed?: readonly Obstructed[];
  /** How long recent drains took, relative to their estimates by size. */
  readonly drainFactor?: number;
  readonly loadBefore?: MemoryLoad | undefined;
  /** Only in a dry run that would move servers. */
  readonly plannedLoad?: MemoryLoad | undefined;
  readonly strainsBefore?: GroupStrains;
  /** The soft groups that the drains would strain. Only in a dry run that would move servers. */
  readonly plannedStrains?: readonly StrainedGroup[];
};

/** The hypervisors of a plan that other runs have worked on during the campaign, such as runs of earlier nights. */
export type TakenByOthers = Readonly<Record<'rebooted' | 'inProgress', readonly string[]>>;

/** Why a campaign has ended early. */
export interface CampaignStop {
  /** Why the remaining hypervisors were not started. */
  readonly stopped?: string;
  /** The breaker that tonight's failures have opened, and how to reset it. */
  readonly openBreaker?: string;
  /** A health check kept failing. */
  readonly isUnhealthy?: true;
  /** The cloud counts as unhealthy because it did not answer. */
  readonly isCloudAway?: true | undefined;
  readonly cancelled?: true;
}

/** A cloud that cannot be read counts as unhealthy. `what` says what could not be done. */
export function toUnreadableStop(what: string, error: Error): CampaignStop {
  const isCloudAway = codeOf(error) === CLOUD_UNAVAILABLE || undefined;
  return { stopped: joinClauses(what, error.message), isUnhealthy: true, isCloudAway };
}

export interface CampaignResult extends CampaignStop {
  readonly plan: ReportedPlan;
  readonly limit: number;
  /** The outcomes so far. A planned hypervisor that has no outcome was not started. */
  readonly outcomes: readonly RebootOutcome[];
  /** The hypervisors that have obstacles after the night. Absent until then. */
  readonly obstructed?: readonly Obstructed[] | undefined;
  /** The hypervisors that had obstacles at the start, and need no reboot by now. Absent until the night has been reviewed. */
  readonly noLongerDue?: readonly string[];
  /** The hypervisors that other runs have worked on. It is absent until the night has been reviewed. */
  readonly byOthers?: TakenByOthers;
  /** The hypervisors that this campaign has disabled as planned, to wait for servers that cannot be migrated. */
  readonly nowWaiting?: readonly string[];
  /** The hypervisors that were to be disabled for that, but were not. */
  readonly notWaiting?: readonly { readonly name: string; readonly why: string }[];
  /** The names of the servers for which this run has sent a notice of a restart. */
  readonly announcedServers?: readonly string[];
  /** How the moved servers are doing. It is absent until the night has ended. */
  readonly servers?: ServerReview;
  /** Absent until the night has been reviewed, and if no server had to move. */
  readonly loadAfter?: MemoryLoad | undefined;
  /** The soft groups that the night's moves have strained. Absent until the night has been reviewed. */
  readonly strainedGroups?: readonly StrainedGroup[] | undefined;
  /** A sentence about a fault that has interrupted the night, and is over. */
  readonly passedFault?: string | undefined;
  /** This run has waited for that fault to pass, and has planned nothing since. */
  readonly isInterrupted?: true | undefined;
  /** The failures of this night had stopped all reboots, and that stop has ended since. */
  readonly isStopOver?: true | undefined;
  /** The site's time zone. */
  readonly zone: string;
  /** When the remaining hypervisors will be done. */
  readonly forecast?: string | null;
  readonly turns?: NextTurns;
  /** The hypervisors that `status` had announced for this night. Absent if a person has started the run. */
  readonly announced?: readonly string[] | undefined;
  readonly at: EpochMs;
}

/** What the hypervisors have reported before the plan was made, without those that are up to date now. */
export function listRemainingNeeds({
  plan: { needs = {} },
  outcomes,
}: CampaignResult): RebootPlanInput['needs'] {
  const upToDate = findUpToDate(outcomes);
  return Object.fromEntries(Object.entries(needs).filter(([name]) => !upToDate.has(name)));
}
