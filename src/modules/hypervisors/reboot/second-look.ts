/** Decides whether the daemon may resume a failed reboot by itself. The resumed run repeats all of its own checks. */
import { DAY_MS, HOUR_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { checksKey, enableKey, rebootKey, sameBootKey } from '../names/step-keys.ts';

export interface FailedRun {
  readonly hypervisor: string;
  readonly failedStep: string;
  readonly failedAt: EpochMs;
  /** OpenStack did not answer or refused our credential, or an earlier retry was allowed only to start servers. */
  readonly wasCloudAway: boolean;
  /** The names of the checks after the boot that have failed. */
  readonly failedChecks: readonly string[];
  /** The keys of the steps that start the servers which this run has shut down, and which are still off. */
  readonly pendingStarts: readonly string[];
  readonly wasResumedByPerson: boolean;
}

/** `fault-ended`: something did not answer. `enabled`: a person has enabled the hypervisor. */
export type Occasion = 'fault-ended' | 'enabled';

/** If a host boots later than this after our reboot, somebody may be working on it. */
const SLOWEST_BOOT_MS = 2 * HOUR_MS;
/** After this time, the host has probably had further updates, and would fail the checks for that reason alone. */
const LATEST_REPAIR_MS = 7 * DAY_MS;
/** These checks fail while a healthy host lacks the message bus. */
const HEARTBEAT_CHECKS = new Set(['heartbeat', 'service up', 'network agents']);

/** The occasions on which the run is worth resuming. It is never resumed at a step from which it could install or drain. */
export function listOccasions(run: FailedRun, now: EpochMs): Occasion[] {
  const { hypervisor, failedStep, wasCloudAway, failedChecks, pendingStarts } = run;
  const isAtChecks = failedStep === checksKey(hypervisor);
  const isAtSameBoot = failedStep === sameBootKey(hypervisor);
  // A run that the daemon resumes at its reboot gives that up.
  const cleanupSteps = [rebootKey(hypervisor), enableKey(hypervisor), ...pendingStarts];
  const wasUnheard =
    failedChecks.includes('answers') ||
    (failedChecks.length > 0 && failedChecks.every((name) => HEARTBEAT_CHECKS.has(name)));
  const hadNoAnswer =
    isAtSameBoot ||
    (isAtChecks && wasUnheard) ||
    (wasCloudAway && (isAtChecks || cleanupSteps.includes(failedStep)));
  const occasions: Occasion[] = [];
  if (hadNoAnswer && !run.wasResumedByPerson) occasions.push('fault-ended');
  if ((isAtChecks || hadNoAnswer) && now - run.failedAt < LATEST_REPAIR_MS) occasions.push('enabled');
  return occasions;
}

/** Whether the present boot can be the one that our reboot has caused, or an earlier one. */
export function isOurBoot(bootedAt: EpochMs | undefined, rebootedAt: EpochMs | undefined): boolean {
  if (rebootedAt === undefined) return true;
  return bootedAt !== undefined && bootedAt - rebootedAt <= SLOWEST_BOOT_MS;
}
