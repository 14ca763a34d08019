/**
 * Asks the comparison how far a host has come with the versions of an advisory, and turns its answer into a finding. In a
 * finding, `other` is the version that is installed or on offer, but not running.
 */

import { KERNEL } from '../../options/required-fixes.ts';
import type { FixFinding } from '../../tables/fix-verdict.ts';
import type { JudgedHost } from '../package-managers/host-packages.ts';
import { PACKAGE_MANAGERS } from '../package-managers/package-managers.ts';
import { updatedKernel } from '../patched/boot-kernel.ts';
import { compareWithOffer } from '../patched/compare-with-offer.ts';
import type { PackageVersions } from '../patched/package-versions.ts';
import {
  type FixedVersions,
  findRequiredVersion,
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
} from './missing-fix.ts';

interface AffectedPackages {
  readonly packages: readonly PackageVersions[];
  /** The version whose series applies: the running kernel, or the installed version of another package. */
  readonly current: string;
  readonly fixed: FixedVersions;
}

export function judgeVersions(affected: AffectedPackages, host: JudgedHost, given: FindingFacts): FixFinding {
  const { packages, current, fixed } = affected;
  const facts = { ...given, required: findRequiredVersion(current, fixed) ?? given.required };
  const hasFix = (version: string): boolean => judgeVersion(version, fixed) === 'fixed';
  // Processes that start now run the installed version of a package, so that must have the fix too.
  if (hasFix(current) && compareWithOffer(packages, hasFix).stage === 'running')
    return { kind: 'active', ...facts };
  if (host.unfinished.length > 0 && isKnownToBeAffected(affected)) return explainUnfinished(host, facts);
  // From here on, only what the next boot would run matters.
  const atNextBoot = packages.map((versions) => ({ ...versions, running: undefined }));
  return judgeInactiveFix({ ...affected, packages: atNextBoot }, host, facts);
}

/** A series that the advisory does not list may never have been affected. */
function isKnownToBeAffected({ current, fixed }: AffectedPackages): boolean {
  return judgeVersion(current, fixed) !== 'unlisted-series';
}

/** Says what would bring the fix: a reboot, a newer image of the container, or an upgrade. */
function judgeInactiveFix(affected: AffectedPackages, host: JudgedHost, facts: FindingFacts): FixFinding {
  const { packages, current, fixed } = affected;
  const { running = current } = facts;
  const isKernel = facts.package === KERNEL;
  const isInContainer = facts.place === 'container';
  const { stage, version, isPassedOver } = compareWithOffer(packages, (to) =>
    isUsefulUpdate(running, to, fixed),
  );
  if (stage === 'installed' && !isPassedOver) {
    if (isKernel) return { kind: 'installed', ...facts, other: version, kernel: host.nextKernel };
    return { kind: isInContainer ? 'old-processes' : 'installed', ...facts, other: current };
  }

  const withRunning = { ...facts, running };
  if (isInContainer)
    return (
      explainOtherSeries(current, fixed, withRunning) ?? { kind: 'old-image', ...withRunning, other: current }
    );
  if (stage === 'pending' && !isPassedOver) {
    const kernel = isKernel ? updatedKernel(host)?.release : undefined;
    return explainPending(host, { ...withRunning, other: version, kernel });
  }
  return explainObstacle(affected, host, withRunning);
}

/** Says why neither a reboot nor an upgrade brings the fix. Only a newer version with the fix can be said to be held back. */
function explainObstacle(affected: AffectedPackages, host: JudgedHost, facts: FindingFacts): FixFinding {
  const { packages, current, fixed } = affected;
  const { compare } = PACKAGE_MANAGERS[fixed.manager];
  const isNewerFix = (to: string): boolean => judgeVersion(to, fixed) === 'fixed' && compare(to, current) > 0;
  const { stage, version, isPassedOver } = compareWithOffer(packages, isNewerFix);
  const lacksFix = isKnownToBeAffected(affected);
  if (lacksFix && stage !== 'missing' && isPassedOver)
    return { kind: 'not-next-kernel', ...facts, other: version, detail: host.nextKernel };
  if (host.repositories.kind === 'known' && !host.asked.includes(facts.package ?? ''))
    return { kind: 'not-checked', ...facts };
  if (lacksFix && stage === 'held') return { kind: 'held-back', ...facts, other: version };

  const isInSeries = (to: string) => nameSeries(fixed.manager, to) === nameSeries(fixed.manager, current);
  const newest = packages.flatMap(({ offered }) => offered.findLast(isInSeries) ?? offered.at(-1) ?? []);
  const other = newest.find((to) => !isNewerFix(to));
  return explainOtherSeries(current, fixed, facts) ?? explainNotOffered(host, { ...facts, other });
}
