/** Finds the deadlines that return when a machine goes back from the rejected kernel that it is running. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { isNewerKernel } from '../../names/kernel-releases.ts';
import { KERNEL, type RequiredFixes } from '../../options/required-fixes.ts';
import type { Reopened } from '../../tables/fix-evidence.ts';
import type { AppliedUpdate } from '../../tables/security-updates.ts';
import { findRolledBack } from '../clocks/rollbacks.ts';
import type { JudgedHost } from '../package-managers/host-packages.ts';
import { PACKAGE_MANAGERS } from '../package-managers/package-managers.ts';
import { listFallbacks } from '../pins/pin-rules.ts';
import { listUndoneFixes } from '../reboot-need/next-boot.ts';
import { nextKernelVersion } from './boot-kernel.ts';

interface Earlier {
  readonly fixes: RequiredFixes;
  readonly applied: readonly AppliedUpdate[];
  /** Counts if no clock has followed the running kernel, as on a host that was installed with it. */
  readonly since: EpochMs;
}

/** Undefined unless the running kernel is rejected, and the host has an older one to go back to. */
export function findReopened(host: JudgedHost, { fixes, applied, since }: Earlier): Reopened | undefined {
  const { runningRelease: running, nextKernel: next, history } = host;
  if (running === undefined || !history?.rejected.includes(running)) return undefined;
  const { compare } = PACKAGE_MANAGERS[host.manager];
  const installed = host.kernels
    .toSorted((a, b) => compare(a.version, b.version))
    .map(({ release }) => release);
  const [target] = history.rejected.includes(next)
    ? listFallbacks({ running, next, installed }, history)
    : [next];
  if (target === undefined || !isNewerKernel(running, target)) return undefined;

  const pinned = { ...host, nextKernel: target };
  const seen = findRolledBack(applied, { ...pinned, runningKernel: nextKernelVersion(pinned) })
    .filter((update) => update.package === KERNEL)
    .map(({ firstSeen }) => firstSeen);
  return {
    firstSeen: seen.length === 0 ? since : Math.min(...seen),
    fixes: listUndoneFixes(pinned, fixes),
  };
}
