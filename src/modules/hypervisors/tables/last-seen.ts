/** What Nova and each hypervisor have reported when all were last checked, so that lists and metrics need neither the cloud nor SSH. */

import type { EpochMs } from '../../../common/time/instant.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';
import type { Hardware } from '../../openstack/fleet/cloud.ts';
import type { DetectedRole } from '../names/roles.ts';
import type { ReportedSystem } from '../names/system.ts';
import type { RebootNeed } from './reboot-need.ts';
import type { UpdateStatus } from './updates.ts';

export const SEEN_INSTANTS = { at: true, answer: { at: true }, unpatched: { since: true } } as const;

/** The rows are keyed by the name of the hypervisor. */
export const LAST_SEEN = defineConvertedTable<SeenHypervisor>('hypervisors', {
  instants: { ...SEEN_INSTANTS, switchedAt: true },
});

export type HostAnswer = RebootNeed & { readonly at: EpochMs };

/** What a fleet check stores for hypervisors and controllers alike. */
export type SeenMachine = {
  readonly at: EpochMs;
  /** The latest answer of the host itself, which may be older than `at`. It is absent if the host was never asked. */
  readonly answer?: HostAnswer;
  /** The roles that the host had when it last answered. */
  readonly roles?: readonly DetectedRole[];
  /** When a fleet check first found that the host needs a reboot in this boot. It stays while the host does not answer. */
  readonly unpatched?: { readonly since: EpochMs; readonly bootId?: string };
  readonly pin?: KernelPin | undefined;
  /** Why it could not be pinned. */
  readonly pinFailure?: PinFailure | undefined;
};

/** Nightshift has made the boot loader start `kernel` instead of a rejected one. */
export type KernelPin = {
  readonly kernel: string;
  readonly insteadOf: string;
  /** The newest kernel of its flavour that was installed then. A newer one ends the pin. */
  readonly newest: string;
};

/** `command` lets an operator do it on the host. */
export type PinFailure = { readonly why: string; readonly command?: string | undefined };

/** `at` is when the hypervisor was last found in this boot. `bootedAt` is by its own clock. */
export type SeenBoot = {
  readonly bootId: string;
  readonly kernel: string;
  readonly bootedAt?: EpochMs | undefined;
  readonly at: EpochMs;
};

export type SeenHypervisor = SeenMachine & {
  /** From any check, so it may be newer than `answer`. */
  readonly boot?: SeenBoot | undefined;
  readonly up: boolean;
  /** The reason in Nova, if the hypervisor is disabled. */
  readonly disabled?: string;
  /** When a run last disabled or enabled the hypervisor. */
  readonly switchedAt?: EpochMs;
  readonly zone?: string;
  readonly aggregates: readonly string[];
  /** The name of its kind, and what that follows from. Both are absent until a check has read its hardware. */
  readonly kind?: string;
  readonly hardware?: Hardware;
  readonly servers: number;
  /** Its operating system when it was last asked for that, which only the option `reinstall` causes. */
  readonly system?: ReportedSystem | undefined;
  /** A drain has ended since the fleet check, so `servers` is out of date. */
  readonly drainedSince?: true;
  /** The updates that were pending after a reboot that is later than `answer`. */
  readonly updatesAfterReboot?: UpdateStatus;
};
