/** Converts what the plans of releases up to 0.4.0 have stored. The first plan after an upgrade replaces those rows. */

import { needsPlan } from '../../obstacles/kinds/index.ts';
import type { SeenHypervisor } from '../../tables/last-seen.ts';
import type { PlanObstacles } from '../../tables/plan-obstacles.ts';
import { type CurrentPlan, toCurrentPlan } from './current-plan.ts';

/**
 * A row of those releases has no time, so its boot ID tells whether it still applies, and every reply counts as
 * newer. Reasons that the view now derives from observations are dropped.
 */
export function convertEarlierPlan(
  row: PlanObstacles,
  { answer, disabled, at: seenAt }: SeenHypervisor,
): CurrentPlan | undefined {
  const isSameBoot = answer?.need === 'yes' && answer.bootId === row.bootId;
  const isEnabledSince = row.whileDisabled === true && disabled === undefined;
  if (!isSameBoot || isEnabledSince) return undefined;
  const plan = toCurrentPlan({ ...row, reasons: row.reasons?.filter(needsPlan) }, seenAt);
  return { ...plan, repliesReadAt: 0 };
}
