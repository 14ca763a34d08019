/** What the latest plan has found in the way of a hypervisor, as the rules see it. */
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Reason } from '../../names/reason.ts';
import type { PlanObstacles } from '../../tables/plan-obstacles.ts';

export interface CurrentPlan extends Pick<PlanObstacles, 'label' | 'waitTerms'> {
  readonly reasons: readonly Reason[];
  /** When a job last confirmed the reasons. */
  readonly checkedAt: EpochMs;
  /** The plan does not know of the replies that owners have given after this time. */
  readonly repliesReadAt: EpochMs;
  /** The settings have changed since it was made. */
  readonly isOutdated?: boolean;
}

/** A row that has only a sentence gets the reason `unexplained`. */
export function toCurrentPlan(
  { label, why, reasons, waitTerms }: PlanObstacles,
  madeAt: EpochMs,
): CurrentPlan {
  return {
    label,
    reasons: reasons ?? [{ code: 'unexplained', facts: { finding: why } }],
    waitTerms,
    checkedAt: madeAt,
    repliesReadAt: madeAt,
  };
}
