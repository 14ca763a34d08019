/** What the latest plan has found in the way of a hypervisor, as the rules see it. */
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Reason } from '../../names/reason.ts';
import type { PlanObstacles } from '../../tables/plan-obstacles.ts';

export interface CurrentPlan extends Pick<PlanObstacles, 'label' | 'waitTerms'> {
  readonly reasons: readonly Reason[];
  /** When a job last confirmed the reasons. The plan does not know of later replies from owners. */
  readonly checkedAt: EpochMs;
  /** The settings have changed since it was made. */
  readonly isOutdated?: boolean;
}

export function toCurrentPlan({ label, reasons, waitTerms, at }: PlanObstacles): CurrentPlan {
  return { label, reasons, waitTerms, checkedAt: at };
}
