/** Stops a campaign after too many failed drains in a row: the cause is then likely the site, not one hypervisor. */
import { formatCount } from '../../../common/format.ts';
import { Verdict } from '../names/verdict.ts';
import { hasFailedDrain, type PlannedReboot } from '../planner/reboot-plan.ts';
import type { RebootOutcome } from '../reboot/reboot-outcome.ts';

interface DrainsSoFar {
  /** In the order in which they ended. */
  readonly outcomes: readonly Pick<RebootOutcome, 'name' | 'verdict' | 'cancelled' | 'code'>[];
  readonly order: readonly Pick<PlannedReboot, 'name' | 'givenBackAt'>[];
}

/**
 * Returns why no further hypervisor is started, or null. A failed drain does not count if it also failed on an earlier
 * night, or if its run was cancelled. Any success resets the count.
 */
export function whyNoMoreDrains({ outcomes, order }: DrainsSoFar, maxFailedDrains: number): string | null {
  const failedBefore = new Set(order.filter(hasFailedDrain).map(({ name }) => name));
  let failuresInARow = 0;
  // Once any host has booted, a boot loader that keeps its old kernel is known to be no fault of the whole site.
  const hasAnyBooted = outcomes.some(({ verdict }) => verdict === Verdict.rebooted);
  const counted = outcomes.filter(({ code }) => code !== 'kernel-ignored' || !hasAnyBooted);
  for (const { name, verdict, cancelled } of counted) {
    if (verdict === Verdict.rebooted) failuresInARow = 0;
    else if (verdict === Verdict.returnedToService && !cancelled && !failedBefore.has(name))
      failuresInARow += 1;
  }
  if (failuresInARow <= maxFailedDrains) return null;
  return `${formatCount(failuresInARow, 'drain')} failed in a row, and the option maxGivenBack allows ${maxFailedDrains}`;
}
