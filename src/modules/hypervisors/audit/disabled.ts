/**
 * Advice on disabled hypervisors. Enabling one lets Nova put servers on it, so the command is offered only if Nightshift
 * disabled it and no run is using it any more. Otherwise the advice says whom to ask, or what must be repaired first.
 */

import { asSentence } from '../../../common/text/sentence.ts';
import type { Hypervisor } from '../../openstack/fleet/cloud.ts';
import { Verdict } from '../names/verdict.ts';
import {
  AWAITS_CHECKS,
  enableCommand,
  isHandOverReason,
  isMarkedAsErased,
} from '../tables/disable-reason.ts';
import { returnCommand } from '../tables/hand-back.ts';
import { type HeldHost, type Holder, type Holds, holderOf } from '../tables/holder.ts';
import type { RebootRecords } from '../tables/reboots.ts';
import { type AuditAdvice, createAuditAdvice } from './audit-finding.ts';
import type { AuditInput } from './audit-input.ts';

type DisabledHypervisor = Hypervisor & { readonly disabled: string };

export function adviseOnDisabled(
  hypervisor: DisabledHypervisor & Pick<HeldHost, 'claim'>,
  facts: Holds & Pick<AuditInput, 'orphanedHypervisors' | 'reboots'>,
): AuditAdvice {
  const { name, disabled: disableReason } = hypervisor;
  const holder = holderOf(hypervisor, facts);
  if (holder?.kind === 'claim')
    return createAuditAdvice({ firstStep: `Ask ${holder.by}, who has claimed this hypervisor` });
  if (holder?.run === undefined) return createAuditAdvice({ firstStep: whomToAsk(disableReason) });
  if (facts.orphanedHypervisors.includes(name))
    return createAuditAdvice({
      firstStep:
        'The run that disabled this hypervisor was lost or killed; make sure that nobody is working on the hypervisor',
      repairCommand: returnCommand(name),
    });
  const advice = holder.kind === 'nobody' ? adviseAfterEndedRun(hypervisor, holder, facts.reboots) : {};
  return createAuditAdvice({ ...advice, inspectCommand: `nightshift show ${holder.run}` });
}

function adviseAfterEndedRun(
  hypervisor: DisabledHypervisor,
  { run, purpose }: Extract<Holder, { purpose: unknown }>,
  reboots: RebootRecords,
) {
  if (isMarkedAsErased(hypervisor.disabled))
    return {
      firstStep: 'This hypervisor may be erased, so do not enable it in Nova',
      repairCommand: returnCommand(hypervisor.name),
    };
  const repairCommand = enableCommand(hypervisor.name);
  if (purpose === 'loss')
    return { firstStep: 'Find out why a server went down on this hypervisor', repairCommand };
  if (purpose === 'removal')
    return { firstStep: 'The removal of this hypervisor from the cloud was not finished' };
  if (purpose === 'maintenance')
    return { firstStep: 'Ask the operator who drained this hypervisor whether the maintenance is finished' };
  if (purpose === 'edited')
    return { firstStep: `Ask the operator who changed the disable reason to "${hypervisor.disabled}"` };
  return { firstStep: describeFaults(hypervisor, run, reboots), repairCommand };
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
  if (isHandOverReason(reason)) return AWAITS_CHECKS;
  if (reason === '') return 'Find out who disabled this hypervisor; no reason was recorded';
  // Nova's libvirt driver re-enables only services that it has disabled with this prefix.
  if (reason.startsWith('AUTO: '))
    return 'Nova disabled this hypervisor, and will enable it again once the problem in the disable reason is fixed';
  // Set after consecutive failed builds. Nova does not re-enable these.
  if (reason.startsWith('Auto-disabled ')) return 'Fix the problem that made Nova disable this hypervisor';
  return 'Ask the operator who disabled this hypervisor whether it can be enabled again';
}
