/** Reboots that operators have requested. */

import { z } from 'zod';
import { type RecordOf, Timestamp } from '../../../common/record-type.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';

/** Requested reboots, by hypervisor, in full or up to the first dot. */
export const REBOOT_REQUESTS = defineConvertedTable<RebootRequest>('reboot-requests', {
  instants: { since: true },
});

export const RebootRequestSchema = z.object({
  by: z.string(),
  reason: z.string(),
  since: Timestamp,
  firmware: z
    .boolean()
    .describe('Whether the reboot installs firmware. If it does, the hypervisor is not reset automatically'),
});

export type RebootRequest = Omit<RecordOf<typeof RebootRequestSchema>, 'since'> & { readonly since: EpochMs };
