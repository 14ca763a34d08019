/** The updates, the boot and the number of servers of a hypervisor, each from the newest record that has it. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { parseBootTime } from '../../machine/probes/host-boot.ts';
import { Verdict } from '../../names/verdict.ts';
import { findRebootSinceAnswer } from '../../tables/current-need.ts';
import type { UpdateStatus } from '../../tables/updates.ts';
import type { StoredFacts } from './stored-facts.ts';

/** Returns the pending updates of a hypervisor that needs no reboot. */
export function findLatestUpdates(facts: StoredFacts): UpdateStatus | undefined {
  const { answer, updatesAfterReboot } = facts.seen;
  if (findRebootSinceAnswer(facts) !== undefined) return updatesAfterReboot;
  return answer?.need === 'no' ? answer.updates : undefined;
}

/** After a failed reboot, the kernel is unknown until the host has been asked again. */
export function findLatestBoot(facts: StoredFacts): { kernel?: string; bootedAt?: EpochMs } {
  const { answer, boot } = facts.seen;
  const reboot = findRebootSinceAnswer(facts);
  const knownFrom = reboot === undefined ? (answer?.at ?? 0) : (reboot.requestedAt ?? reboot.at);
  if (boot !== undefined && boot.at >= knownFrom) return { kernel: boot.kernel, bootedAt: boot.bootedAt };
  if (reboot === undefined) return { kernel: answer?.running, bootedAt: answer && parseBootTime(answer) };
  return reboot.verdict === Verdict.rebooted ? { kernel: reboot.kernel, bootedAt: reboot.at } : {};
}

/** Undefined if the hypervisor has no load, and may have been drained since it was counted. */
export function findLatestServerCount({ seen, load, reboot, maintenance }: StoredFacts): number | undefined {
  if (load !== undefined) return load.servers;
  const wasDrained = seen.drainedSince || (reboot !== undefined && reboot.at >= seen.at);
  return wasDrained || maintenance !== undefined ? undefined : seen.servers;
}
