/** Puts the end of a hypervisor's reboot into words. */

import { formatDuration } from '../../../common/format.ts';
import { joinClauses, joinWithoutRepeats } from '../../../common/text/sentence.ts';
import { formatChanges } from '../names/package-changes.ts';
import { CHECKS_FAILED, type OutcomeCode, type Reason } from '../names/reason.ts';
import type { RebootRecord } from '../tables/reboots.ts';
import type { RepairCheck } from '../tables/repair-checks.ts';

const CHANGES_SHOWN = 3;

export const REPAIR_SERVERS = 'Repair or delete those servers, and Nightshift enables the hypervisor again.';

export function describeOutcomeReason({ code, facts, remarks = [] }: Reason<OutcomeCode>): string {
  if (code !== 'rebooted') return joinClauses(facts.before, facts.finding, ...remarks);
  const { kernel, system, bootMs, wasReset, lostArguments, checks, updated } = facts;
  const reset = wasReset ? ' after a reset through its BMC' : '';
  // In a resumed run, the time includes the repair.
  return joinClauses(
    `it ${system === undefined ? '' : `was reinstalled with ${system}, `}rebooted into kernel ${kernel}${reset}, and passed all ${checks} checks within ${formatDuration(bootMs)}`,
    lostArguments && `it has booted ${describeLostArguments(lostArguments)}`,
    updated.length > 0 ? `Nightshift updated ${formatChanges(updated, CHANGES_SHOWN)}` : undefined,
    ...remarks,
  );
}

export function describeLostArguments(lost: readonly string[]): string {
  return `without the earlier kernel ${lost.length === 1 ? 'argument' : 'arguments'} ${lost.join(' ')}`;
}

/** An outcome without a `reason`, such as that of a hypervisor that was not rebooted, has only its text. */
export function explainOutcome({
  reason,
  why,
}: {
  readonly reason?: Reason<OutcomeCode> | undefined;
  readonly why: string;
}): string {
  return reason === undefined ? why : describeOutcomeReason(reason);
}

/** The result of a repeated check takes the place of the first one. Any other failure keeps its words, followed by what is still broken. */
export function explainPresentFailure(failure: RebootRecord, check: RepairCheck | undefined): string {
  const { reason } = failure;
  const first = explainOutcome(failure);
  if (check === undefined || check.kind === 'answers') return first;
  // This names the servers that are still off.
  const before = reason?.code === CHECKS_FAILED ? reason.facts.before : undefined;
  if (check.kind === 'healed') return joinClauses('it passes its checks now', before);
  if (reason?.code !== CHECKS_FAILED)
    return check.kind === 'broken' ? joinWithoutRepeats(first, check.findings?.faults ?? check.why) : first;
  if (check.kind === 'fell-back')
    return joinClauses(
      before,
      `it passes its checks on kernel ${check.kernel}, but has not booted ${failure.kernel}`,
    );
  const isStillAway = check.kind === 'away' && failure.unansweredStep !== undefined;
  return isStillAway ? first : joinClauses(before, check.why);
}

/** The same for a text that names the host and its reboot itself, and must begin with the fault. */
export function explainPresentFaults(failure: RebootRecord, check: RepairCheck | undefined): string {
  const latest =
    check?.kind === 'broken' && check.findings ? { ...check, why: check.findings.faults } : check;
  return explainPresentFailure({ ...failure, reason: keepFaults(failure) }, latest);
}

/** Of failed checks, only what they have seen is kept, and nothing of those that have passed. */
function keepFaults({ reason, findings }: RebootRecord): RebootRecord['reason'] {
  if (reason === undefined || reason.code === 'rebooted') return reason;
  const { finding, before, followsGoodBoot } = reason.facts;
  const faults = reason.code === CHECKS_FAILED ? findings?.faults : undefined;
  return { ...reason, facts: { finding: faults ?? finding, before: followsGoodBoot ? undefined : before } };
}
