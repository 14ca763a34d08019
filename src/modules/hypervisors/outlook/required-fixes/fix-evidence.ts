/** Judges the whole fleet against each required fix, from the stored evidence and the present configuration. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { fixDeadline, type RequiredFix } from '../../options/required-fixes.ts';
import type { SiteSettings } from '../../options/site.ts';
import { reopenedByWayBack, type StoredVerdict } from '../../tables/fix-evidence.ts';
import { type FixFinding, isProtected, type Remedy } from '../../tables/fix-verdict.ts';
import { requirementKey } from '../../updates/patched/kept-evidence.ts';
import { MAX_EVIDENCE_AGE_MS } from '../../updates/patched/patch-verdict.ts';
import { chooseRemedy } from '../../updates/patched/update-rules.ts';
import type { DueMachine } from '../deadlines/deadline-outlook.ts';
import { estimateFor, type Machine } from '../fleet/machines.ts';
import { willAwaitCorrectedKernel } from '../fleet/stopped-kernel.ts';
import {
  AWAITS_KERNEL,
  NEEDS_SOMEBODY,
  NO_FORECAST,
  type PatchEstimate,
} from '../forecast/patch-estimate.ts';

/** What the latest evidence shows about one machine and one fix. */
interface CurrentFixVerdict extends Omit<StoredVerdict, 'key' | 'firstCheckedAt'> {
  readonly firstCheckedAt?: EpochMs;
  readonly system?: string;
  readonly bootId?: string;
  readonly checkedAt?: EpochMs;
  /** The last check has failed, but a recent one found the machine protected. It counts as unknown, but not as late. */
  readonly wasProtected?: boolean;
  /** Its last successful check found it protected, but is too old to count. */
  readonly hasExpiredProof?: boolean;
}

export interface HostFix extends CurrentFixVerdict, Machine {
  /** How a campaign with the site's rules brings the fix about, if it can. */
  readonly remedy?: Remedy;
}

export interface FixStatus {
  readonly id: string;
  /** The key changes with the versions or the check, so that older evidence no longer counts. */
  readonly key: string;
  readonly deadline: EpochMs;
  readonly fixedIn: RequiredFix['fixedIn'];
  readonly check: string | undefined;
  /** Every hypervisor and controller. */
  readonly hosts: readonly HostFix[];
  /** The machines that are neither protected nor out of service. */
  readonly unpatched: readonly HostFix[];
  /** The machines that have the fix only until they have gone back from a rejected kernel. */
  readonly losing: readonly HostFix[];
  readonly dueMachines: readonly DueMachine[];
}

/** The fix with the earliest deadline comes first. */
export function fixStatuses(
  machines: readonly Machine[],
  { fixes, rules, zone }: SiteSettings,
  now: EpochMs,
): FixStatus[] {
  const statuses = Object.entries(fixes).map(([id, fix]): FixStatus => {
    const key = requirementKey(fix);
    const deadline = fixDeadline(fix, zone);
    const hosts = machines.map((machine): HostFix => {
      const verdict = currentFixVerdict(machine, { id, key, now });
      const remedy = machine.isController ? undefined : chooseRemedy(fix, verdict, rules);
      return { ...machine, ...verdict, remedy };
    });
    const unpatched = hosts.filter((host) => !isProtected(host.state) && !host.isOutOfService);
    const losing = hosts.filter((host) => isLosing(host, id));
    // A machine that still has the fix is not overdue.
    const dueAgain = deadline < now ? [] : losing.map((host) => toDueAgain(host, deadline));
    return {
      id,
      key,
      deadline,
      fixedIn: fix.fixedIn,
      check: fix.mitigation?.check,
      hosts,
      unpatched,
      losing,
      dueMachines: [
        ...unpatched.filter((host) => !host.wasProtected).map((host) => toDueMachine(host, deadline)),
        ...dueAgain,
      ],
    };
  });
  return statuses.toSorted((a, b) => a.deadline - b.deadline);
}

function isLosing({ state, isOutOfService, evidence }: HostFix, id: string): boolean {
  return isProtected(state) && !isOutOfService && reopenedByWayBack(evidence)?.fixes.includes(id) === true;
}

function toDueAgain(host: HostFix, dueAt: EpochMs): DueMachine {
  const { name, isController } = host;
  const awaitsKernel = willAwaitCorrectedKernel(host);
  return {
    name,
    isController,
    dueAt,
    estimate: awaitsKernel ? AWAITS_KERNEL : (estimateFor(host, dueAt) ?? NO_FORECAST),
    needsMoreThanReboot: awaitsKernel,
  };
}

function toDueMachine(host: HostFix, dueAt: EpochMs): DueMachine {
  const { name, isController, hasExpiredProof } = host;
  return {
    name,
    isController,
    hasExpiredProof,
    dueAt,
    estimate: estimatePatchDate(host, dueAt),
    needsMoreThanReboot: needsOperator(host),
  };
}

function estimatePatchDate(host: HostFix, dueAt: EpochMs): PatchEstimate {
  if (needsOperator(host)) return host.findings[0].kind === 'bad-kernel' ? AWAITS_KERNEL : NEEDS_SOMEBODY;
  if (host.findings[0].kind === 'not-checked') return NO_FORECAST;
  return estimateFor(host, dueAt) ?? NO_FORECAST;
}

/** Whether no job will protect the machine, even if nothing keeps it from being rebooted. */
export function needsOperator({ state, findings, remedy, isController }: HostFix): boolean {
  if (findings[0].kind === 'not-checked') return false;
  if (!isController) return remedy === undefined;
  // Controllers have no remedy. The job roll-services installs their pending updates and reboots them.
  const isUpToControllerJob =
    state === 'needs-reboot' || ['pending', 'old-snapshot'].includes(findings[0].kind);
  return !isUpToControllerJob;
}

/** An empty list of hypervisors proves nothing. */
export function isMet({ hosts, unpatched, losing }: FixStatus): boolean {
  return hosts.length > 0 && unpatched.length === 0 && losing.length === 0;
}

/** After a failed reboot, the host may be running any kernel. That exposes nobody until it returns to service. */
function mayExposeServers(failure: FixFinding, { obstacles, isController }: Machine): boolean {
  const isLeftDisabled = !isController && obstacles.some(({ code }) => code === 'reboot-failed');
  return failure.afterReboot === true && !isLeftDisabled;
}

function currentFixVerdict(
  machine: Machine,
  { id, key, now }: { readonly id: string; readonly key: string; readonly now: EpochMs },
): CurrentFixVerdict {
  const { answer, failure } = machine.evidence;
  const stored = answer?.verdicts[id];
  const host = { system: answer?.system, bootId: answer?.bootId, checkedAt: answer?.at };
  const unknown = (finding: FixFinding): CurrentFixVerdict => ({
    ...host,
    state: 'unknown',
    findings: [finding],
  });
  const isTooOld = answer !== undefined && now - answer.at > MAX_EVIDENCE_AGE_MS;
  const hasExpiredProof = isTooOld && stored?.key === key && isProtected(stored.state);
  if (failure !== undefined) {
    const isProofValid = stored?.key === key && !isTooOld && !mayExposeServers(failure, machine);
    const wasProtected = isProofValid && isProtected(stored.state);
    return { ...unknown(failure), wasProtected, hasExpiredProof };
  }
  if (stored?.key !== key) return unknown({ kind: 'not-checked' });
  if (isTooOld) return { ...unknown({ kind: 'too-old' }), hasExpiredProof };
  return { ...host, ...stored };
}
