/**
 * The standing rule (`patchWithin`) says how soon every security update must be running. These records follow each
 * update on each machine, from when it is first seen until it runs.
 */

import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import { type ConvertedTable, defineConvertedTable } from '../../../core/engine/table-name.ts';

/** missing: the repositories no longer offer it, or could not be read. */
export type UpdateStage = 'installed' | 'pending' | 'held' | 'missing';

/** The `package` of an update that stands for a snapshot of all packages. Its `version` is the snapshot's name. */
export const REPO_SNAPSHOT = 'snapshot';

export type OpenUpdate = {
  /** `kernel`, `snapshot`, or the name of a source package. */
  readonly package: string;
  /** Absent if it is not known which version apt has held back. Any later version than `replaces` then counts. */
  readonly version?: string;
  /** The version that was running when it was first seen, if that is known. */
  readonly replaces?: string;
  readonly firstSeen: EpochMs;
  /** As of the latest check. */
  readonly stage: UpdateStage;
  /** The boot loader is pinned to an older kernel than this one. */
  readonly isPassedOver?: true;
};

/** What the latest check of a machine has found. */
export type UpdateClocks = {
  /** The oldest first. */
  readonly open: readonly OpenUpdate[];
  /** When the package lists were refreshed. Absent if the pending updates are not completely known. */
  readonly listsAt?: EpochMs;
  /** When the newest of the repositories was published. Absent if none has a date. */
  readonly contentAt?: EpochMs;
  /** What an upgrade would bring, which the site's rules may forbid: a kernel, and a later minor release. */
  readonly pendingKernel?: string;
  readonly newRelease?: string;
  /** QEMU and libvirt run in a container, so their updates are not among these. */
  readonly hasLibvirtContainer?: true;
  /** The guests were compared with the QEMU of that container all the same. */
  readonly hasComparedGuests?: true;
  /** The site had no standing rule at the time, so no deadline follows from `firstSeen`. */
  readonly isWithoutRule?: true;
};

export type AppliedUpdate = Omit<OpenUpdate, 'stage' | 'replaces' | 'isPassedOver'> & {
  readonly machine: string;
  /** When it, or a later version, was first seen running. */
  readonly runningSince: EpochMs;
  readonly running: string;
};

/** What a machine has to get: an update under the standing rule, or a required fix. */
export type Demand = {
  readonly package?: string;
  readonly version?: string;
  readonly fix?: string;
  readonly firstSeen: EpochMs;
  /** The due date that was in force. */
  readonly due: EpochMs;
};

export type OpenRecord = Demand & {
  /** When these terms began to hold. Default: `firstSeen`. */
  readonly since?: EpochMs;
  /** The machine was disabled and empty, so this time does not count as late. */
  readonly isOutOfService?: true;
};

/** `withdrawn`: the update has left the repositories, its package was removed, or the rejection of a kernel was lifted. */
export const END_REASONS = [
  'retired',
  'withdrawn',
  'out-of-service',
  'back-in-service',
  'new-due-date',
  'rule-removed',
] as const;
export type EndReason = (typeof END_REASONS)[number];

/** It is open until it has either `runningSince` or `endedAt`. */
export type UpdateRecord = OpenRecord & {
  readonly machine: string;
  readonly runningSince?: EpochMs;
  readonly running?: string;
  readonly endedAt?: EpochMs;
  readonly endReason?: EndReason;
  readonly listsAt?: EpochMs;
  readonly contentAt?: EpochMs;
};

export type EndedRecord = UpdateRecord & ({ readonly runningSince: EpochMs } | { readonly endedAt: EpochMs });

export function recordStart({ since, firstSeen }: OpenRecord): EpochMs {
  return since ?? firstSeen;
}

/** Infinite while the record is open. */
export function recordEnd({ runningSince, endedAt }: UpdateRecord): EpochMs {
  return runningSince ?? endedAt ?? Infinity;
}

export function recordKey(record: UpdateRecord): string {
  return `${record.machine} ${record.package ?? record.fix} ${record.version} ${toIso(recordStart(record))}`;
}

export const RECORD_INSTANTS = {
  firstSeen: true,
  due: true,
  since: true,
  runningSince: true,
  endedAt: true,
  listsAt: true,
  contentAt: true,
} as const;

/** The records that have ended in the month of this time, in UTC. They are never deleted. */
export function endedRecordsTable(at: EpochMs): ConvertedTable<UpdateRecord> {
  return defineConvertedTable<UpdateRecord>(`applied-updates-${toIso(at).slice(0, 7)}`, {
    instants: RECORD_INSTANTS,
  });
}

/** The latest applied updates of each machine, with the oldest first. A rollback opens them again. */
export const RECENT_UPDATES = defineConvertedTable<readonly AppliedUpdate[]>('recent-updates', {
  instants: { firstSeen: true, runningSince: true },
});
