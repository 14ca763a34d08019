/** Hypervisors and controllers alike, with what is needed to judge them against a deadline. */

import type { HypervisorObstacle } from '../../obstacles/obstacle-types.ts';
import { rebootRunIdInReason } from '../../tables/disable-reason.ts';
import type { HostEvidence } from '../../tables/fix-evidence.ts';
import type { SeenHypervisor } from '../../tables/last-seen.ts';
import { reservedRunOf } from '../../tables/reservations.ts';
import type { PatchEstimate } from '../forecast/patch-estimate.ts';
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
  readonly evidence: HostEvidence;
}

interface MachineFacts {
  readonly controllers: readonly ControllerStatus[];
  readonly observed: ReadonlyMap<string, Pick<StoredFacts, 'seen' | 'evidence'>>;
  readonly estimates: ReadonlyMap<string, PatchEstimate>;
}

/** The hypervisors that Nova lists, and then the controllers that the configuration names. */
export function listMachines(statuses: readonly HypervisorStatus[], facts: MachineFacts): Machine[] {
  const { observed, estimates } = facts;
  const hypervisors = statuses.map(
    ({ name, state, obstacles }): Machine => ({
      name,
      isController: false,
      isOutOfService: isOutOfService(observed.get(name)!.seen, state),
      obstacles,
      estimate: estimates.get(name),
      evidence: observed.get(name)!.evidence,
    }),
  );
  const controllers = facts.controllers.map(
    ({ name, obstacles, estimate, evidence }): Machine => ({
      name,
      isController: true,
      isOutOfService: false,
      obstacles,
      estimate,
      evidence,
    }),
  );
  return [...hypervisors, ...controllers];
}

/** A hypervisor that is kept empty for a campaign, or is in the middle of its reboot, is about to return to service. */
function isOutOfService({ disabled, servers }: SeenHypervisor, state: HypervisorStatus['state']): boolean {
  if (disabled === undefined || servers > 0) return false;
  if (reservedRunOf(disabled) !== undefined) return false;
  return rebootRunIdInReason(disabled) === undefined || state === 'failed';
}
