/** Finds the packages that a name in an advisory stands for, and judges them. A package runs if the host has booted with it. */

import { KERNEL } from '../../options/required-fixes.ts';
import type { HostPackages, InstalledPackage, JudgedHost } from '../../probe/packages/host-packages.ts';
import { nameInContainer } from '../../probe/packages/libvirt-container.ts';
import { PACKAGE_MANAGERS, packageRole, virtualisationRole } from '../../probe/packages/package-managers.ts';
import type { FixFinding } from '../../tables/fix-verdict.ts';
import { type FixedVersions, isIncomplete, judgeVersion, nameSeries } from './fixed-versions.ts';
import { judgeVersions } from './judge-versions.ts';
import { explainNotOffered, explainUnfinished, type FindingFacts } from './missing-fix.ts';
import {
  isInRepositories,
  type PackageVersions,
  readKernelVersions,
  readPackageVersions,
} from './package-versions.ts';

/** The installed packages that a name in an advisory stands for: all that were built from the same source. */
export function packagesNamed(name: string, host: HostPackages): InstalledPackage[] {
  const { installed, repositories, manager } = host;
  const role = virtualisationRole(name);
  if (role !== undefined && host.containers === 'libvirt')
    return installed.filter((pkg) => pkg.name === nameInContainer(role));
  const exactMatch = installed.find((pkg) => pkg.name === name);
  const source =
    exactMatch?.source ?? (repositories.kind === 'known' ? repositories.sources?.[name] : undefined);
  const isSibling = (pkg: InstalledPackage): boolean => {
    // Old kernels stay installed, and so do libraries of an earlier series. Neither counts.
    if (pkg.source !== source || packageRole(manager, pkg.name) === 'kernel') return false;
    if (exactMatch === undefined) return true;
    const isNumberedLikeSource = exactMatch.version === exactMatch.sourceVersion;
    return (
      isNumberedLikeSource &&
      nameSeries(manager, pkg.sourceVersion) === nameSeries(manager, exactMatch.version)
    );
  };
  return installed.filter((pkg) => pkg.name === name || pkg.source === name || isSibling(pkg));
}

export function judgePackage(name: string, fixed: FixedVersions, host: JudgedHost): FixFinding {
  const baseFacts: FindingFacts = {
    package: name,
    required: fixed.listed.join(', '),
    place: findPlace(name, host),
  };
  if (!host.asked.includes(name)) return { kind: 'not-checked', ...baseFacts };
  if (lacksMicrocode(name, host)) return { kind: 'no-microcode', ...baseFacts };
  const packages = packagesNamed(name, host);
  if (packages.length === 0) return judgeAbsence(name, host, baseFacts);
  if (packages.some((pkg) => host.unfinished.includes(pkg.name))) return explainUnfinished(host, baseFacts);

  const { installed, running } = findWorstVersions(
    packages.map((pkg) => readForAdvisory(pkg, name, host)),
    fixed,
  );
  if (isIncomplete(installed, fixed)) return { kind: 'incomplete-version', ...baseFacts, other: installed };
  const compared = withoutFollowers(packages, name, fixed).map((pkg) => readForAdvisory(pkg, name, host));
  return judgeVersions({ packages: compared, current: installed, fixed }, host, { ...baseFacts, running });
}

export function judgeKernel(fixed: FixedVersions, host: JudgedHost): FixFinding {
  const { runningKernel: running, runningRelease } = host;
  const facts = { package: KERNEL, required: fixed.listed.join(', ') };
  if (running === undefined) return { kind: 'foreign-kernel', ...facts };
  const packages = [readKernelVersions(host)];
  return judgeVersions({ packages, current: running, fixed }, host, { ...facts, running, runningRelease });
}

/** The package that the advisory names is judged by its own version, and its siblings by that of their source. */
function readForAdvisory(pkg: InstalledPackage, name: string, host: HostPackages): PackageVersions {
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
function withoutFollowers(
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
function findWorstVersions(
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

/** On a host with libvirt in a container, the evidence says which of the two was examined. */
function findPlace(name: string, { containers, manager }: JudgedHost): FixFinding['place'] {
  if (containers !== 'libvirt' || packageRole(manager, name) === 'microcode') return undefined;
  return virtualisationRole(name) === undefined ? 'host' : 'container';
}

/** The flaw is in the processor, so a host without the package never gets the fix. */
function lacksMicrocode(name: string, { manager, installed, cpuVendor }: JudgedHost): boolean {
  if (packageRole(manager, name) !== 'microcode') return false;
  const otherVendor = /^(?:intel-|microcode_ctl)/.test(name) ? 'AuthenticAMD' : 'GenuineIntel';
  const mayBeForThisCpu = cpuVendor !== otherVendor;
  return mayBeForThisCpu && !installed.some((pkg) => pkg.name === name || pkg.source === name);
}

function judgeAbsence(name: string, host: JudgedHost, facts: FindingFacts): FixFinding {
  if (mayRunInContainer(name, host)) return { kind: 'in-container', ...facts };
  if (host.isController && virtualisationRole(name)) return { kind: 'not-installed', ...facts };
  if (host.repositories.kind === 'unknown') return explainNotOffered(host, facts);
  // A name that no repository knows may be misspelt, so its absence proves nothing.
  return { kind: isInRepositories(host, name) ? 'not-installed' : 'unknown-package', ...facts };
}

/** A hypervisor runs QEMU and libvirt somewhere, even if none of the known containers was found. */
function mayRunInContainer(name: string, host: JudgedHost): boolean {
  const role = virtualisationRole(name);
  if (role === undefined)
    return host.containers !== undefined && packageRole(host.manager, name) !== 'microcode';
  if (host.containers === 'libvirt') return true;
  return !host.isController && !host.installed.some((pkg) => virtualisationRole(pkg.name) === role);
}
