/** Hypervisors that are waiting for servers that cannot be moved. */
import { defineTable } from '../../../core/engine/table-name.ts';

/** Waits under way, by hypervisor name. */
export const WAITING_HYPERVISORS = defineTable<WaitingHypervisor>('waits');

/** A wait that is in progress, as its run has recorded it. */
export type WaitingHypervisor = {
  readonly run: string;
  readonly since: string;
  readonly until?: string;
  /** The servers whose owners have agreed to a restart, by id, with the earliest time for it if that is known. */
  readonly agreed?: Readonly<Record<string, { readonly from?: string | undefined }>>;
};
