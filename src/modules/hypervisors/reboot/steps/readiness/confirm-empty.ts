/** Confirms with Nova, Placement and the host itself that nothing is running on a hypervisor. */

import { messageOf } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { findStaleRecords, noteStaleRecords } from '../../../drain/steps/check-stale-records.ts';
import { whyNotDisabledByUs } from '../../../machine/compute-service/steps/disable-and-enable.ts';
import { checkEmpty, MAX_READING_MS, reasonsByAllocations } from '../../../machine/is-empty.ts';
import { askGuests } from '../../../machine/probes/steps/ask-host.ts';
import type { ObstacleCode } from '../../../names/obstacle.ts';
import { asReason, type Reason } from '../../../names/reason.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import { STALE_RECORDS } from '../../../tables/stale-records.ts';

export function unreadableRecords(error: unknown): Reason<ObstacleCode> {
  return asReason(
    'records-unreadable',
    joinClauses('its records in Nova and Placement cannot be read', messageOf(error)),
  );
}

/**
 * Returns why the hypervisor is not empty, or may not stay so. Ask right before acting: an earlier answer proves
 * nothing.
 */
export async function whyNotEmpty(
  ctx: Context<RebootSettings>,
  name: string,
  { signal, table }: Pick<StepScope, 'signal' | 'table'>,
  toStop: readonly string[] = [],
): Promise<Reason<ObstacleCode> | undefined> {
  try {
    // Stale records in Nova and Placement belong to no guest, so those that an earlier check has found are ignored.
    let staleKeys = (await table(STALE_RECORDS).get(name)) ?? [];
    let seen = await observeHypervisor(ctx, name, signal);
    // Nova leaks an allocation if a server is deleted during its migration, so the drain itself may have left one.
    const mayHaveLeaked = reasonsByAllocations(seen.occupancy, staleKeys).length > 0;
    if (mayHaveLeaked) {
      const stale = await findStaleRecords(ctx, name, { table });
      noteStaleRecords(ctx, name, stale);
      staleKeys = stale.map(({ key }) => key);
    }
    // An observation that took too long is not valid, but one slow answer should not waste a drain. It is often
    // the first, for which systemd has to start libvirt.
    const wasTooSlow = seen.tookMs > MAX_READING_MS;
    if (mayHaveLeaked || wasTooSlow) seen = await observeHypervisor(ctx, name, signal);
    const verdict = checkEmpty({ ...seen, staleRecords: staleKeys, toStop });
    if (!verdict.empty) return asReason('not-empty', joinClauses(...verdict.reasons));
    // The hypervisor stays empty only as long as it is disabled under this run's reason.
    return seen.whyNotOurs;
  } catch (error) {
    signal.throwIfAborted();
    return unreadableRecords(error);
  }
}

async function observeHypervisor(ctx: Context<RebootSettings>, name: string, signal: AbortSignal) {
  const began = performance.now();
  const occupancy = await ctx.cloud.occupancy(name);
  const host = await askGuests(ctx, name, ctx.options.listDomains, signal);
  // Last, because an enabled hypervisor may have received a server after the checks above.
  const whyNotOurs = await whyNotDisabledByUs(ctx, name);
  return { occupancy, host, whyNotOurs, tookMs: performance.now() - began };
}
