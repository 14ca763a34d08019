/** Judges the kernel or another package against an advisory. A package counts as running if the host has booted with it. */

import { KERNEL } from '../../options/required-fixes.ts';
import type { FixFinding } from '../../tables/fix-verdict.ts';
import type { JudgedHost } from '../package-managers/host-packages.ts';
import { packageRole, virtualisationRole } from '../package-managers/package-roles.ts';
import { findAvoidedKernel } from '../patched/boot-kernel.ts';
import { isInRepositories, readKernelVersions } from '../patched/package-versions.ts';
import {
  findWorstVersions,
  listDecidingPackages,
  packagesNamed,
  readForAdvisory,
} from './advisory-packages.ts';
import { type FixedVersions, isIncomplete } from './fixed-versions.ts';
import { judgeVersions } from './judge-versions.ts';
import { explainNotOffered, explainUnfinished, type FindingFacts } from './missing-fix.ts';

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
  const compared = listDecidingPackages(packages, name, fixed).map((pkg) => readForAdvisory(pkg, name, host));
  return judgeVersions({ packages: compared, current: installed, fixed }, host, { ...baseFacts, running });
}

export function judgeKernel(fixed: FixedVersions, host: JudgedHost): FixFinding {
  const { runningKernel: running, runningRelease } = host;
  const facts = { package: KERNEL, required: fixed.listed.join(', ') };
  if (running === undefined) return { kind: 'foreign-kernel', ...facts };
  const packages = [readKernelVersions(host)];
  const finding = judgeVersions({ packages, current: running, fixed }, host, {
    ...facts,
    running,
    runningRelease,
  });
  const avoided = findAvoidedKernel(host);
  const leadsToIt = finding.kind === 'not-next-kernel' || finding.kernel === avoided;
  return avoided !== undefined && leadsToIt ? { ...finding, kind: 'bad-kernel', detail: avoided } : finding;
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

/** Decides whether a package that is not installed leaves the host unaffected. */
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
