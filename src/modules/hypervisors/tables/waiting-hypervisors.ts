/**
 * Hypervisors that stay disabled until the servers that cannot be migrated have been deleted, or their owners have agreed
 * to a restart.
 */
import type { EpochMs } from '../../../common/time/instant.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';

export const WAITING_INSTANTS = { since: true, until: true, agreed: { '*': { from: true } } } as const;

/** By the name of the hypervisor. */
export const WAITING_HYPERVISORS = defineConvertedTable<WaitingHypervisor>('waits', {
  instants: WAITING_INSTANTS,
});

export type WaitingHypervisor = {
  /** The run that keeps it disabled. */
  readonly run: string;
  readonly since: EpochMs;
  /**
   * When that run gives up. Absent if no server blocks the hypervisor any more, and it only waits for its turn in the
   * rollout of a kernel.
   */
  readonly until?: EpochMs;
  /** The servers whose owners have agreed to a restart, by id, with the earliest time for it if that is known. */
  readonly agreed?: Readonly<Record<string, { readonly from?: EpochMs | undefined }>>;
};
