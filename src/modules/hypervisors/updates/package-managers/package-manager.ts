/** What Nightshift needs from a package manager. Each one implements this in a file of its own. */

import type { CompareVersions } from '../../names/versions.ts';
import type { PackageRole } from '../../tables/updates.ts';
import type { HostPackages, InstalledKernel, KnownRepositories, PendingUpdate } from './host-packages.ts';

/** The part of a host's answer that depends on its package manager. */
export type ManagerAnswer = Pick<
  HostPackages,
  'runningKernel' | 'kernels' | 'installed' | 'unfinished' | 'repositories'
>;

/** What a command would do. `packages` are all that it would install, update or remove. */
export type Transaction =
  | { readonly kind: 'resolved'; readonly packages: readonly string[] }
  | { readonly kind: 'unresolvable'; readonly why: string }
  /** The package manager did not get as far as the dependencies, for example because sudo refused. */
  | { readonly kind: 'unknown' };

/** How a host gets a kernel that a newer one has superseded. */
export interface OlderKernels {
  /** The kernels of the running flavour that can be had, among them the newest. */
  list(repositories: KnownRepositories): readonly InstalledKernel[];
  /** What takes the place of `ofKernel`, the updates that would bring the kernel `newest`. */
  packagesOf(
    older: InstalledKernel,
    upgrade: {
      readonly newest: InstalledKernel;
      readonly ofKernel: readonly PendingUpdate[];
      readonly repositories: KnownRepositories;
    },
  ): PendingUpdate[];
}

export interface PackageManager {
  /** Shell condition that recognises a host with this package manager. */
  readonly isThere: string;
  /**
   * Shell script that prints what `parse` needs. It needs no root and changes nothing. `$1` has the names of the
   * packages to ask about, and `$wanted` is a regular expression for the installed packages to list. `$refresh_exit` is set
   * after a refresh, and `$private` if that was one of the private lists. It prints `lists=private` if it reads those.
   */
  readonly probe: string;
  /** Undefined if the installed packages could not be listed. */
  parse(stdout: string): ManagerAnswer | undefined;
  /**
   * After a failed refresh: whether every repository that supplies a wanted package was refreshed all the same. A
   * repository of which the host has no earlier lists may supply anything.
   */
  hasRefreshedSuppliers(stdout: string): boolean;
  /** Absent if the probe lists only the updates that can be resolved. These commands need root, and change nothing. */
  readonly solver?: {
    readonly withLocks: readonly string[];
    readonly withoutLocks: readonly string[];
    /** Empty if the solver gave no answer. */
    listSkipped(updates: readonly PendingUpdate[], lines: readonly string[]): PendingUpdate[];
  };
  /** Shell command that succeeds if the file in its argument belongs to a package. */
  readonly ownerQuery: string;
  /** The files that it locks while it changes packages. */
  readonly locks: string;
  /** The version of a kernel's package, if the kernel's release shows it. */
  readonly kernelVersion: (release: string) => string | undefined;
  readonly compare: CompareVersions;
  /** The line of releases that a version was built for, if the version shows one, such as `el9_8` or `cloud`. */
  readonly branch: (version: string) => string | undefined;
  /** Matches the packages that choose the series of the kernel. Absent if a flavour is one package, in any series. */
  readonly kernelMetapackage?: RegExp;
  readonly olderKernels: OlderKernels;
  readonly roles: Readonly<Record<PackageRole, RegExp>>;
  /** The following commands need root. This one fails if a repository cannot be reached. */
  readonly refresh: readonly string[];
  /**
   * A second copy of the package lists, for checks that must leave the host's own alone. It belongs to root, and nothing
   * is installed from it.
   */
  readonly privateLists: {
    /** These arguments make a command use it. They come first in a refresh, or dnf 5 would expire the host's own lists. */
    readonly options: readonly string[];
    /** Further arguments of its refresh, and that command's input. */
    readonly refresh: readonly string[];
    readonly input?: string;
  };
  download(updates: readonly PendingUpdate[]): readonly string[];
  /** Whether this line of a download's output says that the update could not be fetched. */
  readonly blames: (line: string, update: PendingUpdate) => boolean;
  /** Installs exactly these versions with their dependencies, and asks no questions. */
  readonly install: (updates: readonly PendingUpdate[]) => readonly string[];
  /** Absent if it removes old kernels by itself. */
  readonly removal?: {
    /** Only to be simulated: removes all packages that nothing needs any more. */
    readonly ofUnneeded: readonly string[];
    of(names: readonly string[]): readonly string[];
  };
  /** How such a command is turned into one that only says what it would do, and how its output is read. */
  readonly simulation: {
    readonly needsRoot: boolean;
    readonly adapt: (args: readonly string[]) => readonly string[];
    readonly parse: (exit: number, lines: readonly string[]) => Transaction;
  };
  /** The program of those commands, and the variables that sudo must let through. */
  readonly program: string;
  readonly environment: readonly string[];
  /** What an operator runs to finish an interrupted installation. */
  readonly repair: string;
}
