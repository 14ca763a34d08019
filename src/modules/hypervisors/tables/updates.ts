/** What is stored about the updates of hypervisors. */
import { defineTable } from '../../../core/engine/table-name.ts';
import type { BootVersions } from '../names/update.ts';

/** The packages whose update takes effect only after a drain. */
export type PackageRole = 'kernel' | 'qemu' | 'libvirt' | 'microcode';

/** Whether a hypervisor is up to date, in the few facts that lists need. */
export type UpdateStatus =
  | { readonly kind: 'none'; readonly listsAge: number; readonly contentAge?: number }
  | {
      readonly kind: 'pending';
      /** The roles that have a pending update, and those of them that are held back. */
      readonly roles?: readonly PackageRole[];
      readonly held?: readonly PackageRole[];
      /** Set if drivers are all that is held back of the role `kernel`: the names of their packages. */
      readonly heldDrivers?: readonly string[];
      /** A pending kernel that the option `kernels` does not allow. */
      readonly forbiddenKernel?: string;
      /** The roles that were updated after the last boot. */
      readonly inactive?: readonly PackageRole[];
      /** At a site without the standing rule: the version of its container's QEMU, which a guest is not running yet. */
      readonly containerQemu?: string;
      /** The boot loader starts this kernel, although the site's rules ask for a newer one. */
      readonly pinnedKernel?: string;
      /** With `pinnedKernel`: this kernel succeeds the one that the pin avoids. */
      readonly correctedKernel?: string;
      /** The newest kernel is this bad one, so the host stays on an older one. */
      readonly avoidedKernel?: string;
      readonly security?: number;
      readonly unfinished?: readonly string[];
      /** The required fixes against which the hypervisor is not protected. */
      readonly fixes?: readonly string[];
      /** The site's `updateProbe` reports an update. */
      readonly byProbe?: true;
      /** The host is not on this snapshot yet, which the site has selected. */
      readonly snapshot?: string;
      readonly listsAge?: number;
      readonly refreshFailure?: string;
      /** Why the package manager could not list its updates. */
      readonly unlisted?: string;
      /** The pending updates belong to this later minor release of the distribution. */
      readonly newRelease?: string;
    }
  /** With `isListed`, the package manager has no update, but that proves too little for the standing rule. */
  | {
      readonly kind: 'unknown';
      readonly why: string;
      readonly isListed?: true;
      /** The host itself gave no usable answer. */
      readonly isUnanswered?: boolean;
    };

/** By hypervisor. A host that Nightshift has updated needs a reboot until its boot id changes. */
export const UPDATED_HOSTS = defineTable<UpdatedHost>('updated-hosts');

export type UpdatedHost = {
  readonly bootId: string;
  readonly run: string;
  /** The kernel that the update has made the next one. */
  readonly kernel: string;
  /** Absent unless Nightshift has chosen the packages. */
  readonly versions?: BootVersions | undefined;
  /** The update has installed this kernel, but the boot loader has kept `kernel`. */
  readonly ignoredKernel?: string | undefined;
};

/**
 * By hypervisor: an update has given it a kernel without some of its drivers. Other hosts with one of these drivers do
 * not get that update until this one has been repaired.
 */
export const MISSED_DRIVERS = defineTable<{
  readonly kernel: string;
  /** The kernel that was to boot next before the update. */
  readonly replaces: string;
  readonly drivers: readonly string[];
}>('missed-drivers');

/**
 * Maps the kernel that was to boot next before the latest update to the one after it. What a site's own command
 * installs is unknown until it has run on one hypervisor.
 */
export const KERNEL_UPDATES = defineTable<string>('kernel-updates');
