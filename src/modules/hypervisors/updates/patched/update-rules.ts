/** Applies the site's rules to a host's updates: which of them are installed, and how a required fix is brought about. */

import { matchesWildcard } from '../../../../common/text/wildcard.ts';
import type { Reason } from '../../names/reason.ts';
import type { UpdateRules } from '../../options/need-options.ts';
import type { RequiredFix } from '../../options/required-fixes.ts';
import {
  type FixFinding,
  type FixVerdict,
  isProtected,
  type Remedy,
  stateOfFinding,
} from '../../tables/fix-verdict.ts';
import type { UpdateStatus } from '../../tables/updates.ts';
import { listDeployedUpdates } from '../install/deployed-services.ts';
import type { HostPackages, PendingUpdate } from '../package-managers/host-packages.ts';
import { roleOn } from '../package-managers/package-roles.ts';
import { packagesNamed } from '../required-fixes/advisory-packages.ts';
import { listRequiredVersions } from '../required-fixes/judge-fix.ts';
import { refreshFailed } from '../required-fixes/missing-fix.ts';
import { ROLE_NAMES } from './describe-updates.ts';

/**
 * The updates that the option `install` installs. Held packages, and kernels that are not allowed, are left out. So are
 * those that cannot be resolved, unless they are needed, or belong to a new release and depend on no locked package.
 * The services of a deployment tool are selected only for a required fix. The package manager adds what others depend on.
 */
export function selectUpdates(host: HostPackages, rules: UpdateRules): PendingUpdate[] {
  const { install, fixes = {} } = rules;
  if (install === undefined || host.repositories.kind === 'unknown') return [];
  if (isNewRelease(host) && !mayUpgradeRelease(rules)) return [];
  const pending = host.repositories.pending.filter(({ isHeld }) => !isHeld);
  const areKernelsAllowed = pending.every(
    ({ kernel }) => isKernelAllowed(kernel, rules) && !host.history?.rejected.includes(kernel ?? ''),
  );
  const packagesOfFixes = Object.values(fixes)
    .flatMap((fix) => listRequiredVersions(fix, host.system))
    .flatMap(([name]) => packagesNamed(name, host));
  const deployed = listDeployedUpdates(pending);
  return pending.filter(({ name, skippedFor }) => {
    if (skippedFor === 'kernel') return false;
    const role = roleOn(host, name);
    if (role === 'kernel') return areKernelsAllowed;
    if (role !== undefined || packagesOfFixes.some((pkg) => pkg.name === name)) return true;
    if (deployed.includes(name)) return false;
    return install === 'all' && (skippedFor === undefined || (isNewRelease(host) && skippedFor !== 'lock'));
  });
}

/** Those of the selected updates without which nothing is installed. A new release needs all of them. */
export function selectRequired(host: HostPackages, rules: UpdateRules): PendingUpdate[] {
  const mayLeaveOut = rules.install === 'all' && !isNewRelease(host);
  return selectUpdates(host, mayLeaveOut ? { ...rules, install: 'needed' } : rules);
}

function isNewRelease({ repositories }: HostPackages): boolean {
  return repositories.kind === 'known' && repositories.newRelease !== undefined;
}

/** What a repository would add to a new release is unknown while it cannot be read. */
export function whyReleaseIsIncomplete({ repositories }: HostPackages): string | undefined {
  if (repositories.kind === 'unknown' || repositories.newRelease === undefined) return undefined;
  const failure = repositories.refreshFailure ?? repositories.otherFailure;
  if (failure === undefined) return undefined;
  return `it might get only a part of release ${repositories.newRelease}, because ${refreshFailed(failure)}. Repair or disable that repository`;
}

/** With only the needed packages, a host would be left halfway between two releases. */
export function mayUpgradeRelease({ install, update }: UpdateRules): boolean {
  return install === 'all' || update !== undefined;
}

export function isKernelAllowed(kernel: string | undefined, { kernels = [] }: UpdateRules): boolean {
  return (
    kernel === undefined ||
    kernels.length === 0 ||
    kernels.some((pattern) => matchesWildcard(kernel, pattern))
  );
}

/** Says how a campaign brings the fix about. Returns undefined if the fix is in effect, or if no campaign can help. */
export function chooseRemedy(fix: RequiredFix, verdict: FixVerdict, rules: UpdateRules): Remedy | undefined {
  const unmet = verdict.findings.filter((finding) => !isProtected(stateOfFinding(finding)));
  const canInstall = ({ kind, kernel }: FixFinding): boolean =>
    (kind === 'pending' || (kind === 'new-release' && mayUpgradeRelease(rules))) &&
    rules.install !== undefined &&
    isKernelAllowed(kernel, rules);
  const awaitsBoot = (finding: FixFinding): boolean => stateOfFinding(finding) === 'needs-reboot';
  if (unmet.length === 0 || unmet.some(({ kind }) => kind === 'unfinished')) return undefined;
  if (unmet.every(awaitsBoot)) return 'reboot';
  if (unmet.every((finding) => awaitsBoot(finding) || canInstall(finding))) return 'install';
  if (unmet.some(({ kind }) => kind === 'old-snapshot')) return 'snapshot';
  // `isMitigated` is undefined if the mitigation's check gave no usable answer.
  const canMitigate = verdict.isMitigated === false && fix.mitigation?.apply !== undefined;
  return canMitigate ? 'mitigate' : undefined;
}

/** Why campaigns cannot give a host the updates that the site's rules ask for. */
export function whyNoUpdates(status: UpdateStatus, rules: UpdateRules): Reason | undefined {
  const kernel = status.kind === 'pending' ? status.avoidedKernel : undefined;
  // Whatever else is in the way would also keep the corrected kernel from the host.
  return (
    findObstacleToUpdates(status, rules) ??
    (kernel === undefined ? undefined : { code: 'awaits-kernel', facts: { kernel } })
  );
}

/** Why the site's own options keep campaigns from installing a pending update that a reboot would put into effect. */
export function whyNotAllowed(status: UpdateStatus, installsUpdates: boolean): Reason | undefined {
  if (status.kind !== 'pending' || status.roles === undefined) return undefined;
  if (!installsUpdates) return { code: 'update-not-allowed', facts: {} };
  const { forbiddenKernel: kernel } = status;
  return kernel === undefined ? undefined : { code: 'update-not-allowed', facts: { kernel } };
}

function findObstacleToUpdates(status: UpdateStatus, rules: UpdateRules): Reason | undefined {
  if (status.kind === 'pending' && status.pinnedKernel !== undefined)
    return {
      code: 'kernel-pinned',
      facts: { kernel: status.pinnedKernel, corrected: status.correctedKernel },
    };
  if (rules.install === undefined || status.kind === 'none') return undefined;
  if (status.kind === 'unknown') {
    const { isListed: couldListUpdates, why } = status;
    return couldListUpdates ? undefined : { code: 'updates-unknown', facts: { finding: why } };
  }
  const { newRelease: release, held: heldBackRoles = [], unlisted: whyNotListed, refreshFailure } = status;
  if (release !== undefined && !mayUpgradeRelease(rules)) return { code: 'new-release', facts: { release } };
  if (heldBackRoles.includes('kernel'))
    return { code: 'kernel-held', facts: { drivers: status.heldDrivers } };
  const finding = whyNotListed ?? (refreshFailure && refreshFailed(refreshFailure));
  if (finding) return { code: 'updates-unknown', facts: { finding } };
  const components = heldBackRoles.map((role) => ROLE_NAMES[role]);
  return components.length > 0 ? { code: 'update-held', facts: { components } } : undefined;
}
