/** Advances the clocks of a machine, and remembers the updates that a rollback would open again. For use inside a step. */

import type { Clients } from '../../../../../core/context.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import {
  type AppliedUpdate,
  type OpenUpdate,
  RECENT_UPDATES,
  type UpdateClocks,
} from '../../../tables/security-updates.ts';
import type { JudgedHost } from '../../package-managers/host-packages.ts';
import { findRolledBack, reopenUpdate } from '../rollbacks.ts';
import type { StoppedClock } from '../snapshot-clocks.ts';
import { advanceClocks } from '../update-clocks.ts';

interface CheckedUpdates {
  readonly name: string;
  readonly host: JudgedHost;
  readonly hasReadBootLoader: boolean;
  /** The updates that were open before this check, and those that had recently been applied. */
  readonly open?: readonly OpenUpdate[];
  readonly recentlyApplied?: readonly AppliedUpdate[];
}

/** This many updates of a machine cover several months, which is longer than hosts keep their old kernels. */
const RECENT_UPDATES_KEPT = 30;

/** Reopens the updates that were rolled back. Returns the open ones, and those that have taken effect. */
export function recordUpdates(
  { patchWithin }: Clients,
  { table, now }: CheckScope,
  { name, host, hasReadBootLoader, open = [], recentlyApplied = [] }: CheckedUpdates,
): { readonly clocks: UpdateClocks; readonly stopped: readonly StoppedClock[] } {
  const rolledBack = findRolledBack(recentlyApplied, host);
  const { clocks, stopped } = advanceClocks(
    [...rolledBack.map(reopenUpdate), ...open],
    hasReadBootLoader ? host : { ...host, nextKernel: undefined },
    now().getTime(),
  );
  if (patchWithin === undefined) return { clocks: { ...clocks, isWithoutRule: true }, stopped };

  const applied = stopped.map((update) => ({ ...update, machine: name, runningSince: now().getTime() }));
  const kept = recentlyApplied.filter((update) => !rolledBack.includes(update));
  if (rolledBack.length > 0 || applied.length > 0)
    table(RECENT_UPDATES).set(name, [...kept, ...applied].slice(-RECENT_UPDATES_KEPT));
  return { clocks, stopped };
}
