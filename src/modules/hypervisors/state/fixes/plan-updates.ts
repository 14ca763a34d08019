/**
 * Decides what to install on a host, and which of its updates and open fixes are worth a drain. The role of a package
 * is kernel, QEMU, libvirt or microcode. Other packages have none.
 */

import { formatList } from '../../../../common/format.ts';
import { KERNEL, type RequiredFixes } from '../../options/required-fixes.ts';
import type { RebootSign } from '../../probe/external-signs.ts';
import type { HostPackages, JudgedHost, PendingUpdate } from '../../probe/packages/host-packages.ts';
import { isDriver } from '../../probe/packages/package-managers.ts';
import type { PackageQuestion } from '../../probe/packages/package-probe.ts';
import type { CheckedHost } from '../../tables/fix-evidence.ts';
import { type FixVerdict, isProtected, type Remedy } from '../../tables/fix-verdict.ts';
import { type UpdateStage } from '../../tables/security-updates.ts';
import type { PackageRole, UpdateStatus } from '../../tables/updates.ts';
import { isKernelPinned, updatedKernel } from './boot-kernel.ts';
import { isStale } from './compare-with-offer.ts';
import { type Component, listComponents, listUpdates } from './components.ts';
import { describeStaleContent, formatPackageRoles } from './describe-updates.ts';
import { listPackageNames } from './judge-fix.ts';
import { judgeWithEvidence } from './kept-evidence.ts';
import { refreshFailed } from './missing-fix.ts';
import { chooseRemedy, isKernelAllowed, selectUpdates, type UpdateRules } from './update-rules.ts';

/** What a host must be asked so that these fixes can be judged. */
export function buildPackageQuestion(fixes: RequiredFixes = {}): PackageQuestion {
  const requiredFixes = Object.values(fixes);
  const names = requiredFixes.flatMap(listPackageNames);
  const checks = requiredFixes.flatMap(({ mitigation }) => mitigation?.check ?? []);
  return { names: [...new Set(names)], checks: [...new Set(checks)], refresh: false };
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
  const outdated = findOutdated(host);
  const hasStandingRule = rules.patchWithinMs !== undefined;
  const signs: RebootSign[] = [];
  // The standing rule also needs a boot for updates that somebody else has installed.
  if (rules.install !== undefined || hasStandingRule)
    signs.push(...findUpdateSigns(outdated, selected, kernel));
  if (hasStandingRule) signs.push(...findDriverSigns(outdated, selected));

  const { verdicts, remedies, openFixes } = judgeFixes(host, rules, earlier);
  for (const [id, remedy] of Object.entries(remedies))
    signs.push({ code: `fix:${id}:${remedy}`, why: `the fix for ${id} ${REMEDIES[remedy]}` });
  const wantsNewestKernel = hasStandingRule || selected.some((update) => update.kernel !== undefined);
  const pinnedKernel = wantsNewestKernel ? findPinnedKernel(host) : undefined;
  return {
    signs,
    status: summarizeUpdates(host, { outdated, openFixes, pinnedKernel }, rules),
    verdicts,
    remedies,
    selected,
    kernel,
  };
}

function judgeFixes(host: JudgedHost, rules: UpdateRules, earlier: CheckedHost | undefined) {
  const verdicts: Record<string, FixVerdict> = {};
  const remedies: Record<string, Remedy> = {};
  const openFixes: string[] = [];
  for (const [id, fix] of Object.entries(rules.fixes ?? {})) {
    const verdict = judgeWithEvidence(id, fix, host, earlier);
    verdicts[id] = verdict;
    if (!isProtected(verdict.state)) openFixes.push(id);
    const remedy = chooseRemedy(fix, verdict, rules);
    if (remedy !== undefined) remedies[id] = remedy;
  }
  return { verdicts, remedies, openFixes };
}

/** A pinned boot loader is reported only if it starts a packaged kernel. */
function findPinnedKernel(host: JudgedHost): string | undefined {
  const isPackaged = host.kernels.some(({ release }) => release === host.nextKernel);
  return isPackaged && isKernelPinned(host) ? host.nextKernel : undefined;
}

/** The components that the host is not running in their newest version, by how far the update has come. */
type OutdatedComponents = Readonly<Record<'installed' | 'pending' | 'held', readonly Component[]>>;

function findOutdated(host: HostPackages): OutdatedComponents {
  const components = listComponents(host);
  const atStage = (wanted: UpdateStage) =>
    components.filter((component) => listUpdates(component).some(({ stage }) => stage === wanted));
  return { installed: atStage('installed'), pending: atStage('pending'), held: atStage('held') };
}

