/** Judges a host against a required fix by what it is running. Whatever is in doubt never counts as protected. */

import { HIGHEST_ORDINARY_EXIT } from '../../../../core/hosts/host.ts';
import { KERNEL, plainVersions, type RequiredFix } from '../../options/required-fixes.ts';
import {
  FIX_STATES,
  type FixFinding,
  type FixVerdict,
  isProtected,
  stateOfFinding,
} from '../../tables/fix-verdict.ts';
import type { JudgedHost } from '../package-managers/host-packages.ts';
import { virtualisationRole } from '../package-managers/package-roles.ts';
import { listUncoveredSources } from './advisory-packages.ts';
import { judgeKernel, judgePackage } from './judge-package.ts';

export function judgeFix(fix: RequiredFix, host: JudgedHost): FixVerdict {
  const rank = (finding: FixFinding): number => FIX_STATES.indexOf(stateOfFinding(finding));
  const worstFirst = judgePackages(fix, host).toSorted((a, b) => rank(a) - rank(b));
  const [worst = unlistedSystemFinding(host.system), ...others] = worstFirst;
  const findings = [worst, ...others] as const;
  const state = stateOfFinding(worst);

  const checkExitCode = fix.mitigation && host.checks[fix.mitigation.check];
  const wasCheckRun = checkExitCode !== undefined && checkExitCode <= HIGHEST_ORDINARY_EXIT;
  if (!wasCheckRun || overlooksGuests(fix, host)) return { state, findings };
  const isMitigated = checkExitCode === 0;
  return { state: isMitigated && !isProtected(state) ? 'mitigated' : state, findings, isMitigated };
}

/**
 * Whether the mitigation's check must be ignored. It may read QEMU's version in the present libvirt container, while
 * guests that an earlier container started are still running the old QEMU.
 */
function overlooksGuests(fix: RequiredFix, { libvirtContainer }: JudgedHost): boolean {
  const isAboutQemu = listPackageNames(fix).some((name) => virtualisationRole(name) === 'qemu');
  return (
    isAboutQemu && fix.mitigation?.apply === undefined && libvirtContainer?.hasStartedAllGuests === false
  );
}

/** The packages that the fix names for any distribution. */
export function listPackageNames({ fixedIn }: RequiredFix): string[] {
  return Object.values(fixedIn).flatMap((packages) => Object.keys(packages));
}

/** The packages and their versions. A line for `almalinux 9.8` takes the place of one for `almalinux 9`. */
export function listRequiredVersions(
  { fixedIn }: RequiredFix,
  system: string,
): (readonly [string, string[]])[] {
  const packages = fixedIn[system] ?? fixedIn[system.replace(/\.\d+$/, '')] ?? {};
  return Object.entries(packages).map(([name, versions]) => [name, plainVersions(name, versions)] as const);
}

function unlistedSystemFinding(system: string): FixFinding {
  return { kind: 'unlisted-system', detail: system };
}

/** QEMU and libvirt in a container are judged by the line for the container's distribution. */
function judgePackages(fix: RequiredFix, host: JudgedHost): FixFinding[] {
  const image = host.libvirtContainer?.image;
  const systemOf = (name: string) =>
    image !== undefined && virtualisationRole(name) !== undefined ? image : host;
  const systems = new Set(listPackageNames(fix).map(systemOf));
  return [...systems].flatMap((hostOrImage) => {
    const { system, manager } = hostOrImage;
    const listedForSystem = listRequiredVersions(fix, system);
    const required = listedForSystem.filter(([name]) => systemOf(name) === hostOrImage);
    const isImageUnlisted = system !== host.system && required.length === 0;
    if (listedForSystem.length === 0 || isImageUnlisted) return unlistedSystemFinding(system);
    const findings = required.map(([name, listed]) =>
      name === KERNEL
        ? judgeKernel({ manager, listed }, host)
        : judgePackage(name, { manager, listed }, host),
    );
    const uncovered = listUncoveredSources(
      required.map(([name]) => name),
      host,
    );
    return [
      ...findings,
      ...uncovered.map((source): FixFinding => ({ kind: 'other-source', package: source })),
    ];
  });
}
