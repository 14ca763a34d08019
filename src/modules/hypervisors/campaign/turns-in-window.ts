/** Which hypervisors of a campaign's queue the maintenance window still allows, or why it allows none. */

import type { EpochMs } from '../../../common/time/instant.ts';
import { findStartable } from '../planner/next-turns.ts';
import { predictorFor } from '../planner/prediction.ts';
import type { PlannedReboot } from '../planner/reboot-plan.ts';
import { type StartLimits, whyNotInWindow } from '../planner/start-limits.ts';
import type { RebootRecords } from '../tables/reboots.ts';
import type { CampaignProgress } from './campaign-progress.ts';

/** No hypervisor of the queue may start. */
export type EndOfQueue = {
  readonly why: string;
  /** A quicker hypervisor could still start, so the night goes on. */
  readonly isWindowOpen?: true;
};

interface Moment extends Pick<StartLimits, 'window' | 'backSeconds'> {
  readonly now: EpochMs;
  readonly records: RebootRecords;
}

export function findTurnsInWindow(
  queue: readonly PlannedReboot[],
  { passedOver = [] }: Pick<CampaignProgress, 'passedOver'>,
  { window, backSeconds, now, records }: Moment,
): { readonly turns: readonly PlannedReboot[] } | EndOfQueue {
  if (window === undefined) return { turns: queue };
  const whyClosed = whyNotInWindow(window, now, 0);
  if (whyClosed !== undefined) return { why: whyClosed };

  const predict = predictorFor(records);
  const whyLate = (planned: PlannedReboot) =>
    whyNotInWindow(window, now, predict({ ...planned, backSeconds }));
  const turns = [...findStartable(queue, (planned) => whyLate(planned) === undefined, passedOver)];
  if (turns.length > 0) return { turns };

  // Reports give this reason for every hypervisor that is left, so it has an estimate only if there is just one.
  const [only, ...others] = [...passedOver, ...queue];
  const ownReason = only !== undefined && others.length === 0 ? whyLate(only) : undefined;
  const sharedReason = `the remaining hypervisors would not be finished by ${window.times.backBy} (window ${window.name})`;
  return { why: ownReason ?? sharedReason, isWindowOpen: true };
}
