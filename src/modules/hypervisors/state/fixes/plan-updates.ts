/**
 * Decides what to install on a host, and which of its updates and open fixes are worth a drain. The role of a package
 * is kernel, QEMU, libvirt or microcode. Other packages have none.
 */

import { formatList } from '../../../../common/format.ts';
import { matchesWildcard } from '../../../../common/text/wildcard.ts';
import type { Reason } from '../../names/reason.ts';
import { KERNEL, type RequiredFix, type RequiredFixes } from '../../options/required-fixes.ts';
import type { HostPackages, JudgedHost, PendingUpdate } from '../../probe/packages/host-packages.ts';
import { isDriver, roleOn } from '../../probe/packages/package-managers.ts';
import type { PackageQuestion } from '../../probe/packages/package-probe.ts';
import type { RebootSign } from '../../probe/reboot-demands.ts';
import type { CheckedHost } from '../../tables/fix-evidence.ts';
import {
  type FixFinding,
  type FixVerdict,
  isProtected,
  type Remedy,
  stateOfFinding,
} from '../../tables/fix-verdict.ts';
import { type UpdateStage } from '../../tables/security-updates.ts';
import type { PackageRole, UpdateStatus } from '../../tables/updates.ts';
import { type Component, isStale, listComponents, listUpdates } from './compare-with-offer.ts';
import { describeStaleContent, formatPackageRoles } from './describe-updates.ts';
import { listPackageNames, listRequiredVersions } from './judge-fix.ts';
import { isKernelPinned, updatedKernel } from './judge-kernel.ts';
import { packagesNamed } from './judge-package.ts';
import { judgeWithEvidence } from './kept-evidence.ts';
import { refreshFailed } from './missing-fix.ts';

export interface UpdateRules {
  readonly install?: 'needed' | 'all';
  /** The site's own command, which installs in place of Nightshift. */
  readonly update?: string;
  /** Patterns of the kernels that may be booted. An empty list allows all of them. */
  readonly kernels?: readonly string[];
  readonly fixes?: RequiredFixes;
  /** The period of the standing rule, under which updates of drivers must take effect too. */
  readonly patchWithinMs?: number;
}

/** What a host must be asked so that these fixes can be judged. */
export function buildPackageQuestion(fixes: RequiredFixes = {}): PackageQuestion {
  const requiredFixes = Object.values(fixes);
  const names = requiredFixes.flatMap(listPackageNames);
  const checks = requiredFixes.flatMap(({ mitigation }) => mitigation?.check ?? []);
  return { names: [...new Set(names)], checks: [...new Set(checks)], refresh: false };
}

/** The updates that the option `install` installs. Held packages, and kernels that are not allowed, are left out. */
export function selectUpdates(host: HostPackages, rules: UpdateRules): PendingUpdate[] {
  const { install, fixes = {} } = rules;
  if (install === undefined || host.repositories.kind === 'unknown') return [];
  if (host.repositories.newRelease !== undefined && !mayUpgradeRelease(rules)) return [];
  const pending = host.repositories.pending.filter(({ isHeld }) => !isHeld);
  const areKernelsAllowed = pending.every(({ kernel }) => isKernelAllowed(kernel, rules));
  const packagesOfFixes = Object.values(fixes)
    .flatMap((fix) => listRequiredVersions(fix, host.system))
    .flatMap(([name]) => packagesNamed(name, host));
  return pending.filter(({ name }) => {
    const role = roleOn(host, name);
    if (role === 'kernel') return areKernelsAllowed;
    return install === 'all' || role !== undefined || packagesOfFixes.some((pkg) => pkg.name === name);
  });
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
  // `isMitigated` is undefined if the mitigation's check gave no usable answer.
  const canMitigate = verdict.isMitigated === false && fix.mitigation?.apply !== undefined;
  return canMitigate ? 'mitigate' : undefined;
}

export interface UpdatePlan {
  /** The reasons for a reboot. */
  readonly signs: readonly RebootSign[];
  readonly status: UpdateStatus;
  readonly verdicts: Readonly<Record<string, FixVerdict>>;
  /** The fixes that a reboot is meant to meet. */
  readonly remedies: Readonly<Record<string, Remedy>>;
  readonly selected: readonly PendingUpdate[];
  /** The kernel that boots after the installation, if that brings a new one. */
  readonly kernel: string | undefined;
}

