/**
 * What has been observed in the work on each hypervisor, for its history. `REBOOTS` has only the latest outcome, and the
 * records of the nights are too large to be searched for one host.
 */

import type { EpochMs } from '../../../common/time/instant.ts';
import { defineTable, type TableName } from '../../../core/engine/table-name.ts';
import { findInstalledSystem } from '../names/reason.ts';
import { findNewSystem } from '../names/update.ts';
import { Verdict } from '../names/verdict.ts';
import type { NotRebooted } from './nights.ts';
import type { RebootRecord } from './reboots.ts';

/** Each host has a table of its own, so that a record is added without reading the others. */
export function hostRecordTable(hypervisor: string): TableName<HostRecord> {
  return defineTable<HostRecord>(`host-records-${hypervisor}`);
}

export type HostRecord = {
  readonly at: EpochMs;
  readonly run: string;
} /** The host has received the request to reboot into this kernel. */ & (
  | { readonly kind: 'reboot-request'; readonly kernel: string }
  | ({ readonly kind: 'outcome'; readonly isReinstallation?: true | undefined } & Pick<
      RebootRecord,
      'verdict' | 'why' | 'reason'
    >)
  /** It has passed its checks with an update that it has booted without a request, as after a power cut. */
  | { readonly kind: 'boot'; readonly why: string }
  /** An obstacle has kept a campaign from it. A host that only waits for its turn gets no record. */
  | ({ readonly kind: 'left-out'; readonly night: string } & Pick<NotRebooted, 'why'>)
);

export function toOutcomeRecord({
  at,
  run,
  verdict,
  why,
  reason,
  brings,
}: Pick<RebootRecord, 'at' | 'run' | 'verdict' | 'why' | 'reason' | 'brings'>): HostRecord {
  // A person may have returned the host with its old system.
  const system = verdict === Verdict.rebooted ? findInstalledSystem(reason) : findNewSystem({ brings });
  const isReinstallation = system !== undefined || undefined;
  return { kind: 'outcome', at, run, verdict, why, reason, isReinstallation };
}

/** A second look at a failure, or a second campaign in a night, replaces the first record. */
export function hostRecordKey(record: HostRecord): string {
  return record.kind === 'left-out' ? `night ${record.night}` : `${record.kind} ${record.at}`;
}
