/** Brings the deadlines of the option `by` up to date with a check of the fleet. For use inside a step. */

import type { StepScope } from '../../../../../core/context.ts';
import { DEADLINES, isLongOverdue } from '../../../tables/deadlines.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { advanceDeadline, type CheckedFleet } from '../deadline-progress.ts';

export async function advanceDeadlines(
  scope: StepScope,
  check: Pick<CheckedFleet, 'names' | 'needs' | 'withOldSystem'>,
): Promise<void> {
  const rows = scope.table(DEADLINES);
  const now = scope.now().getTime();
  for (const [key, before] of await rows.all()) {
    const after = advanceDeadline(before, { ...check, reboots: await scope.table(REBOOTS).all(), now });
    if (isLongOverdue(before, now)) rows.delete(key);
    // Writing an unchanged row could undo a withdrawal that has come in between.
    else if (JSON.stringify(before) !== JSON.stringify(after)) rows.set(key, after);
  }
}
