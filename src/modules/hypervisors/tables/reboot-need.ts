/** Whether a hypervisor needs a reboot, as journals and tables store the answer. */

import type { ChosenVersions } from '../names/chosen-versions.ts';
import type { RoleAssessment } from '../names/roles.ts';
import type { ServiceProcess } from '../names/service-processes.ts';
import type { EraseHindrance, ReportedSystem } from '../names/system.ts';
import { type BootChange, type Image, type Update, withImage } from '../names/update.ts';
import type { PassedRings } from './passed-versions.ts';
import type { UpdateStatus } from './updates.ts';

export type RebootNeed = KnownNeed | UnclearNeed;

export type KnownNeed = RoleAssessment & {
  readonly need: 'yes' | 'no';
  /** The evidence, for people: which kernel is running, which boots next, and what else asks for a reboot. */
  readonly why: string;
  /** The codes of the reasons in `why`. Absent if there is no need. */
  readonly signs?: readonly string[];
  readonly bootId: string;
  readonly running: string;
  /** Boot time by its own clock, ISO 8601 in UTC. */
  readonly bootedAt?: string;
  /** The kernel that the boot loader starts next. */
  readonly next: string;
  /** Set if the host is updated before its reboot: the kernel that is expected to boot then. */
  readonly kernelAfterUpdate?: string;
  /** What the reboot brings besides its kernel. A host that is due always has it. */
  readonly brings?: BootChange | undefined;
  /** Set if the host gets older versions than the newest, so that the date of its restarts holds. */
  readonly chosenVersions?: ChosenVersions | undefined;
  /** The rings that those versions have passed on hosts that have moved on since, by version. */
  readonly passedRings?: Readonly<Record<string, PassedRings>> | undefined;
  /** It has not kept the files of the kernel on offer, which matters once it has a date, or has some to remove. */
  readonly kernelFiles?: 'missing' | 'obsolete' | undefined;
  readonly image?: Image | undefined;
  /** The pending updates, if they were looked for. */
  readonly updates?: UpdateStatus;
  readonly oldLists?: OldLists;
  readonly leftOut?: LeftOut;
  /**
   * The reboot returns to an older kernel that the host has run, so it installs nothing and needs no ring. The value says
   * whether a person has rejected the running kernel, or has only pinned the older one.
   */
  readonly goesBack?: 'rejected' | 'pinned' | undefined;
  /** The reboot replaces a rejected kernel with its correction. It is as urgent as going back, but the rings hold. */
  readonly goesForward?: true | undefined;
  /** GRUB does not follow grubby on this host, so `next` is an assumption. */
  readonly ignoresGrubby?: true | undefined;
  /** Its operating system, if the site has the option `reinstall` and a campaign has asked. */
  readonly system?: ReportedSystem | undefined;
  /** Set if it is due only for a new system. */
  readonly reinstall?: DueReinstallation | undefined;
  /** The reboot installs firmware. */
  readonly firmware?: true;
  /** How many guests the host itself has counted. Only set if it needs a reboot. */
  readonly guests?: number;
  /** A fleet check has found that it would not be empty after a drain. Plans check whether that is still so. */
  readonly wasOccupied?: true;
  /** The services on it that other hosts may depend on. */
  readonly services?: readonly ServiceProcess[];
};

type DueReinstallation = {
  /** The longest that the command may take. */
  readonly seconds: number;
  /** What keeps the host from being erased, apart from the servers that a plan can see. */
  readonly hindrances: readonly EraseHindrance[];
};

/** The package lists of a host were to be refreshed, but that was impossible. */
export type OldLists = { readonly why: string; readonly ageSeconds: number };

/** What the update of a host will lack. */
export type LeftOut = {
  /** The updates that `install: all` leaves out, because they are held back or cannot be resolved. */
  readonly packages?: readonly string[];
  /** The updates that it leaves to the site's deployment tool. */
  readonly services?: readonly string[];
  /** The error of a repository that cannot be read. `mayBeNeeded`: it may supply a covered package. */
  readonly repository?: { readonly error: string; readonly mayBeNeeded: boolean };
};

/** The host could not be checked, or is not ready for its reboot. Campaigns leave it alone. */
type UnclearNeed = {
  readonly need: 'unclear';
  readonly why: string;
  /** It needs a reboot, but is not ready for one, for example because its next kernel is not allowed. */
  readonly unfit?: true;
  /** It stays unfit until somebody acts, so every view learns of it even between fleet checks. */
  readonly isLasting?: true;
  /** A command that puts it right, for an operator to run on the host. */
  readonly command?: string | undefined;
  /** The kernel and the boot time, if the host has answered at all. */
  readonly running?: string;
  readonly bootedAt?: string;
  /** `why`, worded so that all hosts with the same fault can share it. Absent if `why` without the host's name will do. */
  readonly cause?: string;
};

/** The need of a host that has to be rebooted, but must not be until `why` is put right. */
export function notReadyForReboot(why: string, isLasting?: true, command?: string): RebootNeed {
  return { need: 'unclear', why, unfit: true, isLasting, command };
}

/** One of `signs`: the site's own commands have something to install, by `updateProbe` or by a new snapshot. */
export const SITE_UPDATE_SIGN = 'update';

/** The kernel that the hypervisor is expected to run after its reboot. */
export function kernelToBoot({ kernelAfterUpdate, next }: KnownNeed): string {
  return kernelAfterUpdate ?? next;
}

/** All that the drain and the reboot bring. */
export function updateOf(need: KnownNeed): Update {
  return withImage({ kernel: kernelToBoot(need), brings: need.brings }, need.image);
}

export function isDueForNewSystem(need: RebootNeed | undefined): boolean {
  return secondsToReinstall(need) !== undefined;
}

/** Undefined unless the host is due for a new system. */
export function secondsToReinstall(need: RebootNeed | undefined): number | undefined {
  return need?.need === 'yes' ? need.reinstall?.seconds : undefined;
}

export function isGoingBack(need: RebootNeed | undefined): boolean {
  return need?.need === 'yes' && need.goesBack !== undefined;
}

export function isGoingForward(need: RebootNeed | undefined): boolean {
  return need?.need === 'yes' && need.goesForward === true;
}

export function leavesRejectedKernel(need: RebootNeed | undefined): boolean {
  return (need?.need === 'yes' && need.goesBack === 'rejected') || isGoingForward(need);
}

/** Whether the update before the reboot will replace the kernel that boots next. */
export function expectsNewKernel(need: KnownNeed): boolean {
  return kernelToBoot(need) !== need.next;
}

/** The hypervisors that are known to be unprotected against a required fix. */
export function listHostsLackingFixes(needs: Readonly<Record<string, RebootNeed>>): string[] {
  return Object.entries(needs).flatMap(([name, need]) =>
    need.need !== 'unclear' && need.updates?.kind === 'pending' && need.updates.fixes ? [name] : [],
  );
}
