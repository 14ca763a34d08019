/** Judges the kernel of a host against the versions in an advisory. */

import { KERNEL } from '../../options/required-fixes.ts';
import type { InstalledKernel, JudgedHost } from '../../probe/packages/host-packages.ts';
import { PACKAGE_MANAGERS } from '../../probe/packages/package-managers.ts';
import type { FixFinding } from '../../tables/fix-verdict.ts';
import { findCommonStage } from './compare-with-offer.ts';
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
  listOfferedVersions,
} from './missing-fix.ts';

export function judgeKernel(fixed: FixedVersions, host: JudgedHost): FixFinding {
  const { runningKernel: running, runningRelease } = host;
  const listed = fixed.listed.join(', ');
  if (running === undefined) return { kind: 'foreign-kernel', package: KERNEL, required: listed };
  const facts = {
    package: KERNEL,
    running,
    runningRelease,
    required: findRequiredVersion(running, fixed) ?? listed,
  };
  const verdict = judgeVersion(running, fixed);
  if (verdict === 'fixed') return { kind: 'active', ...facts };
  if (host.unfinished.length > 0 && verdict !== 'unlisted-series') return explainUnfinished(host, facts);

  // The boot loader decides which of the installed kernels counts, and only the running series is on offer.
  const series = nameSeries(host.manager, running);
  const offered = listOfferedVersions(host, KERNEL).filter(
    (version) => nameSeries(host.manager, version) === series,
  );
  const afterUpdate = updatedKernel(host);
  const choices = {
    installed: nextKernelVersion(host),
    installable: afterUpdate?.version,
    newest: offered.at(-1),
  };
  const stage = findCommonStage([choices], (version) => isUsefulUpdate(running, version, fixed));
  if (stage === 'installed')
    return { kind: 'installed', ...facts, other: choices.installed, kernel: host.nextKernel };
  if (stage === 'pending')
    return explainPending(host, { ...facts, other: choices.installable, kernel: afterUpdate?.release });
  return explainStuckKernel({ running, offered, isHeld: stage === 'held' }, fixed, host, facts);
}

/** Says why neither a reboot nor the pending updates would bring the fix. */
function explainStuckKernel(
  { running, offered, isHeld }: { running: string; offered: readonly string[]; isHeld: boolean },
  fixed: FixedVersions,
  host: JudgedHost,
  facts: FindingFacts,
): FixFinding {
  const hasFix = (version: string): boolean => judgeVersion(version, fixed) === 'fixed';
  const installed = host.kernels.map(({ version }) => version);

  // A boot loader that is pinned to one kernel would also pass over those that are yet to be installed.
  const passedOver = (isKernelPinned(host) ? [...installed, ...offered] : installed).find(hasFix);
  if (passedOver !== undefined && judgeVersion(running, fixed) !== 'unlisted-series')
    return { kind: 'not-next-kernel', ...facts, other: passedOver, detail: host.nextKernel };
  if (host.repositories.kind === 'known' && !host.asked.includes(KERNEL))
    return { kind: 'not-checked', ...facts };
  const newest = offered.at(-1);
  if (isHeld) return { kind: 'held-back', ...facts, other: newest };
  return explainOtherSeries(running, fixed, facts) ?? explainNotOffered(host, { ...facts, other: newest });
}

/** The package version of the kernel that boots next; undefined if no package has brought that kernel. */
export function nextKernelVersion(host: JudgedHost): string | undefined {
  const installed = host.kernels.find(({ release }) => release === host.nextKernel);
  if (installed !== undefined) return installed.version;
  if (host.nextKernel === host.runningRelease) return host.runningKernel;
  return PACKAGE_MANAGERS[host.manager].kernelVersion(host.nextKernel);
}

/** The boot loader starts the newest kernel, unless somebody has chosen another. */
export function isKernelPinned({ manager, kernels, nextKernel }: JudgedHost): boolean {
  const next = kernels.find(({ release }) => release === nextKernel);
  return (
    next === undefined ||
    kernels.some(({ version }) => PACKAGE_MANAGERS[manager].compare(version, next.version) > 0)
  );
}

/** The kernel that would boot after the pending updates; undefined if they would not change it. */
export function updatedKernel(host: JudgedHost): InstalledKernel | undefined {
  const { repositories, manager, kernels } = host;
  if (repositories.kind === 'unknown' || isKernelPinned(host)) return undefined;
  const pending = repositories.pending.flatMap(({ kernel, version, isHeld }) =>
    kernel === undefined || version === undefined || isHeld ? [] : [{ release: kernel, version }],
  );
  const { compare } = PACKAGE_MANAGERS[manager];
  const newest = [...kernels, ...pending].toSorted((a, b) => compare(a.version, b.version)).at(-1);
  return pending.find((kernel) => kernel === newest);
}
