/** Decides what the evidence about a host keeps from one check to the next. */
import { fingerprint } from '../../../../common/fingerprint.ts';
import type { RequiredFix, RequiredFixes } from '../../options/required-fixes.ts';
import type { HostPackages, JudgedHost } from '../../probe/packages/host-packages.ts';
import { PACKAGE_MANAGERS } from '../../probe/packages/package-managers.ts';
import type { CheckedHost, StoredVerdict } from '../../tables/fix-evidence.ts';
import { type FixFinding, type FixVerdict, isProtected, stateOfFinding } from '../../tables/fix-verdict.ts';
import { judgeFix, listPackageNames } from './judge-fix.ts';
import { packagesNamed } from './judge-package.ts';

/** Evidence counts only for the requirement with this key, so a corrected advisory takes effect at once. */
export function requirementKey({ fixedIn, mitigation }: RequiredFix): string {
  return fingerprint(JSON.stringify([fixedIn, mitigation?.check]));
}

/**
 * Fills in the versions with which the host booted, from an earlier check during the same boot. The host itself can no
 * longer tell them for a package that has been updated since.
 */
export function withVersionsAtBoot(host: HostPackages, earlier: CheckedHost | undefined): HostPackages {
  if (earlier?.bootId !== host.bootId) return host;
  const { compare } = PACKAGE_MANAGERS[host.manager];
  const installed = host.installed.map((pkg) => {
    const atBoot = pkg.atBoot ?? earlier.atBoot[pkg.name];
    // After a rollback, processes start with the older version, and outlive the next update.
    const isKept = atBoot !== undefined && compare(pkg.version, atBoot.version) >= 0;
    return isKept ? { ...pkg, atBoot } : pkg;
  });
  return { ...host, installed };
}

/** Judges a fix like `judgeFix`, but keeps an earlier proof if the host has only moved on to a newer series. */
export function judgeWithEvidence(
  id: string,
  fix: RequiredFix,
  host: JudgedHost,
  earlier: CheckedHost | undefined,
): FixVerdict {
  const verdict = judgeFix(fix, host);
  const before = earlier?.verdicts[id];
  const wasProven = before?.state === 'fixed' && before.key === requirementKey(fix);
  if (!wasProven || isProtected(verdict.state)) return verdict;

  const isNewerSeries = ({ kind, running, package: name }: FixFinding): boolean => {
    const proven = before.findings.find((earlierFinding) => earlierFinding.package === name)?.running;
    if (kind !== 'unlisted-series' || running === undefined || proven === undefined) return false;
    return PACKAGE_MANAGERS[host.manager].compare(running, proven) > 0;
  };
  const unproven = verdict.findings.filter((finding) => !isProtected(stateOfFinding(finding)));
  return unproven.every(isNewerSeries) ? { ...before, provenAt: before.provenAt ?? earlier?.at } : verdict;
}

interface FinishedCheck {
  readonly fixes: RequiredFixes;
  readonly verdicts: Readonly<Record<string, FixVerdict>>;
  readonly earlier: CheckedHost | undefined;
  readonly now: Date;
}

/** Builds the record of a check, with the dates that it inherits from the earlier one. */
export function checkedHost(
  host: HostPackages,
  { fixes, verdicts, earlier, now }: FinishedCheck,
): CheckedHost {
  const at = now.toISOString();
  const dated: Record<string, StoredVerdict> = {};
  for (const [id, fix] of Object.entries(fixes)) {
    const verdict = verdicts[id];
    if (verdict !== undefined)
      dated[id] = addDates({ ...verdict, key: requirementKey(fix) }, earlier?.verdicts[id], at);
  }
  const packages = Object.values(fixes)
    .flatMap(listPackageNames)
    .flatMap((name) => packagesNamed(name, host));
  const atBoot = packages.flatMap((pkg) => (pkg.atBoot ? [[pkg.name, pkg.atBoot] as const] : []));
  return {
    at,
    system: host.system,
    bootId: host.bootId,
    verdicts: dated,
    atBoot: Object.fromEntries(atBoot),
  };
}

function addDates(verdict: StoredVerdict, before: StoredVerdict | undefined, at: string): StoredVerdict {
  const firstCheckedAt = before?.firstCheckedAt ?? before?.since ?? at;
  if (!isProtected(verdict.state)) return { ...verdict, firstCheckedAt };
  const wasProtected = before?.since !== undefined && isSameRequirement(before, verdict);
  return { ...verdict, firstCheckedAt, since: wasProtected ? before.since : at };
}

/** A correction of the advisory changes nothing for a host of which it asks the same versions as before. */
function isSameRequirement(before: StoredVerdict, present: StoredVerdict): boolean {
  if (before.key === present.key) return true;
  const listRequired = ({ findings }: StoredVerdict) =>
    findings.map((finding) => `${finding.package} ${finding.required}`).join();
  return before.state !== 'mitigated' && listRequired(before) === listRequired(present);
}
