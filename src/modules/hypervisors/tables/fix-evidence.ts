/** What the latest check of each machine has shown about its updates and the required fixes. */

import type { EpochMs } from '../../../common/time/instant.ts';
import { defineConvertedTable, defineTable } from '../../../core/engine/table-name.ts';
import { type Image } from '../names/update.ts';
import type { FixFinding, FixVerdict } from './fix-verdict.ts';
import type { OpenRecord, UpdateClocks } from './security-updates.ts';

/** The evidence by hypervisor or controller. */
export const FIX_EVIDENCE = defineConvertedTable<HostEvidence>('fix-evidence', {
  instants: {
    at: true,
    answer: {
      at: true,
      verdicts: { '*': { firstCheckedAt: true, since: true, provenAt: true } },
      updates: { listsAt: true, contentAt: true, open: { firstSeen: true } },
      reopened: { firstSeen: true },
      image: { since: true },
    },
    records: { firstSeen: true, due: true, since: true },
  },
});

export type HostEvidence = {
  /** When the latest check began, if there has been one and its time is known. */
  readonly at?: EpochMs;
  /** The latest check that the host has answered. */
  readonly answer?: CheckedHost;
  /** Set if a later check has failed. */
  readonly failure?: FixFinding;
  /** What it has yet to get. Those that have ended are in `endedRecordsTable`. */
  readonly records?: readonly OpenRecord[];
  /** These are never stored, because a reset ends them at once. Views add them with `withRejection`. */
  readonly runsRejectedKernel?: true;
  readonly isNewestKernelRejected?: true;
};

export type CheckedHost = {
  readonly at: EpochMs;
  readonly system: string;
  readonly bootId: string;
  /** The verdict for each required fix, by its name. */
  readonly verdicts: Readonly<Record<string, StoredVerdict>>;
  /** The open updates, if the check has looked for them. */
  readonly updates?: UpdateClocks;
  /** Absent if they are unknown. */
  readonly kernels?: CheckedKernels | undefined;
  /** The QEMU in its container, and when a check first found that version. */
  readonly image?: (Image & { readonly since: EpochMs }) | undefined;
  /** Only if the running kernel was rejected at the time. Read it with `reopenedByWayBack`. */
  readonly reopened?: Reopened | undefined;
  /** By package: the versions with which this boot began. They still count after another update. */
  readonly atBoot: Readonly<Record<string, { readonly version: string; readonly sourceVersion: string }>>;
};

/** What a machine loses by going back from the kernel that it is running. */
export type Reopened = {
  /** When the oldest of the lost updates was first seen. */
  readonly firstSeen: EpochMs;
  readonly fixes: readonly string[];
};

/** Undefined unless the machine is running a kernel that is still rejected. */
export function reopenedByWayBack({ answer, runsRejectedKernel }: HostEvidence): Reopened | undefined {
  return runsRejectedKernel && answer?.reopened;
}

/** Kernels are named by their releases. */
export type CheckedKernels = {
  readonly running: string;
  readonly next: string;
  /** The newest that is installed, or that an upgrade would install, if that is known. */
  readonly newest?: string | undefined;
  /** The installed ones that the machine has run. At its first check, all older ones are taken to be among them. */
  readonly booted: readonly string[];
  /** The newest installed one that its repositories have offered, with the date of their content when they last did. */
  readonly offered?: { readonly kernel: string; readonly contentAt: EpochMs } | undefined;
  /** Later repositories have dropped that kernel without a successor. */
  readonly isWithdrawn?: true | undefined;
};

export type StoredVerdict = FixVerdict & {
  /** The `key` of the requirement against which the host was judged. */
  readonly key: string;
  /** The earliest known check of the host for this fix. */
  readonly firstCheckedAt: EpochMs;
  /** When the host was first seen to be protected, if it still is. */
  readonly since?: EpochMs;
};

/** The required fixes that the daemon checks even without a scheduled campaign, by their names. */
export const FIX_WATCHES = defineTable<{ readonly since: EpochMs }>('fix-watches');
