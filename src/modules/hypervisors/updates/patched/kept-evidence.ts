/** Decides what the evidence about a host keeps from one check to the next. */
import { fingerprint } from '../../../../common/fingerprint.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { RequiredFix, RequiredFixes } from '../../options/required-fixes.ts';
import { type CheckedHost, type StoredVerdict } from '../../tables/fix-evidence.ts';
import { type FixFinding, type FixVerdict, isProtected, stateOfFinding } from '../../tables/fix-verdict.ts';
import type { HostPackages, JudgedHost } from '../package-managers/host-packages.ts';
import { PACKAGE_MANAGERS } from '../package-managers/package-managers.ts';
import { packagesNamed } from '../required-fixes/advisory-packages.ts';
import { judgeFix, listPackageNames } from '../required-fixes/judge-fix.ts';

/** Evidence counts only for the requirement with this key, so a corrected advisory takes effect at once. */
export function requirementKey({ fixedIn, mitigation }: RequiredFix): string {
  return fingerprint(JSON.stringify([fixedIn, mitigation?.check]));
}

/**
 * Fills in the versions with which the host booted, from an earlier check during the same boot. The host itself can no
 * longer tell them for a package that has been updated since.
 */
export function withVersionsAtBoot(host: HostPackages, earlierCheck: CheckedHost | undefined): HostPackages {
  if (earlierCheck?.bootId !== host.bootId) return host;
  const { compare } = PACKAGE_MANAGERS[host.manager];
  const installed = host.installed.map((pkg) => {
    const atBoot = pkg.atBoot ?? earlierCheck.atBoot[pkg.name];
    if (atBoot === undefined) return pkg;
    // A host boots with 1.2 and is rolled back to 1.1. Processes that start now run 1.1, even after the next update, so
    // the boot version no longer proves anything and is not carried over.
    const wasRolledBack = compare(pkg.version, atBoot.version) < 0;
    return wasRolledBack ? pkg : { ...pkg, atBoot };
  });
  return { ...host, installed };
}

/** Judges a fix like `judgeFix`, but keeps an earlier proof if the host has only moved on to a newer series. */
export function judgeWithEvidence(
  id: string,
  fix: RequiredFix,
  host: JudgedHost,
  earlierCheck: CheckedHost | undefined,
): FixVerdict {
  const verdict = judgeFix(fix, host);
  if (earlierCheck === undefined) return verdict;
  const earlierVerdict = earlierCheck.verdicts[id];
  const wasProven = earlierVerdict?.state === 'fixed' && earlierVerdict.key === requirementKey(fix);
  if (!wasProven || isProtected(verdict.state)) return verdict;

  const isNewerSeries = ({ kind, running, package: name }: FixFinding): boolean => {
    const proven = earlierVerdict.findings.find((earlierFinding) => earlierFinding.package === name)?.running;
    if (kind !== 'unlisted-series' || running === undefined || proven === undefined) return false;
    return PACKAGE_MANAGERS[host.manager].compare(running, proven) > 0;
  };
  const unproven = verdict.findings.filter((finding) => !isProtected(stateOfFinding(finding)));
  return unproven.every(isNewerSeries)
    ? { ...earlierVerdict, provenAt: earlierVerdict.provenAt ?? earlierCheck.at }
    : verdict;
}

interface FinishedCheck {
  readonly fixes: RequiredFixes;
  readonly verdicts: Readonly<Record<string, FixVerdict>>;
  readonly earlier: CheckedHost | undefined;
  readonly now: EpochMs;
}

/** Builds the record of a check, with the dates that it inherits from the earlier one. */
export function checkedHost(
  host: HostPackages,
  { fixes, verdicts, earlier: earlierCheck, now }: FinishedCheck,
): CheckedHost {
  const dated: Record<string, StoredVerdict> = {};
  for (const [id, fix] of Object.entries(fixes)) {
    const verdict = verdicts[id];
    if (verdict !== undefined)
      dated[id] = addDates({ ...verdict, key: requirementKey(fix) }, earlierCheck?.verdicts[id], now);
  }
  const packages = Object.values(fixes)
    .flatMap(listPackageNames)
    .flatMap((name) => packagesNamed(name, host));
  const atBoot = packages.flatMap((pkg) => (pkg.atBoot ? [[pkg.name, pkg.atBoot] as const] : []));
  return {
    at: now,
    system: host.system,
    bootId: host.bootId,
    verdicts: dated,
    atBoot: Object.fromEntries(atBoot),
  };
}

type UndatedVerdict = Omit<StoredVerdict, 'firstCheckedAt'>;

function addDates(
  verdict: UndatedVerdict,
  earlierVerdict: StoredVerdict | undefined,
  at: EpochMs,
): StoredVerdict {
  const firstCheckedAt = earlierVerdict?.firstCheckedAt ?? at;
  if (!isProtected(verdict.state)) return { ...verdict, firstCheckedAt };
  const wasProtected = earlierVerdict?.since !== undefined && isSameRequirement(earlierVerdict, verdict);
  return { ...verdict, firstCheckedAt, since: wasProtected ? earlierVerdict.since : at };
}

/** A correction of the advisory changes nothing for a host of which it asks the same versions as before. */
function isSameRequirement(earlierVerdict: StoredVerdict, verdict: UndatedVerdict): boolean {
  if (earlierVerdict.key === verdict.key) return true;
  const listRequired = ({ findings }: UndatedVerdict) =>
    findings.map((finding) => `${finding.package} ${finding.required}`).join();
  // A mitigated host relies on the mitigation's check, which may have changed even if the versions have not.
  if (earlierVerdict.state === 'mitigated') return false;
  return listRequired(earlierVerdict) === listRequired(verdict);
}
