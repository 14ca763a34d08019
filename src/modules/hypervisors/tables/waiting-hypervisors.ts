/**
 * Hypervisors that stay disabled until the servers that cannot be migrated have been deleted, or their owners have agreed
 * to a restart. A row lasts until a run takes its hypervisor for the reboot, or the job `check-waits` gives up.
 */
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Json } from '../../../core/engine/job.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';

/** By the name of the hypervisor. */
export const WAITING_HYPERVISORS = defineConvertedTable<WaitingHypervisor>('waits', {
  instants: { since: true, until: true, dueAt: true, readySince: true, agreed: { '*': { from: true } } },
});

export type WaitingHypervisor = {
  /** The run that has begun the wait. The reason in Nova, the questions to owners and their answers name it. */
  readonly run: string;
  /** The options that were written for that run. */
  readonly options: Readonly<Record<string, Json>>;
  /** What reboots it afterwards: a campaign, a new run with the same options, or `run` itself if that is a YAML job. */
  readonly rebootedBy: 'campaign' | 'new run' | 'same run';
  /** Why it needs a reboot. */
  readonly need: string;
  readonly since: EpochMs;
  /** The wait is given up if servers still block the hypervisor then. */
  readonly until: EpochMs;
  /** Its deadline when the wait began. */
  readonly dueAt?: EpochMs | undefined;
  /** The servers whose owners have agreed to a restart, by id, with the earliest time for it if that is known. */
  readonly agreed?: Readonly<Record<string, { readonly from?: EpochMs | undefined }>>;
  /** Set while no server blocks the hypervisor any more, and it only waits for its turn. */
  readonly readySince?: EpochMs | undefined;
  /** A fingerprint of the servers and answers that were last recorded. */
  readonly seen?: string;
};
