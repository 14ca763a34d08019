/** Brings the records of all machines into line with a check of the fleet, whether or not they have answered it. */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { FIX_EVIDENCE } from '../../../tables/fix-evidence.ts';
import { recordStart } from '../../../tables/security-updates.ts';
import { storeEndedRecords } from '../../../updates/clocks/steps/store-records.ts';
import { hasPatchDeadlines } from '../../../updates/patched/steps/record-evidence.ts';
import { readViewInStep } from '../../fleet/steps/read-view.ts';
import { findRecordChanges } from '../fleet-records.ts';

/** `checkedFrom` is when this step began its check. */
export async function advanceFleetRecords(
  ctx: Context<unknown>,
  scope: StepScope,
  checkedFrom: EpochMs,
): Promise<void> {
  const rows = scope.table(FIX_EVIDENCE);
  const stored = await rows.all();
  if (!hasPatchDeadlines(ctx) && !stored.values().some(({ records }) => records?.length)) return;
  for (const [name, { open, ended }] of findRecordChanges(await readViewInStep(ctx, scope), stored)) {
    const { at = 0, ...row } = stored.get(name)!;
    rows.setUnlessOlder(name, { ...row, at, records: open });
    // A record that this very check has begun was never in force.
    storeEndedRecords(
      scope,
      ended.filter((record) => recordStart(record) < checkedFrom),
    );
  }
}
