/** Brings the deadlines of the option `by` up to date with a check of the fleet. For use inside a step. */

import { isDeepStrictEqual } from 'node:util';
import type { StepScope } from '../../../../../core/context.ts';
import { DEADLINES, hasExpired } from '../../../tables/deadlines.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { advanceDeadline, type CheckedFleet } from '../deadline-progress.ts';

export async function advanceDeadlines(
  scope: StepScope,
  check: Pick<CheckedFleet, 'names' | 'needs'>,
): Promise<void> {
  const rows = scope.table(DEADLINES);
  const now = scope.now().getTime();
  for (const [key, before] of await rows.all()) {
    const after = advanceDeadline(before, { ...check, reboots: await scope.table(REBOOTS).all(), now });
    if (hasExpired(before, now)) rows.delete(key);
    else if (!isDeepStrictEqual(before, after)) rows.set(key, after);
  }
}
