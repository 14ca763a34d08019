/**
 * Advice on disabled hypervisors. Enabling one lets Nova put servers on it, so the command is offered only if Nightshift
 * disabled it and no run is using it any more. Otherwise the advice says whom to ask, or what must be repaired first.
 */

import { asSentence } from '../../../common/text/sentence.ts';
import type { Hypervisor } from '../../openstack/fleet/cloud.ts';
import {
  enableCommand,
  isLossReason,
  maintenanceOf,
  rebootRunOf,
  removalReason,
  runOf,
} from '../compute-service/disable-reason.ts';
import { Verdict } from '../names/verdict.ts';
import { returnCommand } from '../tables/hand-back.ts';
import type { RebootRecords } from '../tables/reboots.ts';
import { isReserved, type Reservations, reservedRunOf } from '../tables/reservations.ts';

export type AuditAdvice = {
  /** Whom to ask or what to repair before changing anything. */
  readonly first?: string;
  /** Commands that show details and that repair the problem. */
  readonly look?: string;
  readonly repair?: string;
};

interface DisabledContext {
  /** Runs that disabled hypervisors and have ended. */
  readonly ended: readonly string[];
  /** Hypervisors whose run was lost or killed. */
  readonly orphaned?: readonly string[];
  readonly reboots: RebootRecords;
  readonly reserved: Reservations;
}

export function adviseOnDisabled(
  hypervisor: Hypervisor & { readonly disabled: string },
  { ended, orphaned = [], reboots, reserved }: DisabledContext,
): AuditAdvice {
  const { name, disabled } = hypervisor;
  const run = runOf(disabled);
  if (run === undefined) return { first: whomToAsk(disabled) };
  if (orphaned.includes(name))
    return {
      first:
        'The run that disabled this hypervisor was lost or killed; make sure that nobody is working on the hypervisor',
      repair: returnCommand(name),
    };
  const look = `nightshift show ${run}`;
  if (!ended.includes(run) || isReserved(reserved, hypervisor)) return { look };
  if (isLossReason(disabled))
    return { first: 'Find out why a server was lost on this hypervisor', look, repair: enableCommand(name) };
  if (disabled === removalReason(run))
    return { first: 'The removal of this hypervisor from the cloud was not finished', look };
  if (maintenanceOf(disabled) !== undefined)
    return {
      first: 'Ask the operator who drained this hypervisor whether the maintenance is finished',
      look,
    };
  const wasReasonEdited = rebootRunOf(disabled) !== run && reservedRunOf(disabled) !== run;
  if (wasReasonEdited)
    return { first: `Ask the operator who changed the disable reason to "${disabled}"`, look };
  return { first: describeFaults(hypervisor, run, reboots), look, repair: enableCommand(name) };
}

/** What has to be repaired before the hypervisor that `run` has disabled is enabled again. */
function describeFaults({ name, up }: Hypervisor, run: string, reboots: RebootRecords): string | undefined {
  const lastReboot = reboots[name];
  const faults: string[] = [];
  if (lastReboot?.run === run && lastReboot.verdict === Verdict.failed)
    faults.push(asSentence(lastReboot.why));
  if (!up) faults.push('Its compute service is down.');
  return faults.length === 0 ? undefined : `${faults.join(' ')} Fix that first.`;
}

function whomToAsk(reason: string): string {
  if (reason === '') return 'Find out who disabled this hypervisor; no reason was recorded';
  // Nova's libvirt driver re-enables only services that it has disabled with this prefix.
  if (reason.startsWith('AUTO: '))
    return 'Nova disabled this hypervisor, and will enable it again once the problem in the disable reason is fixed';
  // Set after consecutive failed builds. Nova does not re-enable these.
  if (reason.startsWith('Auto-disabled ')) return 'Fix the problem that made Nova disable this hypervisor';
  return 'Ask the operator who disabled this hypervisor whether it can be enabled again';
}
