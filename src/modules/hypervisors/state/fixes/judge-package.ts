/**
 * Judges a package other than the kernel against the versions in an advisory. A version counts as running if the host
 * has booted with it. In a finding, `other` is the version that is installed or offered, but not running.
 */

import type { HostPackages, InstalledPackage, JudgedHost } from '../../probe/packages/host-packages.ts';
import { nameInContainer } from '../../probe/packages/libvirt-container.ts';
import { PACKAGE_MANAGERS, packageRole, virtualisationRole } from '../../probe/packages/package-managers.ts';
import type { FixFinding } from '../../tables/fix-verdict.ts';
import { findCommonStage, versionChoicesOf } from './compare-with-offer.ts';
import {
  type FixedVersions,
  findRequiredVersion,
  isIncomplete,
  isUsefulUpdate,
  judgeVersion,
  nameSeries,
} from './fixed-versions.ts';
import {
  explainNotOffered,
  explainOtherSeries,
  explainPending,
  explainUnfinished,
  type FindingFacts,
  listOfferedVersions,
} from './missing-fix.ts';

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

  const { installed, running } = findWorstVersions(name, packages, fixed);
  if (isIncomplete(installed, fixed)) return { kind: 'incomplete-version', ...baseFacts, other: installed };
  const facts = {
    ...baseFacts,
    running,
    required: findRequiredVersion(installed, fixed) ?? baseFacts.required,
  };
  if (running !== undefined && judgeVersion(running, fixed) === 'fixed') return { kind: 'active', ...facts };

  return judgeInactiveFix({ name, packages, installed, fixed }, host, facts);
}

interface InstalledSource {
  readonly name: string;
  readonly packages: readonly InstalledPackage[];
  /** The worst of their versions. */
  readonly installed: string;
  readonly fixed: FixedVersions;
}

/** The fix is not known to be running. It may be installed already, or else it must come from an image or a repository. */
function judgeInactiveFix(
  { name, packages, installed, fixed }: InstalledSource,
  host: JudgedHost,
  facts: FindingFacts,
): FixFinding {
  if (host.unfinished.length > 0 && judgeVersion(installed, fixed) !== 'unlisted-series')
    return explainUnfinished(host, facts);

  const { running = installed, place } = facts;
  const isInContainer = place === 'container';
  const wouldRebootHelp = isUsefulUpdate(running, installed, fixed);
  if (wouldRebootHelp)
    return { kind: isInContainer ? 'old-processes' : 'installed', ...facts, other: installed };
  const unfixedFacts = { ...facts, running };
  if (isInContainer) {
    const oldImage: FixFinding = { kind: 'old-image', ...unfixedFacts, other: installed };
    return explainOtherSeries(installed, fixed, unfixedFacts) ?? oldImage;
  }
  // The versions of a binary package that is numbered apart from its source say nothing about the fix.
  const outdated = packages.filter((pkg) => {
    const version = pkg.name === name ? pkg.version : pkg.sourceVersion;
    return judgeVersion(version, fixed) !== 'fixed' && pkg.version.startsWith(version);
  });
  return judgeOffer({ outdated, installed, fixed }, host, unfixedFacts);
}

/**
 * A host is only as well protected as the worst of the packages that a name stands for. The running version is unknown
 * unless it is known for each of them.
 */
function findWorstVersions(
  name: string,
  packages: readonly InstalledPackage[],
  fixed: FixedVersions,
): { installed: string; running?: string } {
  const pickWorst = (versions: readonly string[]): string => {
    const oldestFirst = versions.toSorted(PACKAGE_MANAGERS[fixed.manager].compare);
    return oldestFirst.find((version) => judgeVersion(version, fixed) !== 'fixed') ?? oldestFirst[0] ?? '';
  };
  // The named package is judged by its own version, and its siblings by that of their source.
  const chooseField = (pkg: InstalledPackage) => (pkg.name === name ? 'version' : 'sourceVersion');
  const installed = pickWorst(packages.map((pkg) => pkg[chooseField(pkg)]));
  const atBoot = packages.flatMap((pkg) => pkg.atBoot?.[chooseField(pkg)] ?? []);
  if (atBoot.length < packages.length) return { installed };
  return { installed, running: pickWorst([...atBoot, installed]) };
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
  return { kind: listOfferedVersions(host, name).length > 0 ? 'not-installed' : 'unknown-package', ...facts };
}

/** A hypervisor runs QEMU and libvirt somewhere, even if none of the known containers was found. */
function mayRunInContainer(name: string, host: JudgedHost): boolean {
  const role = virtualisationRole(name);
  if (role === undefined)
    return host.containers !== undefined && packageRole(host.manager, name) !== 'microcode';
  if (host.containers === 'libvirt') return true;
  return !host.isController && !host.installed.some((pkg) => virtualisationRole(pkg.name) === role);
}

interface Outdated {
  readonly outdated: readonly InstalledPackage[];
  readonly installed: string;
  readonly fixed: FixedVersions;
}

/** Says whether the repositories would bring the fix for all of the outdated packages. */
function judgeOffer(
  { outdated, installed, fixed }: Outdated,
  host: JudgedHost,
  facts: FindingFacts,
): FixFinding {
  const choices = outdated.map(({ name, version }) => versionChoicesOf(name, [version], host));
  const hasFix = (version: string | undefined) =>
    version !== undefined && judgeVersion(version, fixed) === 'fixed';
  // A newer series is worth installing, but only a version with the fix can be said to be held back.
  if (findCommonStage(choices, (version) => isUsefulUpdate(installed, version, fixed)) === 'pending')
    return explainPending(host, { ...facts, other: choices[0]!.installable });
  if (findCommonStage(choices, hasFix) === 'held')
    return { kind: 'held-back', ...facts, other: choices[0]!.newest };
  const newest = outdated.map(({ name }) => listOfferedVersions(host, name).at(-1));
  return (
    explainOtherSeries(installed, fixed, facts) ??
    explainNotOffered(host, { ...facts, other: newest.find((version) => !hasFix(version)) })
  );
}