const REMEDIES: Readonly<Record<Remedy, string>> = {
  reboot: 'is installed but not active',
  install: 'can be installed',
  mitigate: 'cannot be installed, but its mitigation can be applied',
};

/** `earlier` is the stored result of the host's previous check. */
export function planUpdates(host: JudgedHost, rules: UpdateRules, earlier?: CheckedHost): UpdatePlan {
  const selected = selectUpdates(host, rules);
  const newestKernel = updatedKernel(host)?.release;
  const kernel = selected.some((update) => update.kernel === newestKernel) ? newestKernel : undefined;
  const behind = findBehind(host);
  const hasStandingRule = rules.patchWithinMs !== undefined;
  const signs: RebootSign[] = [];
  // The standing rule also needs a boot for updates that somebody else has installed.
  if (rules.install !== undefined || hasStandingRule)
    signs.push(...findUpdateSigns(behind, selected, kernel));
  if (hasStandingRule) signs.push(...findDriverSigns(behind, selected));

  const verdicts: Record<string, FixVerdict> = {};
  const remedies: Record<string, Remedy> = {};
  const openFixes: string[] = [];
  for (const [id, fix] of Object.entries(rules.fixes ?? {})) {
    const verdict = judgeWithEvidence(id, fix, host, earlier);
    verdicts[id] = verdict;
    if (!isProtected(verdict.state)) openFixes.push(id);
    const remedy = chooseRemedy(fix, verdict, rules);
    if (remedy === undefined) continue;
    remedies[id] = remedy;
    signs.push({ code: `fix:${id}:${remedy}`, why: `the fix for ${id} ${REMEDIES[remedy]}` });
  }
  // A pinned boot loader is reported only if it keeps out a kernel that the site wants, and starts a packaged kernel.
  const wantsNewestKernel = hasStandingRule || selected.some((update) => update.kernel !== undefined);
  const isPackaged = host.kernels.some(({ release }) => release === host.nextKernel);
  const pinnedKernel = wantsNewestKernel && isPackaged && isKernelPinned(host) ? host.nextKernel : undefined;
  return {
    signs,
    status: summarizeUpdates(host, { behind, openFixes, pinnedKernel }, rules),
    verdicts,
    remedies,
    selected,
    kernel,
  };
}

/** The components that the host is not running in their newest version, by how far the update has come. */
type Behind = Readonly<Record<'installed' | 'pending' | 'held', readonly Component[]>>;

function findBehind(host: HostPackages): Behind {
  const components = listComponents(host);
  const atStage = (wanted: UpdateStage) =>
    components.filter((component) => listUpdates(component).some(({ stage }) => stage === wanted));
  return { installed: atStage('installed'), pending: atStage('pending'), held: atStage('held') };
}

/** Only the kernel, QEMU, libvirt and microcode cause a drain. Otherwise every library would move the whole fleet. */
function findUpdateSigns(
  behind: Behind,
  selected: readonly PendingUpdate[],
  kernel: string | undefined,
): RebootSign[] {
  const signs: RebootSign[] = [];
  if (kernel !== undefined && behind.pending.some(({ name }) => name === KERNEL))
    signs.push({ code: `install:${kernel}`, why: `kernel ${kernel} can be installed` });
  const others = behind.pending.filter(({ role }) => role !== 'kernel');
  const updates = updatesOf(others, selected);
  if (updates.length > 0)
    signs.push({
      code: `install:${updates.map(({ name, version }) => `${name}=${version}`).join(',')}`,
      why: `an update of ${formatPackageRoles(listRoles(others))} can be installed`,
    });
  const inactive = inactiveRoles(behind);
  if (inactive.length > 0)
    signs.push({
      code: `inactive:${formatList(inactive)}`,
      why: `the host has not booted since the update of ${formatPackageRoles(inactive)}`,
    });
  return signs;
}

/** A loaded driver is replaced only by a boot. Without a standing rule, its update waits for the next kernel. */
function findDriverSigns({ pending, installed }: Behind, selected: readonly PendingUpdate[]): RebootSign[] {
  const notLoaded = installed.map(({ name, installed: version }) => ({ name, version }));
  return [...updatesOf(pending, selected), ...notLoaded]
    .filter(({ name }) => isDriver(name))
    .map(({ name, version }) => ({
      code: `driver:${name}=${version}`,
      why: `the driver ${name} ${version} is not running yet`,
    }));
}

