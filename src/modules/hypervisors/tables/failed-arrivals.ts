/** The live migrations that have failed to reach each hypervisor. */

import type { EpochMs } from '../../../common/time/instant.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';

/** By target hypervisor. */
export const FAILED_ARRIVALS = defineConvertedTable<FailedArrivals>('failed-arrivals', {
  instants: { at: true },
});

export type FailedArrival = {
  /** The uuid of the migration. */
  readonly migration: string;
  readonly server: { readonly id: string; readonly name: string };
  readonly from: string;
  readonly at: EpochMs;
  /** The server did not reach another target either. */
  readonly hasStayed?: true;
  /** The hypervisor of the target's kind that it reached instead. Absent if Nova shows that the target lacks a CPU feature. */
  readonly reached?: string;
};

/** The latest that have failed since a server last arrived on the hypervisor, oldest first. */
export type FailedArrivals = readonly FailedArrival[];
