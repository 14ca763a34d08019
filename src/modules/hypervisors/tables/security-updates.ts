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
  /** By the rule as it was then, so that a later change of the period does not rewrite the record. */
  readonly due: EpochMs;
  /** When it, or a later version, was first seen running. */
  readonly runningSince: EpochMs;
  readonly running: string;
  readonly listsAt?: EpochMs;
  readonly contentAt?: EpochMs;
};

export const APPLIED_INSTANTS = {
  firstSeen: true,
  due: true,
  runningSince: true,
  listsAt: true,
  contentAt: true,
} as const;

/** The updates that were first seen running in the month of this time, in UTC. Only a rollback deletes one. */
export function appliedUpdatesTable(at: EpochMs): ConvertedTable<AppliedUpdate> {
  return defineConvertedTable<AppliedUpdate>(`applied-updates-${toIso(at).slice(0, 7)}`, {
    instants: APPLIED_INSTANTS,
  });
}

/** The latest applied updates of each machine, with the oldest first. A rollback opens them again. */
export const RECENT_UPDATES = defineConvertedTable<readonly AppliedUpdate[]>('recent-updates', {
  instants: APPLIED_INSTANTS,
});
