/**
 * The ways out of a failed reboot. A hypervisor is judged by what it shows now, wherever and however long ago its run has
 * ended. One that does not answer or fails a check has no way out. That of a sound one follows from what it runs.
 */

import { formatList } from '../../../../common/format.ts';
import type { HostBoot } from '../../machine/probes/host-boot.ts';
import { isNewerKernel } from '../../names/kernel-releases.ts';
import { systemOfVersion } from '../../names/stand-ins.ts';
import { hasNewKernel, type Update } from '../../names/update.ts';
import { runsAccused, updateBreaker } from '../../tables/reboot-breakers.ts';
import type { ExpectedBoot } from '../boot-checks/post-reboot-checks.ts';
import type { FailedWork } from './failed-work.ts';

export const WAYS_BACK = {
  /** It has booted the intended update, or a newer one. */
  updated: { needsPerson: false, clearsKernel: true },
  /** It has not gone down for its reboot, so it has shown nothing against the kernel. A later campaign updates it. */
  'not-rebooted': { needsPerson: true, clearsKernel: true },
  /** It fell back to its old kernel, or had the update removed. Its servers start even without a person. */
  'fell-back': { needsPerson: true, clearsKernel: false },
} as const;

export type WayBack = keyof typeof WAYS_BACK;

export function chooseWayBack(
  { stage, expected }: { readonly stage: FailedWork['stage']; readonly expected: ExpectedBoot },
  { bootId, running }: HostBoot,
  isUpdateRemoved = false,
): WayBack {
  if (isUpdateRemoved) return 'fell-back';
  if (expected.system !== undefined) return 'updated';
  if (bootId === expected.bootId) return 'not-rebooted';
  if (expected.next !== undefined && isSameOrNewer(running, expected.next)) return 'updated';
  return stage === 'reboot' ? 'fell-back' : 'not-rebooted';
}

/** A kernel of another flavour, such as `-rt-amd64`, does not take the place of the intended one. */
export function isSameOrNewer(kernel: string, intended: string): boolean {
  return kernel === intended || isNewerKernel(kernel, intended);
}

/** Whether a later reboot has brought the intended update after all, or a newer kernel. */
export function hasCaughtUp(later: Update, intended: Update): boolean {
  if (hasNewKernel(intended)) return isSameOrNewer(later.kernel, intended.kernel);
  return runsAccused(later, updateBreaker(intended));
}

export function describeSoundHost({
  way,
  kernel,
  removed = [],
}: {
  readonly way: WayBack;
  readonly kernel: string;
  readonly removed?: readonly string[] | undefined;
}): string {
  const passed = `it has passed its checks on kernel ${kernel}`;
  const system = systemOfVersion(removed[0] ?? '');
  if (system !== undefined) return `${passed}, but does not have ${system}`;
  if (removed.length > 0) return `${passed}, but no longer has ${formatList(removed)}`;
  return way === 'fell-back' ? `${passed}, but has not booted the intended kernel` : passed;
}

/** Where a resumed run stands once it has repeated its failed step. */
export interface Resumption {
  readonly by: 'resume' | 'enabling' | 'daemon';
  readonly ended: 'verified' | 'not-rebooted' | 'update failed' | 'reboot failed';
  /** Undefined if the host does not answer. */
  readonly boot: HostBoot | undefined;
  /** The boot in which the host has passed the checks of this run. */
  readonly verifiedBootId?: string | undefined;
  /** The run has requested the reboot only since its failure, so nobody has seen the result yet. */
  readonly isRebootNew?: boolean;
  /** Such a run does not repeat a failed update, because it has started these servers again. */
  readonly hasStoppedServers?: boolean;
  /** The checks of a run see the kernel, but not whether somebody has removed the rest of the update. */
  readonly mayLackUpdate?: boolean;
}

/** False if the host is unchanged, or if the repeated step has just shown its present state. */
export function needsJudgement(work: Parameters<typeof chooseWayBack>[0], resumption: Resumption): boolean {
  const { by, ended, boot, verifiedBootId, isRebootNew, hasStoppedServers } = resumption;
  if (isRebootNew) return false;
  if (ended === 'verified')
    return boot === undefined || boot.bootId !== verifiedBootId || resumption.mayLackUpdate === true;
  // Whatever the command has left, its state must be shown to whoever wants the host back.
  if (work.expected.system !== undefined) return boot !== undefined && by !== 'daemon';
  const isNewBoot = boot !== undefined && boot.bootId !== work.expected.bootId;
  if (ended === 'reboot failed') {
    if (isNewBoot) return boot.running !== work.expected.next;
    return boot !== undefined && (by === 'enabling' || (by === 'resume' && work.stage === 'reboot'));
  }
  // The daemon returns only a host that has stayed up, which the run checks anyway.
  if (by === 'daemon') return false;
  if (ended === 'not-rebooted') return work.stage !== 'drain' || boot === undefined || isNewBoot;
  return (
    by === 'enabling' || hasStoppedServers === true || (isNewBoot && chooseWayBack(work, boot) === 'updated')
  );
}
