/** Decides whether a host's next boot would do harm, or would not bring what it is meant to. */
import { formatList } from '../../../../common/format.ts';
import { KERNEL, type RequiredFix, type RequiredFixes } from '../../options/required-fixes.ts';
import { goBackAction } from '../../tables/bad-kernels.ts';
import { type FixFinding, isProtected, stateOfFinding } from '../../tables/fix-verdict.ts';
import type { InstalledKernel, JudgedHost } from '../package-managers/host-packages.ts';
import { PACKAGE_MANAGERS } from '../package-managers/package-managers.ts';
import { nextKernelVersion } from '../patched/boot-kernel.ts';
import { judgeFix } from '../required-fixes/judge-fix.ts';

/** A reason why the next boot of a host must not happen. */
export type NextBootProblem =
  | { readonly kind: 'installing' }
  | { readonly kind: 'unfinished'; readonly packages: readonly string[]; readonly repair: string }
  | {
      readonly kind: 'undoes-fix' | 'misses-fix';
      readonly fixes: readonly string[];
      readonly kernel: string;
      /** The running kernel, if it is stopped. */
      readonly badKernel?: string | undefined;
    };

interface BootGoal {
  readonly fixes?: RequiredFixes;
  /** The required fixes that the reboot is meant to meet. */
  readonly intended?: readonly string[];
  /** The kernel that will be installed before the reboot. */
  readonly newKernel?: InstalledKernel;
}

/** Returns undefined if nothing speaks against the boot. */
export function findNextBootProblem(
  host: JudgedHost,
  { fixes = {}, intended = [], newKernel }: BootGoal,
): NextBootProblem | undefined {
  if (host.isInstalling) return { kind: 'installing' };
  if (host.unfinished.length > 0)
    return { kind: 'unfinished', packages: host.unfinished, repair: PACKAGE_MANAGERS[host.manager].repair };

  const kernel = newKernel?.release ?? host.nextKernel;
  const booted = afterBoot(host, newKernel);
  const undone = listUndoneFixes(host, fixes, booted);
  // Whoever has rejected the running kernel was told which fixes that reopens.
  const isAccepted = host.history?.rejected.includes(host.runningRelease ?? '');
  if (undone.length > 0 && !isAccepted)
    return {
      kind: 'undoes-fix',
      fixes: undone,
      kernel,
      badKernel: host.history?.bad.find((bad) => bad === host.runningRelease),
    };
  const missed = Object.entries(fixes).filter(([id, fix]) => intended.includes(id) && isMissed(fix, booted));
  if (missed.length > 0) return { kind: 'misses-fix', fixes: missed.map(([id]) => id), kernel };
  return undefined;
}

/** The host as it would be after the boot, running everything that is installed. */
function afterBoot(host: JudgedHost, newKernel?: InstalledKernel): JudgedHost {
  return {
    ...host,
    runningKernel: newKernel?.version ?? nextKernelVersion(host),
    installed: host.installed.map((pkg) => ({ ...pkg, atBoot: pkg })),
  };
}

export function listUndoneFixes(host: JudgedHost, fixes: RequiredFixes, booted = afterBoot(host)): string[] {
  return Object.entries(fixes).flatMap(([id, fix]) => (isUndone(fix, host, booted) ? id : []));
}

/** Whether the running kernel has the fix, and the next one lacks it. */
function isUndone(fix: RequiredFix, host: JudgedHost, booted: JudgedHost): boolean {
  const { findings, isMitigated } = judgeFix(fix, host);
  // A mitigation without `apply` may be a live patch, which ends with its kernel.
  const staysMitigated = isMitigated && fix.mitigation?.apply !== undefined;
  if (staysMitigated) return false;
  const before = findings.find((finding) => finding.package === KERNEL);
  const after = judgeFix(fix, booted).findings.find((finding) => finding.package === KERNEL);
  if (before === undefined || after === undefined || !mayBeProtected(before)) return false;
  if (after.kind !== 'unlisted-series') return after.kind !== 'active';
  // The advisory says nothing about the series of the next kernel, so only a step back from a proven fix counts.
  const isDowngrade = PACKAGE_MANAGERS[host.manager].compare(after.running ?? '', before.running ?? '') < 0;
  return isDowngrade && before.kind === 'active';
}

/** A fix with a mitigation to apply never counts as missed, because only the boot shows whether the mitigation works. */
function isMissed(fix: RequiredFix, booted: JudgedHost): boolean {
  return fix.mitigation?.apply === undefined && !judgeFix(fix, booted).findings.every(mayBeProtected);
}

/** A newer series is no proof of a fix, but a host must be able to move on to one. */
export function mayBeProtected(finding: FixFinding): boolean {
  return isProtected(stateOfFinding(finding)) || finding.kind === 'unlisted-series';
}

export function describeNextBootProblem(problem: NextBootProblem): string {
  switch (problem.kind) {
    case 'installing':
      return 'the package manager is running on the host, and a reboot would interrupt it. Let it finish, or end it if it is stuck';
    case 'unfinished':
      return `the installation of ${formatList(problem.packages, 3)} has not finished; to finish it, run \`${problem.repair}\` on the host`;
    case 'undoes-fix':
      return `a reboot into kernel ${problem.kernel} would undo the fix for ${formatList(problem.fixes)}. ${problem.badKernel ? `To accept that, run \`${goBackAction(problem.badKernel).command}\`` : "Make a kernel that has the fix the boot loader's default"}`;
    case 'misses-fix':
      return `a reboot into kernel ${problem.kernel} would not bring the fix for ${formatList(problem.fixes)}. Check that the fix is installed, and that the boot loader starts the right kernel`;
  }
}
