/**
 * Measures how long each security update takes, for `patchWithin`. The clock of an update is its `firstSeen`. It starts
 * when a host first reports the update, and stops when that version or a later one is running.
 *
 * An update has no `version` if the package manager holds it back without naming one.
 */

import { compareText } from '../../../../common/text/compare-text.ts';
import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import { KERNEL, plainVersions } from '../../options/required-fixes.ts';
import type { HostPackages, InstalledPackage, PendingUpdate } from '../../probe/packages/host-packages.ts';
import { isDriver, PACKAGE_MANAGERS, packageRole } from '../../probe/packages/package-managers.ts';
import type { AppliedUpdate, OpenUpdate, UpdateClocks } from '../../tables/security-updates.ts';

/** The kernel, a driver, or the packages that were built from one source and share its version. */
interface Component {
  readonly name: string;
  /** The version that is in effect, if that is known. */
  readonly running: string | undefined;
  readonly installed: string | undefined;
  readonly pending: readonly PendingUpdate[];
  readonly compare: (a: string, b: string) => number;
}

type StoppedClock = Pick<AppliedUpdate, 'package' | 'version' | 'firstSeen' | 'running'>;

interface AdvancedClocks {
  readonly clocks: UpdateClocks;
  readonly stopped: readonly StoppedClock[];
}

/** The clock of a package that has been removed is dropped. */
export function advanceClocks(
  before: readonly OpenUpdate[],
  host: HostPackages,
  now: EpochMs,
): AdvancedClocks {
  const { repositories } = host;
  const packageLists = repositories.kind === 'known' ? repositories : undefined;
  const isComplete =
    packageLists !== undefined &&
    packageLists.refreshFailure === undefined &&
    host.runningKernel !== undefined;
  const open: OpenUpdate[] = [];
  const stopped: StoppedClock[] = [];
  for (const component of listComponents(host, packageLists?.pending ?? [])) {
    const { name, running } = component;
    const known = before.filter((update) => update.package === name);
    const started = findUpdates(component, packageLists?.marksSecurity === true)
      .filter((version) => known.every((update) => update.version !== version))
      .map((version) => ({ package: name, version, replaces: running, firstSeen: toIso(now) }));
    for (const update of [...known, ...started]) {
      const stage = findStage(update, component);
      // An update without a version is dropped once complete package lists no longer show it.
      const isWithdrawn = stage === 'missing' && update.version === undefined && isComplete;
      if (running !== undefined && containsUpdate(running, update, component))
        stopped.push({ package: name, version: update.version, firstSeen: update.firstSeen, running });
      else if (!isWithdrawn) open.push({ ...update, stage });
    }
  }
  const listsAt = isComplete ? toIso(now - packageLists.listsAge * 1000) : undefined;
  return {
    clocks: {
      open: open.toSorted((a, b) => compareText(a.firstSeen, b.firstSeen)),
      listsAt,
      hasLibvirtContainer: host.containers === 'libvirt' || undefined,
    },
    stopped,
  };
}

/** Returns those of the applied updates that the host is no longer running. */
export function findRolledBack(applied: readonly AppliedUpdate[], host: HostPackages): AppliedUpdate[] {
  return listComponents(host, []).flatMap(({ name, running, installed, compare }) => {
    const present = running ?? installed;
    if (present === undefined) return [];
    return applied.filter(
      (update) => update.package === name && compare(present, update.version ?? update.running) < 0,
    );
  });
}

/** Reopens an update that was rolled back, with its original `firstSeen`. `advanceClocks` then finds its real stage. */
export function reopenUpdate({ package: name, version, running, firstSeen }: AppliedUpdate): OpenUpdate {
  return { package: name, version: version ?? running, firstSeen, stage: 'missing' };
}

