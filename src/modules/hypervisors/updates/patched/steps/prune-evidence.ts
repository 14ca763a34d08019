/** Deletes the results of checks that nothing needs any more. For use inside a step. */

import { DAY_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import { FIX_EVIDENCE, FIX_WATCHES } from '../../../tables/fix-evidence.ts';
import { LOST_ARGUMENTS } from '../../../tables/lost-arguments.ts';
import { RECENT_UPDATES } from '../../../tables/security-updates.ts';
import { MISSED_DRIVERS } from '../../../tables/updates.ts';

/** Nova may leave a hypervisor out of its list for a while, which must not restart the periods of its open updates. */
const KEEP_UNLISTED_MS = 30 * DAY_MS;

/** Forgets the fixes and the rule that are no longer configured, and the machines that have long been gone. */
export async function pruneEvidence(
  ctx: Clients,
  { table, now }: CheckScope,
  machines: readonly string[],
): Promise<void> {
  const { fixes = {} } = ctx;
  for (const id of (await table(FIX_WATCHES).all()).keys())
    if (!Object.hasOwn(fixes, id)) table(FIX_WATCHES).delete(id);
  const listed = new Set(machines);
  for (const name of (await table(MISSED_DRIVERS).all()).keys())
    if (!listed.has(name)) table(MISSED_DRIVERS).delete(name);
  // Only the time of each row is kept, to save memory. A row without one counts as very old.
  const toCheckTime = ({ at = 0 }: { readonly at?: EpochMs }) => at;
  for (const [name, checkedAt] of await table(FIX_EVIDENCE).all(toCheckTime)) {
    const isGone = !listed.has(name) && now().getTime() - checkedAt > KEEP_UNLISTED_MS;
    if (!isGone) continue;
    table(FIX_EVIDENCE).delete(name);
    table(RECENT_UPDATES).delete(name);
    table(LOST_ARGUMENTS).delete(name);
  }
  if (ctx.patchWithin === undefined)
    for (const name of (await table(RECENT_UPDATES).all(() => null)).keys())
      table(RECENT_UPDATES).delete(name);
}
