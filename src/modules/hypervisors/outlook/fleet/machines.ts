/** Hypervisors and controllers alike, with what is needed to judge them against a deadline. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { HypervisorObstacle } from '../../obstacles/obstacle-types.ts';
import { findOpenNeed } from '../../tables/current-need.ts';
import { purposeOf } from '../../tables/disable-reason.ts';
import type { HostEvidence } from '../../tables/fix-evidence.ts';
import { isGoingBack, isGoingForward } from '../../tables/reboot-need.ts';
import { NO_FORECAST, type PatchEstimate } from '../forecast/patch-estimate.ts';
import type { ControllerStatus } from './controller-status.ts';
import type { HypervisorStatus } from './hypervisor-status.ts';
import type { StoredFacts } from './stored-facts.ts';

export interface Machine {
  readonly name: string;
  readonly isController: boolean;
  /** It is disabled and has no servers, so it exposes nobody. */
  readonly isOutOfService: boolean;
  readonly obstacles: readonly HypervisorObstacle[];
  /** It is undefined if no job is going to reboot the machine. */
  readonly estimate: PatchEstimate | undefined;
  /** Its next reboot returns to an older kernel, and installs nothing. */
  readonly goesBack?: true | undefined;
  /** Its next reboot replaces a rejected kernel with the correction. */
  readonly goesForward?: true | undefined;
  readonly evidence: HostEvidence;
}

/** The date of a way back shows that a deadline will be missed, but never that it will be met. */
export function estimateFor({ estimate, goesBack }: Machine, dueAt: EpochMs): PatchEstimate | undefined {
  return goesBack && estimate?.kind === 'dated' && estimate.at <= dueAt ? NO_FORECAST : estimate;
}

interface MachineFacts {
  readonly controllers: readonly ControllerStatus[];
  readonly observed: ReadonlyMap<string, Pick<StoredFacts, 'seen' | 'evidence' | 'reboot'>>;
  readonly estimates: ReadonlyMap<string, PatchEstimate>;
}

/** The hypervisors that Nova lists, and then the controllers that the configuration names. */
export function listMachines(statuses: readonly HypervisorStatus[], facts: MachineFacts): Machine[] {
  const { observed, estimates } = facts;
  const hypervisors = statuses.map(
    ({ name, state, servers, obstacles }): Machine => ({
      name,
      isController: false,
      isOutOfService: isOutOfService(observed.get(name)!, { state, servers }),
      obstacles,
      estimate: estimates.get(name),
      goesBack: isGoingBack(findOpenNeed(observed.get(name)!)) || undefined,
      goesForward: isGoingForward(findOpenNeed(observed.get(name)!)) || undefined,
      evidence: observed.get(name)!.evidence,
    }),
  );
  const controllers = facts.controllers.map(
    ({ name, obstacles, estimate, goesBack, evidence }): Machine => ({
      name,
      isController: true,
      isOutOfService: false,
      obstacles,
      estimate,
      goesBack,
      evidence,
    }),
  );
  return [...hypervisors, ...controllers];
}

/** A hypervisor that is kept empty for a campaign, or is in the middle of its reboot, is about to return to service. */
function isOutOfService(
  { seen, reboot }: Pick<StoredFacts, 'seen' | 'reboot'>,
  { state, servers }: Pick<HypervisorStatus, 'state' | 'servers'>,
): boolean {
  const { disabled } = seen;
  // The check of the fleet has counted the servers of a failed hypervisor before its drain.
  const wasEmptied =
    state === 'failed' &&
    reboot?.requestedAt !== undefined &&
    reboot.at >= seen.at &&
    !reboot.hasStoppedServers;
  if (disabled === undefined || (servers ?? (wasEmptied ? 0 : seen.servers)) > 0) return false;
  if (purposeOf(disabled) === 'reservation') return false;
  return purposeOf(disabled) !== 'reboot' || state === 'failed';
}
