/** Records each update that has taken effect on a machine, for the evidence that `patchWithin` was met. For use inside a step. */

import { durationMs } from '../../../../../common/time/duration.ts';
import { toIso } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import {
  type AppliedUpdate,
  appliedUpdatesTable,
  type OpenUpdate,
  RECENT_UPDATES,
  type UpdateClocks,
} from '../../../tables/security-updates.ts';
import type { JudgedHost } from '../../package-managers/host-packages.ts';
import { findRolledBack, reopenUpdate } from '../rollbacks.ts';
import { advanceClocks, dueDate } from '../update-clocks.ts';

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

/** Records the updates that have taken effect, reopens those that were rolled back, and returns the open ones. */
export function recordUpdates(
  { patchWithin }: Clients,
  { table, now }: CheckScope,
  { name, host, hasReadBootLoader, open = [], recentlyApplied = [] }: CheckedUpdates,
): UpdateClocks {
  const rolledBack = findRolledBack(recentlyApplied, host);
  const { clocks, stopped: nowInEffect } = advanceClocks(
    [...rolledBack.map(reopenUpdate), ...open],
    hasReadBootLoader ? host : { ...host, nextKernel: undefined },
    now().getTime(),
  );
  if (patchWithin === undefined) return { ...clocks, isWithoutRule: true };

  const applied = nowInEffect.map((update) => ({
    ...update,
    machine: name,
    due: dueDate(update, durationMs(patchWithin)),
    runningSince: now().getTime(),
    listsAt: clocks.listsAt,
    contentAt: clocks.contentAt,
  }));
  if (rolledBack.length > 0 || applied.length > 0)
    storeEvidence(table, name, { applied, rolledBack, recentlyApplied });
  return clocks;
}

type EvidenceChanges = Readonly<
  Record<'applied' | 'rolledBack' | 'recentlyApplied', readonly AppliedUpdate[]>
>;

function storeEvidence(
  table: CheckScope['table'],
  name: string,
  { applied, rolledBack, recentlyApplied }: EvidenceChanges,
): void {
  const toKey = (update: AppliedUpdate): string =>
    `${name} ${update.package} ${update.version} ${toIso(update.firstSeen)}`;
  const monthlyTable = (update: AppliedUpdate) => table(appliedUpdatesTable(update.runningSince));
  for (const update of rolledBack) monthlyTable(update).delete(toKey(update));
  for (const update of applied) monthlyTable(update).set(toKey(update), update);
  const kept = recentlyApplied.filter((update) => !rolledBack.includes(update));
  table(RECENT_UPDATES).set(name, [...kept, ...applied].slice(-RECENT_UPDATES_KEPT));
}