/** Only the kernel, QEMU, libvirt and microcode cause a drain. Otherwise every library would move the whole fleet. */
function findUpdateSigns(
  outdated: OutdatedComponents,
  selected: readonly PendingUpdate[],
  kernel: string | undefined,
): RebootSign[] {
  const signs: RebootSign[] = [];
  if (kernel !== undefined && outdated.pending.some(({ name }) => name === KERNEL))
    signs.push({ code: `install:${kernel}`, why: `kernel ${kernel} can be installed` });
  const others = outdated.pending.filter(({ role }) => role !== 'kernel');
  const updates = updatesOf(others, selected);
  if (updates.length > 0)
    signs.push({
      code: `install:${updates.map(({ name, version }) => `${name}=${version}`).join(',')}`,
      why: `an update of ${formatPackageRoles(listRoles(others))} can be installed`,
    });
  const inactive = inactiveRoles(outdated);
  if (inactive.length > 0)
    signs.push({
      code: `inactive:${formatList(inactive)}`,
      why: `the host has not booted since the update of ${formatPackageRoles(inactive)}`,
    });
  return signs;
}

/** A loaded driver is replaced only by a boot. Without a standing rule, its update waits for the next kernel. */
function findDriverSigns(
  { pending, installed }: OutdatedComponents,
  selected: readonly PendingUpdate[],
): RebootSign[] {
  const notLoaded = installed.map(({ name, installed: version }) => ({ name, version }));
  return [...updatesOf(pending, selected), ...notLoaded]
    .filter(({ name }) => isDriver(name))
    .map(({ name, version }) => ({
      code: `driver:${name}=${version}`,
      why: `the driver ${name} ${version} is not running yet`,
    }));
}

function updatesOf(components: readonly Component[], selected: readonly PendingUpdate[]): PendingUpdate[] {
  return selected.filter(({ name }) => components.some(({ packageNames }) => packageNames.includes(name)));
}

/** The boot loader shows whether a new kernel is waiting, and libvirt restarts by itself. */
function inactiveRoles({ installed }: OutdatedComponents): PackageRole[] {
  return listRoles(installed).filter((role) => role === 'qemu' || role === 'microcode');
}

function listRoles(components: readonly Component[]): PackageRole[] {
  return [...new Set(components.map(({ role }) => role))];
}

interface Findings {
  readonly outdated: OutdatedComponents;
  readonly openFixes: readonly string[];
  readonly pinnedKernel: string | undefined;
}

function summarizeUpdates(host: JudgedHost, findings: Findings, rules: UpdateRules): UpdateStatus {
  const { repositories } = host;
  const {
    listsAge = 0,
    contentAge,
    refreshFailure,
    newRelease,
  } = repositories.kind === 'known' ? repositories : {};
  const whyUnlisted = repositories.kind === 'unknown' ? repositories.why : undefined;
  const pending = listWhatIsPending(host, findings, rules);
  const isAnythingPending = Object.values(pending).some((value) => value !== undefined);
  if (isAnythingPending)
    return { kind: 'pending', ...pending, refreshFailure, newRelease, unlisted: whyUnlisted, listsAge };
  if (refreshFailure !== undefined) return { kind: 'unknown', why: refreshFailed(refreshFailure) };
  if (whyUnlisted !== undefined) return { kind: 'unknown', why: whyUnlisted };
  const why = whyUnproven(host, contentAge ?? 0, rules);
  return why === undefined
    ? { kind: 'none', listsAge, contentAge }
    : { kind: 'unknown', why, isListed: true };
}

/** Each field is undefined if there is nothing of its kind. */
function listWhatIsPending(
  { repositories, snapshot, unfinished }: JudgedHost,
  { outdated, openFixes, pinnedKernel }: Findings,
  rules: UpdateRules,
) {
  const pending = repositories.kind === 'known' ? repositories.pending : [];
  return {
    roles: unlessEmpty(listRoles([...outdated.pending, ...outdated.held])),
    held: unlessEmpty(listRoles(outdated.held)),
    inactive: unlessEmpty(inactiveRoles(outdated)),
    unfinished: unlessEmpty(unfinished),
    fixes: unlessEmpty(openFixes),
    pinnedKernel,
    snapshot: snapshot?.kind === 'behind' ? snapshot.selected : undefined,
    forbiddenKernel: pending.find(({ kernel, isOptional }) => !isOptional && !isKernelAllowed(kernel, rules))
      ?.kernel,
    security: unlessEmpty(pending.filter(({ isSecurity }) => isSecurity))?.length,
  };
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
