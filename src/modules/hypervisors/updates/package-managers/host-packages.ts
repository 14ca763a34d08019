/** What a host has reported about its packages. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { KernelHistory } from '../../tables/bad-kernels.ts';

export type PackageManagerName = 'apt' | 'dnf';

export type InstalledPackage = {
  readonly name: string;
  readonly version: string;
  /** The source package, which is what most advisories name. */
  readonly source: string;
  readonly sourceVersion: string;
  /** In seconds since 1970, by the host's clock. */
  readonly installedAt: number;
  /** The versions that were installed when the host booted. Absent if they are unknown. */
  readonly atBoot?: { readonly version: string; readonly sourceVersion: string };
};

export type InstalledKernel = {
  /** As `uname -r` prints it. */
  readonly release: string;
  /** The version of its package. */
  readonly version: string;
};

export type PendingUpdate = {
  readonly name: string;
  /** The new version. apt does not name it for a package that is held back. */
  readonly version?: string;
  readonly arch?: string;
  /** The package is not installed yet. Another update depends on it. */
  readonly isNew?: true;
  /** It belongs to an older kernel than the newest. Nothing depends on it, so it has to be named. */
  readonly isSuperseded?: true;
  /** The repositories have dropped it, so it is installed from this file on the host. */
  readonly file?: string | undefined;
  /** Only for reports. Archives drop this mark, so it never decides whether a host is patched. */
  readonly isSecurity?: true;
  /** It comes from backports or a testing archive, which the installed version did not. */
  readonly isOptional?: true;
  /** The package manager would not install it, for example because of a hold or a version lock. */
  readonly isHeld?: true;
  /**
   * dnf lists it, but its solver leaves it out: because another package is locked, or whatever the locks. `kernel`: it would
   * bring a kernel that is left out, or is needed only by an update that would.
   */
  readonly skippedFor?: 'lock' | 'dependency' | 'kernel';
  /** The release of the kernel that this package contains. */
  readonly kernel?: string;
};

export type Repositories =
  | {
      readonly kind: 'known';
      readonly pending: readonly PendingUpdate[];
      /** The versions on offer, whatever is pinned or held. `kernel` has those of the running flavour. */
      readonly offered: Readonly<Record<string, readonly string[]>>;
      /** Only for apt: the kernels of the running flavour that its pins let it install by name. */
      readonly images?: readonly InstalledKernel[];
      /** Only for dnf: the paths of the kernel packages that Nightshift has kept on the host, by their version. */
      readonly keptFiles?: Readonly<Record<string, readonly string[]>> | undefined;
      /** The source packages of the binary packages that were asked about. */
      readonly sources?: Readonly<Record<string, string>>;
      /** The pending updates belong to this later minor release of the distribution, such as `9.8`. */
      readonly newRelease?: string;
      /** How long ago the package lists were refreshed, in seconds. */
      readonly listsAge: number;
      /** When the newest of them was published, and how many seconds ago that is. Absent if none has a date. */
      readonly contentAt?: EpochMs;
      readonly contentAge?: number;
      /** Why some of them could not be refreshed or read, so that updates may be missing. */
      readonly refreshFailure?: string;
      /** In place of `refreshFailure`, if only repositories have failed that are known to supply no covered package. */
      readonly otherFailure?: string;
      /** Why a private refresh was impossible. That is no fault of the repositories, and the host's own lists were read. */
      readonly notRefreshed?: string;
      /** The private lists were read, and not the host's own. */
      readonly isPrivate?: true;
    }
  | { readonly kind: 'unknown'; readonly why: string };

export type KnownRepositories = Extract<Repositories, { kind: 'known' }>;

/** The container or the snap in which libvirt and QEMU run. Its packages are among those of its host. */
export type LibvirtContainer = {
  /** Absent if its packages cannot be read. */
  readonly image?: { readonly manager: PackageManagerName; readonly system: string };
  /** Every guest was started by this container, and none by an earlier one. */
  readonly hasStartedAllGuests: boolean;
  /** The versions of its own QEMU and of those that guests are running. Absent unless all could be read. */
  readonly qemusInUse?: readonly string[] | undefined;
  /** Its QEMU, and the oldest that a guest is running. Only if both could be read. */
  readonly qemu?: { readonly installed: string; readonly running: string };
};

export type HostPackages = {
  readonly manager: PackageManagerName;
  /** `ID` and `VERSION_ID` of /etc/os-release, such as `almalinux 9.8`. */
  readonly system: string;
  readonly bootId: string;
  /** In seconds since 1970, by the host's clock. */
  readonly bootedAt: number;
  /** The running kernel, as `uname -r` prints it. */
  readonly runningRelease?: string;
  /** The package version of the running kernel. Absent if the distribution did not build it. */
  readonly runningKernel?: string;
  readonly kernels: readonly InstalledKernel[];
  /** The names that the host was asked about. */
  readonly asked: readonly string[];
  /** The packages that have a role or were asked about. */
  readonly installed: readonly InstalledPackage[];
  /** The packages whose installation has begun but not finished. */
  readonly unfinished: readonly string[];
  /** A process holds the lock of the package database. */
  readonly isInstalling?: boolean;
  readonly repositories: Repositories;
  /** `libvirt`: libvirt and QEMU run in a container or a snap. `other`: there are only other containers. */
  readonly containers?: 'libvirt' | 'other';
  /** Only if the host was asked about QEMU or libvirt, or for the standing rule. */
  readonly libvirtContainer?: LibvirtContainer;
  /** As /proc/cpuinfo names it, such as `GenuineIntel`. */
  readonly cpuVendor?: string;
  /** The exit codes of the checks that were asked for, by command. */
  readonly checks: Readonly<Record<string, number>>;
  /** The loaded modules that were built apart from the kernel, except live patches. */
  readonly outOfTreeDrivers?: readonly string[];
  /** The free space in /boot, and the space that the running kernel takes there. */
  readonly bootSpace?: { readonly freeMb: number; readonly kernelMb: number };
  /** This comes from our records. Without it, no kernel counts as bad. */
  readonly history?: KernelHistory;
};

/** Where a host stands with the snapshot that the site has selected. A later snapshot counts as `reached`. */
export type SnapshotStatus = {
  readonly kind: 'reached' | 'behind' | 'unknown';
  readonly selected: string;
};

/** What the package manager and the boot loader have reported. */
export type JudgedHost = HostPackages & {
  readonly nextKernel: string;
  /** A controller need not have QEMU and libvirt. */
  readonly isController?: boolean;
  /** Only at a site that has selected a snapshot. */
  readonly snapshot?: SnapshotStatus;
};