function listComponents(host: HostPackages, pending: readonly PendingUpdate[]): Component[] {
  const { compare } = PACKAGE_MANAGERS[host.manager];
  const covered = host.installed.filter(({ name }) => {
    const role = packageRole(host.manager, name);
    // The host's repositories say nothing about the packages in a container.
    return role === 'microcode' || ((role === 'qemu' || role === 'libvirt') && host.containers !== 'libvirt');
  });
  const otherComponents = Array.from(Map.groupBy(covered, componentName), ([name, packages]): Component => {
    // libvirt restarts when it is updated. Guests keep their QEMU, and microcode is loaded during the boot.
    const inEffect = packages.flatMap((pkg) =>
      packageRole(host.manager, pkg.name) === 'libvirt' ? pkg.version : (pkg.atBoot?.version ?? []),
    );
    return {
      name,
      running: inEffect.length === packages.length ? inEffect.toSorted(compare)[0] : undefined,
      installed: packages.map(({ version }) => version).toSorted(compare)[0],
      pending: pending.filter((update) => packages.some((pkg) => pkg.name === update.name)),
      compare,
    };
  });
  return [kernelComponent(host, pending), ...listDrivers(host, pending), ...otherComponents];
}

/** Older versions of a driver may stay installed for older kernels, so only the newest one counts. */
function listDrivers({ manager, installed }: HostPackages, pending: readonly PendingUpdate[]): Component[] {
  const { compare } = PACKAGE_MANAGERS[manager];
  const pickNewest = (versions: readonly string[]) => versions.toSorted(compare).at(-1);
  const drivers = installed.filter(({ name }) => isDriver(name));
  return [...Map.groupBy(drivers, ({ name }) => name)].map(([name, copies]) => ({
    name,
    running: pickNewest(copies.flatMap(({ atBoot }) => atBoot?.version ?? [])),
    installed: pickNewest(copies.map(({ version }) => version)),
    pending: pending.filter((update) => update.name === name),
    compare,
  }));
}

/** A package that is numbered apart from its source cannot be compared with its siblings. */
function componentName({ name, version, source, sourceVersion }: InstalledPackage): string {
  return version.startsWith(sourceVersion) ? source : name;
}

function kernelComponent(
  { manager, runningKernel, kernels }: HostPackages,
  pending: readonly PendingUpdate[],
): Component {
  const plain = (version: string): string => plainVersions(KERNEL, version).join();
  const compare = (a: string, b: string): number => PACKAGE_MANAGERS[manager].compare(plain(a), plain(b));
  const isHeldMetapackage = ({ name, version }: PendingUpdate) =>
    version === undefined && packageRole(manager, name) === 'kernel' && !isDriver(name);
  return {
    name: KERNEL,
    running: runningKernel,
    installed: kernels
      .map(({ version }) => version)
      .toSorted(compare)
      .at(-1),
    pending: pending.filter((update) => update.kernel !== undefined || isHeldMetapackage(update)),
    compare,
  };
}

/**
 * Returns the versions that need a clock, with undefined for an update without a version. Only security updates need
 * one. An update without a version and one that is already installed always count, because their kind is unknown.
 */
function findUpdates(
  { name, running, installed, pending, compare }: Component,
  marksSecurity: boolean,
): (string | undefined)[] {
  // No version can be compared with a kernel that the distribution did not build.
  if (name === KERNEL && running === undefined) return [];
  const counted = pending.filter(
    ({ isSecurity, version }) => isSecurity || !marksSecurity || version === undefined,
  );
  const versions = new Set(counted.map(({ version }) => version));
  if (installed !== undefined) versions.add(installed);
  return [...versions].filter(
    (version) => version === undefined || running === undefined || compare(version, running) > 0,
  );
}

type Update = Pick<OpenUpdate, 'version' | 'replaces'>;

/** Whether a version has the update. For an update without a version, anything later than what it replaces counts. */
function containsUpdate(
  candidate: string | undefined,
  { version, replaces }: Update,
  { compare }: Component,
): boolean {
  if (candidate === undefined) return false;
  if (version !== undefined) return compare(candidate, version) >= 0;
  return replaces !== undefined && compare(candidate, replaces) > 0;
}

function findStage(update: Update, component: Component): OpenUpdate['stage'] {
  if (containsUpdate(component.installed, update, component)) return 'installed';
  if (component.pending.some(({ version, isHeld }) => !isHeld && containsUpdate(version, update, component)))
    return 'pending';
  return component.pending.some(({ isHeld }) => isHeld) ? 'held' : 'missing';
}