function updatesOf(components: readonly Component[], selected: readonly PendingUpdate[]): PendingUpdate[] {
  return selected.filter(({ name }) => components.some(({ packages }) => packages.includes(name)));
}

/** The boot loader shows whether a new kernel is waiting, and libvirt restarts by itself. */
function inactiveRoles({ installed }: Behind): PackageRole[] {
  return listRoles(installed).filter((role) => role === 'qemu' || role === 'microcode');
}

function listRoles(components: readonly Component[]): PackageRole[] {
  return [...new Set(components.map(({ role }) => role))];
}

interface Findings {
  readonly behind: Behind;
  readonly openFixes: readonly string[];
  readonly pinnedKernel: string | undefined;
}

function summarizeUpdates(
  host: JudgedHost,
  { behind, openFixes, pinnedKernel }: Findings,
  rules: UpdateRules,
): UpdateStatus {
  const { repositories, snapshot } = host;
  const {
    pending = [],
    listsAge = 0,
    contentAge,
    refreshFailure,
    newRelease,
  } = repositories.kind === 'known' ? repositories : {};
  const unlisted = repositories.kind === 'unknown' ? repositories.why : undefined;
  const found = {
    roles: unlessEmpty(listRoles([...behind.pending, ...behind.held])),
    held: unlessEmpty(listRoles(behind.held)),
    inactive: unlessEmpty(inactiveRoles(behind)),
    unfinished: unlessEmpty(host.unfinished),
    fixes: unlessEmpty(openFixes),
    pinnedKernel,
    snapshot: snapshot?.kind === 'behind' ? snapshot.selected : undefined,
    forbiddenKernel: pending.find(({ kernel, isOptional }) => !isOptional && !isKernelAllowed(kernel, rules))
      ?.kernel,
    security: unlessEmpty(pending.filter(({ isSecurity }) => isSecurity))?.length,
  };
  const isAnythingPending = Object.values(found).some((value) => value !== undefined);
  if (isAnythingPending) return { kind: 'pending', ...found, refreshFailure, newRelease, unlisted, listsAge };
  if (refreshFailure !== undefined) return { kind: 'unknown', why: refreshFailed(refreshFailure) };
  if (unlisted !== undefined) return { kind: 'unknown', why: unlisted };
  const why = whyUnproven(host, contentAge ?? 0, rules);
  return why === undefined
    ? { kind: 'none', listsAge, contentAge }
    : { kind: 'unknown', why, isListed: true };
}

/** Why the standing rule does not call a host patched, although nothing is on offer to it. */
function whyUnproven(
  { runningKernel, snapshot }: JudgedHost,
  contentAge: number,
  { patchWithinMs }: UpdateRules,
) {
  if (patchWithinMs === undefined) return undefined;
  if (runningKernel === undefined) return 'its running kernel is not from the distribution';
  if (snapshot?.kind === 'unknown') return 'snapshotProbe does not show its snapshot';
  return isStale(contentAge * 1000, patchWithinMs) ? describeStaleContent(contentAge) : undefined;
}

function unlessEmpty<Item>(list: readonly Item[]): readonly Item[] | undefined {
  return list.length === 0 ? undefined : list;
}

/** Why campaigns cannot give a host the updates that the site's rules ask for. */
export function whyNoUpdates(status: UpdateStatus, rules: UpdateRules): Reason | undefined {
  if (status.kind === 'pending' && status.pinnedKernel !== undefined)
    return { code: 'kernel-pinned', facts: { kernel: status.pinnedKernel } };
  if (rules.install === undefined || status.kind === 'none') return undefined;
  if (status.kind === 'unknown')
    return status.isListed ? undefined : { code: 'updates-unknown', facts: { finding: status.why } };
  const { newRelease: release, held = [], unlisted, refreshFailure } = status;
  if (release !== undefined && !mayUpgradeRelease(rules)) return { code: 'new-release', facts: { release } };
  if (held.includes('kernel')) return { code: 'kernel-held', facts: {} };
  const finding = unlisted ?? (refreshFailure && refreshFailed(refreshFailure));
  return finding ? { code: 'updates-unknown', facts: { finding } } : undefined;
}
