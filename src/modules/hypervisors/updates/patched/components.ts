/**
 * The components that a host must run in their newest version to be patched: its kernel, drivers, QEMU, libvirt and
 * microcode. They are compared as source versions. Security marks, pins and holds change nothing about what is due.
 */

import { KERNEL } from '../../options/required-fixes.ts';
import type { UpdateStage } from '../../tables/security-updates.ts';
import type { PackageRole } from '../../tables/updates.ts';
import type { HostPackages, InstalledPackage } from '../package-managers/host-packages.ts';
import { asImageVersion, nameInContainer } from '../package-managers/libvirt-container.ts';
import { isDriver, roleOn } from '../package-managers/package-roles.ts';
import { type CompareVersions, withoutRebuild } from '../package-managers/versions.ts';
import { compareWithOffer, type UpdateProgress } from './compare-with-offer.ts';
import {
  type ComparedHost,
  compareKernels,
  compareSources,
  type PackageVersions,
  readKernelVersions,
  readPackageVersions,
} from './package-versions.ts';

/** The kernel, a driver, or the packages that were built from one source. */
export interface Component extends SourceVersions {
  readonly name: string;
  readonly role: PackageRole;
  /** The names of its installed packages. Empty for the kernel, whose packages are named after their versions. */
  readonly packageNames: readonly string[];
}

/** A source is only as far as the oldest of its packages. */
interface SourceVersions {
  readonly packages: readonly PackageVersions[];
  /** The version that is in effect, if that is known. */
  readonly running: string | undefined;
  readonly installed: string | undefined;
  /** The version that the host would have after an upgrade. */
  readonly installable: string | undefined;
  /** The newest version that is on offer or installed. */
  readonly newest: string | undefined;
  readonly compare: CompareVersions;
}

export function listComponents(host: ComparedHost): Component[] {
  const drivers = host.installed.filter(({ name }) => isDriver(name));
  const others = host.installed.filter(({ name }) => {
    const role = roleOn(host, name);
    return role !== undefined && role !== 'kernel';
  });
  const driversByName = Map.groupBy(drivers, ({ name }) => name);
  return [
    kernelComponent(host),
    ...Array.from(driversByName, ([name, [first, ...copies]]) =>
      driverComponent(name, [first!, ...copies], host),
    ),
    ...Array.from(Map.groupBy(others, sourceName), ([name, packages]) =>
      sourceComponent(name, packages, host),
    ),
    ...containerComponents(host),
  ];
}

/** The versions that the host is not running yet, with the oldest first. Empty if the component is patched. */
export function listUpdates(
  component: Component,
): { readonly version: string; readonly stage: UpdateStage }[] {
  const { name, running, installed, installable, newest, compare } = component;
  const versions = [installed, installable, newest].filter((version) => version !== undefined);
  // It cannot be told whether a kernel that the distribution did not build is older than the installed one.
  const isForeignKernel = name === KERNEL && running === undefined;
  return versions
    .filter((version, i) => versions.findIndex((other) => compare(other, version) === 0) === i)
    .filter((version) => !isForeignKernel || !isAtLeast(installed, version, compare))
    .flatMap((version) => {
      const { stage } = findUpdateProgress(component, version);
      return stage === 'running' || stage === 'missing' ? [] : [{ version, stage }];
    });
}

/** How far the host has come with this version or a later one. A backport that is not on offer counts as missing. */
export function findUpdateProgress(
  { packages, newest, compare }: Component,
  version: string,
): UpdateProgress {
  const progress = compareWithOffer(packages, (candidate) => isAtLeast(candidate, version, compare));
  const isDue = progress.stage === 'running' || isAtLeast(newest, version, compare);
  return isDue ? progress : { stage: 'missing', isPassedOver: progress.isPassedOver };
}

function isAtLeast(candidate: string | undefined, version: string, compare: CompareVersions): boolean {
  return candidate !== undefined && compare(candidate, version) >= 0;
}

/** A package that is numbered apart from its source cannot be compared with its siblings. */
function sourceName({ name, version, source, sourceVersion }: InstalledPackage): string {
  return version.startsWith(sourceVersion) ? source : name;
}

function kernelComponent(host: ComparedHost): Component {
  const versions = toSourceVersions([readKernelVersions(host)], compareKernels(host));
  return { name: KERNEL, role: 'kernel', packageNames: [], ...versions };
}

/**
 * Nightshift does not update images, so the newest QEMU for the guests of a container is the one that it has. A guest on
 * a stopped QEMU lacks that of its container, even if that is older.
 */
function containerComponents({ libvirtContainer, history }: HostPackages): Component[] {
  const { image, qemu, qemusInUse = [] } = libvirtContainer ?? {};
  if (image === undefined || qemu === undefined) return [];
  const hasGuestOnStoppedQemu = qemusInUse
    .map(asImageVersion)
    .some((one) => one !== asImageVersion(qemu.installed) && history?.stoppedImages?.includes(one));
  const running = hasGuestOnStoppedQemu ? undefined : qemu.running;
  const versions = { running, installed: [qemu.installed], installable: [], offered: [] };
  const compared = toSourceVersions([versions], compareSources(image));
  return [{ name: nameInContainer('qemu'), role: 'qemu', packageNames: [], ...compared }];
}

/** Older versions of a driver may stay installed for older kernels. */
function driverComponent(
  name: string,
  copies: readonly [InstalledPackage, ...InstalledPackage[]],
  host: HostPackages,
): Component {
  const versions = toSourceVersions([readPackageVersions(copies, host)], compareSources(host));
  return { name, role: 'kernel', packageNames: [name], ...versions };
}

function sourceComponent(name: string, packages: readonly InstalledPackage[], host: HostPackages): Component {
  const compare = compareSources(host);
  const all = packages.map((pkg) => {
    const versions = readPackageVersions([pkg], host);
    // libvirt restarts when it is updated. Guests keep their QEMU, and microcode is loaded during the boot.
    return roleOn(host, pkg.name) === 'libvirt' ? { ...versions, running: pkg.version } : versions;
  });
  const newest = findNewest(all, compare)!;
  // A package that its source no longer builds stays installed, but can never catch up.
  const isStillBuilt = (versions: PackageVersions) =>
    isAtLeast(findNewest([versions], compare), newest, compare);
  const current = host.repositories.kind === 'known' ? all.filter(isStillBuilt) : all;
  return {
    name,
    role: roleOn(host, packages[0]!.name)!,
    packageNames: packages.map((pkg) => pkg.name),
    ...toSourceVersions(current, compare),
  };
}

function toSourceVersions(packages: readonly PackageVersions[], compare: CompareVersions): SourceVersions {
  const findOldest = (pick: (versions: PackageVersions) => string | undefined): string | undefined => {
    const known = packages.flatMap((versions) => pick(versions) ?? []);
    return known.length < packages.length ? undefined : known.map(withoutRebuild).toSorted(compare)[0];
  };
  return {
    packages,
    running: findOldest(({ running }) => running),
    installed: findOldest(({ installed }) => installed.at(-1)),
    installable: findOldest(({ installed, installable }) =>
      [...installed, ...installable].toSorted(compare).at(-1),
    ),
    newest: findNewest(packages, compare),
    compare,
  };
}

function findNewest(packages: readonly PackageVersions[], compare: CompareVersions): string | undefined {
  const versions = packages.flatMap(({ installed, offered }) => [...installed, ...offered]);
  return versions.map(withoutRebuild).toSorted(compare).at(-1);
}
