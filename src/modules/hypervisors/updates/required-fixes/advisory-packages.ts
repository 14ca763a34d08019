/** Finds the installed packages that a name in an advisory stands for, and their versions. */

import type { HostPackages, InstalledPackage } from '../package-managers/host-packages.ts';
import { nameInContainer } from '../package-managers/libvirt-container.ts';
import { PACKAGE_MANAGERS } from '../package-managers/package-managers.ts';
import {
  isVirtualisationProgram,
  packageRole,
  virtualisationRole,
} from '../package-managers/package-roles.ts';
import { type PackageVersions, readPackageVersions } from '../patched/package-versions.ts';
import { type FixedVersions, judgeVersion, nameSeries } from './fixed-versions.ts';

/** The installed packages that a name in an advisory stands for: all that were built from the same source. */
export function packagesNamed(name: string, host: HostPackages): InstalledPackage[] {
  const { installed, containers } = host;
  const role = virtualisationRole(name);
  if (role !== undefined && containers === 'libvirt')
    return installed.filter((pkg) => pkg.name === nameInContainer(role));
  return installed.filter((pkg) => pkg.name === name || pkg.source === name || isSibling(pkg, name, host));
}

/** Projects of their own, whose names only sound like libvirt. */
const BINDINGS = /^libvirt-(?:python|glib|gconfig|gobject|dbus)/;

/**
 * The sources of the host's QEMU or libvirt, if an advisory is about that program but none of its `names` covers them.
 * Ubuntu, for example, builds a second QEMU from the source `qemu-hwe`.
 */
export function listUncoveredSources(names: readonly string[], host: HostPackages): string[] {
  if (host.containers === 'libvirt') return [];
  const roles = new Set(names.filter((name) => !BINDINGS.test(name)).map(virtualisationRole));
  const sourcesOf = (packages: readonly InstalledPackage[]) => new Set(packages.map(({ source }) => source));
  const programs = host.installed.filter(
    ({ name }) => isVirtualisationProgram(name) && roles.has(virtualisationRole(name)),
  );
  return [...sourcesOf(programs).difference(sourcesOf(names.flatMap((name) => packagesNamed(name, host))))];
}

/** Whether `pkg` was built from the same source as the binary package `name`, which need not be installed. */
function isSibling(
  pkg: InstalledPackage,
  name: string,
  { installed, repositories, manager }: HostPackages,
): boolean {
  // Old kernels stay installed, and so do libraries of an earlier series. Neither counts.
  if (packageRole(manager, pkg.name) === 'kernel') return false;
  const named = installed.find((candidate) => candidate.name === name);
  if (named === undefined)
    return repositories.kind === 'known' && pkg.source === repositories.sources?.[name];
  const isNumberedLikeSource = named.version === named.sourceVersion;
  const isSameSeries = nameSeries(manager, pkg.sourceVersion) === nameSeries(manager, named.version);
  return pkg.source === named.source && isNumberedLikeSource && isSameSeries;
}

/** The package that the advisory names is judged by its own version, and its siblings by that of their source. */
export function readForAdvisory(pkg: InstalledPackage, name: string, host: HostPackages): PackageVersions {
  const versions = readPackageVersions([pkg], host);
  if (pkg.name === name) return versions;
  const ofSource = { running: pkg.atBoot?.sourceVersion, installed: [pkg.sourceVersion] };
  return isNumberedApart(pkg, name)
    ? { ...ofSource, installable: [], offered: [] }
    : { ...versions, ...ofSource };
}

/** The repositories' versions of such a package say nothing about the fix. */
function isNumberedApart(pkg: InstalledPackage, name: string): boolean {
  return pkg.name !== name && !pkg.version.startsWith(pkg.sourceVersion);
}

/** A package that is numbered apart from its source gets the fix together with its siblings, if they still lack it too. */
export function listDecidingPackages(
  packages: readonly InstalledPackage[],
  name: string,
  fixed: FixedVersions,
): readonly InstalledPackage[] {
  const siblings = packages.filter((pkg) => !isNumberedApart(pkg, name));
  const lacksFix = (pkg: InstalledPackage) =>
    judgeVersion(pkg.name === name ? pkg.version : pkg.sourceVersion, fixed) !== 'fixed';
  return siblings.some(lacksFix) ? siblings : packages;
}

/** A host is only as well protected as the worst of the packages. The running version is unknown unless each has one. */
export function findWorstVersions(
  packages: readonly PackageVersions[],
  fixed: FixedVersions,
): { installed: string; running?: string } {
  const pickWorst = (versions: readonly string[]): string => {
    const oldestFirst = versions.toSorted(PACKAGE_MANAGERS[fixed.manager].compare);
    return oldestFirst.find((version) => judgeVersion(version, fixed) !== 'fixed') ?? oldestFirst[0] ?? '';
  };
  const installed = pickWorst(packages.flatMap((versions) => versions.installed));
  const running = packages.flatMap((versions) => versions.running ?? []);
  return running.length < packages.length
    ? { installed }
    : { installed, running: pickWorst([...running, installed]) };
}
